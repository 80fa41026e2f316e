//! Keeps a database away from the nodes that do not fit it.

use std::collections::BTreeSet;

use super::platform::Platform;
use crate::desired::conditions;
use crate::features::postgresql::server::ServerPrograms;
use crate::features::postgresql::state::Database;
use crate::model::{Difference, Hazard, Lane, NodeName, Place, Step, Subject, SubjectKind, Verb};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker::{self, bans};
use crate::tools::xml::Element;

/// A node that does not answer keeps its ban, or its lack of one.
pub(super) fn assess(database: &Database<'_>, pacemaker: &PacemakerState, current: &Platform, found: &mut Assessment) {
    let (cx, name, live) = (database.cx, database.name, &pacemaker.cib.configuration);
    let banned = bans::nodes(live, name);
    let change = |node: &NodeName, verb, summary| {
        let toggled = &banned ^ &BTreeSet::from([node.clone()]);
        let subject = Subject::on(SubjectKind::Database, name, node);
        push(database, pacemaker, (&subject, verb, summary), &bans::with_nodes(live, name, &toggled))
    };
    let lift = |node: &NodeName| {
        change(node, Verb::Unblock, format!("end the ban of service {name} on {node}"))
            .because(Difference::ended("constraint", "ban"))
    };
    found.steps.extend(banned.iter().filter(|node| !database.nodes.contains(node)).map(lift));
    for &node in &database.nodes {
        let facts = cx.node_facts(node);
        let Some(facts) = facts.known() else { continue };
        match (current.misfit(database.desired, node, facts), banned.contains(node)) {
            // A ban would stop the service.
            (Some(_), false) if pacemaker.state.owner(name.as_str()) == Some(node.as_str()) => {}
            (Some(why), false) => {
                let step = change(node, Verb::Place, format!("keep service {name} away from {node}"));
                found.add_step(step.because(Difference::new("ban", why)).provides(conditions::bans_placed(node)));
            }
            (None, is_banned) => {
                let programs = ServerPrograms::of(facts, Some(current.version));
                let installed = programs.map(|it| conditions::package_installed(node, it.package));
                for step in probe_again(database, pacemaker, node).into_iter().chain(is_banned.then(|| lift(node))) {
                    found.add_step(installed.iter().cloned().fold(step, Step::requires));
                }
            }
            (Some(_), true) => {}
        }
    }
}

/// An upgraded node joins before it has the new server. Pacemaker keeps the "not installed" of that probe, also after
/// the installation.
fn probe_again(database: &Database<'_>, pacemaker: &PacemakerState, node: &NodeName) -> Option<Step> {
    let (cx, name, id) = (database.cx, database.name, database.resource_id());
    pacemaker.cib.not_installed.iter().find(|probe| probe.resource == id && probe.node == node.as_str())?;
    pacemaker.state.member(node.as_str()).filter(|member| member.online && !pacemaker.state.maintenance)?;
    let subject = Subject::on(SubjectKind::Database, name, node);
    let summary = format!("probe the database of service {name} on {node} again");
    let step = Step::run(&subject, Verb::Cleanup, summary, Place::On(pacemaker.node.clone()), pacemaker::cleanup(&id))
        .because(Difference::changed(format!("{id} on {node}"), "not installed", "installed"))
        .in_lane(Lane::Cib)
        .requires(conditions::has_dc(cx.spec));
    (!cx.intent.ran.contains(&step.id)).then_some(step)
}

pub(super) fn push(
    database: &Database<'_>,
    PacemakerState { node, cib, .. }: &PacemakerState,
    (subject, verb, summary): (&Subject, Verb, String),
    configuration: &Element,
) -> Step {
    let command = cib.push(configuration);
    Step::run(subject, verb, summary, Place::On(node.clone()), command)
        .replacing(Some(cib.configuration.to_string()))
        .in_lane(Lane::Cib)
        .endangers(Hazard::Cluster)
        .requires(conditions::has_dc(database.cx.spec))
}
