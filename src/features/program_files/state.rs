//! The files of one resource on the nodes, and whether its program has read them.

use super::commands::{self, FileOnNode, FileReader};
use crate::desired::conditions;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles};
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::features::mariadb::new_settings;
use crate::model::{AbsPath, Condition, Next, NodeName, Observed, ServiceName, Step};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

pub(super) struct ResourceFiles<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) entry: ServiceResource<'a>,
    pub(super) desired: ProgramFiles,
    pub(super) reader: FileReader,
}

impl<'a> ResourceFiles<'a> {
    pub(super) fn all(cx: &'a PlanContext<'a>) -> impl Iterator<Item = Self> {
        all_resources(cx.spec).filter_map(move |entry| {
            let mut desired = Some(entry.files(cx.spec)).filter(|it| !it.is_empty())?;
            new_settings::hold_back(cx, &entry, &mut desired);
            let reader = FileReader { id: entry.id(), unit: entry.unit() };
            Some(Self { cx, entry, desired, reader })
        })
    }

    /// Makes `step` a step of the service, which runs once `first` holds.
    pub(super) fn step(&self, step: Step, first: Vec<Condition>) -> Step {
        first.into_iter().fold(Step { service: Some(self.entry.service_name.clone()), ..step }, Step::requires)
    }

    pub(super) fn nodes(&self) -> Vec<&'a NodeName> {
        self.cx.spec.eligible_nodes(self.entry.service)
    }

    pub(super) fn on(&self, node: &NodeName) -> Vec<(&AbsPath, &ProgramFile, Observed<FileOnNode>)> {
        let files = self.desired.iter();
        files.map(|(path, file)| (path, file, self.cx.query(node, &commands::compare(path, file)))).collect()
    }

    /// The files that differ, each with what the program needs after its change.
    pub(super) fn outdated_on(&self, node: &NodeName) -> impl Iterator<Item = (&AbsPath, OnChange)> {
        let all = self.on(node).into_iter();
        all.filter_map(|(path, file, seen)| seen.known().filter(|it| !it.matches(file)).map(|_| (path, file.on_change)))
    }

    /// The conditions that all nodes that answer have the files.
    pub(super) fn written(&self) -> Vec<Condition> {
        let paths = || self.desired.keys();
        let nodes = self.nodes().into_iter().filter(|node| self.cx.answers(node));
        nodes.flat_map(|node| paths().map(move |path| conditions::file_written(path.as_str(), node))).collect()
    }

    /// The node that runs the program, and what the program needs in order to use the files there.
    pub(super) fn running(&self) -> Option<(&'a NodeName, Observed<OnChange>)> {
        let node = PacemakerState::observed(self.cx).known()?.node_running(self.cx.spec, &self.reader.id)?;
        self.cx.answers(node).then(|| (node, self.cx.query(node, &self.reader.needed_action())))
    }

    pub(super) fn has_failed_to_start(&self) -> bool {
        let pacemaker = PacemakerState::observed(self.cx);
        let mut failures = pacemaker.known().into_iter().flat_map(|it| &it.state.failures);
        failures.any(|failure| failure.resource == self.reader.id && failure.task == "start")
    }
}

pub(super) fn outdated(files: &ResourceFiles<'_>, node: &NodeName) -> Option<String> {
    let paths: Vec<&str> = files.outdated_on(node).map(|(path, _)| path.as_str()).collect();
    let apply = files.cx.suggest(Next::Apply);
    (!paths.is_empty()).then(|| format!("{node} differs from the spec in {}: run {apply}", paths.join(", ")))
}

/// Why `service` must not move to `node`. After a reload has failed, a start would fail too.
pub(crate) fn unusable(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName) -> Option<String> {
    ResourceFiles::all(cx).filter(|files| files.entry.service_name == service).find_map(|files| {
        let is_rejected = files.running().is_some_and(|(_, needed)| needed.known() == Some(&OnChange::Reload));
        outdated(&files, node)
            .or_else(|| is_rejected.then(|| format!("{} has not accepted its new files", files.reader.id)))
    })
}
