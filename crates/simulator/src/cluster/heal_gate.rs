//! Simulates the resource agent `ocf:bricklayer:healgate`, which keeps services away from stale replicas.
//!
//! The agent runs on every node. Its gate is the node attribute `healgate-VOLUME`: 1 (open) if the node may serve the
//! volume, 0 (closed) if not. A stale replica cannot be recognised on its own node: the list of missing changes is on
//! the other bricks, which "blame" it. So each agent reports to its siblings, the nodes with other replicas of the same
//! data, whether its bricks blame theirs.

use std::collections::BTreeSet;

use super::cib_config::CibPrimitive;
use super::state::{OperationHistory, StartedResource};
use super::{corosync_membership, heal_gate_lost_replica, pacemaker_daemons, resource_operations};
use crate::node_state::Power;
use crate::world::World;
use crate::{NodeName, findmnt_and_volume_access};

pub const AGENT: &str = "healgate";

/// The monitor interval of the heal gate agent.
const ROUND_MS: u64 = 5000;
/// For how long after its start the heal gate agent checks continuously instead of once per monitor interval.
const BURST_MS: u64 = 6000;
/// How long heal gate changes are collected before they are written to the CIB together (`attrd_updater -d 1`).
const DAMPENING_MS: u64 = 1000;
/// How long another node's brick must be unresponsive before that node's heal gate is closed.
const SILENCE_MS: u64 = 2000;

/// A safety rule of the heal gate agent. The simulation tests disable each rule and expect data loss or an outage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GateRule {
    /// A node's heal gate is closed while another replica has pending heals for the node's brick.
    Blame,
    /// A heal gate opens only after every node with another replica has reported.
    AllReports,
    /// If the service's node was fenced so late that it may have written only to its own replica, the heal gates of the
    /// other nodes stay closed.
    FencingDeadline,
    /// If a brick stops answering the service's client, the heal gate of the brick's node closes before the client
    /// writes without that brick.
    Silence,
    /// If a lost node was fenced before it could write alone, the other replicas count as up to date again if they did
    /// before, whatever a monitor has recorded in between.
    Return,
    /// If a lost node was fenced before it could write alone, the heal gates that its loss closed open again.
    Reopening,
    /// The heal gate's monitor also detects lost nodes, because a busy Pacemaker sends fencing notifications too late.
    MonitorDetectsLoss,
}

impl GateRule {
    pub const ALL: [Self; 7] = [
        Self::Blame,
        Self::AllReports,
        Self::FencingDeadline,
        Self::Silence,
        Self::Return,
        Self::Reopening,
        Self::MonitorDetectsLoss,
    ];
}

/// Why Pacemaker runs the heal gate agent.
#[derive(Clone, Copy, Debug)]
pub enum GateEvent {
    /// Pacemaker's recurring `monitor` operation.
    Monitor,
    /// Pacemaker's notification that a node with another replica is about to be fenced.
    Fencing,
    /// Pacemaker's notification that a node with another replica was fenced.
    Fenced,
}

/// Whether a node's replicas are up to date, according to the nodes with the other replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ReplicaState {
    UpToDate,
    Stale,
    /// A node with another replica has not reported its pending heals, so the heal gate stays as it is.
    Unknown,
}

/// The node and the path of a brick.
type NodeAndPath<'a> = (&'a str, &'a str);

fn replica_sets(primitive: &CibPrimitive) -> Vec<Vec<NodeAndPath<'_>>> {
    let sets = primitive.parameters.get("sets").map_or("", String::as_str);
    sets.split(' ').map(|set| set.split(',').filter_map(|brick| brick.split_once(':')).collect()).collect()
}

/// The name of the node attribute that says whether a node's heal gate is open: `healgate-VOLUME`.
pub(super) fn gate_attribute(primitive: &CibPrimitive) -> String {
    format!("healgate-{}", primitive.parameters.get("volume").map_or("", String::as_str))
}

/// The path of the heal gate agent's marker file, which exists while the node's replica is up to date.
fn up_to_date_marker(attribute: &str) -> String {
    format!("/run/bricklayer/{attribute}.right")
}

/// The cluster resources that mount the volume, with their mount points.
fn volume_mounts(primitive: &CibPrimitive) -> impl Iterator<Item = (&str, &str)> {
    let mounts = primitive.parameters.get("mounts").map_or("", String::as_str);
    mounts.split(' ').filter_map(|mount| mount.split_once('='))
}

/// Whether the clients of the volume keep a quorum, so that none writes to a single replica.
pub(super) fn has_client_quorum(primitive: &CibPrimitive) -> bool {
    primitive.parameters.get("quorum").is_some_and(|quorum| quorum != "0")
}

/// The nodes that share a replica set with `name`.
pub(super) fn siblings(primitive: &CibPrimitive, name: &NodeName) -> BTreeSet<NodeName> {
    let has = |set: &&Vec<NodeAndPath<'_>>| set.iter().any(|(node, _)| *node == name.as_str());
    let sets = replica_sets(primitive);
    let nodes = sets.iter().filter(has).flatten().map(|(node, _)| NodeName::from(*node));
    nodes.filter(|node| node != name).collect()
}

/// The path of a file that exists while a node runs the service. It simulates the permanent node attribute that keeps
/// the heal gate open while the transient attribute is missing.
fn serving_marker(attribute: &str) -> String {
    format!("/run/bricklayer/{attribute}.serves")
}

/// The file with the last pending-heal report from node `sibling` and its arrival time (`-` for the first report).
fn report_file(attribute: &str, sibling: &NodeName) -> String {
    format!("/run/bricklayer/{attribute}.heard-{sibling}")
}

/// The node attribute that reports pending heals for the bricks of `sibling`: `VALUE@TIME`, then the previous report.
/// The value is `1` if heals are pending, `0` if not, and `-` if that is unknown.
fn report_attribute(attribute: &str, sibling: &NodeName) -> String {
    format!("{attribute}.view-{sibling}")
}

/// Runs a heal gate agent's monitor if it is due, and writes changed gates to the CIB. Ignores other resources.
pub(super) fn run_gate_monitor(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) {
    heal_gate_lost_replica::record_membership_change(world, name);
    let now = world.clock_ms;
    let Some(started) = world.node_mut(name).resources.get_mut(&primitive.id).filter(|_| primitive.kind == AGENT)
    else {
        return;
    };
    let StartedResource { since_ms, read_ms, .. } = started;
    let is_idle = now >= *since_ms + BURST_MS && now < *read_ms + ROUND_MS;
    if !is_idle {
        *read_ms = now;
        if can_exchange_reports(world, dc, name) {
            run_gate_round(world, dc, name, primitive);
        }
    }
    publish_gates(world, dc, &gate_attribute(primitive));
}

/// Runs the simulated heal gate agent for one event, so that a test can compare it with the real script.
pub fn run_gate_agent(world: &mut World, name: &NodeName, sibling: &NodeName, event: GateEvent) {
    let config = resource_operations::config_of(world, name);
    match event {
        GateEvent::Monitor => {
            let agents = config.primitives().filter(|primitive| primitive.kind == AGENT);
            agents.for_each(|agent| run_gate_round(world, name, name, agent));
        }
        GateEvent::Fencing => heal_gate_lost_replica::notify_gates_before_fencing(world, name, &config, sibling),
        GateEvent::Fenced => heal_gate_lost_replica::notify_gates_after_fencing(world, name, &config, sibling),
    }
}

fn run_gate_round(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) {
    let Some(volume) = primitive.parameters.get("volume") else { return };
    let attribute = gate_attribute(primitive);
    let is_mounted = has_volume_mounted(world, name, primitive);
    update_permanent_attribute(world, dc, name, &attribute, is_mounted);
    let open = if has_client_quorum(primitive) {
        is_mounted
            || world.volume(volume).is_some_and(|volume| findmnt_and_volume_access::has_quorum(world, name, volume))
    } else {
        if !is_mounted {
            heal_gate_lost_replica::check_for_lost_siblings(world, dc, name, primitive);
        }
        for sibling in siblings(primitive, name) {
            report_on_sibling(world, dc, name, &sibling, primitive);
        }
        gate_opens(world, dc, name, primitive)
    };
    set_gate(world, name, &attribute, open);
}

/// Sets the permanent attribute while the volume is mounted, and deletes it otherwise. Unlike a change of the transient
/// attribute, the deletion reaches the CIB at once, so no service starts because of the old value.
fn update_permanent_attribute(world: &mut World, dc: &NodeName, name: &NodeName, attribute: &str, is_mounted: bool) {
    if is_mounted {
        return world.node_mut(name).put(&serving_marker(attribute), "", "0644");
    }
    let was_set = world.node_mut(name).files.remove(&serving_marker(attribute)).is_some();
    if was_set
        && attribute_of(world, name, attribute).is_none()
        && let Some(cib) = &mut world.node_mut(dc).pacemaker.cib
    {
        cib.status.entry(name.clone()).or_default().attributes.remove(attribute);
        cib.record_status_change();
    }
}

/// Whether a node's heal gate opens, allowing the service to run there, on a volume without client quorum.
fn gate_opens(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let attribute = gate_attribute(primitive);
    let state = reported_replica_state(world, dc, name, primitive);
    let bricks_run = runs_all_bricks(world, name, primitive);
    if has_volume_mounted(world, name, primitive) {
        if state == ReplicaState::UpToDate
            || (state == ReplicaState::Stale && !blames_any_brick(world, name, primitive))
        {
            set_up_to_date(world, name, &attribute, state == ReplicaState::UpToDate);
        }
        return service_may_continue(world, name, primitive, bricks_run);
    }
    let open = match state {
        _ if !bricks_run || heal_gate_lost_replica::awaits_lost_sibling(world, dc, name, primitive) => false,
        ReplicaState::Unknown => attribute_of(world, name, &attribute) == Some("1"),
        ReplicaState::UpToDate => true,
        ReplicaState::Stale => false,
    };
    set_up_to_date(world, name, &attribute, open);
    open
}

/// Whether a running service may continue: an up-to-date replica is reachable, or was at the previous monitor run.
fn service_may_continue(world: &mut World, name: &NodeName, primitive: &CibPrimitive, bricks_run: bool) -> bool {
    let attribute = gate_attribute(primitive);
    let unreachable_marker = format!("/run/bricklayer/{attribute}.lost");
    let is_up_to_date = bricks_run && world.nodes[name].files.contains_key(&up_to_date_marker(&attribute));
    if !is_up_to_date && !reaches_other_up_to_date_brick(world, name, primitive) {
        let is_first_round = !world.nodes[name].files.contains_key(&unreachable_marker);
        world.node_mut(name).put(&unreachable_marker, "", "0644");
        return is_first_round;
    }
    if !bricks_run {
        // The client writes only to the other replica.
        set_up_to_date(world, name, &attribute, false);
    }
    world.node_mut(name).files.remove(&unreachable_marker);
    true
}

/// The heal gate attributes that a node brings along when it rejoins a partition, before its agents run again.
pub(super) fn gates_of_returning_node(world: &World, dc: &NodeName, name: &NodeName) -> Vec<(String, String)> {
    let config = resource_operations::config_of(world, dc);
    let kept_gate = |agent: &CibPrimitive| {
        let attribute = gate_attribute(agent);
        // A probe that does not find the volume mounted removes the permanent attribute.
        let has_permanent =
            world.nodes[name].files.contains_key(&serving_marker(&attribute)) && has_volume_mounted(world, name, agent);
        let value = attribute_of(world, name, &attribute).or(has_permanent.then_some("1"))?.to_owned();
        Some((attribute, value))
    };
    config.primitives().filter(|primitive| primitive.kind == AGENT).filter_map(kept_gate).collect()
}

/// A node attribute in the memory of the node's own `pacemaker-attrd`.
pub(super) fn attribute_of<'w>(world: &'w World, name: &NodeName, attribute: &str) -> Option<&'w str> {
    world.nodes[name].pacemaker.daemon.as_ref()?.attributes.get(attribute).map(String::as_str)
}

fn set_attribute(world: &mut World, name: &NodeName, attribute: &str, value: String) {
    if let Some(daemon) = &mut world.node_mut(name).pacemaker.daemon {
        daemon.attributes.insert(attribute.to_owned(), value);
    }
}

pub(super) fn set_gate(world: &mut World, name: &NodeName, attribute: &str, open: bool) {
    set_attribute(world, name, attribute, if open { "1" } else { "0" }.to_owned());
}

/// Writes a partition's changed heal gate attributes to its CIB, after a delay that batches simultaneous changes.
fn publish_gates(world: &mut World, dc: &NodeName, attribute: &str) {
    let Some(cib) = &world.nodes[dc].pacemaker.cib else { return };
    let changed: Vec<(NodeName, String)> = pacemaker_daemons::pacemaker_peers(world, dc)
        .into_iter()
        .filter(|name| can_exchange_reports(world, dc, name))
        .filter_map(|name| Some((name.clone(), attribute_of(world, &name, attribute)?.to_owned())))
        .filter(|(name, value)| cib.status.get(name).and_then(|state| state.attributes.get(attribute)) != Some(value))
        .collect();
    let due = format!("{attribute}.due");
    let now = world.clock_ms;
    let node = world.node_mut(dc);
    let (Some(cib), Some(daemon)) = (&mut node.pacemaker.cib, &mut node.pacemaker.daemon) else { return };
    if changed.is_empty() {
        daemon.attributes.remove(&due);
        return;
    }
    let since_text = daemon.attributes.entry(due.clone()).or_insert_with(|| now.to_string());
    if since_text.parse::<u64>().is_ok_and(|since_ms| now < since_ms + DAMPENING_MS) {
        return;
    }
    daemon.attributes.remove(&due);
    for (name, value) in changed {
        cib.status.entry(name).or_default().attributes.insert(attribute.to_owned(), value);
    }
    cib.record_status_change();
}

/// Reports whether the node has pending heals for the bricks of `sibling`. Closes the heal gate of `sibling` if so, or
/// if its brick is unresponsive, unless it may be running the service.
fn report_on_sibling(world: &mut World, dc: &NodeName, name: &NodeName, sibling: &NodeName, primitive: &CibPrimitive) {
    let blamed = blames_sibling(world, name, sibling, primitive);
    let silent = blamed == Some(false) && is_silent_for_client(world, name, sibling, primitive);
    let value = match blamed {
        Some(true) => "1",
        Some(false) if !silent => "0",
        _ => "-",
    };
    let attribute = gate_attribute(primitive);
    let view = report_attribute(&attribute, sibling);
    let previous = attribute_of(world, name, &view).and_then(|text| Some(text.split_once(' ')?.0.to_owned()));
    let text = format!("{value}@{} {}", world.clock_ms, previous.unwrap_or_default());
    set_attribute(world, name, &view, text);
    let closes = silent || (blamed == Some(true) && follows_rule(world, GateRule::Blame));
    if closes && can_exchange_reports(world, dc, sibling) && !may_serve(world, dc, sibling, primitive) {
        set_gate(world, sibling, &attribute, false);
    }
}

/// Whether a report of one node reaches the other now. Corosync reports a lost node only later.
fn can_exchange_reports(world: &World, one: &NodeName, other: &NodeName) -> bool {
    one == other || corosync_membership::receives_from(world, one, other)
}

/// Whether a brick of `other` has not answered the service's client on `name` for so long that the heal gate agent
/// notices. This matters only where the client can continue with a brick of its own node.
fn is_silent_for_client(world: &World, name: &NodeName, other: &NodeName, primitive: &CibPrimitive) -> bool {
    let has_silent_brick = |set: &Vec<NodeAndPath<'_>>| {
        let has_own_brick =
            set.iter().any(|(node, path)| *node == name.as_str() && has_running_brick(world, name, path));
        has_own_brick
            && set.iter().any(|(node, path)| *node == other.as_str() && !seems_to_answer(world, name, other, path))
    };
    follows_rule(world, GateRule::Silence)
        && has_volume_mounted(world, name, primitive)
        && replica_sets(primitive).iter().any(has_silent_brick)
}

/// Whether a brick of another node answers, or has been silent for too short a time to be noticed.
fn seems_to_answer(world: &World, name: &NodeName, other: &NodeName, path: &str) -> bool {
    let since_ms = match (world.nodes[other].power, world.cut_between(name, other)) {
        (Power::Off { since_ms, .. }, _) => Some(since_ms),
        (Power::On, cut) => cut.map(|cut| cut.since_ms),
    };
    findmnt_and_volume_access::brick_answers(world, name, &world.nodes[other].glusterd.uuid, path)
        || since_ms.is_some_and(|since_ms| world.clock_ms < since_ms + SILENCE_MS)
}

/// Whether the volume may be mounted on a node, according to the CIB of `dc`. This may also be true for a lost
/// node.
pub(super) fn may_serve(world: &World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let state = world.nodes[dc].pacemaker.cib.as_ref().and_then(|cib| cib.status.get(name));
    let may_be_active =
        |resource: &str| state.and_then(|state| state.history.get(resource)).is_some_and(OperationHistory::is_active);
    volume_mounts(primitive).any(|(resource, _)| may_be_active(resource))
}

/// Whether all bricks of a node are running.
fn runs_all_bricks(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let runs_or_is_remote =
        |(node, path): &NodeAndPath<'_>| *node != name.as_str() || has_running_brick(world, name, path);
    replica_sets(primitive).iter().flatten().all(runs_or_is_remote)
}

pub(super) fn set_up_to_date(world: &mut World, name: &NodeName, attribute: &str, up_to_date: bool) {
    let node = world.node_mut(name);
    if up_to_date {
        node.put(&up_to_date_marker(attribute), "", "0644");
    } else {
        node.files.remove(&up_to_date_marker(attribute));
    }
}

/// Whether a brick of the node has pending heals for any other brick.
fn blames_any_brick(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let sets = replica_sets(primitive);
    let own_bricks = sets.iter().flatten().filter(|(node, _)| *node == name.as_str());
    own_bricks
        .into_iter()
        .any(|(_, path)| world.nodes[name].directory(path).is_some_and(|brick| !brick.blames.is_empty()))
}

fn has_running_brick(world: &World, name: &NodeName, path: &str) -> bool {
    world.nodes[name].directory(path).is_some_and(|directory| directory.process.is_some())
}

pub(super) fn follows_rule(world: &World, rule: GateRule) -> bool {
    world.gate_without != Some(rule)
}

/// Whether the node has the volume mounted for a cluster resource.
pub(super) fn has_volume_mounted(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    volume_mounts(primitive)
        .any(|(_, path)| world.nodes[name].mounts.get(path).is_some_and(|mount| mount.fstype == "fuse.glusterfs"))
}

/// Whether the node's client can reach another node's replica for which the node's own bricks have no pending heals.
fn reaches_other_up_to_date_brick(world: &World, name: &NodeName, primitive: &CibPrimitive) -> bool {
    let sets = replica_sets(primitive);
    let own_sets = sets.iter().filter(|set| set.iter().any(|(node, _)| *node == name.as_str()));
    let is_up_to_date = |(node, path): &NodeAndPath<'_>| {
        let other = NodeName::from(*node);
        let blames = |own_brick: &NodeAndPath<'_>| {
            let directory = world.nodes[name].directory(own_brick.1);
            own_brick.0 == name.as_str()
                && directory.is_some_and(|brick| brick.blames.contains_key(&format!("{node}:{path}")))
        };
        other != *name && seems_to_answer(world, name, &other, path) && !sets.iter().flatten().any(blames)
    };
    own_sets.flatten().any(is_up_to_date)
}

/// Whether a node's replicas are stale, according to the reports of the nodes with the other replicas.
fn reported_replica_state(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive) -> ReplicaState {
    let mut state = ReplicaState::UpToDate;
    for sibling in siblings(primitive, name) {
        match report_from(world, dc, &sibling, name, primitive) {
            Some(true) if follows_rule(world, GateRule::Blame) => state = ReplicaState::Stale,
            None if follows_rule(world, GateRule::AllReports) && state == ReplicaState::UpToDate => {
                state = ReplicaState::Unknown;
            }
            _ => {}
        }
    }
    state
}

/// Whether `from` reports pending heals for the bricks of `of`. `None` if `from` cannot read its bricks or has not
/// reported recently. The first report to arrive does not count, because it may be old.
pub(super) fn report_from(
    world: &mut World,
    dc: &NodeName,
    from: &NodeName,
    of: &NodeName,
    agent: &CibPrimitive,
) -> Option<bool> {
    let attribute = gate_attribute(agent);
    let note = report_file(&attribute, from);
    let recorded = world.nodes[of].files.get(&note).map(|file| file.text.clone());
    let report =
        attribute_of(world, from, &report_attribute(&attribute, of)).and_then(|text| arrived_report(world, text));
    let can_report = pacemaker_daemons::pacemaker_peers(world, dc).contains(from)
        && world.nodes[from].resources.contains_key(&agent.id);
    let Some(report) = report.filter(|_| can_report) else {
        world.node_mut(of).files.remove(&note);
        return None;
    };
    let now = world.clock_ms;
    let before = recorded.as_deref().and_then(|recorded| recorded.split_once(' '));
    let (report, since) = match before {
        Some((previous, since)) if previous == report || !can_exchange_reports(world, of, from) => {
            (previous.to_owned(), since.parse().ok())
        }
        Some(_) => (report, Some(now)),
        None => (report, None),
    };
    let since_text = since.map_or("-".to_owned(), |since: u64| since.to_string());
    world.node_mut(of).put(&note, &format!("{report} {since_text}"), "0644");
    let is_recent = since.is_some_and(|since| now <= since + 3 * ROUND_MS);
    let (value, _) = report.split_once('@')?;
    (is_recent && value != "-").then_some(value == "1")
}

/// The latest pending-heal report that has arrived from another node. A report sent at this instant has not.
fn arrived_report(world: &World, reports: &str) -> Option<String> {
    let (last, before) = reports.split_once(' ')?;
    let is_new = last.ends_with(&format!("@{}", world.clock_ms));
    Some(if is_new { before } else { last }.to_owned()).filter(|report| !report.is_empty())
}

/// Whether a brick of the node has pending heals for its replica on `sibling`. `None` if a brick cannot be read.
fn blames_sibling(world: &World, name: &NodeName, sibling: &NodeName, primitive: &CibPrimitive) -> Option<bool> {
    let mut blames_any = false;
    for set in replica_sets(primitive) {
        for (_, path) in set.iter().filter(|(node, _)| *node == name.as_str()) {
            let own = world.nodes[name].directory(path)?;
            let is_of_sibling = |(node, _): &&NodeAndPath<'_>| *node == sibling.as_str();
            let blamed = |(node, path): &NodeAndPath<'_>| own.blames.contains_key(&format!("{node}:{path}"));
            blames_any |= set.iter().filter(is_of_sibling).any(blamed);
        }
    }
    Some(blames_any)
}
