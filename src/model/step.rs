//! Steps: the differences between the spec and the observed state, and how each one is resolved.
//!
//! A step lists the conditions that it requires and those that it provides. The order of the steps follows from these
//! conditions, so a planner does not have to know the steps of other planners.

use std::fmt;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;

use super::{
    Command, Condition, Difference, NodeName, ResyncStatus, Sentence, ServiceName, StepId, Subject, Verb, VolumeName,
};

/// The nodes on which a command may run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Place {
    /// The command must run on this node.
    On(NodeName),
    /// The command may run on any one of these nodes, best first. The list is never empty.
    AnyOf(Vec<NodeName>),
}

impl Place {
    /// The node on which the command will run.
    #[must_use]
    pub fn first(&self) -> Option<&NodeName> {
        match self {
            Self::On(node) => Some(node),
            Self::AnyOf(nodes) => nodes.first(),
        }
    }
}

/// The risk of a step for users and data, beyond what the spec itself asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Risk {
    /// Users of the services notice nothing.
    Safe,
    /// The step causes an interruption that the spec does not ask for.
    Disruptive,
    /// The step deletes data, or something that may be data.
    Destructive,
    /// The step replaces a version of the spec on the nodes that the user may not know.
    Overwrite,
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Safe => "safe",
            Self::Disruptive => "disruptive",
            Self::Destructive => "destructive",
            Self::Overwrite => "overwrite",
        })
    }
}

/// The queue in which a step runs. Each queue runs one step at a time, except `free`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Lane {
    /// Steps on different nodes run in parallel. Steps on the same node run one after another.
    Free,
    /// Steps that change the trusted pool or its volumes. glusterd accepts one transaction at a time in the whole pool.
    Gluster,
    /// Steps that change the configuration or the state of Pacemaker.
    Cib,
}

/// What a step would put at risk if it ran at the wrong time. The planner's safety rules decide whether it may run now.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Hazard {
    /// The step changes which bricks store the data of this volume.
    Replicas(VolumeName),
    /// The step creates something on this volume that must be created only once, such as a database. A stale replica
    /// could hide that it exists already.
    Once(VolumeName),
    /// The step makes the clients of this volume switch to a new graph, or moves files between its bricks. A database
    /// on it must be stopped.
    OpenFiles(VolumeName),
    /// The step takes bricks out of this volume. All services on it must be stopped.
    Clients(VolumeName),
    /// The step takes this volume away from its clients.
    Access(VolumeName),
    /// The step changes what Pacemaker does.
    Cluster,
    /// The step changes only how Pacemaker fences nodes.
    Fencing,
    /// The step removes a member of the cluster, or raises the number of votes that quorum needs.
    Quorum,
}

/// The progress of a wait.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Progress {
    /// The amount of work that is left before the wait ends.
    pub left: u64,
    /// The unit of the amount: `entries`.
    pub unit: &'static str,
}

/// A command that resolves a difference.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Run {
    /// The nodes on which the command may run.
    pub place: Place,
    /// The command to run.
    pub command: Command,
    /// The risk of the step. Every risk above `safe` needs `--allow`.
    pub risk: Risk,
    /// What users will notice, one sentence each.
    pub impact: Vec<Sentence>,
    /// The queue in which the step runs.
    pub lane: Lane,
}

/// A wait for something that happens without a command, such as a self-heal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Wait {
    /// What the run waits for.
    pub on: String,
    /// The progress, if it can be measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub progress: Option<Progress>,
    /// The resync that has to end first, if a daemon reports one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resync: Option<Box<ResyncStatus>>,
    /// The time until the next check.
    pub poll: Duration,
    /// The queries that show whether the wait is over. Without any, each check observes the nodes completely.
    #[serde(skip)]
    pub polled: Vec<NodeQuery>,
}

/// A query on one node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NodeQuery {
    pub node: NodeName,
    pub command: Command,
}

/// Why a change is blocked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Cause {
    /// Required state is unknown, usually because a node does not answer.
    Unknown,
    /// bricklayer cannot make the change that the spec asks for. A user has to decide what to do.
    Refused,
    /// The change is not safe now.
    Unsafe,
    /// The change has a risk that this run does not allow. `--allow` permits it.
    NotAllowed,
    /// The change was not in the plan that the user approved.
    NotApproved,
    /// The change failed and is not tried again in this run.
    Failed,
}

/// The reason why a change is blocked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Blocked {
    /// The category of the reason why the change is blocked.
    pub cause: Cause,
    /// Why the change is blocked, in one sentence.
    pub because: String,
    /// How to unblock the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

impl Blocked {
    /// An empty `hint` stands for the usual hint of the cause.
    pub fn new(cause: Cause, because: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { cause, because: because.into(), hint: Some(hint.into()).filter(|hint| !hint.is_empty()) }
    }

    /// The step that would do `verb` to `subject`, but is blocked for this reason.
    pub fn step(self, subject: &Subject, verb: Verb, summary: impl Into<Sentence>) -> Step {
        Step::new(subject, verb, summary.into(), Work::Blocked(self))
    }
}

/// How a difference is resolved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum Work {
    /// The step runs a command.
    Run(Run),
    /// The step waits for something that happens without a command.
    Wait(Wait),
    /// The step is blocked and does nothing for now.
    Blocked(Blocked),
}

/// One difference between the spec and the observed state, and how it is resolved.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Step {
    /// The id of the step. It is the same in every plan that has this difference.
    pub id: StepId,
    /// The object that the step is about.
    pub subject: Subject,
    /// What the step does to the object.
    #[serde(skip)]
    pub verb: Verb,
    /// A short description that starts with a verb: `create volume data00 (replica 2)`.
    pub summary: Sentence,
    /// The fields that differ.
    pub why: Vec<Difference>,
    /// Whether the step is provisional. Such a step depends on state that is not available yet, and is planned again
    /// before it runs.
    pub provisional: bool,
    /// The conditions that the step requires.
    pub requires: Vec<Condition>,
    /// The conditions that are met once the step is complete.
    pub provides: Vec<Condition>,
    /// What the step would put at risk if it ran at the wrong time.
    pub hazards: Vec<Hazard>,
    /// The existing objects that the step adopts: bricklayer records that it manages them, without changing them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub adopts: Vec<String>,
    /// Whether the step is a new default that waits for `--allow disruptive`. It holds up nothing else.
    #[serde(skip)]
    pub is_new_default: bool,
    /// The service that the step belongs to, if its subject does not show that.
    #[serde(skip)]
    pub service: Option<ServiceName>,
    /// The wait or step that this one speeds up or completes. An approval of that covers both.
    #[serde(skip)]
    pub part_of: Option<StepId>,
    /// The current text on the node that the command's standard input replaces. It is used to show a diff.
    #[serde(skip)]
    pub replaces: Option<String>,
    /// Whether the step only writes a file of bricklayer itself. The overview of a plan has one line for all of these.
    #[serde(skip)]
    pub is_own_file: bool,
    /// How the difference is resolved.
    pub work: Work,
}

impl Step {
    /// A step that does `verb` to `subject` by running `command`. By default it is safe, and runs in parallel with
    /// steps on other nodes.
    pub fn run(subject: &Subject, verb: Verb, summary: impl Into<Sentence>, place: Place, command: Command) -> Self {
        let run = Run { place, command, risk: Risk::Safe, impact: Vec::new(), lane: Lane::Free };
        Self::new(subject, verb, summary.into(), Work::Run(run))
    }

    /// A wait for something that happens without a command.
    pub fn wait(subject: &Subject, verb: Verb, summary: impl Into<Sentence>, poll: Duration) -> Self {
        let summary = summary.into();
        let wait = Wait { on: summary.to_string(), progress: None, resync: None, poll, polled: Vec::new() };
        Self::new(subject, verb, summary, Work::Wait(wait))
    }

    /// A change that is blocked.
    pub fn blocked(
        subject: &Subject,
        verb: Verb,
        summary: impl Into<Sentence>,
        cause: Cause,
        because: impl Into<String>,
        hint: impl Into<String>,
    ) -> Self {
        Blocked::new(cause, because, hint).step(subject, verb, summary)
    }

    fn new(subject: &Subject, verb: Verb, summary: Sentence, work: Work) -> Self {
        Self {
            id: subject.step_id(verb),
            subject: subject.clone(),
            verb,
            summary,
            why: Vec::new(),
            provisional: false,
            requires: Vec::new(),
            provides: Vec::new(),
            hazards: Vec::new(),
            adopts: Vec::new(),
            is_new_default: false,
            service: None,
            part_of: None,
            replaces: None,
            is_own_file: false,
            work,
        }
    }

    /// Adds a suffix to the id, to distinguish steps with the same verb and subject: `volume/data00/reset-auth.allow`.
    #[must_use]
    pub fn part(mut self, part: impl fmt::Display) -> Self {
        self.id = StepId(format!("{}-{part}", self.subject.step_id(self.verb)));
        self
    }

    /// Whether the step only records that bricklayer manages existing objects, or only stores the spec.
    #[must_use]
    pub fn only_adopts(&self) -> bool {
        matches!(self.work, Work::Run(_)) && self.why.is_empty() && (!self.adopts.is_empty() || self.only_stores_spec())
    }

    /// Whether the step stores the spec on a node that does not act on it.
    #[must_use]
    pub fn only_stores_spec(&self) -> bool {
        matches!(self.work, Work::Run(_)) && self.why.is_empty() && self.subject.kind == super::SubjectKind::Spec
    }

    #[must_use]
    pub fn because(mut self, difference: Difference) -> Self {
        self.why.push(difference);
        self
    }

    #[must_use]
    pub fn requires(mut self, condition: Condition) -> Self {
        self.requires.push(condition);
        self
    }

    /// Whether this step runs a command that changes the peers or volumes of the pool.
    pub(crate) fn changes_pool(&self) -> bool {
        matches!(&self.work, Work::Run(run) if run.lane == Lane::Gluster)
    }

    /// Adds a condition that this step meets once it is complete, so that steps that require it can run.
    #[must_use]
    pub fn provides(mut self, condition: Condition) -> Self {
        self.provides.push(condition);
        self
    }

    #[must_use]
    pub fn endangers(mut self, hazard: Hazard) -> Self {
        self.hazards.push(hazard);
        self
    }

    /// Marks the step as provisional if `provisional` is true. Never clears the mark.
    #[must_use]
    pub fn provisional_if(mut self, provisional: bool) -> Self {
        self.provisional |= provisional;
        self
    }

    /// Records the current text that the command overwrites on the node, so that the plan can show a diff.
    #[must_use]
    pub fn replacing(mut self, text: Option<String>) -> Self {
        self.replaces = text;
        self
    }

    #[must_use]
    pub fn in_lane(mut self, lane: Lane) -> Self {
        if let Work::Run(run) = &mut self.work {
            run.lane = lane;
        }
        self
    }

    /// Sets the risk of the step and adds an impact: one sentence about what users will notice.
    #[must_use]
    pub fn at_risk(mut self, risk: Risk, impact: impl Into<Sentence>) -> Self {
        if let Work::Run(run) = &mut self.work {
            run.risk = risk;
            run.impact.push(impact.into());
        }
        self
    }

    /// Adds a query that shows whether a wait is over.
    #[must_use]
    pub fn polling(mut self, query: NodeQuery) -> Self {
        if let Work::Wait(wait) = &mut self.work {
            wait.polled.push(query);
        }
        self
    }

    /// Sets the resync that a wait depends on.
    #[must_use]
    pub fn during(mut self, resync: Option<ResyncStatus>) -> Self {
        if let Work::Wait(wait) = &mut self.work {
            wait.resync = resync.map(Box::new);
        }
        self
    }

    /// Sets the progress of a wait.
    #[must_use]
    pub fn remaining(mut self, left: u64, unit: &'static str) -> Self {
        if let Work::Wait(wait) = &mut self.work {
            wait.progress = Some(Progress { left, unit });
        }
        self
    }
}
