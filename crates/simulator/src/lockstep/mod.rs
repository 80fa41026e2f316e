//! Simulates the lockstep protocol (`docs/lockstep.md`). Most modules mirror a part of the daemon in `crates/agent`.
//!
//! A daemon gathers facts from its own node and its own CIB, decides with `lockstep::decide`, and acts on the record,
//! the client and the bricks. Some things are simpler than on real nodes, and only `crates/lockstep-model` covers them:
//!
//! - An action is never interrupted.
//! - A write is on a brick's disk at once. A write that is not acknowledged reaches no brick.
//! - A brick counts its files, so names and data heal together.
//! - A resync is reported as a full one only if the stale brick has no files.
//! - No disk returns to a snapshot or is full of deleted files. No daemon hangs, and none fences a peer.

mod actions;
pub(crate) mod agent;
pub(crate) mod client;
pub(crate) mod commands;
pub(crate) mod daemon;
mod facts;
mod failed_start;
pub(crate) mod other_clients;
pub(crate) mod progress;
mod report;
pub(crate) mod state;
pub(crate) mod unit;
