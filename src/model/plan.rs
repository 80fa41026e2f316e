//! The plan: an ordered list of steps that make the cluster match its spec.
//!
//! `bricklayer plan` prints the same value that the reconcile loop executes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    Approval, BackupRequest, Cause, ClusterName, Finding, NodeName, NodeQuery, PutBackRequest, ResyncStatus, Risk,
    ServiceName, SnapshotRequest, SpecArguments, SpecCopy, Step, StepId, VolumeName, Work,
};

/// The risks that the user allows for a run. [`Risk::Safe`] is always allowed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Allow(pub BTreeSet<Risk>);

impl Allow {
    /// Allows every risk. `bricklayer plan` uses this to show all steps.
    #[must_use]
    pub fn all() -> Self {
        Self([Risk::Safe, Risk::Disruptive, Risk::Destructive, Risk::Overwrite].into())
    }

    #[must_use]
    pub fn permits(&self, risk: Risk) -> bool {
        risk == Risk::Safe || self.0.contains(&risk)
    }
}

/// What the user wants from one run, in addition to what the spec defines.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Intent {
    pub allow: Allow,
    /// The steps that the user approved. If this is `None`, every allowed step may run.
    pub approval: Option<Approval>,
    /// The steps that failed in this run and are not tried again, with the reason.
    pub retries_exhausted: BTreeMap<StepId, String>,
    /// A one-time request, such as `service relocate`.
    pub request: Option<Request>,
    /// The steps whose command succeeded in this run, so that a one-time request does not repeat its step.
    pub ran: BTreeSet<StepId>,
    /// The waiting steps that have made no progress for a while. A plan may add a step that speeds them up.
    pub stalled: BTreeSet<StepId>,
    /// What the commands that messages suggest need in order to find this cluster.
    #[serde(skip)]
    pub arguments: SpecArguments,
    #[serde(skip)]
    pub copy: SpecCopy,
}

impl Intent {
    /// Whether this run gives a deployed cluster the defaults that need a pause or lock somebody out.
    #[must_use]
    pub fn takes_new_defaults(&self) -> bool {
        self.request.is_none() && self.allow.permits(Risk::Disruptive)
    }
}

/// A one-time request from the command line. It is planned like a change of the spec, so that all safety rules apply.
///
/// A procedure stores requests, so their names in JSON must stay.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Request {
    Enable(ServiceName),
    Disable(ServiceName),
    /// Make Pacemaker ignore the service, whatever happens to it.
    Freeze(ServiceName),
    Unfreeze(ServiceName),
    /// Stop managing the service, which keeps running.
    Forget(ServiceName),
    /// Move the service to this node.
    Relocate(ServiceName, NodeName),
    /// Stop the service and start it on the same node.
    Restart(ServiceName),
    /// Restart one container of its Compose application.
    RestartContainer(ServiceName, String),
    Backup(BackupRequest),
    Snapshot(SnapshotRequest),
    PutBack(PutBackRequest),
    /// Start the self-heal of the volume now.
    Heal(VolumeName),
    /// Start to spread the files of the volume over all its sets, unless that has begun.
    Rebalance(VolumeName),
    /// Wait for the end of that.
    AwaitRebalance(VolumeName),
    /// Fence the node as a test. The text is the time of its last fencing before this request, as Pacemaker reports it.
    /// Once Pacemaker reports another time, the test is complete.
    Fence(NodeName, Option<String>),
    /// The user confirms that the node is off, so that the cluster continues without it.
    ConfirmOff(NodeName),
    /// Move services away from the node and stop its bricks, so that it can be switched off.
    Drain(NodeName),
    /// Return a drained node to service.
    Resume(NodeName),
    /// Drain a node, update it, and reboot it.
    Update(NodeTurn),
    /// Stop all services and daemons. If `degraded`, also without some nodes, and with replicas that are not in sync.
    StopCluster {
        degraded: bool,
    },
    /// Start a stopped cluster. If `degraded`, also without some nodes or bricks.
    StartCluster {
        degraded: bool,
    },
    /// Stop the cluster, and put the addresses of the spec into the files of its nodes.
    Readdress,
    /// The node is a new machine that replaces a lost one of the same name.
    Replace(NodeName),
    /// Start the service from the replicas on this node. The replicas on nodes that are off are discarded.
    Recover(ServiceName, NodeName),
    /// The user confirms that these nodes are off. All services that are not disabled start without them.
    RecoverCluster(Vec<NodeName>),
    /// Replace keys of the cluster.
    Rotate(Rotation),
    /// Save in the CIB how long it took to fence the node, in milliseconds.
    Measured(NodeName, u64),
    /// Save this record of a drill in the CIB.
    Drilled(ServiceName, String),
}

/// The keys that `key rotate` replaces.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Rotation {
    Certificates,
    /// The nodes trust a new authority, but keep their certificates.
    PrepareAuthority,
    Authority,
    Corosync,
    /// The keys with which the nodes log in to each other.
    Ssh,
}

/// The turn of one node in `node update` or `node reboot`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeTurn {
    pub node: NodeName,
    /// All nodes of the procedure, in order.
    pub nodes: Vec<NodeName>,
    /// The node records its progress under this random ID.
    pub id: String,
    /// The shell command that updates the node.
    pub command: Option<String>,
}

impl Request {
    /// Whether this request uses the answers of `node` even if the node is drained. Requests about the node itself do,
    /// and so do requests that depend on which nodes are off.
    #[must_use]
    pub fn uses_answers_of(&self, node: &NodeName) -> bool {
        match self {
            Self::Drain(subject) | Self::Resume(subject) | Self::Replace(subject) => subject == node,
            Self::Update(turn) => turn.node == *node,
            Self::ConfirmOff(_)
            | Self::Recover(..)
            | Self::RecoverCluster(_)
            | Self::StopCluster { .. }
            | Self::StartCluster { .. }
            | Self::Readdress => true,
            _ => false,
        }
    }
}

/// Whether a step can run now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase", tag = "is", content = "on")]
#[schemars(rename = "State")]
pub enum StepState {
    /// Everything that the step requires is met. It can run now, or it is a wait that is in progress.
    Ready,
    /// The step runs after these steps.
    After(Vec<StepId>),
    /// The step itself is blocked. `work.blocked` has the reason.
    Blocked,
    /// The step cannot run because it requires these steps, which are blocked.
    BlockedBy(Vec<StepId>),
}

/// One difference between the spec and the cluster, and its place in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PlannedStep {
    #[serde(flatten)]
    pub step: Step,
    /// Whether the step can run now.
    pub state: StepState,
}

impl Deref for PlannedStep {
    type Target = Step;

    fn deref(&self) -> &Step {
        &self.step
    }
}

impl DerefMut for PlannedStep {
    fn deref_mut(&mut self) -> &mut Step {
        &mut self.step
    }
}

impl PlannedStep {
    /// Whether the step is blocked, directly or by a step that it requires.
    #[must_use]
    pub fn is_stuck(&self) -> bool {
        matches!(self.state, StepState::Blocked | StepState::BlockedBy(_))
    }
}

/// The steps that make the cluster match its spec.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Plan {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The steps in order: each one comes after the steps that it requires.
    pub steps: Vec<PlannedStep>,
    /// Problems with the spec or the nodes that a user has to resolve.
    pub findings: Vec<Finding>,
}

impl Plan {
    /// The reason of the first blocked step.
    #[must_use]
    pub fn first_obstacle(&self) -> Option<&str> {
        self.blocked().find_map(|planned| match &planned.step.work {
            Work::Blocked(blocked) => Some(blocked.because.as_str()),
            _ => None,
        })
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Whether the cluster is up to date. Existing objects may still have to be adopted, which changes none of them.
    #[must_use]
    pub fn is_up_to_date(&self) -> bool {
        self.steps.iter().all(|step| !step.is_stuck() && step.only_adopts())
    }

    /// How many pre-existing cluster objects a step starts to manage. `None` if it changes or interrupts something.
    #[must_use]
    pub fn adopted_by(&self, id: &StepId) -> Option<usize> {
        let is_safe = |step: &PlannedStep| matches!(&step.work, Work::Run(run) if run.risk == Risk::Safe);
        let step = self.steps.iter().find(|step| step.id == *id);
        step.filter(|step| step.only_adopts() && is_safe(step)).map(|step| step.adopts.len())
    }

    /// The pre-existing cluster objects that this plan starts to manage without changing them.
    pub fn adopts(&self) -> impl Iterator<Item = &str> {
        let steps = self.steps.iter().filter(|step| !step.is_stuck());
        steps.flat_map(|step| &step.adopts).map(String::as_str)
    }

    /// Whether any step or wait is not blocked. A spec whose changes are all blocked is not worth a run to store it.
    #[must_use]
    pub fn can_proceed(&self) -> bool {
        let is_blocked = self.steps.iter().any(|step| step.is_stuck() && !step.is_new_default);
        self.steps.iter().any(|step| !(step.is_stuck() || (is_blocked && step.only_stores_spec())))
    }

    /// The unblocked steps that run a command, except those that only record existing objects as managed.
    pub fn changes(&self) -> impl Iterator<Item = &PlannedStep> {
        let steps = self.steps.iter().filter(|step| !step.is_stuck());
        steps.filter(|step| matches!(step.work, Work::Run(_)) && !step.only_adopts())
    }

    /// The steps that can run now.
    pub fn ready(&self) -> impl Iterator<Item = &PlannedStep> {
        self.steps.iter().filter(|step| step.state == StepState::Ready && matches!(step.work, Work::Run(_)))
    }

    /// The steps that are now waiting for the cluster to reach some state.
    pub fn waiting(&self) -> impl Iterator<Item = &PlannedStep> {
        self.steps.iter().filter(|step| step.state == StepState::Ready && matches!(step.work, Work::Wait(_)))
    }

    /// The resyncs that the plan waits for, one for each volume.
    pub fn resyncs(&self) -> impl Iterator<Item = &ResyncStatus> {
        let resyncs = self.waiting().filter_map(|step| match &step.work {
            Work::Wait(wait) => wait.resync.as_deref(),
            Work::Run(_) | Work::Blocked(_) => None,
        });
        resyncs.map(|resync| (&resync.volume, resync)).collect::<BTreeMap<_, _>>().into_values()
    }

    /// The queries that show whether a wait is over. `None` unless the plan only waits, and each wait has such queries.
    #[must_use]
    pub fn polled_queries(&self) -> Option<BTreeSet<&NodeQuery>> {
        let mut queries = BTreeSet::new();
        for step in self.steps.iter().filter(|step| step.state == StepState::Ready) {
            match &step.work {
                Work::Wait(wait) if !wait.polled.is_empty() => queries.extend(&wait.polled),
                Work::Wait(_) | Work::Run(_) | Work::Blocked(_) => return None,
            }
        }
        (!queries.is_empty()).then_some(queries)
    }

    /// The steps that are blocked directly, not by another step.
    pub fn blocked(&self) -> impl Iterator<Item = &PlannedStep> {
        self.steps.iter().filter(|step| step.state == StepState::Blocked)
    }

    /// Whether steps are blocked because the user has not approved them.
    #[must_use]
    pub fn needs_approval(&self) -> bool {
        self.blocked().any(|step| matches!(&step.work, Work::Blocked(blocked) if blocked.cause == Cause::NotApproved))
    }
}
