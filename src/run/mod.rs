//! The execution engine: observes the nodes, runs the steps that are ready, and repeats until nothing is left to do.

pub mod backoff;
pub mod cluster;
pub mod deadline;
pub(crate) mod direct;
pub mod execute;
pub mod journal;
pub mod lease;
pub mod observe;
pub(crate) mod procedure;
pub mod reconcile;
