//! Tests whose result depends on timing: how long a service is unavailable, and which node is considered lost first.
//!
//! The gate runs them one at a time, in alphabetical order. Tests with the same spec are next to each other in that
//! order, so that each can keep its cluster for the next. Another order only takes longer.

pub mod active_cut;
pub mod active_partition;
pub mod failover;
pub mod heal_gate;
pub mod lockstep;
pub mod partition_safety;
