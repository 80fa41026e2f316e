//! The reports of `status`, `status --history` and `runbook`. They use the same answers as a plan.

mod failover_status;
mod lockstep_status;
mod outage_history;
mod pacemaker_status;
mod runbook;
mod status;

pub use outage_history::history;
pub use runbook::runbook;
pub use status::status;
