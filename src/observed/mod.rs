//! The state of the cluster, built from the answers of the nodes once for each plan.
//!
//! Plans and `status` share it. Nothing here creates steps or runs commands.

pub(crate) mod agent_secrets;
pub(crate) mod brick_health;
pub(crate) mod corosync;
pub(crate) mod databases;
pub(crate) mod drained_node_messages;
pub(crate) mod failover;
pub(crate) mod fence_checks;
pub(crate) mod gluster;
pub(crate) mod heal_gate_state;
pub(crate) mod lockstep;
pub(crate) mod lockstep_choice;
pub(crate) mod next_boot;
pub(crate) mod pacemaker;
pub(crate) mod plan_context;
pub(crate) mod pool;
pub(crate) mod restore_omitted_objects;
pub(crate) mod rgmanager;
pub(crate) mod service_failures_and_mounts;
pub(crate) mod systemd_units;
pub(crate) mod watchdog;

pub use plan_context::PlanContext;
