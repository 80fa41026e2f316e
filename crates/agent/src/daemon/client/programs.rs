//! Finds the open files of a mount, also those in other mount namespaces, and opens them on a brick that has returned.
//!
//! A file that was opened while the client was alone is open on one brick only. The first request makes the client open it
//! on the other one, but can fail with a count of 2. So programs wait until the daemon has sent that request.
//! A mapping without a descriptor can be read and written anyway, but the client uses it for each `stat` of its file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::thread::sleep;

use rustix::fs::{AtFlags, CWD, SeekFrom, StatxFlags, seek, statx};
use rustix::io::Errno;

use crate::error::{Outcome, Result};
use crate::system::crew::Crew;
use crate::system::processes::Process;
use crate::system::time::millis;
use crate::system::{log, mounts};

const THREADS: usize = 16;

fn devices_at(mount_point: &Path) -> Vec<(u32, u32)> {
    mounts::all()
        .iter()
        .filter(|it| it.path == mount_point && it.kind == mounts::GLUSTERFS)
        .map(|it| it.device)
        .collect()
}

/// It sends no request to the client, which may be paused.
pub fn open_files(mount_point: &Path) -> Vec<(Process, i32)> {
    let (devices, processes) = (devices_at(mount_point), Process::others().collect::<Vec<_>>());
    let mut namespaces = BTreeSet::new();
    let one_of_each = processes.iter().filter(|it| {
        it.path("ns/mnt").read_link().is_ok_and(|ns| namespaces.insert((ns, it.path("root").read_link().ok())))
    });
    let ids: Vec<u64> =
        one_of_each.flat_map(mounts::of_process).filter(|it| devices.contains(&it.device)).map(|it| it.id).collect();
    processes.iter().flat_map(|process| process.files_on(&ids).map(|it| (*process, it))).collect()
}

pub fn reopen_files(mount_point: &Path) -> Result<()> {
    let mut crew = Crew::of(THREADS, || ());
    crew.run(
        open_files(mount_point).into_iter().map(Ok),
        |(), it| reopen(it.0, it.1),
        |(process, descriptor), outcome| {
            outcome.unwrap_or_else(|error| log!("cannot reopen descriptor {descriptor} of process {process}: {error}"));
            Ok(())
        },
    )?;
    for device in devices_at(mount_point) {
        let mapped: BTreeMap<u64, PathBuf> = Process::others().flat_map(|it| it.mapped_files(device)).collect();
        let status = |path: &PathBuf| statx(CWD, path, AtFlags::STATX_FORCE_SYNC, StatxFlags::BASIC_STATS);
        crew.run(
            mapped.into_values().map(Ok),
            |(), path| repeat(|| status(path).unless(&[Errno::NOENT])),
            |_, _| Ok(()),
        )?;
    }
    // The client opens a file in the background.
    sleep(millis(100));
    Ok(())
}

/// Looks for data far beyond the end. That reaches the client and changes nothing. Only a regular file has data.
fn reopen(process: Process, descriptor: i32) -> Result<()> {
    let file = process.borrow(descriptor)?;
    repeat(|| seek(&file, SeekFrom::Data(1 << 62)).unless(&[Errno::NXIO, Errno::INVAL, Errno::BADF, Errno::SPIPE]))
}

fn repeat<T>(request: impl Fn() -> Result<T>) -> Result<()> {
    for _ in 0..20 {
        if request().is_ok() {
            return Ok(());
        }
        sleep(millis(100));
    }
    request().map(drop)
}
