//! Protects services from hangs, the OOM killer, growing logs, package updates and the order of a shutdown.
//!
//! Pacemaker's timeouts must outlast a slow fencing, so they find a hang only after minutes. A daemon beside Pacemaker
//! finds it sooner. It is no part of a resource agent, because another agent or parameter would restart the service.

pub(super) mod checks;
pub(crate) mod files;

use std::collections::BTreeSet;

use super::postgresql::lookups;
use crate::desired::roles::Daemons;
use crate::desired::{Spec, conditions};
use crate::model::{Next, NodeName, Step};
use crate::observed::corosync::CorosyncState;
use crate::observed::{PlanContext, systemd_units};
use crate::plan::installation::activate;
use crate::plan::planner::{Assessment, Planner};
use crate::report::roles::Notices;
use crate::tools::node;
use files::UNIT;

pub(super) struct Supervisor;

impl Daemons for Supervisor {
    fn units(&self, spec: &Spec) -> &'static [&'static str] {
        if spec.has_manager() { &[UNIT] } else { &[] }
    }
}

impl Planner for Supervisor {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for name in nodes(cx) {
            let family = cx.node_facts(name).known().map_or(node::Family::Other, |facts| facts.family);
            files::all(family).for_each(|file| file.assess(cx, name, found));
            let step = start(cx, name, found);
            found.steps.extend(step);
        }
    }
}

impl Notices for Supervisor {
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let is_unsupervised = |name: &&NodeName| {
            let units = systemd_units::of_node(cx, name);
            let runs = |unit| Some(units.known()?.get(unit)?.active());
            runs(systemd_units::PACEMAKER) == Some(true) && runs(UNIT) == Some(false)
        };
        let notice = |name| {
            let apply = cx.suggest(Next::Apply);
            format!("the supervisor does not run on {name}, so a service can hang there for minutes: run {apply}")
        };
        supervised_nodes(cx.spec).into_iter().filter(is_unsupervised).map(notice).collect()
    }
}

/// The nodes that may run a `postgresql` resource, or one with a check.
fn supervised_nodes(spec: &Spec) -> BTreeSet<&NodeName> {
    lookups::nodes(spec).into_iter().chain(checks::nodes(spec)).collect()
}

/// An adopted cluster keeps its settings, except on the nodes whose services need the supervisor.
pub(super) fn nodes<'a>(cx: &'a PlanContext<'a>) -> Vec<&'a NodeName> {
    match CorosyncState::observed(cx) {
        None => Vec::new(),
        Some(state) if state.is_adopted() => supervised_nodes(cx.spec).into_iter().collect(),
        Some(state) => state.nodes.iter().filter(|(_, it)| it.conf.known().is_some()).map(|(name, _)| *name).collect(),
    }
}

/// Enabling the unit also makes systemd read Pacemaker's drop-in, which needs no restart.
fn start(cx: &PlanContext<'_>, name: &NodeName, found: &Assessment) -> Option<Step> {
    let units = systemd_units::of_node(cx, name);
    let units = units.known()?;
    let unit = units.get(UNIT)?;
    let written = files::OF_SYSTEMD.map(|file| conditions::file_written(file.path, name));
    let is_outdated = units.get(systemd_units::PACEMAKER).is_some_and(|unit| unit.needs_reload)
        || written.iter().any(|condition| found.is_planned(condition));
    let step = activate((UNIT, name), "the supervisor", unit, is_outdated)?
        .requires(conditions::file_written(files::PROGRAM.path, name));
    Some(written.into_iter().fold(step, Step::requires))
}
