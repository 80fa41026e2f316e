//! bricklayer: a declarative operator for highly available services on `GlusterFS`.
//!
//! The library is private to the program `bricklayer`. `ARCHITECTURE.md` has the map of these modules, and which of
//! them may use which. A module is public only if the integration tests or the benchmarks use it.

mod bench;
pub mod cli;
pub mod desired;
mod drill;
pub(crate) mod features;
mod import;
mod input;
pub mod model;
pub mod observed;
pub mod plan;
pub mod report;
mod run;
#[cfg(test)]
mod simulation;
pub mod spec;
pub mod tools;
pub mod transport;
mod view;
mod watch;

pub use features::lockstep::program as lockstep_program;
pub use import::{SecretFiles, from_files as import_files};
