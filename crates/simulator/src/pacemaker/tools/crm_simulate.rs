//! Simulates `crm_simulate --simulate --output-as=xml`: what the scheduler would do with a changed configuration.

use std::collections::BTreeSet;

use super::crm_mon;
use crate::NodeName;
use crate::pacemaker::cib::state::CibCopy;
use crate::pacemaker::cib::status::{ClusterState, Instance};
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::resources::scheduler::{self, MemberPlacement, Placement};

#[must_use]
pub fn simulate(cib: &CibCopy, quorate: bool, dc: Option<&NodeName>, now_ms: u64) -> Element {
    let config = cib.configuration.config();
    let mut cluster = ClusterState::from_cib(cib, &config, quorate, now_ms);
    let fenced = scheduler::to_fence(&config, &cluster);
    let placements = scheduler::place_resources(&config, &cluster);
    let status_element = |name: &'static str, cluster: &ClusterState| {
        let parts = std::iter::once(crm_mon::nodes(cluster, dc)).chain(crm_mon::resources(&config, cluster));
        Element::new(name).with_children(parts)
    };
    let status = status_element("cluster_status", &cluster);
    let mut actions = Element::new("actions");
    let mut transition = Element::new("transition");
    for (node, reason) in &fenced {
        let action = Element::new("node_action").with("task", "Fence (reboot)").with("node", node);
        actions.children.push(action.with("reason", reason));
        transition.children.push(Element::new("fencing_action").with("target", node).with("op", "reboot"));
    }
    let startable = !config.is_on("stonith-enabled", true) || config.can_fence();
    for (placement, cluster_on_node) in placements.iter().flat_map(|placement| split_clone(&cluster, placement)) {
        add_actions(&cluster_on_node, &placement, startable, &mut actions, &mut transition);
    }
    for (node, _) in &fenced {
        if let Some(node_status) = cluster.nodes.get_mut(node) {
            (node_status.unclean, node_status.online, node_status.expected) = (false, false, false);
        }
    }
    for placement in &placements {
        apply_placement(&mut cluster, placement, startable);
    }
    let revised = status_element("revised_cluster_status", &cluster);
    Element::new("pacemaker-result")
        .with("api-version", "2.25")
        .with("request", "crm_simulate --xml-file=candidate --simulate --output-as=xml")
        .with_children([status, actions, transition, revised, crm_mon::status(0, "OK", &[])])
}

/// Splits the scheduler's placement of a cloned resource by node, so that `crm_simulate` shows each node's actions.
fn split_clone(cluster: &ClusterState, placement: &Placement) -> Vec<(Placement, ClusterState)> {
    let [member] = placement.members.as_slice() else { return vec![(placement.clone(), cluster.clone())] };
    let running = cluster.running(&member.id).map(|instance| &instance.node);
    let nodes: BTreeSet<&NodeName> = member.nodes.iter().chain(running).collect();
    if member.nodes.len() < 2 {
        return vec![(placement.clone(), cluster.clone())];
    }
    let for_node = |node: &&NodeName| {
        let nodes = member.nodes.iter().filter(|target| target == node).cloned().collect();
        let mut cluster_on_node = cluster.clone();
        cluster_on_node.instances.entry(member.id.clone()).or_default().retain(|instance| instance.node == **node);
        (Placement { members: vec![MemberPlacement { nodes, ..member.clone() }], restarts: false }, cluster_on_node)
    };
    nodes.iter().map(for_node).collect()
}

/// Adds to the `crm_simulate` output the actions and operations that bring a resource to its scheduled nodes.
fn add_actions(
    cluster: &ClusterState,
    placement: &Placement,
    startable: bool,
    actions: &mut Element,
    transition: &mut Element,
) {
    let stops = scheduler::required_stops(cluster, placement);
    let mut stopped = Vec::new();
    let mut started = Vec::new();
    let mut previous: Option<&str> = None;
    for member in &placement.members {
        let current = cluster.running(&member.id).next();
        let stays = current.is_some() && !stops.iter().any(|(id, _)| *id == member.id);
        let target = member.nodes.first().filter(|_| member.managed && startable);
        let action = match (current, target) {
            _ if stays || !member.managed => None,
            (None, Some(node)) => Some(action("start").with("resource", &member.id).with("node", node)),
            (Some(instance), None) => {
                let stop = action("stop").with("resource", &member.id).with("node", &instance.node);
                Some(stop.with("reason", "node availability"))
            }
            (Some(instance), Some(node)) if *node != instance.node => {
                Some(action("move").with("resource", &member.id).with("source", &instance.node).with("dest", node))
            }
            (Some(instance), Some(_)) => {
                let task = if instance.failed { "recover" } else { "restart" };
                let reason = match previous {
                    _ if instance.failed => None,
                    _ if instance.digest != member.digest => Some("resource definition change".to_owned()),
                    Some(previous) => Some(format!("required {previous} start")),
                    None => None,
                };
                let restart = action(task).with("resource", &member.id).with("source", &instance.node);
                Some(restart.with_optional("reason", reason))
            }
            (None, None) => None,
        };
        if let Some(action) = action {
            actions.children.push(action);
            if let Some(instance) = current {
                stopped.push((member.id.clone(), instance.node.clone()));
            }
            if let Some(node) = target {
                started.push((member.id.clone(), node.clone()));
            }
            previous = Some(&member.id);
        }
    }
    let operation = |op: &str, (id, node): &(String, NodeName)| {
        Element::new("rsc_action").with("resource", id).with("op", op).with("node", node)
    };
    transition.children.extend(stopped.iter().rev().map(|entry| operation("stop", entry)));
    transition.children.extend(started.iter().map(|entry| operation("start", entry)));
}

fn action(task: &str) -> Element {
    Element::new("rsc_action").with("action", task)
}

/// Updates `cluster` as if a resource had been stopped and started where the simulated scheduler placed it.
fn apply_placement(cluster: &mut ClusterState, placement: &Placement, startable: bool) {
    for member in placement.members.iter().filter(|member| member.managed) {
        let must_stop = scheduler::required_stops(cluster, placement).iter().any(|(id, _)| *id == member.id);
        let runs = cluster.running(&member.id).next().is_some();
        if runs && !must_stop {
            continue;
        }
        let instances = cluster.instances.entry(member.id.clone()).or_default();
        instances.clear();
        for node in member.nodes.iter().filter(|_| startable) {
            let (node, digest) = (node.clone(), member.digest.clone());
            instances.push(Instance {
                node,
                active: true,
                failed: false,
                stuck: false,
                pending: None,
                digest,
                failures: 0,
            });
        }
        if member.nodes.is_empty() && cluster.orphans.contains_key(&member.id) {
            cluster.orphans.remove(&member.id);
        }
    }
}
