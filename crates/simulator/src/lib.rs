//! Simulated clusters of machines with `GlusterFS`, Corosync, Pacemaker and `PostgreSQL`.
//!
//! A [`World`] is the state of all machines. [`World::run`] runs a fake program on one of them: it takes arguments and
//! standard input, changes the state as the real program would, and returns output, exit status and time. The fakes
//! print what was recorded on real nodes (`tests/samples`). They share no code with the operator that reads their
//! output, so the same bug in both cannot hide from the tests.
//!
//! Time is simulated: each program takes some, and [`World::advance`] adds more. A [`Store`] keeps a world in a file,
//! which several processes can use at the same time.

mod advance_time;
mod brick_preparation_scripts;
mod call_and_output;
mod cluster;
mod disk_state;
mod dispatch;
mod external_events;
mod files;
mod findmnt_and_volume_access;
mod gluster;
mod glusterd_start_guard;
mod host_setup;
mod lease;
mod memo;
mod node_state;
mod outage_logs;
mod package_installation;
mod query_scripts;
mod rgmanager;
mod shared;
mod systemd;
mod world;
mod world_file;
mod world_format;

#[cfg(test)]
mod tests;

pub use advance_time::start_bricks;
pub use call_and_output::Output;
pub use cluster::lockstep::{Access, client_access};
pub use cluster::{
    CibCopy, CibNodeState, Element, FenceMode, GateEvent, GateRule, dc_of, has_pending_fencing, has_votes,
    kill_corosync, kill_resource, pacemaker_peers, run_gate_agent, runs_pacemaker, would_disturb, would_lose_quorum,
};
pub use disk_state::{ActiveMount, Directory, LocalFilesystem};
pub use findmnt_and_volume_access::{brick_answers, can_mount};
pub use host_setup::{Firewall, HostSetup};
pub use lease::lease_holder;
pub use node_state::{Active, Alias, BrickRef, File, Node, NodeName, Peer, Volume};
pub use world::{Cut, World, WorldFileError, mix};
pub use world_file::Store;
