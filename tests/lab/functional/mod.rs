//! Tests whose result does not depend on timing. They run in parallel, each with its own lab.

pub mod add_bricks;
pub mod adopt;
pub mod backups;
mod blackout;
mod brick_devices;
mod bricklayer_package;
mod concurrent_applies;
mod first_apply;
pub mod first_cluster;
pub mod interrupted;
mod lab_commands;
pub mod migration;
mod office;
pub mod quorum_device;
pub mod recovery;
mod ssh;
mod state_absent;
pub mod watch;
