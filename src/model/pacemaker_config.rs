//! The desired configuration of Pacemaker: fence devices, services with their resources, and the nodes that may run
//! them.
//!
//! The planners build it, and `tools::pacemaker` converts it to XML.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{NodeName, ServiceName};

/// The desired configuration of Pacemaker for one cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PacemakerConfig {
    pub properties: BTreeMap<&'static str, String>,
    pub fencers: Vec<Fencer>,
    /// The fencing levels of each node, in the order in which Pacemaker tries them. All fencers of a level must
    /// succeed.
    pub levels: BTreeMap<NodeName, Vec<Vec<String>>>,
    /// Resources that run on every node and monitor something there.
    pub watchers: Vec<Primitive>,
    pub services: Vec<DesiredGroup>,
    /// The services that a user has frozen. Their current configuration stays as it is, whatever
    /// [`PacemakerConfig::services`] contains.
    pub frozen: BTreeSet<ServiceName>,
    /// The service definitions to save in the CIB, so that a service keeps running when the spec omits it later.
    pub saved_services: Option<String>,
}

impl PacemakerConfig {
    /// The CIB property that stores [`PacemakerConfig::saved_services`].
    pub const SAVED_SERVICES: &str = "services-as-written";
}

/// A fence device, as a resource in Pacemaker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fencer {
    pub id: String,
    /// Whether the device existed before bricklayer managed it. See [`DesiredGroup::adopted`].
    pub adopted: bool,
    /// The name of the fence agent: `fence_virsh`.
    pub agent: String,
    /// The options of the agent, and the `pcmk_*` options of Pacemaker.
    pub parameters: BTreeMap<String, String>,
    pub meta: BTreeMap<&'static str, String>,
    pub operations: Vec<Operation>,
}

/// The desired group of a service: resources that run on the same node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DesiredGroup {
    pub id: ServiceName,
    /// Whether the group existed before bricklayer managed it. If so, the desired group has only the settings that the
    /// spec can express, and all others stay as they are. An empty value removes a setting.
    pub adopted: bool,
    /// The meta attributes of the Pacemaker resource group, except `target-role`.
    pub meta: BTreeMap<&'static str, String>,
    /// The `target-role` of a new group, derived from `autostart`. Ignored if the group exists or `role` is set.
    pub initial_role: Role,
    /// The `target-role` that the spec requires, if any.
    pub role: Option<Role>,
    /// The resources, in the order in which they start.
    pub members: Vec<Primitive>,
    pub node_scores: BTreeMap<NodeName, Score>,
    /// The service's location rules for replica and network link health, by the node attribute that each one reads.
    pub gates: BTreeMap<String, Gate>,
    pub relations: BTreeSet<(Relation, ServiceName)>,
    /// Whether the service in `with` moves if this one cannot run on its node.
    pub moves_leader: bool,
    /// How much the service avoids the node of each service in `apartFrom`.
    pub avoidance: i32,
    /// The id of the constraint with which an adopted service already follows its gateway.
    pub adopted_gateway_rule: Option<String>,
    /// The meta attributes that the current request sets. They replace earlier values.
    pub requested: BTreeMap<&'static str, &'static str>,
}

/// How a service depends on another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Relation {
    After,
    With,
    ApartFrom,
}

impl Relation {
    /// The key of a service in the spec.
    #[must_use]
    pub fn key(self) -> &'static str {
        match self {
            Self::After => "after",
            Self::With => "with",
            Self::ApartFrom => "apartFrom",
        }
    }

    /// Whether the service runs only while the other one does.
    #[must_use]
    pub fn needs_other(self) -> bool {
        self != Self::ApartFrom
    }
}

/// A location rule that places a service by a node attribute for replica or network link health. The gate is open if
/// the attribute is 1, and closed if it is another number. If the attribute is not set, the state is unknown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gate {
    /// The id of the Pacemaker resource that monitors the replica or network link and sets the node attribute.
    /// `None` if a daemon outside Pacemaker sets it.
    pub watcher: Option<String>,
    pub force: GateStrength,
}

/// Whether a service requires or only prefers nodes with an up-to-date replica or a working network link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GateStrength {
    /// The service runs only on nodes whose replica or link is reported healthy (node attribute 1).
    Strict,
    /// The service prefers nodes whose replica or link is reported healthy (node attribute 1).
    Prefer,
    /// The service prefers nodes whose replica or link is reported healthy (node attribute 1) or has no report yet.
    PreferUnlessClosed,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Primitive {
    /// The id of the resource: `service01-ip`.
    pub id: String,
    pub agent: Agent,
    pub parameters: BTreeMap<String, String>,
    pub meta: BTreeMap<&'static str, String>,
    pub operations: Vec<Operation>,
}

/// A resource agent (Pacemaker Explained, "Resource Classes").
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Agent {
    /// An agent of the Open Cluster Framework, by provider and name: `heartbeat`, `IPaddr2`.
    Ocf(String, String),
    /// A systemd unit, without `.service`.
    Systemd(String),
    /// An init script.
    Lsb(String),
}

/// An operation that Pacemaker runs on a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The name of the operation: `start`, `stop`, `monitor` or `notify`.
    pub name: &'static str,
    /// The time between two runs, for an operation that repeats.
    pub interval: Option<Duration>,
    pub timeout: Duration,
    /// The reaction to a failure, such as `stop` or `ignore`, if it is not Pacemaker's default.
    pub on_fail: Option<&'static str>,
}

impl Operation {
    /// The operations of a resource that only monitors its node. A slow monitor must not get the node fenced, so its
    /// failures are ignored.
    #[must_use]
    pub fn for_monitor(interval: Duration, timeout: Duration) -> Vec<Self> {
        let once = |name| Self { name, interval: None, timeout, on_fail: None };
        let monitor = Self { interval: Some(interval), on_fail: Some("ignore"), ..once("monitor") };
        vec![once("start"), once("stop"), monitor]
    }

    /// The operation that informs a resource before and after its instances on other nodes stop.
    #[must_use]
    pub fn notify(timeout: Duration) -> Self {
        Self { name: Self::NOTIFY, interval: None, timeout, on_fail: None }
    }

    pub const NOTIFY: &str = "notify";
}

/// Whether a service should run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    Started,
    Stopped,
}

/// How strongly a service prefers a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Score {
    /// The service must not run on the node.
    Never,
    Points(i32),
    /// Overrides all other location scores, while a user relocates the service to the node or restarts it there.
    Always,
}
