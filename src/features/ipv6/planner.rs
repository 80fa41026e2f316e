//! Plans that glusterd listens on IPv6, before it starts or joins a pool.

use super::glusterd::{self, AddressFamily, GlusterdFamilies};
use super::obstacles;
use crate::desired::ipv6::{FAMILY_OPTION, GLUSTERD_FILE, INET6, has_ipv6_storage};
use crate::desired::{Spec, conditions, packages, subjects};
use crate::model::{Difference, NodeName, Observed, Place, Risk, Sentence, Step, UnknownReason, Verb};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::gluster;

fn nodes(spec: &Spec) -> impl Iterator<Item = &NodeName> {
    let is_needed = has_ipv6_storage(&spec.nodes) && packages::needs_gluster(spec);
    spec.nodes.keys().filter(move |_| is_needed)
}

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    for node in nodes(cx.spec) {
        let (ready, running) =
            (conditions::file_written(GLUSTERD_FILE, node), conditions::daemon_running(node, gluster::DAEMON));
        obstacles::warn_of_upgrade(cx, node, &mut found.findings);
        if let Some(blocked) = obstacles::unusable_address(cx, node) {
            // The version of a new node is known for sure only after the installation.
            delay_pool(node, found);
            found.add_step(blocked.provides(ready.clone()));
        } else {
            match cx.query(node, &glusterd::families()) {
                Observed::Known(now) if is_ready(*now) => {
                    found.met(ready);
                    continue;
                }
                Observed::Known(now) => configure(cx, node, *now, found),
                Observed::Pending(missing) => found.add_step(step(node).requires(missing).provisional_if(true)),
                Observed::Unknown(why) => found.unknown(ready.clone(), &why),
            }
        }
        for start in found.steps.iter_mut().filter(|step| step.provides.contains(&running)) {
            start.requires.push(ready.clone());
        }
    }
}

fn is_ready(now: GlusterdFamilies) -> bool {
    now.configured == Some(AddressFamily::Ipv6) && now.running != Some(AddressFamily::Ipv4)
}

fn step(node: &NodeName) -> Step {
    let summary = Sentence::new("let glusterd listen on IPv6").on(node);
    Step::run(
        &subjects::file(GLUSTERD_FILE, node),
        Verb::Configure,
        summary,
        Place::On(node.clone()),
        glusterd::listen_on_ipv6(),
    )
    .because(Difference::changed(FAMILY_OPTION, "inet", INET6))
    .requires(conditions::package_installed(node, gluster::PACKAGE))
    .provides(conditions::file_written(GLUSTERD_FILE, node))
}

fn configure(cx: &PlanContext<'_>, node: &NodeName, now: GlusterdFamilies, found: &mut Assessment) {
    let Some(running) = now.running else { return found.add_step(step(node)) };
    match cx.query(node, &gluster::volumes()) {
        Observed::Known(volumes) if volumes.is_empty() => {
            // Until the restart, probes would fail and a new volume would get IPv4.
            delay_pool(node, found);
            found.add_step(step(node));
        }
        Observed::Known(_) | Observed::Pending(_) => {
            let impact = match running {
                AddressFamily::Ipv4 => format!("glusterd and the bricks on {node} restart"),
                AddressFamily::Ipv6 => {
                    format!("glusterd on {node} serves volumes, and reads {GLUSTERD_FILE} at its next start")
                }
            };
            found.add_step(step(node).at_risk(Risk::Disruptive, impact));
        }
        Observed::Unknown(UnknownReason::NotAsked) => {}
        Observed::Unknown(why) => found.unknown(conditions::file_written(GLUSTERD_FILE, node), &why),
    }
}

/// Makes all changes of peers and volumes wait for `node`.
fn delay_pool(node: &NodeName, found: &mut Assessment) {
    for change in found.steps.iter_mut().filter(|step| step.changes_pool()) {
        change.requires.push(conditions::file_written(GLUSTERD_FILE, node));
    }
}

/// Whether glusterd on `node` refuses connections to its storage address until a planned restart.
pub(crate) fn awaits_restart(cx: &PlanContext<'_>, node: &NodeName) -> bool {
    has_ipv6_storage(&cx.spec.nodes)
        && cx.query(node, &glusterd::families()).known().is_some_and(|now| now.running == Some(AddressFamily::Ipv4))
}

pub(super) fn problems(cx: &PlanContext<'_>) -> Vec<String> {
    let problem = |node: &NodeName| match *cx.query(node, &glusterd::families()).known()? {
        GlusterdFamilies { running: Some(AddressFamily::Ipv4), .. } => {
            Some(format!("glusterd on {node} does not listen on IPv6"))
        }
        GlusterdFamilies { configured: Some(AddressFamily::Ipv4), .. } => {
            Some(format!("glusterd on {node} would not listen on IPv6 after a boot"))
        }
        _ => None,
    };
    nodes(cx.spec).filter_map(problem).collect()
}
