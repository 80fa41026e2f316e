//! What `status` says about the controls. No service depends on them, so most of it is a notice.

use super::Controls;
use super::binary::{BinaryNeed, HINT};
use super::program::{self, WATCH};
use super::state::{ClusterControls, NodeControls};
use crate::model::{Next, NodeName, Status};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;
use crate::report::roles::StatusPart;

impl StatusPart for Controls {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        let Some(controls) = ClusterControls::observed(cx).filter(|it| it.other_cluster().is_none()) else { return };
        if !controls.runs_on_nodes() {
            if controls.unknown.is_empty() && controls.versions().is_empty() {
                status.notices.push(format!("the nodes do not store the spec yet: run {}", cx.suggest(Next::Apply)));
            }
            return;
        }
        if let Some(conflict) = controls.conflict() {
            let hint = conflict.hint.unwrap_or_default();
            degraded.push(format!("{}, so the nodes correct no drift; {hint}", conflict.because));
        }
        for (name, node) in controls.in_service() {
            status.notices.extend(controls.problem(name, node));
            for file in node.unapplied.iter().map(|file| program::path(&format!("spec/{file}"))) {
                status.notices.push(format!("{file} on {name} has an edit that is not applied"));
            }
        }
    }
}

impl ClusterControls<'_> {
    fn problem(&self, name: &NodeName, node: &NodeControls) -> Option<String> {
        let (cx, apply) = (self.cx, self.cx.suggest(Next::Apply));
        let Some(current) = node.current.as_ref().filter(|it| self.latest().contains(it)) else {
            return Some(format!("{name} lacks the latest spec: run {apply}"));
        };
        if node.binary.as_ref().map(|(_, build)| build) != node.versions.get(current).map(|it| &it.build) {
            return Some(match BinaryNeed::of(node, &cx.intent.copy.binary) {
                BinaryNeed::Impossible(why) => format!("{name} corrects no drift, because {why}; {HINT}"),
                _ => format!("{name} lacks the bricklayer that has stored the spec: run {apply}"),
            });
        }
        if WATCH.is_off(cx, name) {
            return Some(format!("`watch` does not run on {name}: run {apply}"));
        }
        let logs = "run `journalctl -u bricklayer-watch` there";
        let unreachable = node.unreachable.iter().find(|other| self.nodes.keys().any(|it| it.as_str() == *other));
        let page = node.page_problem.as_ref().map(|why| format!("{name} serves no status page: {why}"));
        unreachable.map(|other| format!("{name} could not log in to {other} at its last check: {logs}")).or(page)
    }
}
