//! bricklayer: a declarative operator for highly available services on `GlusterFS`.
//!
//! The library is private to the program `bricklayer`. `ARCHITECTURE.md` has the map of these modules, and which of
//! them may use which. A module is public only if the integration tests or the benchmarks use it.

// `tests/gate` optimises the simulation tests, and leaves out the modules that they do not use. It also leaves out
// the largest modules of unit tests.
#![cfg_attr(engine_only, allow(unused, reason = "only the excluded modules use these items"))]

#[cfg(not(engine_only))]
mod bench;
#[cfg(not(engine_only))]
pub mod cli;
pub mod desired;
#[cfg(not(engine_only))]
mod export_rgmanager;
#[cfg(not(engine_only))]
mod import;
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
#[cfg(not(engine_only))]
mod view;
#[cfg(not(engine_only))]
mod watch;
