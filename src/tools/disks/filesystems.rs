//! Reads whether the daemons of a node have room for their files, and which mounts sync their directories.

use std::collections::BTreeSet;

use super::kib;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{field, succeeded};

const QUERY_FILESYSTEMS: Script = script!("query-filesystems", "query-filesystems.sh");

/// The mount option that syncs each change of a directory. Bricks need it, because they ignore the `fsync` of a
/// directory (`posix_fsyncdir`). A remount succeeds without adding it.
pub const DIRSYNC: &str = "dirsync";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeFilesystems {
    pub system: Vec<SystemDisk>,
    /// A client of a volume copies its configuration to `/tmp`, whatever `TMPDIR` says (`mgmt_getspec_cbk`).
    pub is_tmp_full: bool,
    /// The mount points with [`DIRSYNC`].
    pub dirsync: BTreeSet<String>,
}

/// The file system of `/var/lib` or `/var/log`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SystemDisk {
    pub mount: String,
    pub size_kib: u64,
    /// Without the reserve for root, because Pacemaker writes as another user.
    pub free_kib: u64,
    /// `None` if there is no limit, as in Btrfs.
    pub free_inodes: Option<u64>,
    pub is_read_only: bool,
}

#[must_use]
pub fn query() -> Query<NodeFilesystems> {
    Query { command: Command::reads(Program::Script(QUERY_FILESYSTEMS), [""; 0]), read }
}

fn read(output: &Output) -> Result<NodeFilesystems, ReadError> {
    succeeded(output, "coreutils")?;
    let mut all = NodeFilesystems::default();
    for line in output.stdout.lines() {
        match line.split('\t').collect::<Vec<_>>()[..] {
            ["system", mount, size, free, inodes, access @ ("ro" | "rw")] => all.system.push(SystemDisk {
                mount: mount.to_owned(),
                size_kib: kib(size)?,
                free_kib: kib(free)?,
                free_inodes: field(inodes)?,
                is_read_only: access == "ro",
            }),
            ["full", "/tmp"] => all.is_tmp_full = true,
            [DIRSYNC, mount] => all.dirsync.extend([mount.to_owned()]),
            _ => return Err(ReadError::Garbled(format!("`{line}`"))),
        }
    }
    if all.system.is_empty() { Err(ReadError::Garbled("no file system is listed".to_owned())) } else { Ok(all) }
}

/// Whether the text of a mount unit has [`DIRSYNC`].
#[must_use]
pub fn unit_has_dirsync(unit: &str) -> bool {
    unit.lines().rev().find_map(|line| line.strip_prefix("Options=")).is_some_and(has_dirsync)
}

/// Whether the line for `path` in the text of `/etc/fstab` has [`DIRSYNC`]. `None` if there is no such line.
#[must_use]
pub fn fstab_has_dirsync(table: &str, path: &str) -> Option<bool> {
    table.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [source, at, _, options, ..] if !source.starts_with('#') && at.trim_end_matches('/') == path => {
            Some(has_dirsync(options))
        }
        _ => None,
    })
}

fn has_dirsync(options: &str) -> bool {
    options.split(',').any(|option| option.trim() == DIRSYNC)
}

/// The text of a mount unit with [`DIRSYNC`] added to its options. `None` if it has that option, or no options.
#[must_use]
pub fn add_dirsync(unit: &str) -> Option<String> {
    let (head, rest) = unit.rsplit_once("\nOptions=").filter(|_| !unit_has_dirsync(unit))?;
    let (options, tail) = rest.split_once('\n')?;
    Some(format!("{head}\nOptions={options},{DIRSYNC}\n{tail}"))
}
