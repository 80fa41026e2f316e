//! What `status` and requests report about a database and the nodes that do not fit it.

use super::planner::{is_converting, target};
use super::platform::{self, StoredDatabase};
use crate::features::postgresql::server::ServerPrograms;
use crate::features::postgresql::state::Database;
use crate::model::{Next, NodeName, Risk};
use crate::observed::pacemaker::PacemakerState;
use crate::tools::pacemaker::bans;

/// Why `node` must not run the database, and how that ends.
pub(crate) fn misfit(database: &Database<'_>, node: &NodeName) -> Option<String> {
    let Database { cx, name, desired, .. } = database;
    let (current, facts) = (StoredDatabase::observed(cx, name)?.platform?, cx.node_facts(node));
    let (facts, target) = (facts.known()?, target(database, &current));
    let why = current.misfit(desired, node, facts)?;
    let newer = ServerPrograms::of(facts, None).and_then(|it| it.version).filter(|it| *it > target.version);
    let apply = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
    Some(match newer {
        _ if platform::libc_of(facts) != Some(target.libc.clone()) => format!("{why}; upgrade {node} too"),
        Some(version) => format!("{why}; to convert it, write `version: {version}` and run {apply}"),
        None if target == current => format!("{why}; write `version: {}` to install it", current.version),
        None => format!("{why}; to convert it, run {apply}"),
    })
}

pub(crate) fn problems(database: &Database<'_>) -> Vec<String> {
    let Database { cx, name, nodes, .. } = database;
    let (apply, pacemaker) = (cx.suggest(Next::Apply), PacemakerState::observed(cx));
    let Some(pacemaker) = pacemaker.known() else { return Vec::new() };
    if is_converting(database) {
        let hint = format!("unless a run is in progress, {apply} continues it");
        return vec![format!("service {name} is stopped for the conversion of its database; {hint}")];
    }
    let (owner, banned) = (platform::owner(cx, name), bans::nodes(&pacemaker.cib.configuration, name));
    let problem = |node: &NodeName| {
        let why = misfit(database, node)?;
        if owner.is_none_or(|owner| owner == node) {
            return Some(format!("service {name} cannot start on {node}: {why}"));
        }
        (!banned.contains(node)).then(|| format!("Pacemaker would try to start service {name} on {node}: run {apply}"))
    };
    nodes.iter().copied().filter_map(problem).collect()
}

pub(crate) fn notices(Database { cx, name, desired, .. }: &Database<'_>) -> Vec<String> {
    let kept = StoredDatabase::observed(cx, name).into_iter().flat_map(|it| it.kept);
    let notice = |version| {
        format!(
            "service {name} keeps its database of PostgreSQL {version}; once you no longer need it, run \
             `rm -r {}.upgrade/{version}` on the node of the service",
            desired.data_dir
        )
    };
    kept.map(notice).collect()
}
