//! One possible takeover of a service, and what it lacks.

use crate::desired::Service;
use crate::model::{NodeFailure, NodeName, Observed, ServiceName};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

/// A service that would move from the node that runs it to another one.
pub(crate) struct Takeover<'a> {
    pub(crate) cx: &'a PlanContext<'a>,
    pub(crate) pacemaker: &'a PacemakerState,
    pub(crate) name: &'a ServiceName,
    pub(crate) service: &'a Service,
    pub(crate) from: &'a NodeName,
    pub(crate) to: &'a NodeName,
}

/// What a takeover lacks, one sentence each.
#[derive(Default)]
pub(crate) struct Gaps {
    /// Faults of members, fence devices and replicas.
    pub(crate) in_cluster: Vec<String>,
    /// What keeps the service itself from starting on the node.
    pub(crate) on_node: Vec<String>,
    /// What could not be checked.
    pub(crate) unknown: Vec<String>,
}

impl Gaps {
    /// The value of a query. If there is none, that becomes a gap.
    pub(crate) fn need<'v, T>(&mut self, answer: &'v Observed<T>) -> Option<&'v T> {
        match answer {
            Observed::Known(value) => return Some(value),
            Observed::Pending(condition) => self.on_node.push(format!("it is not true that {condition}")),
            Observed::Unknown(why) => self.unknown.push(why.to_string()),
        }
        None
    }
}

/// The result for one service and one node.
pub(crate) struct Readiness<'a> {
    pub(crate) service: &'a ServiceName,
    pub(crate) node: &'a NodeName,
    /// The failures that end in a takeover, if there are no gaps.
    pub(crate) covers: Vec<NodeFailure>,
    pub(crate) gaps: Gaps,
    pub(crate) awaits_upgrade: bool,
}
