//! Simulates how Pacemaker places, starts, monitors and stops resources.

pub(crate) mod agents;
pub(crate) mod cleanup;
pub(crate) mod metadata;
pub(crate) mod operations;
pub(crate) mod probes;
mod reports;
pub(crate) mod scheduler;
