//! Variations of what the gate tests on real nodes: other shapes, faults and interruptions.

mod checkpoints;
mod drift;
mod etc_hosts;
mod fencing_race;
mod init_scripts;
mod install_glusterfs;
mod join;
mod killed_watch;
mod lost_files;
pub mod membership;
mod node_off;
mod quorum_device;
mod signals;
mod unreachable;
mod volume_types;
