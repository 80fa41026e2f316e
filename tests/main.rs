//! All integration tests, compiled into one binary because each further binary would link the whole crate again.
#![allow(clippy::disallowed_methods, clippy::print_stderr, clippy::unwrap_used, missing_docs)] // tests run programs

mod alerts_and_dashboard;
mod apply_shipped_specs;
mod conformance;
mod docs;
mod failure_messages;
mod import_and_render;
mod lab;
mod layers;
mod maintenance;
mod operate_rgmanager_cluster;
mod outage_history;
mod postgresql;
mod recover_from_last_replica;
mod releases;
mod run_binary_helpers;
mod schemas;
mod scripts;
mod secrets;
mod ssh;
mod status_page;
mod watch;
