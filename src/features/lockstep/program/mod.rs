//! The node side of the lockstep protocol: its daemon, its resource agent, and the reports that the daemon publishes.
//!
//! The volume acknowledges a write only on both bricks. The daemon on each brick node keeps a record of which replicas
//! are current, lets the local client continue alone once that is safe, and resyncs an outdated replica.

mod disk;
pub mod switch;
mod vitals;

use std::collections::BTreeMap;
use std::fmt::Write;

use sha2::{Digest, Sha256};

use crate::desired::lockstep::DECLARED_OFF;
use crate::model::{Command, Program, Query};
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::{agent_launcher, resource_agent};
use crate::tools::{MARK, gluster_options, node};

pub use crate::desired::lockstep::{AGENT_FILE, OPTIONS, SCRIPT_FILE, unit_file, unit_name};
pub use disk::{DiskEvent, DiskHealth};
pub use lockstep::{Brick as BrickState, Holder, Report as DaemonReport};
pub use vitals::{has_settled, vitals};

/// It names the version of the agent.
pub const LAUNCHER: &str = agent_launcher!("lockstep");

const AGENT: OwnFile = OwnFile::program(AGENT_FILE, resource_agent!("lockstep")).running(SCRIPT_FILE);
const DAEMON: OwnFile = OwnFile::program(SCRIPT_FILE, LAUNCHER);
pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "the daemon and the resource agent of a volume in [lockstep](lockstep.md). The daemon also keeps an \
              nftables table, a control group and a volfile for the service's client.",
    files: &[DAEMON, AGENT],
    units: &["bricklayer-lockstep-*", "bricklayer-clock-*"],
    state: &["/var/lib/bricklayer/lockstep", DECLARED_OFF, "/run/bricklayer-lockstep-*.version"],
    ..Installation::NOTHING
};

/// Whether the `options` of a volume include all of [`OPTIONS`].
#[must_use]
pub fn has_options(options: &BTreeMap<String, String>) -> bool {
    OPTIONS.iter().all(|(name, value)| options.get(*name).is_some_and(|now| gluster_options::same(name, now, value)))
}

/// The node attribute in which the daemon publishes its report.
#[must_use]
pub fn attribute(volume: &str) -> String {
    format!("lockstep-{volume}")
}

fn version_file(volume: &str) -> String {
    format!("/run/bricklayer-lockstep-{volume}.version")
}

/// The [`DaemonUnit::version`] with which the daemon last started. `None` if it has not started since the node booted.
#[must_use]
pub fn started_version(volume: &str) -> Query<Option<String>> {
    node::text_of(&version_file(volume))
}

/// Declares the replica on this node the only current one. Writes that only the other replica has are lost.
#[must_use]
pub fn recover(volume: &str) -> Command {
    Command::changes(Program::Tool(SCRIPT_FILE), ["recover", volume])
}

/// Removes the unit of a stopped daemon, its record and its firewall.
#[must_use]
pub fn remove(volume: &str) -> Command {
    Command::changes(Program::Tool(SCRIPT_FILE), ["remove", volume])
}

/// The systemd unit of the daemon for one volume on one node.
pub struct DaemonUnit<'a> {
    /// The object named in the file's `# bricklayer:` header comment, such as `cluster cluster01`.
    pub owner: &'a str,
    pub volume: &'a str,
    /// The name of this node in Pacemaker, and its host name in the bricks of the volume.
    pub node: (&'a str, &'a str),
    pub peer: (&'a str, &'a str),
    /// Whether this node has the first brick, and so goes first in a tie.
    pub is_first: bool,
    /// Where the service mounts the volume.
    pub mount_point: &'a str,
}

impl DaemonUnit<'_> {
    fn arguments(&self) -> String {
        let Self { volume, node: (node, host), peer: (peer, peer_host), is_first, mount_point, .. } = self;
        format!("run {volume} {node} {host} {peer} {peer_host} {is_first} {mount_point}")
    }

    fn text_with(&self, version: &str) -> String {
        format!(
            include_str!("lockstep.service"),
            owner = self.owner,
            volume = self.volume,
            version = version,
            version_file = version_file(self.volume),
            arguments = self.arguments(),
        )
    }

    /// A digest of the launcher and the unit. The unit saves it at each start, so that a later run finds an outdated
    /// daemon even if the run that replaced the files was interrupted.
    #[must_use]
    pub fn version(&self) -> String {
        let digest = Sha256::new_with_prefix(LAUNCHER).chain_update(self.text_with("")).finalize();
        digest.iter().take(8).fold(String::new(), |mut hex, byte| {
            let _ = write!(hex, "{byte:02x}");
            hex
        })
    }

    /// The text of the unit file, see systemd.service(5).
    #[must_use]
    pub fn text(&self) -> String {
        self.text_with(&self.version())
    }
}

/// The text of an installed unit with the `host` of each node. The unit of another release keeps its version, so that
/// its daemon still counts as outdated.
pub fn with_hosts<'a>(unit: &str, host: impl Fn(&str) -> Option<&'a str>) -> Option<String> {
    let owner = unit.lines().next()?.strip_prefix(MARK)?.trim();
    let words: Vec<&str> = unit.lines().find_map(|line| line.strip_prefix("ExecStart="))?.splitn(9, ' ').collect();
    let [_, "run", volume, node, own_host, peer, peer_host, first, mount_point] = words[..] else { return None };
    let is_first = first == "true";
    let old = DaemonUnit { owner, volume, node: (node, own_host), peer: (peer, peer_host), is_first, mount_point };
    let new = DaemonUnit { node: (node, host(node)?), peer: (peer, host(peer)?), ..old };
    Some(unit.replace(&old.arguments(), &new.arguments()).replace(&old.version(), &new.version()))
}
