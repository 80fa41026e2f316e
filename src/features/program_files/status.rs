//! Reports files that a node lacks, or that a program has not read.

use super::state::ResourceFiles;
use crate::desired::resources::files::OnChange;
use crate::model::{Next, NodeName, Observed, Risk};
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
        gaps.on_node.extend(outdated(&files, to));
        // A reload that has failed leaves this state, and a start would fail too.
        if files.running().is_some_and(|(_, needed)| gaps.need(&needed) == Some(&OnChange::Reload)) {
            gaps.on_node.push(format!("{} has not accepted its new files", files.reader.id));
        }
    }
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
