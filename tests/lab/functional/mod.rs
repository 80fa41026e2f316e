//! Tests whose result does not depend on timing. They run in parallel, each with its own lab.

mod absent;
mod adopt;
mod article;
mod bench;
mod bricks;
pub mod cluster;
mod concurrent_applies;
mod deploy;
mod disaster_recovery;
mod drift;
mod grow;
pub mod heal_gate;
mod hosts;
mod install;
mod interrupted;
mod migrate;
mod node_off;
mod package;
mod quorum_device;
mod ssh;
mod volume_types;
mod watch;
