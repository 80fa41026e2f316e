//! The simulated scheduler: which nodes must be fenced, where each resource should run, and what to start and stop
//! next.
//!
//! It supports groups, simple clones, scores, rules, stickiness, failures, `target-role`, standby, maintenance,
//! orders and colocations. bricklayer does not use the other features of Pacemaker, such as utilization.

use std::collections::BTreeMap;

use crate::NodeName;
use crate::pacemaker::cib::config::{CibPrimitive, CibResource, Config, INFINITY, add_scores, is_true};
use crate::pacemaker::cib::status::ClusterState;

/// The nodes on which the primitives of a Pacemaker resource, such as a group, should run.
#[derive(Clone, Debug, Default)]
pub struct Placement {
    /// Where each primitive of the resource should run, in start order.
    pub members: Vec<MemberPlacement>,
    /// Whether the resource must stop, because a resource that starts before it stops or has yet to start.
    pub restarts: bool,
}

impl Placement {
    fn is_complete(&self) -> bool {
        self.members.iter().all(|member| !member.nodes.is_empty())
    }

    /// Whether all primitives run where they should, and keep running.
    fn is_settled(&self, cluster: &ClusterState) -> bool {
        let runs = |it: &MemberPlacement| cluster.running(&it.id).any(|it| !it.stuck) && !cluster.is_busy(&it.id);
        self.members.iter().all(runs) && required_stops(cluster, self).is_empty()
    }
}

/// Where a primitive should run.
#[derive(Clone, Debug)]
pub struct MemberPlacement {
    pub id: String,
    /// Where the primitive should run: at most one node, or for a clone every node that may run it.
    pub nodes: Vec<NodeName>,
    pub clone: bool,
    /// Whether the cluster may start and stop the primitive.
    pub managed: bool,
    /// Digest of the primitive's configured parameters. Empty for an orphan.
    pub digest: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ScheduledAction {
    Start(String, NodeName),
    Stop(String, NodeName),
}

/// The nodes that must be fenced before any resource starts, each with the reason.
#[must_use]
pub fn to_fence(config: &Config, cluster: &ClusterState) -> Vec<(NodeName, &'static str)> {
    if !cluster.quorate || !config.is_on("stonith-enabled", true) {
        return Vec::new();
    }
    let mut list: Vec<(NodeName, &'static str)> = cluster
        .nodes
        .iter()
        .filter(|(_, node)| node.unclean)
        .map(|(name, _)| (name.clone(), "peer is no longer part of the cluster"))
        .collect();
    for primitive in
        config.primitives().filter(|primitive| primitive.class != "stonith" && can_manage(config, primitive))
    {
        // If a resource cannot be stopped, its node is fenced.
        let fences = matches!(primitive.on_fail("stop"), None | Some("fence"));
        for instance in
            cluster.instances.get(&primitive.id).into_iter().flatten().filter(|instance| instance.stuck && fences)
        {
            if !list.iter().any(|(node, _)| *node == instance.node) {
                list.push((instance.node.clone(), "a resource failed there"));
            }
        }
    }
    list
}

fn can_manage(config: &Config, primitive: &CibPrimitive) -> bool {
    primitive.is_managed() && !config.is_on("maintenance-mode", false)
}

#[must_use]
pub fn place_resources(config: &Config, cluster: &ClusterState) -> Vec<Placement> {
    let mut load: BTreeMap<NodeName, usize> = BTreeMap::new();
    let mut placements = vec![Placement::default(); config.resources.len()];
    for index in primaries_first(config) {
        let resource = &config.resources[index];
        let best_nodes = if resource.clone {
            clone_nodes(config, cluster, resource).map(|node| (node, 1)).collect()
        } else {
            best_node(config, cluster, index, &placements, &load).into_iter().collect::<Vec<_>>()
        };
        let members = resource.members.iter().enumerate().map(|(number, primitive)| {
            let managed = can_manage(config, primitive) && !in_maintenance(cluster, &primitive.id);
            let target_nodes = best_nodes.iter().filter(|(_, count)| number < *count).map(|(node, _)| node.clone());
            let nodes = if managed { target_nodes.collect() } else { running_nodes(cluster, &primitive.id) };
            MemberPlacement {
                id: primitive.id.clone(),
                nodes,
                clone: resource.clone,
                managed,
                digest: primitive.digest.clone(),
            }
        });
        let placement = Placement { members: members.collect(), restarts: false };
        for node in placement.members.iter().flat_map(|member| &member.nodes) {
            *load.entry(node.clone()).or_default() += 1;
        }
        placements[index] = placement;
    }
    follow_orders(config, cluster, &mut placements);
    placements.extend(cluster.orphans_by_node().into_iter().map(|(id, _)| {
        let managed = !config.is_on("maintenance-mode", false) && !in_maintenance(cluster, id);
        let nodes = if managed { Vec::new() } else { running_nodes(cluster, id) };
        Placement {
            members: vec![MemberPlacement { id: id.clone(), nodes, clone: false, managed, digest: String::new() }],
            restarts: false,
        }
    }));
    placements
}

/// The indices of the resources, each after those by whose node it is placed.
fn primaries_first(config: &Config) -> Vec<usize> {
    fn visit(config: &Config, index: usize, seen: &mut [bool], order: &mut Vec<usize>) {
        if !std::mem::replace(&mut seen[index], true) {
            for colocation in config.colocations.iter().filter(|it| it.dependent == index) {
                visit(config, colocation.primary, seen, order);
            }
            order.push(index);
        }
    }
    let (mut seen, mut order) = (vec![false; config.resources.len()], Vec::new());
    (0..config.resources.len()).for_each(|index| visit(config, index, &mut seen, &mut order));
    order
}

/// Stops or restarts each resource with those that start before it. Each round passes that on by one constraint.
fn follow_orders(config: &Config, cluster: &ClusterState, placements: &mut [Placement]) {
    let mandatory = config.colocations.iter().filter(|it| it.score >= INFINITY).map(|it| (it.primary, it.dependent));
    let needs: Vec<(usize, usize)> = config.orders.iter().copied().chain(mandatory).collect();
    for _ in &needs {
        for &(needed, dependent) in &needs {
            if !placements[needed].is_complete() {
                placements[dependent].members.iter_mut().filter(|it| it.managed).for_each(|it| it.nodes.clear());
            }
        }
        for &(first, then) in &config.orders {
            placements[then].restarts |= !placements[first].is_settled(cluster);
        }
    }
}

/// The primitives that an order restarts on their nodes, until they run there again.
#[must_use]
pub fn restarting(cluster: &ClusterState, placements: &[Placement]) -> BTreeMap<String, NodeName> {
    let members = placements.iter().flat_map(|placement| placement.members.iter().map(|it| (placement.restarts, it)));
    let stays = members.filter_map(|(restarts, MemberPlacement { id, nodes, clone, .. })| {
        let node = nodes.first().filter(|_| !clone)?;
        let is_running = cluster.running(id).any(|instance| instance.node == *node);
        let is_restarting = if is_running { restarts } else { cluster.restarting.get(id) == Some(node) };
        is_restarting.then(|| (id.clone(), node.clone()))
    });
    stays.collect()
}

fn running_nodes(cluster: &ClusterState, id: &str) -> Vec<NodeName> {
    cluster.running(id).map(|instance| instance.node.clone()).collect()
}

/// Whether the partition must not run resources, because it has no quorum or is configured so.
fn stops_everything(config: &Config, cluster: &ClusterState) -> bool {
    config.is_on("stop-all-resources", false)
        || (!cluster.quorate && config.options.get("no-quorum-policy").is_none_or(|policy| policy != "ignore"))
}

/// The nodes that should run a clone.
fn clone_nodes<'a>(
    config: &'a Config,
    cluster: &'a ClusterState,
    resource: &'a CibResource,
) -> impl Iterator<Item = NodeName> + 'a {
    let runs_nowhere = stops_everything(config, cluster) || resource.members.iter().any(CibPrimitive::is_stopped);
    let nodes =
        cluster.nodes.iter().filter(move |(_, node)| !runs_nowhere && node.can_run_resources() && !node.maintenance);
    let may_run = |name: &NodeName| node_score(config, cluster, resource, resource.members.len(), name).is_some();
    nodes.map(|(name, _)| name).filter(move |name| may_run(name)).cloned()
}

fn in_maintenance(cluster: &ClusterState, resource: &str) -> bool {
    cluster.running(resource).any(|instance| cluster.nodes.get(&instance.node).is_some_and(|node| node.maintenance))
}

/// The best node for a Pacemaker resource, and how many of its primitives can run there.
fn best_node(
    config: &Config,
    cluster: &ClusterState,
    index: usize,
    placed: &[Placement],
    load: &BTreeMap<NodeName, usize>,
) -> Option<(NodeName, usize)> {
    let resource = &config.resources[index];
    if stops_everything(config, cluster) {
        return None;
    }
    let most = resource.members.iter().position(CibPrimitive::is_stopped).unwrap_or(resource.members.len());
    for count in (1..=most).rev() {
        let usable = cluster.nodes.iter().filter(|(_, node)| node.can_run_resources() && !node.maintenance);
        let scored = usable.filter_map(|(name, _)| Some((name, node_score(config, cluster, resource, count, name)?)));
        let scored = colocate(config, cluster, index, placed, scored.collect()).into_iter();
        let least_loaded = |name: &NodeName| std::cmp::Reverse(load.get(name).copied().unwrap_or(0));
        let first = &resource.members[0].id;
        let runs_there = |name: &NodeName| cluster.running(first).any(|instance| instance.node == *name);
        // Of nodes with equal scores, the one with the fewest resources wins, then the one that runs it now, then the
        // first.
        let best = scored.first_max_by_key(|(name, score)| (*score, least_loaded(name), runs_there(name)));
        if let Some((name, _)) = best {
            return Some((name.clone(), count));
        }
    }
    None
}

/// Applies the colocations of a resource to the scores of its nodes. Only a mandatory one can leave it without a node.
fn colocate<'a>(
    config: &Config,
    cluster: &ClusterState,
    index: usize,
    placed: &[Placement],
    mut scores: Vec<(&'a NodeName, i64)>,
) -> Vec<(&'a NodeName, i64)> {
    let mut add = |is_mandatory: bool, points: &dyn Fn(&NodeName) -> i64| {
        let sums = scores.iter().map(|(node, score)| (*node, add_scores(*score, points(node))));
        let allowed: Vec<_> = sums.filter(|(_, score)| *score >= 0).collect();
        if is_mandatory || !allowed.is_empty() {
            scores = allowed;
        }
    };
    for colocation in config.colocations.iter().filter(|it| it.dependent == index) {
        let Some(primary) = placed[colocation.primary].members.first() else { continue };
        let elsewhere = if colocation.score >= INFINITY { -INFINITY } else { 0 };
        add(colocation.score.abs() >= INFINITY, &|node| {
            if primary.nodes.contains(node) { colocation.score } else { elsewhere }
        });
    }
    let is_stopped = || cluster.running(&config.resources[index].members[0].id).next().is_none();
    for colocation in config.colocations.iter().filter(|it| it.primary == index && (it.influence || is_stopped())) {
        let dependent = &config.resources[colocation.dependent];
        add(false, &|node| match node_score(config, cluster, dependent, dependent.members.len(), node) {
            Some(score) => score * colocation.score / INFINITY,
            None => -colocation.score.max(0),
        });
    }
    scores
}

/// A node's placement score for the first `count` primitives of a resource; `None` if they must not run there.
fn node_score(
    config: &Config,
    cluster: &ClusterState,
    resource: &CibResource,
    count: usize,
    node: &NodeName,
) -> Option<i64> {
    let attributes = &cluster.nodes[node].attributes;
    let members = &resource.members[..count];
    for primitive in members {
        let threshold = primitive.meta_score("migration-threshold").filter(|most| *most > 0).unwrap_or(INFINITY);
        if cluster.failures(&primitive.id, node) >= threshold {
            return None;
        }
    }
    let sticky = members
        .iter()
        .filter(|it| cluster.restarting.get(&it.id) == Some(node) || cluster.running(&it.id).any(|it| it.node == *node))
        .fold(0, |sum, primitive| add_scores(sum, primitive.stickiness()));
    let symmetric = config.options.get("symmetric-cluster").is_none_or(|value| is_true(value));
    let preference = config.location_score(resource, node, attributes);
    let total = add_scores(preference, sticky);
    (total >= 0 && (symmetric || preference > 0)).then_some(total)
}

/// Finds the first of the greatest items; `Iterator::max_by_key` finds the last.
trait FirstMax: Iterator + Sized {
    fn first_max_by_key<K: Ord>(self, key: impl Fn(&Self::Item) -> K) -> Option<Self::Item> {
        self.fold(None, |best: Option<Self::Item>, item| match best {
            Some(best) if key(&best) >= key(&item) => Some(best),
            _ => Some(item),
        })
    }
}

impl<I: Iterator> FirstMax for I {}

/// The resource operations that can begin now. A group stops in reverse order, then starts in order.
#[must_use]
pub fn next_steps(config: &Config, cluster: &ClusterState, placements: &[Placement]) -> Vec<ScheduledAction> {
    let mut steps = Vec::new();
    let nothing_to_fence = to_fence(config, cluster).is_empty();
    let startable = nothing_to_fence && (!config.is_on("stonith-enabled", true) || config.can_fence());
    for (index, placement) in placements.iter().enumerate() {
        let to_stop = required_stops(cluster, placement);
        if placement.members.iter().any(|member| cluster.is_busy(&member.id)) {
            continue;
        }
        let action = if to_stop.is_empty() { "start" } else { "stop" };
        let mut awaited = config.stop_orders.iter().filter(|(_, then, it)| *then == index && it == action);
        if awaited.any(|(first, ..)| !required_stops(cluster, &placements[*first]).is_empty()) {
            continue;
        }
        let Some((resource, node)) = to_stop.last() else {
            let mut earlier = config.orders.iter().filter(|(_, then)| *then == index);
            if startable && earlier.all(|(first, _)| placements[*first].is_settled(cluster)) {
                steps.extend(next_start(cluster, placement));
            }
            continue;
        };
        let can_stop = cluster.nodes.get(node).is_some_and(|node| node.online && !node.unclean);
        let later = config.orders.iter().filter(|(first, _)| *first == index);
        let is_active = |it: &MemberPlacement| it.managed && cluster.running(&it.id).next().is_some();
        if can_stop && !later.flat_map(|(_, then)| &placements[*then].members).any(is_active) {
            steps.push(ScheduledAction::Stop(resource.clone(), node.clone()));
        }
    }
    steps
}

/// The primitives of a resource that must stop, each with its current node, in start order.
#[must_use]
pub fn required_stops(cluster: &ClusterState, placement: &Placement) -> Vec<(String, NodeName)> {
    let mut list = Vec::new();
    let mut stops_any = placement.restarts;
    for member in &placement.members {
        if !member.managed {
            continue;
        }
        let instances: Vec<_> = cluster.running(&member.id).filter(|instance| !instance.stuck).collect();
        // Each instance of a clone is independent of the others.
        let runs_too_often = !member.clone && instances.len() > member.nodes.len().max(1);
        let earlier_member_stops = stops_any;
        for instance in &instances {
            let changed = !member.digest.is_empty() && instance.digest != member.digest;
            if earlier_member_stops
                || runs_too_often
                || changed
                || instance.failed
                || !member.nodes.contains(&instance.node)
            {
                list.push((member.id.clone(), instance.node.clone()));
                stops_any = true;
            }
        }
    }
    list
}

/// The start action for the next primitive of a resource, if one can start now.
fn next_start(cluster: &ClusterState, placement: &Placement) -> Option<ScheduledAction> {
    for member in &placement.members {
        if cluster.running(&member.id).any(|instance| instance.stuck) {
            return None;
        }
        let running_on = running_nodes(cluster, &member.id);
        if member.nodes.is_empty() && running_on.is_empty() {
            return None;
        }
        let missing = member.nodes.iter().find(|node| member.managed && !running_on.contains(node));
        if let Some(node) = missing {
            return Some(ScheduledAction::Start(member.id.clone(), node.clone()));
        }
    }
    None
}
