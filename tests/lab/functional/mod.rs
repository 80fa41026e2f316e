//! Tests whose result does not depend on timing. They run in parallel, each with its own lab.

mod absent;
mod adopt;
mod article;
mod bench;
mod brick_devices;
pub mod cluster;
mod concurrent_applies;
mod deploy;
mod disaster_recovery;
mod drift;
mod grow;
pub mod heal_gate;
mod hosts;
mod install_glusterfs;
mod interrupted;
mod migrate_from_rgmanager;
mod node_off;
mod package;
mod quorum_device;
mod ssh;
mod volume_types;
mod watch_repairs_drift;
