//! The image of a container on each node.

use super::commands::{self, PulledImage};
use crate::desired::Resource;
use crate::desired::resources::Container;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::model::{Next, NodeName, Observed, ServiceName};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

pub(super) struct ContainerImages<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) entry: ServiceResource<'a>,
    pub(super) container: &'a Container,
}

impl<'a> ContainerImages<'a> {
    pub(super) fn all(cx: &'a PlanContext<'a>) -> impl Iterator<Item = Self> {
        all_resources(cx.spec).filter_map(move |entry| match entry.resource {
            Resource::Container(container) => Some(Self { cx, entry, container }),
            _ => None,
        })
    }

    pub(super) fn on(&self, node: &NodeName) -> Observed<Option<PulledImage>> {
        self.cx.query(node, &commands::query(self.container))
    }

    /// The nodes that answer, beginning with the one that runs the container.
    pub(super) fn nodes(&self) -> Vec<&'a NodeName> {
        let Self { cx, entry, .. } = self;
        let active = PacemakerState::observed(cx).known().and_then(|it| it.node_running(cx.spec, &entry.id()));
        let mut nodes = cx.spec.eligible_nodes(entry.service);
        nodes.retain(|node| cx.answers(node));
        nodes.sort_by_key(|node| Some(*node) != active);
        nodes
    }

    /// The image that all nodes need. The tag in the registry may have moved since the first node has pulled it.
    pub(super) fn common(&self) -> Option<PulledImage> {
        self.nodes().into_iter().find_map(|node| self.on(node).known()?.clone())
    }

    pub(super) fn is_missing_on(&self, node: &NodeName) -> bool {
        let is_common = |image: &PulledImage| self.common().is_some_and(|it| it.id == image.id);
        self.on(node).known().is_some_and(|image| !image.as_ref().is_some_and(is_common))
    }
}

/// Why `node` would start a container of `service` with another image, or not at all.
pub(crate) fn other_image(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
    let images = ContainerImages::all(cx).find(|it| it.entry.service_name == service && it.is_missing_on(node))?;
    Some(format!("{node} lacks the image of container {}: run {}", images.container.name, cx.suggest(Next::Apply)))
}
