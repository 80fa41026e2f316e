//! Measures the speed of a service on its volume, and of the same workloads on a local disk of its node.
//!
//! A benchmark has no desired state, so it is a fixed sequence of commands and not a plan. Like steps, these commands
//! need the lease of the node and are written to the journal.

mod bottlenecks;
mod data_size;
mod error;
mod parameters;
pub(crate) mod role;
mod runner;
pub mod testbed;

pub(crate) use error::BenchError;
pub(crate) use parameters::{BenchOptions, BenchSetup, testbed};
pub(crate) use runner::{BenchEvent, BenchRunner};
