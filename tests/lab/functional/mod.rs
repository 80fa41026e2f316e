//! Tests whose result does not depend on timing. They run in parallel, each with its own lab.

mod absent;
mod add_bricks;
mod adopt;
mod bench;
mod brick_devices;
mod bricklayer_package;
mod concurrent_applies;
mod deploy;
mod disaster_recovery;
mod drift;
mod etc_hosts;
pub mod heal_gate;
mod install_glusterfs;
mod interrupted;
pub mod membership;
mod migrate_from_rgmanager;
mod node_off;
mod postgres_ha_walkthrough;
mod quorum_device;
mod ssh;
mod volume_types;
mod watch_repairs_drift;
