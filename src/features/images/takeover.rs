//! What a node lacks to take over a service with an image.

use super::state::ImageMount;
use super::{packages, program};
use crate::model::Next;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::tools::node;
use crate::tools::node::runtime::{Runtime, RuntimeState};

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
    let mut missing: Vec<String> = packages.map(|package| format!("the package {package}")).collect();
    for path in program::INSTALLATION.files.iter().map(|file| file.path) {
        match gaps.need(&cx.query(to, &node::text_of(path))) {
            Some(None) => missing.push(path.to_owned()),
            Some(Some(text)) if Runtime::used_by(text) == Some(Runtime::Agent) => {
                let report = cx.query(to, &Runtime::Agent.query());
                let is_damaged = gaps.need(&report).is_some_and(|it| it.state == RuntimeState::Unusable);
                missing.extend(is_damaged.then(|| Runtime::Agent.folder().to_owned()));
            }
            _ => {}
        }
    }
    if !missing.is_empty() {
        gaps.on_node.push(format!("{to} lacks {}: run {}", missing.join(", "), cx.suggest(Next::Apply)));
    }
}
