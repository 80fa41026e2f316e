//! Tests two replicas in lockstep: no order of faults loses an acknowledged row.

pub mod bad_sectors;
pub mod checkpoints;
pub mod cluster;
pub mod faults;
pub mod sessions;
mod synced_names;
pub mod takeover;
pub mod with_image;
