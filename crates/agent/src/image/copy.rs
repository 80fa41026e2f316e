//! One pass of a move.
//!
//! rsync alone would skip a file that has changed but kept its size and its time. So a listing records each file's ctime
//! before a pass, and the next pass first deletes the copies of the files for which that differs. Any pass can be
//! interrupted.

use std::collections::HashSet;
use std::fs::{self, File, Metadata};
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;

use rustix::io::Errno;
use sha2::{Digest, Sha256};

use super::create::{INTERNAL, is_internal};
use super::jobs::{report, report_share};
use crate::error::{NO_SUCH_PATH, Outcome, Result, fail};
use crate::system::commands::command;
use crate::system::files;
use crate::system::time::millis;

/// Some files have changed or vanished while rsync read them.
const RSYNC_INCOMPLETE: [i32; 2] = [23, 24];
/// These attributes belong to the file system, and not to the file.
const OWN_ATTRIBUTES: [&str; 6] =
    ["system.*", "security.selinux", "trusted.afr.*", "trusted.gfid*", "trusted.glusterfs.*", "trusted.SGI_*"];

/// A listing is a series of these. The Python releases had another hash, so their listings match no file.
type Version = [u8; 8];

pub struct Copier<'a> {
    pub volume: &'a str,
    pub source: &'a Path,
    pub target: &'a Path,
    pub listing: PathBuf,
    pub syncs_each_file: bool,
}

impl Copier<'_> {
    pub fn run_pass(&self, is_last: bool) -> Result<()> {
        report(self.volume, "listing the files")?;
        let total = self.drop_outdated()?;
        let (output, writer) = io::pipe()?;
        let mut rsync = self.rsync(is_last).stdout(writer.try_clone()?).stderr(writer).spawn().at("rsync")?;
        let message = self.follow(output, total);
        let (status, message) = (rsync.wait()?, message?);
        let is_incomplete = status.code().is_some_and(|it| RSYNC_INCOMPLETE.contains(&it));
        if !status.success() && (is_last || !is_incomplete) {
            fail!("{}", message.unwrap_or_else(|| format!("rsync has failed: {status}")));
        }
        Ok(())
    }

    /// Returns how many bytes have changed since the last pass.
    fn drop_outdated(&self) -> Result<u64> {
        let before = fs::read(&self.listing).at(&self.listing).unless(&[Errno::NOENT])?.unwrap_or_default();
        let known: HashSet<&Version> = match before.as_chunks() {
            (versions, []) => versions.iter().collect(),
            _ => HashSet::new(),
        };
        let (mut now, mut changed) = (Vec::new(), 0);
        for_each_regular_file(self.source, |path, status| {
            let version = version_of(path, status);
            now.extend(version);
            if !known.contains(&version) {
                changed += status.len();
                remove_copy(&self.target.join(path))?;
            }
            Ok(())
        })?;
        files::sync_file_system(self.target)?;
        File::create(&self.listing)
            .and_then(|mut it| it.write_all(&now).and_then(|()| it.sync_all()))
            .at(&self.listing)?;
        // A write to a mapped page changes the ctime only if the page is clean.
        files::sync_file_system(self.source)?;
        // A write in the same tick of the clock keeps the ctime. It has ended before rsync reads the file.
        sleep(millis(100));
        Ok(changed)
    }

    fn rsync(&self, is_last: bool) -> Command {
        let mut rsync = command!("rsync", "-aS", "--numeric-ids", "--delete", "--modify-window=-1");
        rsync.args(["--info=progress2", "--no-h"]).args(INTERNAL.map(|name| format!("--exclude=/{name}")));
        rsync.args(OWN_ATTRIBUTES.map(|name| format!("--filter=-x {name}")));
        // With hard links and attributes, rsync can hang or give up if files vanish while it runs.
        rsync.args(is_last.then_some("-HAX")).args(self.syncs_each_file.then_some("--fsync"));
        // With a slash at its end, the source stands for its contents.
        rsync.args([self.source.join(""), self.target.join("")]);
        rsync
    }

    /// Reports the progress of rsync, and returns its first other line.
    fn follow(&self, output: io::PipeReader, total: u64) -> Result<Option<String>> {
        let mut message = None;
        // Each line of the progress overwrites the last one.
        for piece in BufReader::new(output).split(b'\r') {
            for line in String::from_utf8_lossy(&piece?).lines() {
                if let Some(copied) = copied_bytes(line) {
                    report_share(self.volume, "copying", copied.min(total), total)?;
                } else if message.is_none() && !line.trim().is_empty() {
                    message = Some(line.trim().to_owned());
                }
            }
        }
        Ok(message)
    }
}

/// A line of the progress begins with `BYTES PERCENT%`.
fn copied_bytes(line: &str) -> Option<u64> {
    let (bytes, percent) = line.split_once('%')?.0.trim_start().split_once(' ')?;
    percent.trim_start().parse::<u64>().and(bytes.parse()).ok()
}

fn version_of(path: &Path, status: &Metadata) -> Version {
    let numbers = format!(" {} {} {}", status.ino(), status.ctime(), status.ctime_nsec());
    let hash = Sha256::new().chain_update(path.as_os_str().as_bytes()).chain_update(numbers).finalize();
    std::array::from_fn(|index| hash[index])
}

/// Passes relative paths, and skips what vanishes meanwhile.
fn for_each_regular_file(root: &Path, mut visit: impl FnMut(&Path, &Metadata) -> Result<()>) -> Result<()> {
    let mut pending = vec![PathBuf::new()];
    while let Some(folder) = pending.pop() {
        for entry in files::entries(root.join(&folder))? {
            let Some(entry) = entry.unless(NO_SUCH_PATH)? else { break };
            if folder.as_os_str().is_empty() && is_internal(&entry.file_name()) {
                continue;
            }
            let path = folder.join(entry.file_name());
            match files::status(&entry.path())? {
                Some(status) if status.is_dir() => pending.push(path),
                Some(status) if status.is_file() => visit(&path, &status)?,
                _ => {}
            }
        }
    }
    Ok(())
}

/// An earlier pass can have copied a symbolic link where the path now has a directory.
fn remove_copy(copy: &Path) -> Result<()> {
    let remove = || {
        fs::symlink_metadata(copy)?;
        let folder = copy.parent().unwrap_or(copy);
        if fs::canonicalize(folder)? == folder { fs::remove_file(copy) } else { Ok(()) }
    };
    remove().at(copy).unless(&[Errno::NOENT, Errno::NOTDIR, Errno::ISDIR]).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_line_of_the_progress_has_a_count() {
        assert_eq!(copied_bytes("      32768   3%    0.00kB/s    0:00:00 (xfr#1, to-chk=0/2)"), Some(32768));
        assert_eq!(copied_bytes("rsync: [sender] cannot open \"1 5%\""), None);
    }

    #[test]
    fn no_copy_is_removed_through_a_link() {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        fs::create_dir(root.join("real")).unwrap();
        fs::write(root.join("real/file"), "").unwrap();
        std::os::unix::fs::symlink("real", root.join("link")).unwrap();
        for path in ["link/file", "real", "real/file/below", "missing"] {
            remove_copy(&root.join(path)).unwrap();
        }
        assert!(root.join("real/file").exists());
        remove_copy(&root.join("real/file")).unwrap();
        assert!(!root.join("real/file").exists());
    }
}
