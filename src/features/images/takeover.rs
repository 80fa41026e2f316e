//! What a node lacks to take over a service with an image.

use super::packages;
use super::state::ImageMount;
use crate::model::Next;
use crate::observed::failover::takeover::{Gaps, Takeover};

pub(super) fn check(&Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    let mut images = ImageMount::all(cx);
    images.retain(|image| image.service == name && image.in_cib() == Some(true));
    if images.is_empty() {
        return;
    }
    gaps.in_cluster.extend(images.iter().flat_map(ImageMount::damage));
    let facts = cx.node_facts(to);
    let packages = facts
        .known()
        .into_iter()
        .flat_map(|it| packages::needed(cx.spec, it).into_iter().filter(|name| !it.packages.contains_key(*name)));
    let missing: Vec<String> = packages.map(|package| format!("the package {package}")).collect();
    if !missing.is_empty() {
        gaps.on_node.push(format!("{to} lacks {}: run {}", missing.join(", "), cx.suggest(Next::Apply)));
    }
}
