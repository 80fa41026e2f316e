//! Reads whether the daemons of a node have room for their files.

use super::kib;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{field, succeeded};

const QUERY_FILESYSTEMS: Script = script!("query-filesystems", "query-filesystems.sh");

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
pub fn query() -> Query<Vec<SystemDisk>> {
    Query { command: Command::reads(Program::Script(QUERY_FILESYSTEMS), [""; 0]), read }
}

fn read(output: &Output) -> Result<Vec<SystemDisk>, ReadError> {
    succeeded(output, "coreutils")?;
    let mut all = Vec::new();
    for line in output.stdout.lines() {
        match line.split('\t').collect::<Vec<_>>()[..] {
            ["system", mount, size, free, inodes, access @ ("ro" | "rw")] => all.push(SystemDisk {
                mount: mount.to_owned(),
                size_kib: kib(size)?,
                free_kib: kib(free)?,
                free_inodes: field(inodes)?,
                is_read_only: access == "ro",
            }),
            _ => return Err(ReadError::Garbled(format!("`{line}`"))),
        }
    }
    if all.is_empty() { Err(ReadError::Garbled("no file system is listed".to_owned())) } else { Ok(all) }
}
