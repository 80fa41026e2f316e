//! The section `exceptions` of a spec: rules that the cluster breaks on purpose.
//!
//! Some designs run in production although a new cluster should not use them. With a written reason, `validate` warns
//! about them instead of rejecting the spec.

use std::collections::BTreeMap;
use std::fmt;

use schemars::JsonSchema;
use serde::de::IntoDeserializer;
use serde::de::value::{Error as ValueError, StrDeserializer};
use serde::{Deserialize, Serialize};

/// A rule that a spec may break if it gives the reason. The name is the one that `bricklayer validate` prints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Exception {
    /// A port of a new node seems closed, although only the answers to the check are dropped.
    ClosedPort,
    /// A database is on no replicated volume, for example because it is on a shared disk.
    DatabaseStorage,
    /// A failover domain fails back although a service could return to a stale replica.
    FailbackBeforeHeal,
    /// A volume resolves a split-brain of a database file by file.
    FavoriteChild,
    /// A fence device depends on the node that it has to fence.
    FenceDeviceOnItsNode,
    /// An `ocf` resource lacks a parameter that its agent marks as required, but does not need.
    MissingParameter,
    /// A database or the volume of a service has no backup in the spec. `bricklayer status` no longer mentions that.
    NoBackup,
    /// A service runs although the spec has no fence devices. The fencing of the cluster stays as it is.
    NoFencing,
    /// An operation times out while files can still hang after the loss of a node.
    OperationTimeout,
    /// A node that loses contact can write alone before it is fenced.
    PingTimeoutBound,
    /// Two bricks of the same set are on one node.
    SetOnOneNode,
    /// A failure is forgotten while Pacemaker still recovers from it.
    ShortRestartWindow,
    /// No fence device can fence a node.
    UnfencedNode,
}

/// The rules that the cluster breaks, each with the reason.
pub type Exceptions = BTreeMap<Exception, String>;

impl Exception {
    /// The key under a spec's `exceptions` that turns validation errors with this code into warnings, if any.
    #[must_use]
    pub fn of(code: &str) -> Option<Self> {
        let name: StrDeserializer<'_, ValueError> = code.into_deserializer();
        Self::deserialize(name).ok()
    }
}

/// Prints the code of the errors that this exception turns into warnings.
impl fmt::Display for Exception {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
