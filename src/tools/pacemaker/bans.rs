//! The constraints that keep a service away from nodes whose programs do not fit its data.
//!
//! They follow from the state of the nodes, and must stay while that is unknown. So they are not part of the desired
//! configuration. Each is a rule, which nothing mistakes for the preference of a failover domain.

use std::collections::BTreeSet;

use crate::model::{NodeName, ServiceName};
use crate::tools::xml::Element;

const INFIX: &str = "-unfit.";

/// The service and the node, if the constraint is a ban.
fn parse(constraint: &Element) -> Option<(&str, &str)> {
    let service = constraint.get("rsc")?;
    Some((service, constraint.id().strip_prefix(service)?.strip_prefix(INFIX)?))
}

#[must_use]
pub fn nodes(live: &Element, service: &ServiceName) -> BTreeSet<NodeName> {
    let all = live.child("constraints").into_iter().flat_map(|all| &all.children).filter_map(parse);
    all.filter(|(of, _)| *of == service.as_str()).filter_map(|(_, node)| NodeName::new(node).ok()).collect()
}

/// The configuration `live` with exactly these bans of `service`.
#[must_use]
pub fn with_nodes(live: &Element, service: &ServiceName, nodes: &BTreeSet<NodeName>) -> Element {
    let ban = |node: &NodeName| {
        let element = |name: &str| Element::new(name).with("id", format!("{service}-unfit-{name}.{node}"));
        let is_node =
            element("expression").with("attribute", "#uname").with("operation", "eq").with("value", node.as_str());
        Element::new("rsc_location")
            .with("id", format!("{service}{INFIX}{node}"))
            .with("rsc", service.as_str())
            .with_children([element("rule").with("score", "-INFINITY").with_children([is_node])])
    };
    let mut new = live.clone();
    let constraints = &mut new.child_mut("constraints").children;
    constraints.retain(|constraint| parse(constraint).is_none_or(|(of, _)| of != service.as_str()));
    constraints.extend(nodes.iter().map(ban));
    new
}

/// Pacemaker rejects a constraint without its resource.
pub(super) fn remove_orphans(configuration: &mut Element) {
    let resources: BTreeSet<String> =
        configuration.child_mut("resources").children.iter().map(|it| it.id().to_owned()).collect();
    configuration.child_mut("constraints").children.retain(|it| parse(it).is_none_or(|(of, _)| resources.contains(of)));
}
