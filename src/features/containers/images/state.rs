//! An image of a resource on each node.

use super::commands::{self, PulledImage};
use super::wanted::WantedImage;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::model::{Next, NodeName, Observed, ServiceName};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

/// The images of one resource.
pub(crate) struct ContainerImages<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(crate) entry: ServiceResource<'a>,
    pub(crate) wanted: Vec<WantedImage<'a>>,
}

impl<'a> ContainerImages<'a> {
    pub(crate) fn all(cx: &'a PlanContext<'a>) -> impl Iterator<Item = Self> {
        let all = all_resources(cx.spec).map(move |entry| Self { cx, wanted: WantedImage::all(&entry), entry });
        all.filter(|it| !it.wanted.is_empty())
    }

    pub(crate) fn on(&self, image: &WantedImage<'_>, node: &NodeName) -> Observed<Option<PulledImage>> {
        match self.entry.resource.short_form() {
            None => self.cx.query(node, &commands::list(image)).map(|all| all.get(&image.name).cloned()),
            Some(_) => self.cx.query(node, &commands::query(image)),
        }
    }

    /// The nodes that answer, beginning with the one that runs the resource.
    pub(super) fn nodes(&self) -> Vec<&'a NodeName> {
        let Self { cx, entry, .. } = self;
        let active = PacemakerState::observed(cx).known().and_then(|it| it.node_running(cx.spec, &entry.id()));
        let mut nodes = cx.spec.eligible_nodes(entry.service);
        nodes.retain(|node| cx.answers(node));
        nodes.sort_by_key(|node| Some(*node) != active);
        nodes
    }

    /// The image that all nodes need. The tag in the registry may have moved since the first node has pulled it.
    pub(super) fn common(&self, image: &WantedImage<'_>) -> Option<PulledImage> {
        self.holder(image).map(|(_, it)| it)
    }

    /// The same, with the first node that has it.
    pub(super) fn holder(&self, image: &WantedImage<'_>) -> Option<(&'a NodeName, PulledImage)> {
        self.nodes().into_iter().find_map(|node| Some((node, self.on(image, node).known()?.clone()?)))
    }

    pub(super) fn is_missing_on(&self, image: &WantedImage<'_>, node: &NodeName) -> bool {
        let is_common = |own: &PulledImage| self.common(image).is_some_and(|it| it.id == own.id);
        self.on(image, node).known().is_some_and(|own| !own.as_ref().is_some_and(is_common))
    }
}

/// Why `node` would start a container of `service` with another image, or not at all.
pub(crate) fn other_image(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
    let missing = ContainerImages::all(cx).filter(|it| it.entry.service_name == service).find_map(|images| {
        let image = images.wanted.iter().find(|image| images.is_missing_on(image, node))?;
        Some(image.source)
    })?;
    Some(format!("{node} lacks the image {missing}: run {}", cx.suggest(Next::Apply)))
}
