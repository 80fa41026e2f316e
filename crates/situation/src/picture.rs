//! The input of the derivation.
//!
//! The notifiers of different releases exchange faults as JSON. So a variant keeps its name and its fields, and a new
//! field needs a default.

use serde::Deserialize;

/// What an observer has found.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Picture {
    pub workloads: Vec<Workload>,
    pub problems: Vec<Problem>,
    /// The end of each command of bricklayer, which selects the cluster. It is empty, or begins with a space.
    pub arguments: String,
    /// The file that a user edits to change the spec.
    pub spec_file: String,
}

/// What clients use: a service, or a volume of a cluster without services.
#[derive(Clone, Debug, Deserialize)]
pub struct Workload {
    pub name: String,
    pub activity: Activity,
    /// The volumes to which it writes.
    pub volumes: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Activity {
    /// With its node, if it has one. A fault can still make it unusable.
    Running(Option<String>),
    /// It should run, and does not.
    Down,
    /// On purpose.
    Stopped,
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Problem {
    pub fault: Fault,
    /// The observer's own sentence about it.
    pub text: String,
    /// Whether it only says that something could not be checked.
    #[serde(default)]
    pub is_doubt: bool,
}

impl From<String> for Problem {
    fn from(text: String) -> Self {
        Fault::Other.because(text)
    }
}

/// The kind of a problem. `causes.rs` relates them, and `advice.rs` has their words.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase")]
pub enum Fault {
    NotSetUp,
    /// The spec removes the cluster.
    Removed,
    /// `cluster stop` has stopped some or all nodes. `command` has the words after `bricklayer` that undo that.
    Stopped {
        cause: String,
        command: String,
    },
    Node {
        node: String,
        state: NodeFault,
    },
    NoQuorum,
    /// A node has no contact with the witness or the quorum device on `host`.
    NoWitness {
        host: String,
    },
    /// Pacemaker runs on no node that answers.
    NoManager,
    /// A service does not start until a user repairs it.
    Failed {
        service: String,
        reason: String,
    },
    /// A service had a failure, and may have recovered.
    Crashed {
        service: String,
        reason: String,
    },
    /// A service runs, but fails its check.
    Unresponsive {
        service: String,
        reason: String,
    },
    /// A service is unusable, and the sentence says why and what helps.
    Outage {
        service: String,
    },
    /// A service has not started, for no reason of its own.
    Waiting {
        service: String,
    },
    Moved {
        service: String,
    },
    /// Writes to a volume wait or fail.
    Unwritable {
        volume: String,
    },
    /// An image has little room. `key` names its size in the spec, and `free` is in bytes.
    StorageFull {
        volume: String,
        free: u64,
        key: Option<String>,
    },
    /// A file system of a node has little room.
    DiskFull {
        node: String,
        path: String,
        free: u64,
    },
    /// `error` is a sentence that names the disk and the node.
    DiskFailing {
        node: String,
        error: String,
    },
    BrickDown {
        node: String,
        volume: String,
    },
    /// A replica is stale.
    Stale {
        volume: String,
    },
    /// A stale replica is catching up, and the sentence has the progress.
    Resync {
        volume: String,
    },
    BackupFails {
        backup: String,
        reason: String,
    },
    /// A lesser problem of a backup, which its failure explains.
    BackupSymptom {
        backup: String,
    },
    /// `apply` repairs it. `cause` is a sentence without that hint.
    Drift {
        node: String,
        cause: String,
    },
    /// It is to be expected while this node is missing, or any node if none is named.
    Symptom {
        node: Option<String>,
    },
    /// It follows from nothing else, and the sentence has its own hint. A fault of a later release also counts as this.
    #[serde(other)]
    Other,
}

impl Fault {
    #[must_use]
    pub fn because(self, text: String) -> Problem {
        Problem { fault: self, text, is_doubt: false }
    }

    pub fn node(node: &impl ToString, state: NodeFault) -> Self {
        Self::Node { node: node.to_string(), state }
    }

    pub fn symptom_of(node: &impl ToString) -> Self {
        Self::Symptom { node: Some(node.to_string()) }
    }

    /// Whether a disk or an image has so little room that writes fail. A file system keeps its last blocks to itself.
    pub(crate) fn is_full(&self) -> bool {
        matches!(self, Self::StorageFull { free, .. } | Self::DiskFull { free, .. } if *free < 16 << 20)
    }
}

/// Why a node is missing. Of two states of one node, the earlier one in this list says more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum NodeFault {
    /// It is a new machine.
    Replaced,
    /// Services do not start without it, because it may have newer data.
    Awaited,
    /// It is lost, and the others wait for its fencing.
    Unfenced,
    Drained,
    /// The other nodes have lost it.
    Lost,
    /// It answers, but is no member.
    Outside,
    /// It was fenced, and may be back.
    Fenced,
    /// Only the observer is known to have no contact with it.
    Silent,
}
