//! What a node lacks to take over a service with an image.

use super::state::ImageMount;
use super::{packages, program};
use crate::model::Next;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::tools::node;

pub(super) fn check(&Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    if !ImageMount::all(cx).iter().any(|image| image.service == name && image.in_cib() == Some(true)) {
        return;
    }
    let (facts, files) = (cx.node_facts(to), program::files().map(|(path, _)| path));
    let packages = facts
        .known()
        .into_iter()
        .flat_map(|it| packages::needed(cx.spec, it).into_iter().filter(|name| !it.packages.contains_key(*name)));
    let mut missing: Vec<String> = packages.map(|package| format!("the package {package}")).collect();
    missing.extend(
        files
            .into_iter()
            .filter(|path| gaps.need(&cx.query(to, &node::text_of(path))) == Some(&None))
            .map(str::to_owned),
    );
    if !missing.is_empty() {
        gaps.on_node.push(format!("{to} lacks {}: run {}", missing.join(", "), cx.suggest(Next::Apply)));
    }
}
