//! The node on which a job runs, and the conditions that nodes can use an image.

use crate::desired::conditions;
use crate::features::images::state::ImageMount;
use crate::features::images::{packages, program};
use crate::model::{Condition, NodeName};

/// The node for a job. Without a mount of the service, it is always the same, so that it reads the same replica.
pub(super) fn worker<'a>(image: &ImageMount<'a>) -> Option<&'a NodeName> {
    image.holder().or_else(|| image.data_bricks().map(|brick| &brick.node).next())
}

/// The conditions that `node` can run the program.
pub(super) fn installed(image: &ImageMount<'_>, node: &NodeName) -> Vec<Condition> {
    let facts = image.cx.node_facts(node);
    let packages = facts.known().into_iter().flat_map(|facts| packages::needed(image.cx.spec, facts));
    let files = program::INSTALLATION.written(node);
    packages.map(|package| conditions::package_installed(node, package)).chain(files).collect()
}

/// The conditions that Pacemaker can mount the image on every node.
pub(super) fn mountable(image: &ImageMount<'_>) -> Vec<Condition> {
    image.cx.spec.nodes.keys().flat_map(|node| installed(image, node)).collect()
}
