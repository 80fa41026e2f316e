//! Reports files that a node lacks, or that a program has not read.

use super::state::ResourceFiles;
use crate::desired::resources::files::OnChange;
use crate::model::{Next, NodeName, Observed, Risk, ServiceName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};

fn outdated(files: &ResourceFiles<'_>, node: &NodeName) -> Option<String> {
    let paths: Vec<&str> = files.outdated_on(node).map(|(path, _)| path.as_str()).collect();
    let apply = files.cx.suggest(Next::Apply);
    (!paths.is_empty()).then(|| format!("{node} differs from the spec in {}: run {apply}", paths.join(", ")))
}

pub(super) fn check_takeover(&Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    for files in ResourceFiles::all(cx).filter(|files| files.entry.service_name == name) {
        for (.., seen) in files.on(to) {
            gaps.need(&seen);
        }
        if let Some((_, needed)) = files.running() {
            gaps.need(&needed);
        }
    }
    gaps.on_node.extend(unusable(cx, name, to));
}

/// Why `service` must not move to `node`. After a reload has failed, a start would fail too.
pub(crate) fn unusable(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
    ResourceFiles::all(cx).filter(|files| files.entry.service_name == service).find_map(|files| {
        let is_rejected = files.running().is_some_and(|(_, needed)| needed.known() == Some(&OnChange::Reload));
        outdated(&files, node)
            .or_else(|| is_rejected.then(|| format!("{} has not accepted its new files", files.reader.id)))
    })
}

pub(super) fn problems(cx: &PlanContext<'_>) -> Vec<String> {
    let problem = |files: ResourceFiles<'_>| {
        let (node, needed) = files.running()?;
        let apply = match needed {
            Observed::Known(it) if *it == OnChange::Restart => Next::ApplyAllowing(&[Risk::Disruptive]),
            Observed::Known(it) if *it == OnChange::Reload => Next::Apply,
            _ => return outdated(&files, node),
        };
        Some(format!("{} runs with its old files on {node}: run {}", files.reader.id, cx.suggest(apply)))
    };
    ResourceFiles::all(cx).filter_map(problem).collect()
}
