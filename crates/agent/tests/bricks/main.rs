//! Tests the programs that compare and copy replicas against real bricks. `README.md` describes how.
#![allow(clippy::disallowed_methods, clippy::print_stdout, clippy::unwrap_used)] // tests run programs

mod bad_sectors;
mod checksums;
mod harness;
mod image_changes;
mod image_commands;
mod image_server;
mod images;
mod resync;
mod snapshots;
mod verify;
