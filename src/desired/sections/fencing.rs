//! The sections `smartPlugs`, `fenceDevices`, `fenceLevels` and `fencing` of a spec.
//!
//! A fence device switches off an unreachable node before another node takes over its services. Without fencing, both
//! nodes could write to the replicas of one database at the same time. So a spec with services on replicated data must
//! have a fence device for every node, or give the reason why not.

use std::collections::BTreeMap;
use std::path::{Component, PathBuf};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use crate::desired::format::options_schema;
use crate::model::{AgentName, FenceDeviceName, NodeName, SecretRef};
use crate::tools::fencing::catalog;

/// A device that can switch nodes off and on, such as a hypervisor, a management controller or a power switch.
///
/// If one device can switch several nodes, list them in `plugs`:
///
/// ```yaml
/// fenceDevices:
///   kvmhost01:
///     agent: fence_virsh
///     options: {ip: 192.168.8.1, username: root, identity_file: /etc/cluster/fence_virsh_key}
///     plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}
/// ```
///
/// If each node has a device of its own, list what differs in `perNode`:
///
/// ```yaml
/// fenceDevices:
///   bmc:
///     agent: fence_ipmilan
///     options: {username: fence, lanplus: "1"}
///     secrets: {password: {file: ./bmc.pw}}
///     perNode: {node01: {ip: 10.9.0.1}, node02: {ip: 10.9.0.2}}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FenceDevice {
    /// The fence agent, a program on the nodes: `fence_ipmilan`. `ls /usr/sbin/fence_*` lists the installed agents.
    pub agent: AgentName,
    /// The script of an agent that Debian lacks, in the folder of the spec or below it: `./fence_relay`. Each node gets
    /// it in `/usr/sbin`, with the name in `agent`. Plans show its text, so write its passwords in `secrets`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<PathBuf>,
    #[serde(skip)]
    pub(crate) program_text: Option<String>,
    /// The options of the agent. `fence_ipmilan -o metadata` lists those of `fence_ipmilan`. Write options with secret
    /// values in `secrets` instead.
    #[serde(default)]
    #[schemars(schema_with = "options_schema::schema")]
    pub options: BTreeMap<String, String>,
    /// Options with secret values, each as a reference: `{password: {file: ./bmc.pw}}`. bricklayer stores the values on
    /// the nodes, in files that only root can read.
    #[serde(default)]
    pub secrets: BTreeMap<String, SecretRef>,
    /// The nodes that this device can switch, each with the name that the device uses for it: an outlet or a virtual
    /// machine. A device needs either `plugs` or `perNode`.
    #[serde(default)]
    #[schemars(schema_with = "options_schema::schema")]
    pub plugs: BTreeMap<NodeName, String>,
    /// For nodes with a device of their own: the options that differ by node, such as the address of the management
    /// controller.
    #[serde(default)]
    #[schemars(schema_with = "per_node")]
    pub per_node: BTreeMap<NodeName, BTreeMap<String, String>>,
}

/// A Shelly or Tasmota plug between each node and its socket. It needs a power meter, a password and a fixed address.
///
/// ```yaml
/// smartPlugs:
///   password: {file: ./plugs.password}
///   addresses: {node01: 192.168.7.21, node02: 192.168.7.22}
/// ```
///
/// It stands for the fence device `smart-plug`, with the agent `fence_bricklayer_plug`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SmartPlugs {
    /// The password that you have set in all plugs: `{file: ./plugs.password}`.
    pub password: SecretRef,
    /// The address of the plug that powers each node: `{node01: 192.168.7.21}`. `apply` proves that by its meter.
    pub addresses: BTreeMap<NodeName, String>,
}

/// Turns fencing off, for clusters whose data may be lost.
///
/// ```yaml
/// fencing: {none: "a test cluster without data"}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Fencing {
    /// The reason why nodes are not fenced. Without fencing, a node that loses contact can continue to write while
    /// another node runs its services, which corrupts replicated data.
    pub none: String,
}

/// The fence levels of each node, tried in order. All devices of a level must succeed.
pub type FenceLevels = BTreeMap<NodeName, Vec<Vec<FenceDeviceName>>>;

impl FenceDevice {
    pub(crate) const SMART_PLUG: &str = catalog::SMART_PLUG;

    /// A device without options, secrets and nodes.
    pub(crate) fn new(agent: AgentName) -> Self {
        let (options, secrets, plugs, per_node) = Default::default();
        Self { agent, program: None, program_text: None, options, secrets, plugs, per_node }
    }

    pub(crate) fn is_smart_plug(&self) -> bool {
        self.agent.as_str() == Self::SMART_PLUG
    }

    /// The path of `program` in a stored spec.
    pub(crate) fn program_file(&self) -> Option<PathBuf> {
        Some(self.program.as_ref()?.components().filter(|it| *it != Component::CurDir).collect())
    }

    /// The nodes that this device can fence.
    pub(crate) fn targets(&self) -> impl Iterator<Item = &NodeName> {
        self.plugs.keys().chain(self.per_node.keys())
    }
}

fn per_node(generator: &mut SchemaGenerator) -> Schema {
    let values = options_schema::schema(generator);
    json_schema!({ "type": "object", "additionalProperties": values })
}
