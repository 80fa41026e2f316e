//! The state of the cluster, built from the answers of the nodes once for each plan.
//!
//! Plans and `status` share it. Nothing here creates steps or runs commands.

pub(crate) mod bricks;
pub(crate) mod corosync;
pub(crate) mod databases;
pub(crate) mod drain_messages;
pub(crate) mod fence_secrets;
pub(crate) mod gates;
pub(crate) mod gluster;
pub(crate) mod omitted;
pub(crate) mod pacemaker;
pub(crate) mod plan_context;
pub(crate) mod pool;
pub(crate) mod rgmanager;
pub(crate) mod services;
pub(crate) mod units;

pub use plan_context::PlanContext;
