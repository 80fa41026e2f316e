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
mod brick_scripts;
mod call_and_output;
mod cluster;
mod disks;
mod dispatch;
mod fault_injection;
mod files;
mod gluster;
mod journald;
mod lease;
mod memo;
mod mounts;
mod node;
mod packages;
mod query_scripts;
mod rgmanager;
mod split_brain_guard;
mod systemd;
mod world;
mod world_file;

#[cfg(test)]
mod tests;

pub use advance_time::start_bricks;
pub use call_and_output::Output;
pub use cluster::{
    CibCopy, Element, FenceMode, GateEvent, GateRule, dc_of, has_pending_fencing, has_votes, kill_corosync,
    kill_resource, pacemaker_peers, run_gate_agent, runs_pacemaker, would_disturb, would_lose_quorum,
};
pub use disks::{ActiveMount, Directory, LocalFilesystem};
pub use lease::lease_holder;
pub use mounts::{brick_answers, can_mount};
pub use node::{Active, Alias, BrickRef, File, Node, NodeName, Peer, Volume};
pub use world::{Cut, World, WorldFileError, mix};
pub use world_file::Store;
