//! Whether the cluster was stopped on purpose, and the messages about that in plans and in `status`.

use super::PlanContext;
use crate::model::{Next, NodeName};
use crate::tools::{node, power};

/// Whether `node` has the marker of `cluster stop`. `None` if that is unknown.
pub(crate) fn is_marked(cx: &PlanContext<'_>, node: &NodeName) -> Option<bool> {
    cx.query_even_if_drained(node, &power::stopped()).known().copied()
}

/// The UUIDs and names in the marker on `name`, if `cluster readdress` has begun to change its files.
pub(crate) fn moving_nodes(cx: &PlanContext<'_>, name: &NodeName) -> Option<Vec<(String, String)>> {
    is_marked(cx, name).filter(|is_marked| *is_marked)?;
    power::moving_nodes(cx.query_even_if_drained(name, &node::text_of(power::STOPPED)).known()?.as_deref()?)
}

/// A cluster in which `cluster stop` has marked at least one node.
pub(crate) struct StoppedCluster {
    /// Whether all nodes that answer are marked. A node that was off during `cluster start` keeps its marker.
    pub(crate) is_whole: bool,
    pub(crate) because: String,
    pub(crate) hint: String,
    /// The command in the hint.
    pub(crate) next: Next<'static>,
}

impl StoppedCluster {
    pub(crate) fn observed(cx: &PlanContext<'_>) -> Option<Self> {
        let markers: Vec<_> = cx.spec.nodes.keys().filter_map(|node| Some((node, is_marked(cx, node)?))).collect();
        let marked: Vec<&str> = markers.iter().filter(|(_, marked)| *marked).map(|(node, _)| node.as_str()).collect();
        let is_whole = marked.len() == markers.len();
        let stopped = match marked[..] {
            [] => return None,
            _ if is_whole => "the cluster was".to_owned(),
            [node] => format!("{node} was"),
            _ => format!("{} were", marked.join(", ")),
        };
        if markers.iter().any(|(node, _)| moving_nodes(cx, node).is_some()) {
            let hint = format!("unless a run is in progress, run {} to continue", cx.suggest(Next::Readdress));
            let because = format!("{stopped} stopped for a change of addresses");
            return Some(Self { is_whole, because, hint, next: Next::Readdress });
        }
        let because = format!("{stopped} stopped on purpose");
        let next = Next::StartCluster;
        Some(Self { is_whole, because, hint: format!("to start the cluster, run {}", cx.suggest(next)), next })
    }
}
