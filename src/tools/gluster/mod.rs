//! Runs the `gluster` command line and parses its XML output.
//!
//! `gluster` exits with 0 on most failures. Only `opRet`, `opErrno` and `opErrstr` in the XML are reliable
//! (`cli/src/cli-xml-output.c` in glusterfs). If glusterd is stopped, the output is plain text.

pub mod names;
pub mod options;
pub mod quota;
pub mod transfer;

use std::collections::BTreeMap;
use std::time::Duration;

use roxmltree::Node;

pub use self::options::{reset, set};
use super::{Judgement, xml};
use crate::model::{Command, Daemon, Output, Program, Query, ReadError, Script, script};

const STOP_GLUSTER: Script = script!("stop-gluster", "end-bricks.sh", "stop-gluster.sh");
/// Starts self-heal, and restores the files that a power cut has lost on one replica.
pub(crate) const HEAL_NOW: Script = script!("heal-now", "resume-heal.sh", "heal-now.sh");
/// Gives a new machine the identity of a lost member of the trusted pool.
const ADOPT_PEER: Script = script!("adopt-peer", "adopt-peer.sh");

pub const PROGRAM: &str = "gluster";
pub const DAEMON: &str = "glusterd";
/// The package that contains glusterd and the command line.
pub const PACKAGE: &str = "glusterfs-server";
/// The volume option in which bricklayer stores the list of options that it manages.
pub const OWNED_OPTIONS: &str = "user.bricklayer.options";
/// The volume option that marks two replicas which were in use before bricklayer set their first option.
pub const ADOPTED: &str = "user.bricklayer.adopted";
/// The value of [`OWNED_OPTIONS`] for an empty list. glusterd accepts no empty value, and cannot reset a single `user.`
/// option.
pub const NOTHING_OWNED: &str = "none";

/// The volume option that marks a volume with new bricks whose layout must be rebalanced (fix-layout).
pub const LAYOUT: &str = "user.bricklayer.layout";
/// The value of [`LAYOUT`] until that has ended on every node.
pub const LAYOUT_IS_DUE: &str = "owed";

/// The peer state "Peer in Cluster" (`gd_friend_sm_state` in glusterd-sm.h).
const IN_CLUSTER: u32 = 3;
/// The peer state "Peer Rejected".
const REJECTED: u32 = 6;
/// The volume status "Started".
const STARTED: u32 = 1;

fn args<'a>(words: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    ["--mode=script", "--xml"].into_iter().chain(words).map(str::to_owned).collect()
}

pub const UNIT: &str = "glusterd.service";
/// The socket and unit to check before a `gluster` query, so that it fails at once if glusterd is stopped. Otherwise,
/// one query in six takes 3 s, because `gluster` misses that the connection was refused and retries after a timer. The
/// socket path is that of the Linux distributions (`DEFAULT_GLUSTERD_SOCKFILE` in glusterfs.h).
const GLUSTERD: Daemon = Daemon { socket: "/run/glusterd.socket", unit: UNIT, off: OFF };
/// The message that `gluster` prints if glusterd is stopped.
const OFF: &str = "Connection failed. Please check if gluster daemon is operational.";

fn reads<'a>(words: impl IntoIterator<Item = &'a str>) -> Command {
    Command::reads(Program::Tool(PROGRAM), args(words)).connecting_to(GLUSTERD)
}

fn changes<'a>(words: impl IntoIterator<Item = &'a str>) -> Command {
    Command::changes(Program::Tool(PROGRAM), args(words))
}

/// For the commands that print no XML. With `--xml`, some of them print no errors either.
fn changes_without_xml<'a>(words: impl IntoIterator<Item = &'a str>) -> Command {
    Command::changes(Program::Tool(PROGRAM), ["--mode=script"].into_iter().chain(words))
}

/// The trusted pool as one node's glusterd knows it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Pool {
    /// The UUID of the node itself.
    pub own: String,
    /// The other members of the trusted pool, by UUID.
    pub peers: BTreeMap<String, Peer>,
}

/// Another member of the trusted pool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    /// The host names and addresses under which this node knows the peer.
    pub hostnames: Vec<String>,
    pub connected: bool,
    pub state: PeerState,
}

impl Peer {
    #[must_use]
    pub fn is_settled(&self) -> bool {
        self.connected && self.state == PeerState::InCluster
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerState {
    /// "Peer in Cluster": the peer is a full member of the trusted pool.
    InCluster,
    /// "Peer Rejected": the peer has a different configuration of a volume.
    Rejected,
    /// An intermediate state of a peer, as while it joins the trusted pool, in the words of `gluster`.
    Underway(String),
}

#[must_use]
pub fn pool() -> Query<Pool> {
    Query { command: reads(["pool", "list"]), read: read_pool }
}

fn read_pool(output: &Output) -> Result<Pool, ReadError> {
    reply(output, |root| {
        let mut pool = Pool::default();
        for peer in each(root, "peerStatus", "peer") {
            let uuid = uuid(peer, "uuid")?;
            let mut hostnames: Vec<String> = peer
                .descendants()
                .filter(|n| n.has_tag_name("hostname"))
                .filter_map(|n| n.text().map(str::to_owned))
                .collect();
            hostnames.dedup();
            if hostnames.iter().any(|name| name == "localhost") {
                pool.own = uuid;
                continue;
            }
            let state = match number(peer, "state")? {
                IN_CLUSTER => PeerState::InCluster,
                REJECTED => PeerState::Rejected,
                _ => PeerState::Underway(text(peer, "stateStr")?),
            };
            let connected = number(peer, "connected")? == 1;
            pool.peers.insert(uuid, Peer { hostnames, connected, state });
        }
        if pool.own.is_empty() {
            return Err(ReadError::Garbled("a pool without localhost".into()));
        }
        Ok(pool)
    })
}

/// A volume that exists in the trusted pool.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeInfo {
    /// The UUID of the volume.
    pub id: String,
    pub started: bool,
    /// Whether it has ever been started.
    pub was_started: bool,
    /// How many bricks store each file. 1 if the volume is not replicated.
    pub replica: u32,
    /// How many bricks of each replica set are arbiters, which store file names but no content.
    pub arbiter: u32,
    /// How many bricks each file is distributed over with erasure coding. 0 if the volume is not dispersed.
    pub disperse: u32,
    /// How many bricks of a disperse set can be lost without data loss.
    pub redundancy: u32,
    /// The bricks. Their order determines the replica sets.
    pub bricks: Vec<BrickInfo>,
    /// The options that are set explicitly, including those that glusterd sets by itself.
    pub options: BTreeMap<String, String>,
}

/// A brick of a volume that exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrickInfo {
    /// The host name or address with which the brick was added.
    pub host: String,
    pub path: String,
    /// The UUID of the host's glusterd.
    pub host_id: String,
}

#[must_use]
pub fn volumes() -> Query<BTreeMap<String, VolumeInfo>> {
    Query { command: reads(["volume", "info"]), read: read_volumes }
}

fn read_volumes(output: &Output) -> Result<BTreeMap<String, VolumeInfo>, ReadError> {
    reply(output, |root| {
        each(root, "volumes", "volume").map(|volume| Ok((text(volume, "name")?, read_volume(volume)?))).collect()
    })
}

fn read_volume(volume: Node<'_, '_>) -> Result<VolumeInfo, ReadError> {
    let bricks = each(volume, "bricks", "brick").map(read_brick).collect::<Result<_, _>>()?;
    let options = each(volume, "options", "option")
        .map(|option| Ok((text(option, "name")?, optional_text(option, "value"))))
        .collect::<Result<_, ReadError>>()?;
    let counts = VolumeShape {
        replica: number(volume, "replicaCount")?,
        arbiter: number(volume, "arbiterCount")?,
        disperse: number(volume, "disperseCount")?,
        redundancy: number(volume, "redundancyCount")?,
    };
    let VolumeShape { replica, arbiter, disperse, redundancy } = counts.of_type(&optional_text(volume, "typeStr"));
    Ok(VolumeInfo {
        id: text(volume, "id")?,
        started: number(volume, "status")? == STARTED,
        was_started: number(volume, "status")? >= STARTED,
        replica,
        arbiter,
        disperse,
        redundancy,
        bricks,
        options,
    })
}

fn read_brick(brick: Node<'_, '_>) -> Result<BrickInfo, ReadError> {
    let name = text(brick, "name")?;
    let (host, path) =
        name.rsplit_once(":/").ok_or_else(|| ReadError::Garbled(format!("`{name}` is not a brick's name")))?;
    Ok(BrickInfo { host: host.to_owned(), path: format!("/{path}"), host_id: uuid(brick, "hostUuid")? })
}

/// The pending heals of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PendingHeals {
    /// The number of entries to heal, by brick name. `None` if the brick is offline.
    pub pending: BTreeMap<String, Option<u64>>,
    /// The number of entries in split-brain, summed over all bricks that are online.
    pub split_brain: u64,
}

/// Reads the pending heals of a volume. This starts a client of the volume. It takes 0.1 s if nothing has to be healed,
/// and 3 s if a brick is offline.
#[must_use]
pub fn heal(volume: &str) -> Query<PendingHeals> {
    let command = reads(["volume", "heal", volume, "info", "summary"]).within(Duration::from_secs(60));
    Query { command, read: read_heal }
}

fn read_heal(output: &Output) -> Result<PendingHeals, ReadError> {
    reply(output, |root| {
        let bricks = root.descendants().find(|n| n.has_tag_name("bricks"));
        let mut heal = PendingHeals::default();
        for brick in bricks.iter().flat_map(Node::children).filter(|n| n.has_tag_name("brick")) {
            // If the brick is offline, the count has no element of its own, but is part of `status`.
            let count = |tag: &str| optional_text(brick, tag).parse::<u64>().ok();
            let connected = optional_text(brick, "status") == "Connected";
            heal.pending.insert(text(brick, "name")?, count("totalNumberOfEntries").filter(|_| connected));
            heal.split_brain += count("numberOfEntriesInSplitBrain").unwrap_or(0);
        }
        Ok(heal)
    })
}

/// Adds a node to the trusted pool.
#[must_use]
pub fn probe(address: &str) -> Command {
    changes(["peer", "probe", address])
}

/// Removes a peer without bricks from the pool. Without `force`, all other peers must be connected.
#[must_use]
pub fn detach(address: &str, force: bool) -> Command {
    changes(["peer", "detach", address].into_iter().chain(force.then_some("force")))
}

/// Gives the glusterd of a new machine the identity of a lost member, `uuid`. `peers` are the host names of the other
/// members, by UUID.
#[must_use]
pub fn adopt(uuid: &str, peers: &BTreeMap<String, String>) -> Command {
    let peers = peers.iter().map(|(uuid, host)| format!("{uuid}={host}"));
    let args = std::iter::once(uuid.to_owned()).chain(peers);
    Command::changes(Program::Script(ADOPT_PEER), args).within(Duration::from_secs(120))
}

/// Makes an empty directory at the path of a lost brick the new brick, which self-heal then fills from the other
/// replicas.
///
/// The directory must have existed when glusterd started. Otherwise glusterd rejects the command, because it compares
/// paths that it resolved at its start (glusterfs 10.3).
#[must_use]
pub fn reset_brick(volume: &str, brick: &str) -> Command {
    changes(["volume", "reset-brick", volume, brick, brick, "commit", "force"])
}

/// Replaces the brick `old` with the empty directory `new`, which self-heal then fills from the other replicas. The old
/// brick is no longer part of the volume.
#[must_use]
pub fn replace_brick(volume: &str, old: &str, new: &str) -> Command {
    changes(["volume", "replace-brick", volume, old, new, "commit", "force"])
}

/// The replica, arbiter, disperse and redundancy counts of a volume, as in [`VolumeInfo`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct VolumeShape {
    pub replica: u32,
    pub arbiter: u32,
    pub disperse: u32,
    pub redundancy: u32,
}

/// Creates a volume. `force` allows bricks on the root file system, and several bricks of a set on one node.
#[must_use]
pub fn create(volume: &str, shape: VolumeShape, bricks: &[String], force: bool) -> Command {
    let mut words = vec!["volume".to_owned(), "create".to_owned(), volume.to_owned()];
    words.extend(shape.replica_words());
    if shape.disperse > 0 {
        words.extend(["disperse".to_owned(), shape.disperse.to_string()]);
        words.extend(["redundancy".to_owned(), shape.redundancy.to_string()]);
    }
    words.extend(["transport".to_owned(), "tcp".to_owned()]);
    words.extend(bricks.iter().cloned());
    words.extend(force.then(|| "force".to_owned()));
    changes(words.iter().map(String::as_str))
}

impl VolumeShape {
    /// The counts that apply to a volume with this `typeStr`. Old versions also list counts that mean nothing for it.
    #[must_use]
    pub fn of_type(self, kind: &str) -> Self {
        if self.disperse > 0 && (kind.is_empty() || kind.contains("Disperse")) {
            return Self { replica: 1, arbiter: 0, ..self };
        }
        let replica = if kind == "Distribute" { 1 } else { self.replica.max(1) };
        Self { replica, arbiter: u32::from(replica == 3 && self.arbiter > 0), disperse: 0, redundancy: 0 }
    }

    fn replica_words(self) -> Vec<String> {
        let mut words = Vec::new();
        if self.replica > 1 {
            words.extend(["replica".to_owned(), self.replica.to_string()]);
        }
        if self.arbiter > 0 {
            words.extend(["arbiter".to_owned(), self.arbiter.to_string()]);
        }
        words
    }
}

/// Adds bricks to a volume. With `new_shape`, they are additional replicas in the existing replica sets. Without it,
/// they are new replica sets.
#[must_use]
pub fn add_bricks(volume: &str, new_shape: Option<VolumeShape>, bricks: &[String], force: bool) -> Command {
    let mut words = vec!["volume".to_owned(), "add-brick".to_owned(), volume.to_owned()];
    words.extend(new_shape.map(VolumeShape::replica_words).unwrap_or_default());
    words.extend(bricks.iter().cloned());
    words.extend(force.then(|| "force".to_owned()));
    changes(words.iter().map(String::as_str))
}

/// Removes bricks from a volume, so that each replica set has `replica` bricks left.
///
/// This does not wait for heals: the volume loses changes that only the removed bricks have. The files on these bricks
/// are not deleted.
#[must_use]
pub fn remove_bricks(volume: &str, replica: usize, bricks: &[String]) -> Command {
    let replica = replica.to_string();
    let words = ["volume", "remove-brick", volume, "replica", &replica].into_iter();
    changes(words.chain(bricks.iter().map(String::as_str)).chain(["force"]))
}

/// Stops glusterd, the bricks and the self-heal daemon.
#[must_use]
pub fn stop_all() -> Command {
    Command::changes(Program::Script(STOP_GLUSTER), [""; 0])
}

/// Starts a volume. With `force`, this also restarts crashed bricks of a volume that is already started.
#[must_use]
pub fn start(volume: &str, force: bool) -> Command {
    changes(["volume", "start", volume].into_iter().chain(force.then_some("force")))
}

/// Starts self-heal now instead of at its next regular crawl.
#[must_use]
pub fn heal_now(volume: &str) -> Command {
    changes_without_xml(["volume", "heal", volume])
}

/// Like [`heal_now`], but also restores the files that a power cut has lost on one replica.
#[must_use]
pub fn resume_heal(volume: &str) -> Command {
    Command::changes(Program::Script(HEAL_NOW), [volume])
}

#[must_use]
pub fn stop(volume: &str) -> Command {
    changes(["volume", "stop", volume])
}

/// Deletes a stopped volume. The files on its bricks are kept.
#[must_use]
pub fn delete(volume: &str) -> Command {
    changes(["volume", "delete", volume])
}

/// Parts of error messages after which a retry can succeed.
const BUSY: &[&str] = &[
    "Another transaction is in progress",
    "Another transaction could be in progress",
    "Locking failed",
    "lock failed",
    "Commit failed on",
    "Request timed out",
    "Please try again",
    "Please retry",
    "is not in 'Peer in Cluster' state",
    "not in cluster or not connected",
    "not connected",
    "Some of the peers are down",
    "Transport endpoint is not connected",
    "Self-heal daemon is not running",
    "Connection failed. Please check if gluster daemon is operational",
];

#[must_use]
pub fn judge(command: &Command, output: &Output) -> Judgement {
    let is_plain_text = !command.args.iter().any(|arg| arg == "--xml");
    let message = match reply(output, |_| Ok(())) {
        _ if is_plain_text && output.success() => return Judgement::Done,
        _ if is_plain_text => super::error_message(output),
        Ok(()) => return Judgement::Done,
        Err(ReadError::Off(_)) => return Judgement::Busy("glusterd is not running".into()),
        Err(error) => error.to_string(),
    };
    if BUSY.iter().any(|phrase| message.contains(phrase)) {
        Judgement::Busy(message)
    } else {
        Judgement::Refused(message)
    }
}

/// Parses XML output with `read`, unless the output reports an error.
fn reply<T>(output: &Output, read: impl FnOnce(Node<'_, '_>) -> Result<T, ReadError>) -> Result<T, ReadError> {
    if output.status == 127 {
        return Err(ReadError::NotInstalled(PACKAGE));
    }
    let reports_stopped_daemon = |text: &str| text.contains("Please check if gluster daemon is operational");
    if reports_stopped_daemon(&output.stdout) || reports_stopped_daemon(&output.stderr) {
        return Err(ReadError::Off(DAEMON));
    }
    let document = xml::parse(output.stdout.trim_start())
        .map_err(|error| ReadError::Garbled(format!("{error}: {}", super::error_message(output))))?;
    let root = document.root_element();
    if !root.has_tag_name("cliOutput") {
        return Err(ReadError::Garbled(format!("expected `cliOutput`, found `{}`", root.tag_name().name())));
    }
    let failed = |tag: &str| root.children().find(|n| n.has_tag_name(tag)).is_some_and(|n| n.text() != Some("0"));
    if failed("opRet") {
        let message = optional_text(root, "opErrstr");
        let message = if message.is_empty() { format!("error {}", optional_text(root, "opErrno")) } else { message };
        return Err(ReadError::Refused(message));
    }
    read(root)
}

fn each<'a, 'i>(node: Node<'a, 'i>, list: &'static str, entry: &'static str) -> impl Iterator<Item = Node<'a, 'i>> {
    let list = node.descendants().find(|n| n.has_tag_name(list));
    list.into_iter().flat_map(|n| n.children()).filter(move |n| n.has_tag_name(entry))
}

fn optional_text(node: Node<'_, '_>, tag: &str) -> String {
    let child = node.children().find(|n| n.has_tag_name(tag));
    child.and_then(|n| n.text()).unwrap_or_default().trim().to_owned()
}

fn text(node: Node<'_, '_>, tag: &str) -> Result<String, ReadError> {
    match optional_text(node, tag) {
        text if text.is_empty() => Err(ReadError::Garbled(format!("`{}` without `{tag}`", node.tag_name().name()))),
        text => Ok(text),
    }
}

/// Parses a UUID strictly, because it can become a file name: when a node is replaced, root writes a file with this
/// name.
fn uuid(node: Node<'_, '_>, tag: &str) -> Result<String, ReadError> {
    let text = text(node, tag)?;
    let parts = text.split('-').map(|part| (part.len(), part.bytes().all(|byte| byte.is_ascii_hexdigit())));
    if parts.eq([8, 4, 4, 4, 12].map(|length| (length, true))) {
        Ok(text)
    } else {
        Err(ReadError::Garbled(format!("`{tag}` is `{text}`, not a UUID")))
    }
}

fn number(node: Node<'_, '_>, tag: &str) -> Result<u32, ReadError> {
    let text = text(node, tag)?;
    text.parse().map_err(|_| ReadError::Garbled(format!("`{tag}` is `{text}`, not a number")))
}

#[cfg(test)]
mod tests;
