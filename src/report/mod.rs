//! The reports of `status`, `status --history` and `runbook`. They use the same answers as a plan.

mod history;
mod runbook;
mod status;

pub use history::history;
pub use runbook::runbook;
pub use status::status;
