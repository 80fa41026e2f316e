//! Writes the lines that `status --history` counts, in the form of GlusterFS's healer.

use std::fmt::Display;
use std::io::Write;
use std::path::Path;

use jiff::Timestamp;
use rustix::fs::OFlags;

use super::replica::Replica;
use crate::system::{files, time};

/// `healed` is the id of a file, or `NUMBER files`. A full disk must not stop the heal.
pub fn add(log: &Path, replica: &Replica, healed: impl Display) {
    let now = Timestamp::from_second(time::file_time()).unwrap_or_default().strftime("%Y-%m-%d %H:%M:%S.%6f +0000");
    let line = format!("[{now}] I 0-{}: Completed data selfheal on {healed}.\n", replica.replicate.name);
    _ = files::open(log, OFlags::WRONLY | OFlags::APPEND | OFlags::CREATE).map(|mut it| it.write_all(line.as_bytes()));
}
