//! Simulates Pacemaker's daemons: start and stop, election of the DC (designated controller), joining, and the CIB's
//! replication.

use std::collections::BTreeMap;

use super::cib_config::Config;
use super::state::{CibCopy, CibNodeState, Op, OperationHistory, OperationKind, PacemakerDaemon, rc};
use super::xml_element::Element;
use super::{corosync_membership, heal_gate, resource_agents};
use crate::outage_logs;
use crate::world::World;
use crate::{NodeName, systemd};

pub const UNIT: &str = "pacemaker.service";
/// The version that a DC writes into the cluster options.
const VERSION: &str = "2.1.5-a3f44794f94";
/// Default of `dc-deadtime`, for which a starting Pacemaker looks for a DC.
const DC_DEADTIME_MS: u64 = 20_000;
/// How long the DC election takes after `dc-deadtime`. Measured with that wait: 21.0 s by default, 5.8 to 6.0 s if
/// `dc-deadtime` is 2 s.
const ELECTION_MS: u64 = 1000;
/// The minimum time from the start of Pacemaker until the first DC election.
const FIRST_ELECTION_MS: u64 = 5900;
/// How long a node takes to join a DC.
const JOIN_MS: u64 = 1000;

/// Starts Pacemaker's daemons. Returns false if Corosync does not run.
pub(in super::super) fn start_pacemaker(world: &mut World, at: &NodeName) -> bool {
    let Some(corosync) = corosync_membership::running_daemon(world, at) else { return false };
    let entries = corosync.conf.nodes().to_vec();
    let now = world.clock_ms;
    let node = world.node_mut(at);
    node.pacemaker.daemon =
        Some(PacemakerDaemon { started_ms: now, without_dc_since_ms: now, ..PacemakerDaemon::default() });
    let cib = node.pacemaker.cib.get_or_insert_with(CibCopy::default);
    for entry in entries {
        let nodes = cib.configuration.child_mut("nodes");
        if !nodes.children_named("node").any(|node| node.get("uname") == Some(&entry.name)) {
            nodes.children.push(Element::new("node").with("id", entry.id).with("uname", &entry.name));
            cib.record_config_change(now, at, "crmd", "hacluster");
        }
    }
    true
}

/// Ends Pacemaker's daemons without stopping any resource. Returns whether they ran.
pub(in super::super) fn end_pacemaker(world: &mut World, at: &NodeName) -> bool {
    let pacemaker = &mut world.node_mut(at).pacemaker;
    if let Some(cib) = &mut pacemaker.cib {
        cib.close();
    }
    pacemaker.daemon.take().is_some()
}

/// Stops Pacemaker as systemd does: the node's resources stop first, and the other nodes are informed.
pub(in super::super) fn stop_pacemaker(world: &mut World, at: &NodeName) {
    let Some(daemon) = &world.nodes[at].pacemaker.daemon else { return };
    let dc = daemon.dc.clone();
    outage_logs::log(world, at, outage_logs::CONTROLLER, "Initiating controller shutdown sequence".to_owned());
    if let Some(cib) = world.nodes[at].pacemaker.cib.clone().filter(|_| dc.is_some()) {
        let config = cib.configuration.config();
        stop_resources(world, at, &config);
    }
    if let Some(dc) = dc.filter(|dc| world.nodes[dc].pacemaker.daemon.is_some()) {
        if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
            cib.status.insert(at.clone(), CibNodeState { in_ccm: true, ..CibNodeState::default() });
            cib.record_status_change();
        }
        replicate(world, &dc);
    }
    end_pacemaker(world, at);
}

/// Stops the managed resources of a node, the last member of each group first.
fn stop_resources(world: &mut World, at: &NodeName, config: &Config) {
    let all_managed = !config.is_on("maintenance-mode", false);
    for primitive in config.resources.iter().rev().flat_map(|resource| resource.members.iter().rev()) {
        if world.nodes[at].resources.contains_key(&primitive.id) && primitive.is_managed() && all_managed {
            let took_ms = resource_agents::operation_ms(&primitive.kind, OperationKind::Stop);
            world.hang_ms += took_ms;
            resource_agents::stop(world, at, primitive);
        }
    }
}

/// Whether Pacemaker runs on a node.
#[must_use]
pub fn runs_pacemaker(world: &World, at: &NodeName) -> bool {
    let node = &world.nodes[at];
    node.is_on() && node.pacemaker.daemon.is_some() && node.corosync.is_some()
}

/// The members of a node's partition that run Pacemaker.
#[must_use]
pub fn pacemaker_peers(world: &World, at: &NodeName) -> Vec<NodeName> {
    let members = corosync_membership::running_daemon(world, at).into_iter().flat_map(|own| own.members.keys());
    members.filter(|member| runs_pacemaker(world, member)).cloned().collect()
}

/// The DC of a node's partition, if it is still there.
#[must_use]
pub fn dc_of(world: &World, at: &NodeName) -> Option<NodeName> {
    let dc = world.nodes[at].pacemaker.daemon.as_ref()?.dc.clone()?;
    let is_dc = world.nodes[&dc].pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.dc.as_ref() == Some(&dc));
    let is_member = corosync_membership::running_daemon(world, at).is_some_and(|own| own.members.contains_key(&dc));
    (is_dc && is_member && runs_pacemaker(world, &dc)).then_some(dc)
}

/// A node's ID in the node list of `at`, or 0 if it has none.
#[must_use]
pub(crate) fn id_of(world: &World, at: &NodeName, node: &NodeName) -> u32 {
    corosync_membership::running_daemon(world, at)
        .and_then(|own| corosync_membership::entry_of(world, at, node, &own.conf))
        .map_or(0, |entry| entry.id)
}

/// Elects a DC in each partition without one. Where partitions with a DC each have merged, one DC remains. Returns
/// all DCs.
pub(super) fn elect(world: &mut World) -> Vec<NodeName> {
    let mut left: Vec<NodeName> = world.nodes.keys().filter(|name| runs_pacemaker(world, name)).cloned().collect();
    let mut dcs = Vec::new();
    while let Some(first) = left.first().cloned() {
        let group = pacemaker_peers(world, &first);
        left.retain(|name| !group.contains(name));
        left.retain(|name| *name != first);
        dcs.extend(elect_among(world, &group));
    }
    dcs
}

fn elect_among(world: &mut World, group: &[NodeName]) -> Option<NodeName> {
    let now = world.clock_ms;
    let rank = |world: &World, name: &NodeName| {
        let started_ms = world.nodes[name].pacemaker.daemon.as_ref().map_or(0, |daemon| daemon.started_ms);
        (started_ms / 5000, id_of(world, name, name))
    };
    let is_dc = |world: &World, name: &NodeName| dc_of(world, name).as_ref() == Some(name);
    let current = group.iter().filter(|name| is_dc(world, name)).min_by(|a, b| rank(world, a).cmp(&rank(world, b)));
    let current = current.cloned();
    if let Some(dc) = current {
        for name in group {
            if let Some(daemon) = &mut world.node_mut(name).pacemaker.daemon
                && daemon.dc.as_ref() != Some(&dc)
            {
                daemon.dc = Some(dc.clone());
                daemon.joined_ms = None;
                daemon.without_dc_since_ms = now;
            }
        }
        return Some(dc);
    }
    for name in group {
        if let Some(daemon) = &mut world.node_mut(name).pacemaker.daemon
            && daemon.dc.take().is_some()
        {
            daemon.without_dc_since_ms = now;
        }
    }
    let election_ms = group.iter().filter_map(|name| election_ms(world, name)).min()?;
    let dc = group.iter().min_by_key(|name| rank(world, name)).cloned().filter(|_| election_ms <= now)?;
    become_dc(world, &dc, group);
    Some(dc)
}

/// When a node without a DC starts an election.
fn election_ms(world: &World, name: &NodeName) -> Option<u64> {
    let pacemaker = &world.nodes[name].pacemaker;
    let (daemon, cib) = (pacemaker.daemon.as_ref()?, pacemaker.cib.as_ref()?);
    if daemon.joined_ms.is_some() {
        return Some(daemon.without_dc_since_ms + ELECTION_MS);
    }
    let deadtime_ms = cib.configuration.config().duration_ms("dc-deadtime", DC_DEADTIME_MS);
    Some(daemon.without_dc_since_ms + (deadtime_ms + ELECTION_MS).max(FIRST_ELECTION_MS))
}

fn become_dc(world: &mut World, dc: &NodeName, group: &[NodeName]) {
    let now = world.clock_ms;
    // The node with the newest configuration provides it to all others.
    let cibs = group.iter().filter_map(|name| world.nodes[name].pacemaker.cib.as_ref());
    let newest = cibs.max_by_key(|cib| cib.version).cloned().unwrap_or_default();
    let cluster = corosync_membership::running_daemon(world, dc)
        .map(|corosync| corosync.conf.cluster().to_owned())
        .unwrap_or_default();
    for name in group {
        if let Some(daemon) = &mut world.node_mut(name).pacemaker.daemon {
            daemon.dc = Some(dc.clone());
            if name == dc {
                daemon.joined_ms.get_or_insert(now);
            }
        }
    }
    let has_sbd = world.nodes[dc].sbd.is_some();
    let pacemaker = &mut world.node_mut(dc).pacemaker;
    let own = pacemaker.cib.get_or_insert_with(CibCopy::default);
    if own.version < newest.version {
        let (status, fencing) = (std::mem::take(&mut *own.status), std::mem::take(&mut own.fencing));
        *own = newest;
        own.status.extend(status);
        own.fencing.extend(fencing);
    }
    write_own_options(own, &cluster, has_sbd, now, dc);
    start_join_round(own);
}

/// When a new DC sends its join offers, it records each unseen node that has left as down, without fencing it
/// (`join_make_offer` in Pacemaker's controller).
fn start_join_round(cib: &mut CibCopy) {
    for state in cib.status.values_mut().filter(|state| state.unseen && !state.in_ccm) {
        (state.unseen, state.presumed_down) = (false, true);
    }
}

/// Lets nodes join, records those that are lost, and replicates the CIB.
pub(super) fn update_members(world: &mut World, dc: &NodeName) {
    let now = world.clock_ms;
    let ring: Vec<NodeName> = corosync_membership::running_daemon(world, dc)
        .map(|corosync| corosync.members.keys().cloned().collect())
        .unwrap_or_default();
    let peers = pacemaker_peers(world, dc);
    let names: Vec<NodeName> = world.nodes.keys().cloned().collect();
    for name in names {
        let daemon = world.nodes[&name].pacemaker.daemon.as_ref().filter(|_| peers.contains(&name));
        let joined = daemon.is_some_and(|daemon| daemon.joined_ms.is_some());
        let may_join = daemon.is_some_and(|daemon| now >= daemon.without_dc_since_ms + JOIN_MS);
        let known = world.nodes[dc].pacemaker.cib.as_ref().and_then(|cib| cib.status.get(&name));
        let in_ccm = ring.contains(&name);
        // An unreachable node remains a member until Corosync drops it.
        let silent = corosync_membership::running_daemon(world, dc)
            .is_some_and(|corosync| corosync.unreachable.contains_key(&name));
        if silent || (known.is_none() && !in_ccm) {
            continue;
        }
        let member = known.is_some_and(|state| state.member);
        let expected = known.is_some_and(|state| state.expected);
        let was_lost = expected && member && !joined && !has_joined_before(world, &name, dc);
        let online = daemon.is_some() && !was_lost;
        let joins = online && (!joined && may_join || (name == *dc && !member));
        if !joins && known.is_some_and(|state| (state.in_ccm, state.online) == (in_ccm, online)) {
            continue;
        }
        let was_outside = known.is_some_and(|state| !state.in_ccm);
        let unseen = !joins && known.is_none_or(|state| state.unseen);
        let mut state = CibNodeState { in_ccm, online, unseen, ..known.cloned().unwrap_or_default() };
        if joins {
            join(world, dc, &name, &mut state);
        }
        // The attributes of a lost node are removed, and restored when it returns.
        if !in_ccm {
            state.attributes.clear();
        } else if joins || was_outside {
            state.attributes.extend(heal_gate::gates_of_returning_node(world, dc, &name));
        }
        set_node_state(world, dc, name, state);
    }
    replicate(world, dc);
}

/// Whether a node has already joined under another DC, so that the CIB already has its operations and resources.
pub(super) fn has_joined_before(world: &World, name: &NodeName, dc: &NodeName) -> bool {
    // Such a daemon has already numbered operations.
    name == dc || world.nodes[name].pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.calls > 0)
}

fn set_node_state(world: &mut World, dc: &NodeName, name: NodeName, state: CibNodeState) {
    if let Some(cib) = &mut world.node_mut(dc).pacemaker.cib {
        cib.status.insert(name, state);
        cib.record_status_change();
    }
}

/// Joins a node to the DC's cluster. If the node's CIB is newer, its configuration replaces that of the cluster.
/// Its resources are probed.
fn join(world: &mut World, dc: &NodeName, name: &NodeName, state: &mut CibNodeState) {
    let now = world.clock_ms;
    let joining_cib = world.nodes[name].pacemaker.cib.clone();
    if let (Some(joining_cib), Some(own)) = (joining_cib, &mut world.node_mut(dc).pacemaker.cib)
        && joining_cib.version > (own.version.0, own.version.1, u64::MAX)
    {
        own.configuration = joining_cib.configuration;
        own.version = (joining_cib.version.0, joining_cib.version.1, 0);
    }
    state.member = true;
    state.expected = true;
    state.presumed_down = false;
    state.attributes.insert("#feature-set".to_owned(), "3.16.1".to_owned());
    if let Some(daemon) = &mut world.node_mut(name).pacemaker.daemon {
        daemon.joined_ms = Some(now);
        daemon.calls += 1;
    }
    let config = world.nodes[dc].pacemaker.cib.as_ref().map(|cib| cib.configuration.config()).unwrap_or_default();
    state.history = probe_all(world, name, &config, &state.history);
}

/// Probes all resources on a node.
fn probe_all(
    world: &mut World,
    name: &NodeName,
    config: &Config,
    known: &BTreeMap<String, OperationHistory>,
) -> BTreeMap<String, OperationHistory> {
    let mut history = BTreeMap::new();
    for primitive in config.primitives() {
        history.insert(primitive.id.clone(), probe(world, name, primitive, known.get(&primitive.id)));
    }
    history
}

/// Simulates Pacemaker's probe of whether a resource runs on a node. Keeps the history `known` if it is still correct.
pub(super) fn probe(
    world: &mut World,
    name: &NodeName,
    primitive: &super::cib_config::CibPrimitive,
    known: Option<&OperationHistory>,
) -> OperationHistory {
    let at_ms = world.clock_ms;
    let runs = resource_agents::is_running(world, name, primitive);
    let has_job = |daemon: &PacemakerDaemon| daemon.jobs.contains_key(&primitive.id);
    let busy = world.nodes[name].pacemaker.daemon.as_ref().is_some_and(has_job);
    // If an operation ended under another DC, its result was never recorded, so the CIB still shows it as running.
    let is_finished = |known: &OperationHistory| known.last.as_ref().is_none_or(|last| last.rc.is_some());
    if let Some(known) = known.filter(|known| busy || (known.is_active() == runs && is_finished(known))) {
        return known.clone();
    }
    let Some(daemon) = &mut world.node_mut(name).pacemaker.daemon else { return OperationHistory::default() };
    daemon.calls += 4;
    let call = daemon.calls;
    let (rc, reason) = match resource_agents::missing_program(&world.nodes[name], primitive) {
        _ if runs => (rc::OK, String::new()),
        Some(reason) => (rc::INSTALLED, reason),
        None => (rc::STOPPED, String::new()),
    };
    let last = Op { call, task: OperationKind::Probe, interval_ms: 0, rc: Some(rc), reason, at_ms, took_ms: 140 };
    // Pacemaker records an unexpectedly running resource as if it were a failure.
    let failure = (rc != rc::STOPPED).then(|| last.clone());
    let (agent, digest) = (primitive.agent(), primitive.digest.clone());
    OperationHistory { agent, last: Some(last), failure, digest, ..OperationHistory::default() }
}

/// Copies the DC's CIB to all nodes that have joined it.
pub(super) fn replicate(world: &mut World, dc: &NodeName) {
    let Some(version) = world.nodes[dc].pacemaker.cib.as_ref().map(|cib| cib.version) else { return };
    for name in pacemaker_peers(world, dc) {
        let pacemaker = &world.nodes[&name].pacemaker;
        let joined = pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.joined_ms.is_some());
        if joined && pacemaker.cib.as_ref().is_none_or(|own| own.version != version) {
            let cib = world.nodes[dc].pacemaker.cib.clone();
            world.node_mut(&name).pacemaker.cib = cib;
        }
    }
}

/// The CIB that a node uses: the DC's, or its own while it has not joined a DC.
#[must_use]
pub(crate) fn cib<'w>(world: &'w World, at: &NodeName) -> Option<&'w CibCopy> {
    let holder = dc_of(world, at).unwrap_or_else(|| at.clone());
    let joined = world.nodes[at].pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.joined_ms.is_some());
    let holder = if joined { &holder } else { at };
    world.nodes[holder].pacemaker.cib.as_ref().filter(|_| runs_pacemaker(world, at))
}

/// Starts Corosync for a unit that requires it, as systemd does. Returns whether Corosync runs.
pub(in super::super) fn start_corosync_for(world: &mut World, at: &NodeName) -> bool {
    corosync_membership::running_daemon(world, at).is_some()
        || systemd::start_unit(world, at, corosync_membership::UNIT).is_ok()
}

/// Sets the options that a new DC writes about itself. Each missing option is a separate change.
fn write_own_options(cib: &mut CibCopy, cluster: &str, has_sbd: bool, now: u64, dc: &NodeName) {
    let own = [
        ("have-watchdog", if has_sbd { "true" } else { "false" }),
        ("dc-version", VERSION),
        ("cluster-infrastructure", "corosync"),
        ("cluster-name", cluster),
    ];
    for (name, value) in own {
        let is_set = cib.configuration.config().options.get(name).map(String::as_str) == Some(value);
        if is_set {
            continue;
        }
        set_option(cib, name, value);
        cib.record_config_change(now, dc, "crmd", "hacluster");
    }
}

/// Sets a cluster option in the first `cluster_property_set`.
pub(super) fn set_option(cib: &mut CibCopy, name: &str, value: &str) {
    let sets = cib.configuration.child_mut("crm_config");
    if sets.child("cluster_property_set").is_none() {
        sets.children.push(Element::new("cluster_property_set").with("id", "cib-bootstrap-options"));
    }
    let set = sets.child_mut("cluster_property_set");
    set.children.retain(|pair| pair.get("name") != Some(name));
    let id = format!("{}-{name}", set.id());
    set.children.push(Element::new("nvpair").with("id", id).with("name", name).with("value", value));
}

impl OperationHistory {
    /// The last failure that was not cleaned up.
    #[must_use]
    pub fn failed(&self) -> Option<&Op> {
        self.failure.as_ref().filter(|op| op.rc != Some(rc::OK))
    }

    /// Whether a probe has found a program missing. Pacemaker lists no failure, but keeps the resource off the node.
    #[must_use]
    pub fn is_not_installed(&self) -> bool {
        self.last.as_ref().is_some_and(|last| last.task == OperationKind::Probe && last.rc == Some(rc::INSTALLED))
    }

    /// Whether the resource runs, according to its last operation.
    #[must_use]
    pub fn is_active(&self) -> bool {
        self.last.as_ref().is_some_and(|last| match (last.task, last.rc) {
            (OperationKind::Start, _) | (_, Some(rc::OK)) if last.task != OperationKind::Stop => true,
            (OperationKind::Stop, rc) => rc != Some(rc::OK),
            _ => false,
        })
    }
}
