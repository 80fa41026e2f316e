//! Tests whose result does not depend on timing. They run in parallel, each with its own lab.

mod add_bricks;
mod adopt;
mod bench;
pub mod blackout;
mod brick_devices;
mod bricklayer_package;
mod concurrent_applies;
mod drift;
mod etc_hosts;
mod first_apply;
mod first_cluster;
pub mod form_and_reconfigure_cluster;
mod install_glusterfs;
pub mod interrupted;
mod lost_files;
mod migrate_from_rgmanager;
mod node_off;
pub mod postgres_ha_walkthrough;
mod quorum_device;
pub mod recover_from_one_replica;
mod ssh;
mod state_absent;
mod volume_types;
mod watch_repairs_drift;
