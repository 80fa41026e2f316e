//! The order of the nodes, and the places of their services, so that no service moves more than twice.

use crate::desired::Spec;
use crate::model::{NodeName, Request, ServiceName, Status};

pub(super) fn services_on<'a>(status: &'a Status, node: &NodeName) -> Vec<&'a ServiceName> {
    let services = status.manager.iter().flat_map(|manager| &manager.services);
    services.filter(|service| service.owner.as_deref() == Some(node.as_str())).map(|service| &service.name).collect()
}

/// The nodes with the fewest services come first. `drained` is out of service already, so no other node can begin.
pub(super) fn of_nodes(mut nodes: Vec<NodeName>, status: &Status, drained: Option<&NodeName>) -> Vec<NodeName> {
    nodes.sort_by_key(|node| (Some(node) != drained, services_on(status, node).len()));
    nodes
}

/// Moves the services of `node` to nodes that have had their turn, if Pacemaker could choose one of those `waiting`.
pub(super) fn relocations(spec: &Spec, status: &Status, node: &NodeName, waiting: &[NodeName]) -> Vec<Request> {
    let relocate = |name: &ServiceName| {
        let service = spec.services.get(name)?;
        let others = spec.eligible_nodes(service).into_iter().filter(|other| *other != node);
        let (later, done): (Vec<&NodeName>, Vec<&NodeName>) = others.partition(|other| waiting.contains(other));
        let domain = spec.domain_of(service);
        let rank = |node: &NodeName| {
            let rank = domain.map(|domain| domain.nodes.get(node).map(|rank| if domain.ordered { *rank } else { 0 }));
            rank.flatten().unwrap_or(u32::MAX)
        };
        let to = done.into_iter().min_by_key(|other| (rank(other), services_on(status, other).len()))?;
        (!later.is_empty()).then(|| Request::Relocate(name.clone(), to.clone()))
    };
    services_on(status, node).into_iter().filter_map(relocate).collect()
}
