//! The lockstep protocol for volumes with two replicas. `README.md` explains it.
//!
//! `program` is what runs on the nodes, `state` reads its reports, and `planner` installs it. `roles` has all that the
//! layers ask about the protocol. Only the names that follow from the spec are elsewhere, in `desired::lockstep`.
pub(crate) mod choice;
pub(crate) mod defaults;
mod disk_report;
pub(crate) mod planner;
pub mod program;
pub(crate) mod recovery;
pub(crate) mod roles;
pub(crate) mod rules;
mod runbook;
pub(crate) mod state;
pub(crate) mod status;
mod takeover;
