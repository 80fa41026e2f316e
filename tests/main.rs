//! All integration tests, compiled into one binary because each further binary would link the whole crate again.
#![allow(clippy::disallowed_methods, clippy::print_stderr, clippy::unwrap_used, missing_docs)] // tests run programs

mod apply_shipped_specs;
mod conformance;
mod disaster_recovery;
mod docs;
mod failure_messages;
mod import;
mod lab;
mod layers;
mod maintenance;
mod monitoring;
mod outage_history;
mod postgresql;
mod rgmanager;
mod run_binary;
mod scripts;
mod secrets;
mod ssh;
mod watch;
