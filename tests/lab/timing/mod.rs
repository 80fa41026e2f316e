//! Tests whose result depends on timing: how long a service is unavailable, and which node is considered lost first.
//! The gate runs them one at a time.

pub mod consecutive_power_cuts;
pub mod drain_loses_no_rows;
pub mod failover;
pub mod heal_gate_edge_cases;
pub mod partition_safety;
