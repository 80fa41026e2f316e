//! Notices that btrfs has read a block with a wrong checksum, and starts the repair (`../verify/failed_reads.rs`).
//!
//! For data, btrfs raises a counter of its device. For a tree block, it only writes to the kernel's log.

use std::fs;
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};

use rustix::fs::{OFlags, minor};

use super::btrfs;
use super::places::Places;
use super::server::socket;
use crate::error::{Outcome, Result};
use crate::system::commands::{Run, command, leave, own_program};
use crate::system::files;

/// The hidden command of `verify` that repairs the blocks.
pub const REPAIR_COMMAND: &str = "failed-reads";
/// See `disk-io.c` of btrfs.
const TREE_ERRORS: [&str; 4] = ["checksum verify failed", "parent transid verify failed", "bad tree block", "bad fsid"];

/// The kernel's name of the device.
fn device_name(places: &Places) -> Result<String> {
    Ok(format!("loop{}", minor(fs::metadata(&places.device).at(&places.device)?.rdev())))
}

/// It has the last tree error that needs no further repair.
fn handled_note(places: &Places) -> PathBuf {
    places.run.join("tree-error")
}

/// Empty if there is none, or if a container hides the log. Each record has a number of its own.
fn last_tree_error(device: &str) -> String {
    let Ok(mut log) = files::open("/dev/kmsg", OFlags::RDONLY | OFlags::NONBLOCK) else { return String::new() };
    let (names, mut buffer, mut last) =
        ([')', ':', ' '].map(|end| format!("(device {device}{end}")), [0; 8192], String::new());
    loop {
        let record = match log.read(&mut buffer) {
            Ok(length @ 1..) => String::from_utf8_lossy(&buffer[..length]),
            // The kernel has overwritten the next record.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => continue,
            _ => return last,
        };
        if names.iter().any(|it| record.contains(it)) && TREE_ERRORS.iter().any(|it| record.contains(it)) {
            last = record.into_owned();
        }
    }
}

/// A mount calls this first, because the log can have errors of an earlier device with the same name.
pub(super) fn forget_tree_errors(places: &Places) -> Result<()> {
    files::replace(&handled_note(places), &last_tree_error(&device_name(places)?), 0o600)
}

fn has_failed_reads(places: &Places) -> Result<bool> {
    let device = device_name(places)?;
    let Some(folder) = btrfs::system_folder(Path::new(&device))? else { return Ok(false) };
    let (counters, error) = (fs::read_to_string(folder.join("devinfo/1/error_stats"))?, last_tree_error(&device));
    Ok(counters.lines().filter_map(|it| it.strip_prefix("corruption_errs ")).any(|it| it != "0")
        || (!error.is_empty() && error != files::read_text(handled_note(places))))
}

pub(super) fn start_repair_if_due(places: &Places) -> Result<()> {
    if !has_failed_reads(places)? {
        return Ok(());
    }
    let lock = files::open(places.run.join("block-repair.lock"), OFlags::RDWR | OFlags::CREATE)?;
    if lock.try_lock().is_err() {
        return Ok(());
    }
    let log = format!("/var/log/glusterfs/image-{}-repairs.log", places.volume);
    let log = files::open(log, OFlags::WRONLY | OFlags::APPEND | OFlags::CREATE)?;
    let mut repair = own_program();
    repair.args(["verify", REPAIR_COMMAND, &places.volume]).current_dir("/").process_group(0);
    leave(repair.stdin(lock).stdout(log.try_clone()?).stderr(log).spawn()?);
    Ok(())
}

/// The numbers of the shards that can have a failed block, from the most likely on.
///
/// The errors are reset first, so a read that fails meanwhile is in this list or causes another repair.
pub fn take_suspects(places: &Places) -> Result<Vec<u64>> {
    forget_tree_errors(places)?;
    command!("btrfs", "device", "stats", "--reset", places.top()).run()?;
    Ok(socket::ask(&places.run, socket::READS)?.into_iter().flatten().flatten().collect())
}
