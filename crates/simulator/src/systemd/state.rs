//! The state of a systemd unit.

use serde::{Deserialize, Serialize};

/// The state of a systemd unit on a simulated node. Its unit file is in `Node::files`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Unit {
    /// The target that starts the unit at boot. `None` if the unit is disabled.
    pub wanted_by: Option<String>,
    pub active: Active,
    /// The text of the unit file in `/etc` when systemd last read it. If the file has changed since, systemd asks for a
    /// `daemon-reload`.
    pub read: Option<String>,
    /// The unit's `MainPID`. Only valid while the unit is active.
    pub pid: u32,
    /// When the unit was last started.
    pub since_ms: u64,
}

/// The `ActiveState` of a systemd unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Active {
    Inactive,
    Active,
    Failed,
    /// The process was killed, and systemd will start it again.
    Restarting {
        at_ms: u64,
    },
}
