//! Reads and changes the configuration, the authentication key and the membership of Corosync.
//!
//! After `corosync.conf` has changed, [`reload`] applies most settings on all members at once. The others need a
//! restart, see [`class`]. `corosync-cfgtool -R` prints "Done" in both cases, so only [`cmap`] shows which settings are
//! active.

mod conf;
pub mod join_unit;
pub mod links;
mod quorum_device;

use std::collections::{BTreeMap, BTreeSet};

use super::{field, rows, succeeded};
use crate::model::{AbsPath, Command, NodeName, Output, Program, Query, ReadError, Script, script};

pub use conf::{Conf, Keys, NodeListEntry, QuorumDeviceSection, is_example, is_packaged, keys};
pub use quorum_device::{QDEVICE, QuorumDeviceState, certificate, certify, device};

const QUERY_AUTHKEY: Script = script!("query-authkey", "query-authkey.sh");
const ROTATE_AUTHKEY: Script = script!("rotate-authkey", "../node/put.sh", "rotate-authkey.sh");
const MAKE_AUTHKEY: Script = script!("make-authkey", "../node/put.sh", "make-authkey.sh");

/// The name of the daemon, its package and its unit (without `.service`).
pub const DAEMON: &str = "corosync";
pub const CONF: &str = "/etc/corosync/corosync.conf";
pub const KEY: &str = "/etc/corosync/authkey";
/// The token timeout of a `corosync.conf` that sets none, in milliseconds (corosync.conf(5)).
pub const DEFAULT_TOKEN: &str = "3000";
/// The TLS setting of a quorum device that sets none (corosync-qdevice(8)).
pub const DEFAULT_TLS: &str = "on";
const KEY_MODE: &str = "0400";

/// How a changed setting of `corosync.conf` is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Activation {
    /// The setting takes effect on all members with one `corosync-cfgtool -R`.
    Reload,
    /// The setting takes effect only after Corosync has restarted on each member.
    Restart,
}

/// The settings in the section `totem` that only a restart applies (`totemconfig.c` in corosync 3.1).
const TOTEM_RESTART_SETTINGS: &[&str] =
    &["version", "threads", "ip_version", "ip_dscp", "netmtu", "transport", "cluster_name"];

/// Whether a change of the `corosync.conf` setting `key` needs a reload or a restart.
#[must_use]
pub fn class(key: &str) -> Activation {
    let needs_restart = key.strip_prefix("totem.").is_some_and(|key| TOTEM_RESTART_SETTINGS.contains(&key))
        || key == "quorum.provider"
        || key.starts_with("system.");
    if needs_restart { Activation::Restart } else { Activation::Reload }
}

/// The new key during a rotation.
pub const NEXT_KEY: &str = "/etc/corosync/authkey.next";

/// Identifies the authentication key of a node without containing it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthKey {
    /// A prefix of the SHA-256 hash of Corosync's authkey, to compare keys between nodes.
    pub digest: String,
    /// Whether only root can read the file.
    pub is_private: bool,
    /// The digest of [`NEXT_KEY`], if the node has one.
    pub next: Option<String>,
}

/// Reads the hash and the permissions of the node's Corosync authkey. `None` if the node has no key.
#[must_use]
pub fn key() -> Query<Option<AuthKey>> {
    Query { command: Command::reads(Program::Script(QUERY_AUTHKEY), [""; 0]), read: read_key }
}

fn read_key(output: &Output) -> Result<Option<AuthKey>, ReadError> {
    succeeded(output, "coreutils")?;
    let rows = rows::<3>(&output.stdout)?;
    let ([digest, mode, owner], next) = match rows[..] {
        [key] => (key, None),
        [key, [next, ..]] => (key, Some(next.to_owned())),
        _ => return Err(ReadError::Garbled(format!("expected 1 or 2 lines, found {}", rows.len()))),
    };
    let is_private = mode == "400" && owner == "root:root";
    Ok(field::<String>(digest)?.map(|digest| AuthKey { digest, is_private, next }))
}

/// Creates a Corosync authkey, unless the node already has one.
#[must_use]
pub fn make_key() -> Command {
    Command::changes(Program::Script(MAKE_AUTHKEY), [""; 0])
}

#[must_use]
pub fn make_next_key() -> Command {
    Command::changes(Program::Script(ROTATE_AUTHKEY), ["make"])
}

#[must_use]
pub fn install_next_key() -> Command {
    Command::changes(Program::Script(ROTATE_AUTHKEY), ["install"])
}

/// Makes all members read their key again, and deletes [`NEXT_KEY`].
#[must_use]
pub fn load_key() -> Command {
    Command::changes(Program::Script(ROTATE_AUTHKEY), ["load"])
}

/// Copies [`KEY`] or [`NEXT_KEY`] from the node `from` to the node that runs the command.
///
/// # Panics
/// If the path of the key is not absolute.
#[must_use]
pub fn copy_key(from: &NodeName, key: &str) -> Command {
    let path = AbsPath::new(key).expect("the key's path is absolute");
    let args = [key, KEY_MODE, "base64"];
    Command::changes(Program::Script(crate::tools::secrets::WRITE_SECRET), args).with_file_of(from.clone(), path)
}

/// The configuration map (cmap) of a running Corosync.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cmap {
    /// The active settings, with the same keys as in `corosync.conf`.
    pub keys: Keys,
    /// The ID of this node.
    pub own_id: Option<u32>,
    /// The IDs of the nodes that are online in the cluster, including this one.
    pub members: BTreeSet<u32>,
    /// Whether the node has not seen all others since it started. Until then, it has no quorum (`wait_for_all`).
    pub waits_for_all: bool,
}

impl Cmap {
    /// The ID of the node that has this name in the configuration.
    #[must_use]
    pub fn id_of(&self, name: &str) -> Option<u32> {
        self.keys.get(&format!("nodelist.node.{name}.nodeid"))?.parse().ok()
    }

    /// The state after the members with these IDs have left.
    #[must_use]
    pub fn without(&self, leaving: &[u32]) -> Self {
        let mut left = self.clone();
        left.members.retain(|id| !leaving.contains(id));
        left
    }

    /// The IDs of all configured nodes.
    #[must_use]
    pub fn nodes(&self) -> BTreeSet<u32> {
        node_ids(&self.keys)
    }

    /// Whether the online members have quorum. The cmap does not show whether the quorum device votes for them, so
    /// `with_device` states that.
    #[must_use]
    pub fn is_quorate(&self, with_device: bool) -> bool {
        let device = if with_device { device_votes(&self.keys) } else { 0 };
        !self.waits_for_all && self.members.len() as u64 + device >= quorum(&self.keys)
    }
}

/// The IDs of the nodes in a configuration.
#[must_use]
pub fn node_ids(keys: &Keys) -> BTreeSet<u32> {
    keys.iter().filter(|(key, _)| is_node_id(key)).filter_map(|(_, id)| id.parse().ok()).collect()
}

fn is_node_id(key: &str) -> bool {
    key.starts_with("nodelist.node.") && key.ends_with(".nodeid")
}

/// The number of votes that are needed for quorum, see votequorum(5).
#[must_use]
pub fn quorum(keys: &Keys) -> u64 {
    if keys.get("quorum.two_node").is_some_and(|value| value == "1") {
        return 1;
    }
    u64::midpoint(nodes(keys), device_votes(keys)) + 1
}

fn nodes(keys: &Keys) -> u64 {
    keys.keys().filter(|key| is_node_id(key)).count() as u64
}

#[must_use]
pub fn has_device(keys: &Keys) -> bool {
    keys.contains_key("quorum.device.model")
}

/// The votes of the quorum device. The default is one less than the number of nodes, see corosync-qdevice(8).
fn device_votes(keys: &Keys) -> u64 {
    if !has_device(keys) {
        return 0;
    }
    let configured = keys.get("quorum.device.votes").and_then(|votes| votes.parse().ok());
    configured.unwrap_or_else(|| nodes(keys).saturating_sub(1))
}

/// Reads the active settings and the members of the running Corosync.
#[must_use]
pub fn cmap() -> Query<Cmap> {
    Query { command: Command::reads(Program::Tool("corosync-cmapctl"), [""; 0]), read: read_cmap }
}

fn read_cmap(output: &Output) -> Result<Cmap, ReadError> {
    if output.status == 1 && output.stderr.contains("CS_ERR_LIBRARY") {
        return Err(ReadError::Off(DAEMON));
    }
    succeeded(output, DAEMON)?;
    let mut cmap = Cmap::default();
    let mut settings = BTreeMap::new();
    for line in output.stdout.lines() {
        // The format is `KEY (TYPE) = VALUE`. A value can be empty, and binary values are not printed.
        let Some((key, value)) = line.split_once(" (").and_then(|(key, rest)| Some((key, rest.split_once(") =")?.1)))
        else {
            return Err(ReadError::Garbled(format!("`{line}`")));
        };
        let value = value.trim();
        if let Some(member) = key.strip_prefix("runtime.members.") {
            match member.split_once('.') {
                Some((id, "status")) if value == "joined" => cmap.members.extend(id.parse::<u32>().ok()),
                _ => {}
            }
        } else if key == "runtime.votequorum.this_node_id" {
            cmap.own_id = value.parse().ok();
        } else if key == "runtime.votequorum.wait_for_all_status" {
            cmap.waits_for_all = value == "1";
        } else if ["totem.", "nodelist.", "quorum.", "logging."].iter().any(|section| key.starts_with(section)) {
            settings.insert(key.to_owned(), value.to_owned());
        }
    }
    cmap.keys = conf::by_name(settings);
    Ok(cmap)
}

/// This cmap key ends the wait for missing members. It stays in the cmap until Corosync restarts.
pub const STOP_WAITING: &str = "quorum.cancel_wait_for_all";

/// Gives Corosync quorum although it has not seen all members since it started (`wait_for_all` in votequorum(5)).
#[must_use]
pub fn stop_waiting() -> Command {
    Command::changes(Program::Tool("corosync-cmapctl"), ["-s", STOP_WAITING, "u8", "1"])
}

/// Makes all members read their `corosync.conf` again.
#[must_use]
pub fn reload() -> Command {
    Command::changes(Program::Tool("corosync-cfgtool"), ["-R"])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::recorded_output;

    #[test]
    fn parses_settings_members_and_the_wait_for_all() {
        let alone = read_cmap(&recorded_output::read("72-waiting-for-all/corosync-cmapctl.txt")).unwrap();
        assert_eq!((alone.members.clone(), alone.nodes()), ([1].into(), [1, 2].into()));
        assert!(alone.waits_for_all && !alone.is_quorate(false));
        let both = read_cmap(&recorded_output::read("73-no-dc-yet/corosync-cmapctl.txt")).unwrap();
        assert_eq!(both.members, [1, 2].into());
        assert!(!both.waits_for_all && both.is_quorate(false));
        assert_eq!(both.keys["totem.token"], "3000");
        assert_eq!(both.keys["nodelist.node.node02.ring1_addr"], "192.168.9.12");
    }

    #[test]
    fn the_cmap_has_the_keys_and_values_of_the_file() {
        let cmap = read_cmap(&recorded_output::read("73-no-dc-yet/node02.corosync-cmapctl.txt")).unwrap();
        let file = keys(&recorded_output::read("71-configured-off/corosync.conf.txt").stdout);
        for (key, value) in &file {
            assert_eq!(cmap.keys.get(key), Some(value), "{key}");
        }
    }

    #[test]
    fn a_stopped_and_a_missing_corosync_are_different_errors() {
        let off = read_cmap(&recorded_output::read("70-cluster-off/corosync-cmapctl.txt"));
        assert_eq!(off, Err(ReadError::Off("corosync")));
        let missing = Output { status: 127, ..Output::default() };
        assert_eq!(read_cmap(&missing), Err(ReadError::NotInstalled("corosync")));
    }

    #[test]
    fn a_key_is_private_only_if_no_other_user_can_read_it() {
        let read = |stdout: &str| read_key(&Output { stdout: stdout.to_owned(), ..Output::default() });
        let key = |is_private| Ok(Some(AuthKey { digest: "0123456789abcdef".to_owned(), is_private, next: None }));
        assert_eq!(read("0123456789abcdef\t400\troot:root\n"), key(true));
        assert_eq!(read("0123456789abcdef\t644\troot:root\n"), key(false));
        assert_eq!(read("-\t-\t-\n"), Ok(None));
        assert!(read("").is_err());
    }

    #[test]
    fn some_settings_need_a_restart() {
        for key in ["totem.cluster_name", "totem.transport", "quorum.provider", "system.x"] {
            assert_eq!(class(key), Activation::Restart, "{key}");
        }
        for key in ["totem.token", "quorum.two_node", "quorum.device.model", "nodelist.node.a.ring0_addr"] {
            assert_eq!(class(key), Activation::Reload, "{key}");
        }
    }

    #[test]
    fn one_of_two_nodes_has_quorum_only_with_the_vote_of_the_device() {
        let mut cmap = read_cmap(&recorded_output::read("92-quorum-device/corosync-cmapctl.txt")).unwrap();
        assert!(has_device(&cmap.keys) && quorum(&cmap.keys) == 2);
        assert!(cmap.is_quorate(false), "both nodes are online");
        cmap.members.remove(&2);
        assert_eq!([cmap.is_quorate(true), cmap.is_quorate(false)], [true, false]);
    }

    #[test]
    fn two_nodes_need_one_vote_and_three_need_two() {
        let quorum_of = |nodes: usize, settings: &[(&str, &str)]| {
            let id = |n: usize| (format!("nodelist.node.n{n}.nodeid"), n.to_string());
            let settings = settings.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
            quorum(&(1..=nodes).map(id).chain(settings).collect())
        };
        let two_node = [("quorum.two_node", "1")];
        assert_eq!([quorum_of(2, &two_node), quorum_of(2, &[]), quorum_of(3, &[]), quorum_of(4, &[])], [1, 2, 2, 3]);
        let device = [("quorum.device.model", "net"), ("quorum.device.votes", "1")];
        assert_eq!([quorum_of(2, &device), quorum_of(4, &device), quorum_of(4, &device[..1])], [2, 3, 4]);
    }
}
