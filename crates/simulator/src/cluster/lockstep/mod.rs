//! Simulates the lockstep protocol (`docs/lockstep.md`). Each module mirrors a script in `src/tools/lockstep`.
//!
//! A daemon gathers facts from its own node and its own CIB, decides with the shipped rules, and acts on the record,
//! the client and the bricks. Some things are simpler than on real nodes, and only `crates/lockstep-model` covers them:
//!
//! - An action is never interrupted.
//! - A write is on a brick's disk at once. A write that is not acknowledged reaches no brick.
//! - A brick counts its files, so names and data heal together.

mod actions;
mod agent;
mod client;
mod daemon;
mod facts;
mod failed_start;
mod report;
mod rules;
mod state;
#[cfg(test)]
mod tests;

pub use agent::AGENT;
pub(super) use agent::{delays, end_client, start_client};
pub use client::{Access, acknowledging_bricks, client_access};
pub(super) use daemon::run_daemons;
pub use daemon::{PROGRAM, heals_from, run_command, start_daemon};
pub use state::LockstepState;
