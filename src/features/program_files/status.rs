//! Reports files that a node lacks, or that a program has not read.

use super::state::{ResourceFiles, outdated, unusable};
use crate::desired::resources::files::OnChange;
use crate::model::{Next, Observed, Risk};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};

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
