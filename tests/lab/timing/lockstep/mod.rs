//! Tests two replicas in lockstep: no order of faults loses an acknowledged row.

pub mod cluster;
mod double_faults;
pub mod faults;
mod sessions;
pub mod takeover;
