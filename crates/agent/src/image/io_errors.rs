//! Finds out whether the file system has stopped, or has lost a write.
//!
//! Only `syncfs` reports a lost write, and only once. It does not return while a program appends to a file faster than the
//! bricks write (`wait_sb_inodes` in Linux 6.1), so no action may simply wait for it.

use std::process::Stdio;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use rustix::fs::OFlags;
use rustix::process::Signal;

use super::filesystem::signal_users;
use super::loop_device;
use super::places::Places;
use super::server::Server;
use crate::error::Result;
use crate::system::commands::{leave, own_program, wait_within};
use crate::system::files;
use crate::system::time::seconds;

/// The hidden command that runs [`sync_unless_running`].
pub const SYNC_COMMAND: &str = "background-sync";
const SYNC_LIMIT: Duration = seconds(5);

fn note_io_error(places: &Places) -> Result<()> {
    let Some(root) = places.mounted_root() else { return Ok(()) };
    let has_lost_server = Server::of(places).is_none() && !loop_device::lacks_server(places)?;
    // After an error, btrfs takes no more writes, and so has nothing to sync.
    let is_read_only =
        || places.mounts().iter().any(|it| it.options.split(',').any(|it| matches!(it, "ro" | "emergency_ro")));
    if has_lost_server || files::sync_file_system(root).is_err() || is_read_only() {
        files::touch(places.failure_note())?;
    }
    Ok(())
}

pub fn sync_unless_running(places: &Places) -> Result<()> {
    files::make_folder(&places.run)?;
    let lock = files::open(places.run.join("sync.lock"), OFlags::RDWR | OFlags::CREATE)?;
    if lock.try_lock().is_ok() { note_io_error(places) } else { Ok(()) }
}

/// A slow sync goes on in the background, one at a time. A later call gets its result.
pub fn has_failed_so_far(places: &Places) -> Result<bool> {
    let mut sync = own_program();
    sync.args(["image", SYNC_COMMAND, &places.volume]).current_dir("/");
    // Pacemaker reads the output of an agent to its end.
    let mut sync = sync.stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    if wait_within(&mut sync, SYNC_LIMIT).is_none() {
        leave(sync);
    }
    Ok(places.failure_note().exists())
}

/// Ends the programs that keep the sync from returning. The unmount would end them anyway.
///
/// This process does the sync itself, and starts no helper meanwhile, because the signals spare no other process.
pub fn sync_in_the_end(places: &Places) -> Result<()> {
    let (syncing, has_returned) = mpsc::channel::<()>();
    thread::scope(|scope| {
        scope.spawn(move || {
            for signal in [Signal::TERM, Signal::KILL] {
                if has_returned.recv_timeout(SYNC_LIMIT) == Err(RecvTimeoutError::Timeout) {
                    signal_users(places, signal);
                }
            }
        });
        let outcome = note_io_error(places);
        drop(syncing);
        outcome
    })
}
