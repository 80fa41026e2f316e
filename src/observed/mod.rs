//! The state of the cluster, built from the answers of the nodes once for each plan.
//!
//! Plans and `status` share it. Nothing here creates steps or runs commands.

pub(crate) mod addresses;
pub(crate) mod agent_secrets;
pub(crate) mod boot_files;
pub(crate) mod boot_mounts;
pub(crate) mod boot_units;
pub(crate) mod brick_health;
pub(crate) mod brick_sources;
pub(crate) mod closed_gate;
pub(crate) mod context;
pub(crate) mod corosync;
pub(crate) mod database;
pub(crate) mod drained;
pub(crate) mod drill;
pub(crate) mod durability;
pub(crate) mod failover;
pub(crate) mod failures;
pub(crate) mod fence_checks;
pub(crate) mod gates;
pub(crate) mod gluster;
pub(crate) mod next_boot;
pub(crate) mod omitted;
pub(crate) mod pacemaker;
pub(crate) mod past_fencings;
pub(crate) mod pool;
pub(crate) mod programs;
pub(crate) mod reinstalled;
pub(crate) mod resource_ids;
pub(crate) mod roles;
pub(crate) mod spec_errors;
pub(crate) mod stopped;
pub(crate) mod system_disks;
pub(crate) mod systemd_units;

pub use context::PlanContext;
