//! Simulates a machine's base system: disks, files, packages, addresses and logs, and bricklayer's scripts for them.

pub(crate) mod disk;
pub(crate) mod files;
pub(crate) mod findmnt;
pub(crate) mod ip;
pub(crate) mod lease;
pub(crate) mod leftovers;
pub(crate) mod lifecycle;
pub(crate) mod logs;
pub(crate) mod maintenance;
pub(crate) mod owned;
pub(crate) mod packages;
pub(crate) mod queries;
mod repositories;
pub(crate) mod runtime;
pub(crate) mod secrets;
pub(crate) mod setup;
pub(crate) mod state;
pub(crate) mod traces;
