//! Checks the servers before the first change, so that a run does not fail halfway or wait until its timeout.
//!
//! While there is an obstacle, the plan has nothing else: the other planners would draw wrong conclusions from such a
//! node. Nodes that are already set up are not checked again; `status` reports their problems.

mod addresses;
mod fencing;
mod host;
pub(crate) mod obstacle;
mod ports;
mod spec_errors;
mod stopped;
mod tls;
mod units;

use super::corosync::link_obstacle;
use super::installation;
use super::planner::Assessment;
use super::roles::PlanRoles;
use super::safety::Rule;
use crate::desired::{packages, subjects};
use crate::model::{ClusterName, NodeName, Request, Step, Verb};
use crate::observed::corosync::CorosyncState;
pub(crate) use crate::observed::pacemaker::is_new_cluster;
use crate::observed::{PlanContext, durability};
use crate::tools::gluster;
pub(super) use stopped::leave_stopped;

/// Replaces all steps with the obstacles, if there are any.
pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let mut obstacles: Vec<Step> = cx.spec.nodes.keys().filter_map(|node| host::login(cx, node)).collect();
    let sets_up_nodes = matches!(cx.intent.request, None | Some(Request::Replace(_)));
    // Once a step has run, the checks have passed.
    if obstacles.is_empty() && sets_up_nodes && cx.intent.ran.is_empty() {
        let corosync = CorosyncState::observed(cx);
        let new = new_nodes(cx, corosync.as_ref());
        for node in &new {
            obstacles.extend(host::obstacles(cx, corosync.as_ref(), node, &mut found.findings));
            obstacles.extend(addresses::loopback(cx, node));
            obstacles.extend(addresses::invalid_peer_name(cx, node));
            obstacles.extend(ports::closed(cx, corosync.as_ref(), node, &mut found.findings));
        }
        for (index, it) in durability::of_new_bricks(cx).into_iter().enumerate() {
            obstacles.push(obstacle::obstacle(it.node, "disk", it.message, it.hint).part(format!("disk-{index}")));
        }
        obstacles.extend(PlanRoles::get().cluster_checks.iter().flat_map(|feature| feature.obstacles(cx)));
        if cx.intent.request.is_none() {
            obstacles.extend(corosync.as_ref().and_then(link_obstacle));
            obstacles.extend(fencing::obstacles(cx));
            obstacles.extend(tls::obstacles(cx));
            obstacles.extend(units::obstacles(cx));
        }
    }
    // While the daemons are off, it is unknown what is deployed. So this check also follows the steps that start them.
    if cx.intent.request.is_none() {
        obstacles.extend(spec_errors::obstacles(cx));
    }
    obstacles.extend(installation::unfit_agents(found));
    if !obstacles.is_empty() {
        found.refuse(obstacles);
    }
    host::warn_of_untested(cx, &mut found.findings);
}

/// The step that refuses the spec of another cluster than `other`, which is on its nodes.
pub(crate) fn other_cluster(cx: &PlanContext<'_>, other: &ClusterName) -> Option<Step> {
    let host = cx.spec.nodes.iter().find(|(name, _)| cx.answers(name)).map_or("HOST", |(name, it)| it.management(name));
    let hint = format!(
        "add the services to its spec; if that is lost, run `bricklayer import --out {other}.yaml --live {host}`"
    );
    let blocked = Rule::OtherCluster.block(format!("these nodes belong to cluster {other}"), hint)?;
    Some(blocked.step(&subjects::cluster(cx.spec), Verb::Keep, format!("set up cluster {}", cx.spec.cluster)))
}

/// The nodes that answer, and that are not part of a cluster yet.
fn new_nodes<'a>(cx: &PlanContext<'a>, corosync: Option<&CorosyncState<'_>>) -> Vec<&'a NodeName> {
    let is_new = |node: &&NodeName| match (cx.node_facts(node).known(), corosync) {
        (None, _) => false,
        (Some(_), Some(corosync)) => corosync.nodes[node].is_new(),
        (Some(facts), None) => packages::needs_gluster(cx.spec) && !facts.packages.contains_key(gluster::PACKAGE),
    };
    cx.spec.nodes.keys().filter(is_new).collect()
}
