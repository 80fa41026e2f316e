//! Events that no program causes: power failures, network failures, killed processes, and writes by applications.
//!
//! Tests trigger them, and so do the simulated faults of the transport.

pub(crate) mod faults;
mod power;
mod writes;
