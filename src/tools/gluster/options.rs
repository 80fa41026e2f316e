//! The commands that set and read the options of volumes and of the trusted pool.

use std::collections::BTreeMap;

use super::{changes, changes_without_xml, each, optional_text, reads, reply, text};
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::gluster_options::special::{
    BITROT, GRANULAR_HEAL, INODE_QUOTA, OP_VERSION, QUOTA, SCRUB, SCRUB_FREQUENCY, SCRUB_THROTTLE,
};
use crate::tools::gluster_options::{parse_boolean, spelling};

const RAISE_OP_VERSION: Script = script!("raise-op-version", "raise-op-version.sh");

/// Sets options of a volume in a single transaction.
#[must_use]
pub fn set(volume: &str, options: &BTreeMap<String, String>) -> Command {
    let pairs = options.iter().flat_map(|(name, value)| [name.as_str(), spelling(name, value)]);
    changes(["volume", "set", volume].into_iter().chain(pairs))
}

/// Sets one option, with the command that glusterd requires for it.
#[must_use]
pub fn set_alone(volume: &str, name: &str, value: &str) -> Command {
    let value = spelling(name, value);
    let switch = if parse_boolean(value) == Some(true) { "enable" } else { "disable" };
    let bitrot = |words: &[&str]| changes_without_xml(["volume", "bitrot", volume].iter().chain(words).copied());
    match name {
        QUOTA => changes(["volume", "quota", volume, switch]),
        INODE_QUOTA => changes(["volume", "inode-quota", volume, switch]),
        BITROT => bitrot(&[switch]),
        SCRUB => bitrot(&["scrub", if value == "pause" { "pause" } else { "resume" }]),
        SCRUB_FREQUENCY => bitrot(&["scrub-frequency", value]),
        SCRUB_THROTTLE => bitrot(&["scrub-throttle", value]),
        GRANULAR_HEAL => changes_without_xml(["volume", "heal", volume, "granular-entry-heal", switch]),
        _ => changes(["volume", "set", volume, name, value]),
    }
}

/// Resets an option to its default.
#[must_use]
pub fn reset(volume: &str, name: &str) -> Command {
    match name {
        QUOTA | BITROT => set_alone(volume, name, "off"),
        _ => changes(["volume", "reset", volume, name]),
    }
}

#[must_use]
pub fn set_in_pool(name: &str, value: &str) -> Command {
    if name == OP_VERSION {
        return Command::changes(Program::Script(RAISE_OP_VERSION), [value]);
    }
    set_alone("all", name, value)
}

/// The values of all options of the trusted pool, including the defaults. It needs no transaction.
#[must_use]
pub fn of_pool() -> Query<BTreeMap<String, String>> {
    Query { command: reads(["volume", "get", "all", "all"]), read: read_of_pool }
}

fn read_of_pool(output: &Output) -> Result<BTreeMap<String, String>, ReadError> {
    reply(output, |root| {
        let option = |option| {
            let value = optional_text(option, "Value");
            Ok((text(option, "Option")?, value.trim_end_matches(" (DEFAULT)").to_owned()))
        };
        each(root, "volGetopts", "Opt").map(option).collect()
    })
}
