//! What a node knows about itself, its client and its peer.

use serde::{Deserialize, Serialize};

/// All that a decision depends on. The `peer_` twin of a fact is from the peer's last report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Facts {
    /// The number of the record: odd if both replicas are current, even if one is, and 0 without a record.
    pub epoch: u64,
    /// The replicas that the record names.
    pub current: Current,
    /// The state of this node's brick.
    pub brick: Brick,
    /// The state of the disk that has the record.
    pub system_disk: SystemDisk,
    /// The progress of the resync in this epoch.
    pub step: Step,
    /// This node has promised not to write alone any more in this epoch.
    pub sealed: bool,
    /// This replica may differ from the other one in writes that were never acknowledged.
    pub unclean: bool,
    /// This brick's indices list each shard of an image that may differ, also after a power cut.
    pub indexed: bool,
    /// No client of this node can write to the stale brick.
    pub detached: bool,
    /// No program on this node has written to the volume since its record last named both replicas.
    pub untouched: bool,
    /// The image has failed to mount from this replica.
    pub unmountable: bool,
    /// The other node has seen a later generation of this replica, as after a return to a snapshot.
    pub restored: bool,
    /// This node has compared the replicas in this resync, since the peer's Pacemaker started.
    pub blamed: bool,
    /// The time before which unchanged files need no comparison.
    pub checkpoint: Checkpoint,
    /// This node's clock has not been set since before its checkpoint.
    pub steady: bool,
    /// This node goes first in a tie.
    pub first: bool,
    /// Since its Pacemaker started, this node has learned that the peer has not gone on without it.
    pub trusted: bool,
    /// GlusterFS has marked something on this replica as missing on the other one.
    pub blames: bool,
    /// How many names and owners are left to heal.
    pub names: Names,
    /// The service's GlusterFS client on this node.
    pub client: Phase,
    /// Which bricks that client needs.
    pub mode: Mode,
    /// The client's connection to this node's brick.
    pub link: Link,
    /// A pause has lasted too long.
    pub overdue: bool,
    /// A pause was given up a moment ago.
    pub cooling: bool,
    /// The healer has given up waiting for a lock of the client.
    pub stuck: bool,
    /// This node has asked the peer to yield for much longer than a restart of its daemon takes.
    pub ignored: bool,

    /// What Pacemaker shows of the peer.
    pub peer: Peer,
    /// This node has noted the peer's current run of Pacemaker.
    pub greeted: bool,
    /// The peer has noted this node's current run of Pacemaker.
    pub heard: bool,
    /// The peer asks this node to yield.
    pub peer_asks: bool,
    /// The connection of this node's client to the peer's brick.
    pub peer_link: Link,
    /// See [`Self::epoch`].
    pub peer_epoch: u64,
    /// See [`Self::current`]. [`Current::Me`] is still this node.
    pub peer_current: Current,
    /// See [`Self::brick`].
    pub peer_brick: Brick,
    /// See [`Self::step`].
    pub peer_step: Step,
    /// See [`Self::sealed`].
    pub peer_sealed: bool,
    /// See [`Self::unclean`].
    pub peer_unclean: bool,
    /// See [`Self::indexed`].
    pub peer_indexed: bool,
    /// See [`Self::detached`].
    pub peer_detached: bool,
    /// See [`Self::untouched`].
    pub peer_untouched: bool,
    /// See [`Self::restored`].
    pub peer_restored: bool,
    /// The system disk of the peer does not work.
    pub peer_ill: bool,
}

/// The replicas that have every acknowledged write, according to a record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Current {
    /// There is no record.
    #[default]
    None,
    /// Each write reaches both.
    Both,
    /// Only that of this node.
    Me,
    /// Only that of the peer.
    Peer,
    /// Only a replica that has been replaced since.
    Lost,
}

/// What a brick can do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Brick {
    /// It does not run, or it hangs.
    #[default]
    Down,
    /// Its disk has refused a write, and is not repaired yet.
    Failing,
    /// Its disk has no room.
    Full,
    /// It serves reads and writes.
    Up,
}

/// What a system disk can do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum SystemDisk {
    /// It stores a record.
    #[default]
    Working,
    /// Writes fail.
    ReadOnly,
    /// Writes wait.
    Hung,
}

/// The steps of a resync. `Cleared` and `Synced` belong to the stale node, and the others to the current one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Step {
    /// Both nodes begin each epoch here.
    #[default]
    Start,
    /// All differences are marked, and the healer copies names while the service goes on.
    Naming,
    /// The remaining names fit into a pause.
    Named,
    /// The client is paused, and the healer copies the last names.
    Closing,
    /// The healer copies the remaining data, and the client may resume.
    Healing,
    /// No mark is left.
    Healed,
    /// The stale replica has no marks of its own.
    Cleared,
    /// The healed replica is on its disk.
    Synced,
}

/// Whether a checkpoint can shorten a comparison.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Checkpoint {
    /// This node has none.
    #[default]
    None,
    /// It was made with the peer's replica.
    Common,
    /// It was made with an earlier replica of the peer.
    Foreign,
}

/// How much is left to heal before the data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Names {
    /// Too much for a pause, or an unknown amount.
    #[default]
    Many,
    /// The rest fits into a pause.
    Few,
    /// Only data is left.
    None,
}

/// How far the start of a client has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Phase {
    /// There is no client.
    #[default]
    None,
    /// It waits for the permission to mount.
    Waiting,
    /// It has that permission.
    Mounting,
    /// The service can use it.
    Mounted,
}

/// Which bricks a client needs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Mode {
    /// It needs both.
    #[default]
    Together,
    /// It reaches only the current one.
    Alone,
    /// It needs both, and is idle.
    Paused,
}

/// A client's connection to a brick. Of the connections to several bricks, the last in this order counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Link {
    /// The brick answers.
    #[default]
    Ok,
    /// Requests fail.
    Closed,
    /// Requests wait.
    Silent,
}

/// The peer's place in the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Peer {
    /// It may be running.
    #[default]
    Unknown,
    /// It is a member, and has a report.
    Member,
    /// It was fenced, or has shut down.
    Off,
}
