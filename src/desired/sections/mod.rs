//! The types of a spec, with one file for each section.

pub(crate) mod absent;
pub(crate) mod accounts;
pub(crate) mod api_version;
pub(crate) mod backups;
pub(crate) mod clients;
pub(crate) mod controls;
pub(crate) mod corosync;
pub(crate) mod exceptions;
pub(crate) mod failover_domains;
pub(crate) mod fencing;
pub(crate) mod hosts;
pub(crate) mod images;
pub(crate) mod mounts;
pub(crate) mod nodes;
pub(crate) mod notify;
pub(crate) mod retention;
pub(crate) mod schedule;
pub(crate) mod services;
pub mod snapshots;
pub(crate) mod state;
pub(crate) mod tls;
pub(crate) mod transport;
pub(crate) mod verify;
pub(crate) mod volumes;
pub(crate) mod watchdog;
pub(crate) mod witness;
