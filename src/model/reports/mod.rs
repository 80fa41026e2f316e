//! What the commands report, as values. `view` prints them.

pub(crate) mod backups;
pub(crate) mod benchmark;
pub(crate) mod drill;
pub(crate) mod explanation;
pub(crate) mod failover;
pub(crate) mod file_history;
pub(crate) mod history;
pub(crate) mod import;
pub(crate) mod outcome;
pub(crate) mod overview;
pub(crate) mod phases;
pub(crate) mod resync;
pub(crate) mod run;
pub(crate) mod runbook;
pub(crate) mod snapshots;
pub(crate) mod status;
pub(crate) mod verification;
