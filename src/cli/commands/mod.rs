//! One module for each command, with its arguments.

pub(crate) mod apply;
pub(crate) mod backup;
pub(crate) mod bench;
pub(crate) mod completions;
pub(crate) mod drill;
pub(crate) mod explain;
pub(crate) mod fence;
pub(crate) mod file;
pub(crate) mod import;
pub(crate) mod init;
pub(crate) mod key;
pub(crate) mod man;
pub(crate) mod node;
pub(crate) mod notify;
pub(crate) mod plan;
pub(crate) mod power;
mod recover;
pub(crate) mod render;
pub(crate) mod runbook;
pub(crate) mod schema;
pub(crate) mod service;
#[cfg(feature = "simulator")]
pub(crate) mod simulate;
pub(crate) mod snapshot;
pub(crate) mod status;
pub(crate) mod update;
pub(crate) mod validate;
pub(super) mod versions;
pub(crate) mod volume;
pub(crate) mod watch;
