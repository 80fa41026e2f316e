//! Deletes the settings and secrets of containers that the spec has removed. Their data stays on the storage.

use std::collections::BTreeSet;

use super::{compose, mappings, old_unit};
use crate::desired::{conditions, subjects};
use crate::model::{
    Command, Condition, Difference, NodeName, Observed, Output, Place, Program, Query, Script, Sentence, Step, Verb,
    script,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::node::installation::UNITS;
use crate::tools::{node, succeeded};

const QUERY: Script = script!("query-container-files", "query-container-files.sh");

fn query() -> Query<BTreeSet<String>> {
    let read = |output: &Output| {
        succeeded(output, "coreutils")?;
        Ok(output.stdout.lines().map(str::to_owned).collect())
    };
    Query { command: Command::reads(Program::Script(QUERY), [""; 0]), read }
}

/// The unit that reads the file at `path`.
fn reader(path: &str) -> Option<String> {
    let below = |folder: &str| path.strip_prefix(folder)?.strip_prefix('/').filter(|it| !it.contains("../"));
    let of_application = below(compose::FOLDER).map(|service| format!("bricklayer-compose-{service}.service"));
    let own = below(UNITS.trim_end_matches('/')).filter(|_| super::INSTALLATION.has_unit(path)).map(str::to_owned);
    of_application.or(old_unit::reader(path)).or(own)
}

pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    if !cx.spec.has_manager() || cx.intent.request.is_some() {
        return;
    }
    let listed: Vec<_> = cx.spec.nodes.keys().map(|node| (node, cx.query(node, &query()))).collect();
    let Observed::Known(pacemaker) = PacemakerState::observed(cx) else { return };
    let entries: Vec<_> = mappings::with_containers(cx.spec).map(|it| (it.files(cx.spec), it)).collect();
    for (node, path) in listed.iter().flat_map(|(node, it)| it.known().into_iter().flatten().map(move |it| (*node, it)))
    {
        let Some(unit) = reader(path) else { continue };
        let first = match entries.iter().find(|(_, it)| it.unit().as_ref() == Some(&unit)) {
            None if is_kept(cx, &pacemaker, &unit) => continue,
            None => [conditions::pacemaker_configured(cx.spec)]
                .into_iter()
                .chain(pacemaker.is_stopping_removed().then(|| conditions::removed_stopped(cx.spec)))
                .collect(),
            Some((_, entry)) if entry.service.is_omitted || old_unit::is_kept(entry.resource) => continue,
            Some((files, _)) if files.keys().any(|it| it.as_str() == path) => continue,
            Some(_) => vec![conditions::pacemaker_configured(cx.spec)],
        };
        found.add_step(removal(path, node, first));
    }
}

/// Whether Pacemaker keeps a unit that the spec lacks: in a frozen service, or in one of somebody else.
fn is_kept(cx: &PlanContext<'_>, pacemaker: &PacemakerState, unit: &str) -> bool {
    let is_unit = |it: Option<&str>| it.is_some_and(|it| it == unit || it == unit.trim_end_matches(".service"));
    let mut groups = pacemaker.cib.configuration.child("resources").into_iter().flat_map(|it| &it.children);
    groups.any(|group| {
        let is_ours =
            cx.spec.services.keys().any(|it| it.as_str() == group.id()) && !pacemaker.cib.is_frozen(group.id());
        !is_ours && group.children.iter().chain([group]).any(|it| is_unit(it.get("type")))
    })
}

fn removal(path: &str, node: &NodeName, first: Vec<Condition>) -> Step {
    let (summary, command) = (Sentence::new(format!("remove {path}")).on(node), node::remove(path));
    let step = Step::run(&subjects::file(path, node), Verb::Remove, summary, Place::On(node.clone()), command);
    first.into_iter().fold(step.because(Difference::ended(path, "unused")), Step::requires)
}
