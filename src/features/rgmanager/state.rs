//! The nodes on which rgmanager is installed, and the state of its cluster.
//!
//! rgmanager and Pacemaker would start the same services on different nodes. So Pacemaker must stay off as long as one
//! node has rgmanager, running or not: it starts at boot.

use crate::model::{NodeName, Observed, UnknownReason};
use crate::observed::PlanContext;
use crate::tools::rgmanager::clustat::{self, RgmanagerState};

pub(crate) struct Rgmanager<'a> {
    /// The nodes on which rgmanager is installed. Never empty.
    pub(crate) nodes: Vec<&'a NodeName>,
    /// The rgmanager cluster state, preferably from a node that also reports the services.
    pub(crate) state: Observed<RgmanagerState>,
}

impl<'a> Rgmanager<'a> {
    /// Queries rgmanager on the nodes that have it installed. `None` if no reachable node does.
    pub(crate) fn observed(cx: &PlanContext<'a>) -> Option<Self> {
        let has_it = |node: &&NodeName| cx.node_facts(node).known().is_some_and(|facts| facts.rgmanager);
        let nodes: Vec<&NodeName> = cx.spec.nodes.keys().filter(has_it).collect();
        let answers: Vec<Observed<RgmanagerState>> =
            nodes.iter().map(|node| cx.query(node, &clustat::state())).collect();
        let knows_services = |answer: &&Observed<RgmanagerState>| {
            answer.known().is_some_and(|state: &RgmanagerState| state.services.is_some())
        };
        let best = answers.iter().find(knows_services).or_else(|| answers.iter().find(|it| it.known().is_some()));
        let state = best.or(answers.first())?.clone();
        Some(Self { nodes, state })
    }

    /// The names of the nodes with rgmanager, for messages: `web1, web2`.
    pub(crate) fn node_names(&self) -> String {
        self.nodes.iter().map(|node| node.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// Why the state of rgmanager's services is unknown. `None` if it is known.
    pub(crate) fn why_unknown(&self) -> Option<String> {
        match &self.state {
            Observed::Known(state) if state.services.is_some() => None,
            Observed::Unknown(why) if *why != UnknownReason::NotAsked => Some(why.to_string()),
            _ => Some("rgmanager does not run on any node that answers".to_owned()),
        }
    }
}

/// The node of the spec that rgmanager calls `member`.
pub(crate) fn node_called<'a>(cx: &PlanContext<'a>, member: &str) -> Option<&'a NodeName> {
    cx.spec.nodes.keys().find(|node| cx.spec.is_called(node, member))
}
