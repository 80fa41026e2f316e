//! Simulates the election of the DC (designated controller), and how nodes join it.

use super::cib::state::{CibCopy, CibNodeState, set_option};
use super::cib::xml::Element;
use super::partition::{dc_of, id_of, pacemaker_peers, replicate, runs_pacemaker};
use super::resources::probes::probe_all;
use crate::{NodeName, World, corosync, heal_gate};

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

/// Elects a DC in each partition without one. Where partitions with a DC each have merged, one DC remains. Returns
/// all DCs.
pub(crate) fn elect(world: &mut World) -> Vec<NodeName> {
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
    let cluster = corosync::daemon::running_daemon(world, dc)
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
pub(crate) fn update_members(world: &mut World, dc: &NodeName) {
    let now = world.clock_ms;
    let ring: Vec<NodeName> = corosync::daemon::running_daemon(world, dc)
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
        let silent = corosync::daemon::running_daemon(world, dc)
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
            state.attributes.extend(heal_gate::gate::gates_of_returning_node(world, dc, &name));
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
    add_node_entry(world, dc, name);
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

/// The DC adds a node that is new to its configuration (`populate_cib_nodes` in Pacemaker's controller).
fn add_node_entry(world: &mut World, dc: &NodeName, name: &NodeName) {
    let Some(corosync) = corosync::daemon::running_daemon(world, dc) else { return };
    let Some(entry) = corosync::daemon::entry_of(world, dc, name, &corosync.conf).cloned() else { return };
    let now = world.clock_ms;
    let Some(cib) = &mut world.node_mut(dc).pacemaker.cib else { return };
    let mut known = cib.configuration.child("nodes").into_iter().flat_map(|nodes| &nodes.children);
    if !known.any(|node| node.get("uname") == Some(&entry.name)) {
        let node = Element::new("node").with("id", entry.id).with("uname", &entry.name);
        cib.configuration.child_mut("nodes").children.push(node);
        cib.record_config_change(now, dc, "crmd", "hacluster");
    }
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
