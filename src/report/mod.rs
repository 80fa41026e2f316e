//! The reports of `status`, `status --history` and `runbook`. They use the same answers as a plan.

mod history;
pub(crate) mod problems;
pub(crate) mod roles;
pub(crate) mod runbook;
mod status;

pub use history::history;
pub use runbook::runbook;
pub use status::status;
