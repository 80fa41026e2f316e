//! Reads whether the file system of a brick keeps synced changes through a power cut.
//!
//! Bricks ignore the `fsync` of a directory (`posix_fsyncdir`), so their file system must sync each change of one.

use std::collections::BTreeMap;

use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::mount::FSTAB;
use crate::tools::{rows, succeeded};

const QUERY_DURABILITY: Script = script!("query-durability", "query-durability.sh");

/// The mount option that syncs each change of a directory. A remount succeeds without adding it.
pub const DIRSYNC: &str = "dirsync";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrickFilesystem {
    pub mount: String,
    /// The device or dataset. For a bind mount, the folder follows in brackets.
    pub source: String,
    pub kind: String,
    pub flaw: Option<DurabilityFlaw>,
    /// Whether a brick process has ever served the directory.
    pub is_used: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DurabilityFlaw {
    /// Neither XFS nor ext4. Btrfs accepts [`DIRSYNC`] and ignores it.
    Kind,
    ReadOnly,
    /// A sync leaves the data in the cache of the disk.
    NoBarrier,
    NoDirsync,
}

impl BrickFilesystem {
    /// Whether `make-brick` removes the flaw. On ext4, `chattr +D` has the effect of [`DIRSYNC`]. XFS rejects that flag.
    #[must_use]
    pub fn needs_flag(&self) -> bool {
        self.flaw == Some(DurabilityFlaw::NoDirsync) && self.kind == "ext4" && !self.is_used
    }
}

pub fn query<'a>(paths: impl IntoIterator<Item = &'a AbsPath>) -> Query<BTreeMap<String, BrickFilesystem>> {
    Query { command: Command::reads(Program::Script(QUERY_DURABILITY), paths.into_iter().map(AbsPath::as_str)), read }
}

fn read(output: &Output) -> Result<BTreeMap<String, BrickFilesystem>, ReadError> {
    succeeded(output, "util-linux")?;
    let parse_row = |[path, mount, source, kind, state, usage]: [&str; 6]| {
        let flaw = match state {
            _ if !["xfs", "ext4"].contains(&kind) => Some(DurabilityFlaw::Kind),
            DIRSYNC | "flag" => None,
            "ro" => Some(DurabilityFlaw::ReadOnly),
            "nobarrier" => Some(DurabilityFlaw::NoBarrier),
            "-" => Some(DurabilityFlaw::NoDirsync),
            _ => return Err(ReadError::Garbled(format!("invalid value `{state}`"))),
        };
        let [path, mount, source, kind] = [path, mount, source, kind].map(str::to_owned);
        Ok((path, BrickFilesystem { mount, source, kind, flaw, is_used: usage == "used" }))
    };
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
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

/// The command with which a user adds [`DIRSYNC`] to the mount unit in `file`.
#[must_use]
pub fn edit_unit(file: &str, unit: &str) -> String {
    let edit = if unit.contains("\nOptions=") { "s/^Options=/&dirsync," } else { r"s/^\[Mount]/&\nOptions=dirsync" };
    format!("sed -i '{edit}/' '{file}'")
}

/// The command with which a user adds [`DIRSYNC`] to the line for `path` in `/etc/fstab`.
#[must_use]
pub fn edit_fstab(path: &AbsPath) -> String {
    let path = path.as_str().replace('.', r"\.").replace('+', r"\+");
    format!(r"sed -i -E 's|^\s*[^# ]\S*\s+{path}/*\s+\S+\s+|&{DIRSYNC},|' {FSTAB}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[expect(clippy::disallowed_methods, reason = "the hint runs in a local shell, not on a node")]
    fn edited(command: &str, text: &str) -> String {
        let script = format!("printf %s \"$1\" | {}", command.replace(" -i", "").rsplit_once(' ').unwrap().0);
        let output = std::process::Command::new("sh").args(["-c", &script, "-", text]).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    fn the_suggested_commands_add_the_option_to_one_mount() {
        let others = "#/dev/a /d.1 xfs rw\n/dev/b /d.10 xfs rw\n/dev/c /dx1 xfs rw\n/d.1 /bind none bind\n";
        let table =
            edited(&edit_fstab(&AbsPath::new("/d.1").unwrap()), &format!("{others} UUID=1\t/d.1/ xfs rw 0 0\n"));
        assert_eq!(table, format!("{others} UUID=1\t/d.1/ xfs dirsync,rw 0 0\n"));
        for unit in ["[Mount]\nWhere=/d\n", "[Mount]\nOptions=rw\n"] {
            assert!(unit_has_dirsync(&edited(&edit_unit("unit", unit), unit)), "{unit}");
        }
    }
}
