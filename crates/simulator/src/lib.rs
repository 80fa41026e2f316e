//! Simulated clusters of machines with `GlusterFS`, Corosync, Pacemaker and `PostgreSQL`.
//!
//! A [`World`] is the state of all machines. [`World::run`] runs a fake program on one of them: it takes arguments and
//! standard input, changes the state as the real program would, and returns output, exit status and time. The fakes
//! print what was recorded on real nodes (`tests/samples`). They share no code with the operator that reads their
//! output, so the same bug in both cannot hide from the tests.
//!
//! Time is simulated: each program takes some, and [`World::advance`] adds more. A [`Store`] keeps a world in a file,
//! which several processes can use at the same time.
//!
//! Each program has a folder, and no files import each other in a circle. The types of a program's state are at the
//! bottom, in its `state.rs`, and do not use [`World`]. `world/` combines them. The programs and daemons that change a
//! world are above it. `dispatch.rs` and `time.rs`, which run them, are on top.

mod backups;
mod controls;
mod corosync;
mod dispatch;
mod drill;
mod events;
mod fencing;
mod gluster;
mod heal_gate;
mod host;
mod image;
mod lockstep;
mod notify;
mod pacemaker;
mod postgresql;
mod program;
mod programs;
mod rehearsal;
mod rgmanager;
mod store;
mod systemd;
mod time;
mod tls;
mod verify;
mod world;

#[cfg(test)]
mod tests;

pub use corosync::quorum::{has_votes, would_lose_quorum};
pub use events::faults::{kill_corosync, kill_resource};
pub use fencing::fencer::has_pending_fencing;
pub use fencing::state::FenceMode;
pub use gluster::bricks::start_bricks;
pub use gluster::client::{brick_answers, can_mount};
pub use gluster::state::{BrickRef, Peer, Volume};
pub use heal_gate::agent::{GateEvent, run_gate_agent};
pub use heal_gate::rules::GateRule;
pub use host::disk::{ActiveMount, Directory, LocalFilesystem};
pub use host::lease::lease_holder;
pub use host::state::{File, Firewall, HostSetup, RootFault};
pub use lockstep::client::{Access, client_access};
pub use pacemaker::cib::state::{CibCopy, CibNodeState};
pub use pacemaker::cib::xml::Element;
pub use pacemaker::partition::{dc_of, pacemaker_peers, runs_pacemaker};
pub use pacemaker::tools::cibadmin::would_disturb;
pub use program::Output;
pub use store::file::{Store, WorldFileError};
pub use systemd::state::Active;
pub use world::hash::mix;
pub use world::name::NodeName;
pub use world::node::{Alias, Node};
pub use world::state::{Cut, World};
