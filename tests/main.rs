//! All integration tests, compiled into one binary because each further binary would link the whole crate again.
#![allow(clippy::disallowed_methods, clippy::print_stderr, clippy::unwrap_used, missing_docs)] // tests run programs

mod alerts;
mod backups;
mod binary;
mod commands;
mod conformance;
mod database_users;
mod docs;
mod drill;
mod failure_messages;
mod import;
mod input;
mod lab;
mod layers;
mod maintenance;
mod notify;
mod outage_history;
mod postgresql;
mod recovery;
mod releases;
mod rgmanager;
mod schemas;
mod scripts;
mod secrets;
mod shipped_specs;
mod ssh;
mod status_page;
mod verify;
mod volume_features;
mod watch;
