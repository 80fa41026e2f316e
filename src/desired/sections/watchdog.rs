//! The section `watchdog` of a spec.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{AbsPath, Interval, ModuleName, NodeName};

/// Fencing without a power switch: a node that loses quorum or hangs is reset by its own watchdog (SBD). The other
/// nodes wait until that must have happened, so a pulled plug ends in a failover too.
///
/// ```yaml
/// watchdog: {}
/// ```
///
/// It needs three nodes, or two and a `witness` or `quorumDevice`. With `fenceDevices`, it is the last fence level of each node.
/// Adding, changing or removing it restarts Corosync on one node after the other, and needs `--allow disruptive`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Watchdog {
    /// The watchdog on each node: `/dev/watchdog1`. The default is `/dev/watchdog`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<AbsPath>,
    /// How long a node may hang before it is reset. A failover waits twice as long. The default and the minimum are
    /// `5s`, or `35s` with a `quorumDevice`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Interval>,
    /// The kernel module that provides the device: `ipmi_watchdog`. Each node loads it before sbd starts, also after you
    /// have deleted this line. With `auto`, a node without the device tries common drivers, and then `softdog`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub module: Option<ModuleName>,
    /// The settings of nodes with other hardware: `{node03: {module: softdog}}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub per_node: BTreeMap<NodeName, WatchdogHardware>,
}

/// The watchdog of one node. A key that you leave out has the value for all nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct WatchdogHardware {
    /// The watchdog on this node: `/dev/watchdog1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<AbsPath>,
    /// The kernel module that provides the device: `softdog`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub module: Option<ModuleName>,
}

impl Watchdog {
    pub(crate) fn device_of(&self, node: &NodeName) -> Option<&AbsPath> {
        self.per_node.get(node).and_then(|own| own.device.as_ref()).or(self.device.as_ref())
    }

    pub(crate) fn module_of(&self, node: &NodeName) -> Option<&ModuleName> {
        self.per_node.get(node).and_then(|own| own.module.as_ref()).or(self.module.as_ref())
    }
}
