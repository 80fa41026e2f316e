//! The commands that set and read how much space the directories of a volume may use.

use std::collections::BTreeMap;

use roxmltree::Node;

use super::{changes, each, optional_text, reads, reply, text};
use crate::model::{Command, Output, Query, ReadError};

/// The limit in bytes of each directory that exists. `None` if it has no limit.
pub type DirectoryLimits = BTreeMap<String, Option<u64>>;

/// Reads the limits of `directories`, or all limits if there are none. The latter fails if a directory with a limit was
/// deleted. This needs a transaction of the whole pool, in which glusterd mounts the volume for a moment.
#[must_use]
pub fn limits<'a>(volume: &'a str, directories: impl IntoIterator<Item = &'a str>) -> Query<DirectoryLimits> {
    Query { command: reads(["volume", "quota", volume, "list"].into_iter().chain(directories)), read: read_limits }
}

fn read_limits(output: &Output) -> Result<DirectoryLimits, ReadError> {
    let limit = |limit: Node<'_, '_>| Ok((text(limit, "path")?, optional_text(limit, "hard_limit").parse().ok()));
    match reply(output, |root| each(root, "volQuota", "limit").map(limit).collect()) {
        Err(ReadError::Refused(error)) if error.starts_with("No quota configured") => Ok(BTreeMap::new()),
        limits => limits,
    }
}

/// Sets or removes the limit of a directory.
#[must_use]
pub fn set_limit(volume: &str, directory: &str, bytes: Option<u64>) -> Command {
    match bytes {
        Some(bytes) => changes(["volume", "quota", volume, "limit-usage", directory, &bytes.to_string()]),
        None => changes(["volume", "quota", volume, "remove", directory]),
    }
}

/// Formats a limit exactly, in the largest unit of `gluster` that divides it: `10GB`.
#[must_use]
pub fn size_text(bytes: u64) -> String {
    let units = [(50, "PB"), (40, "TB"), (30, "GB"), (20, "MB"), (10, "KB")];
    let unit = units.into_iter().find(|(bits, _)| bytes.trailing_zeros() >= *bits);
    unit.map_or_else(|| bytes.to_string(), |(bits, unit)| format!("{}{unit}", bytes >> bits))
}
