//! Simulates the probes with which Pacemaker finds out where resources run.

use std::collections::BTreeMap;

use super::agents;
use crate::pacemaker::cib::config::{CibPrimitive, Config};
use crate::pacemaker::cib::state::{Op, OperationHistory, OperationKind, rc};
use crate::pacemaker::partition::{self, config_of};
use crate::pacemaker::state::PacemakerDaemon;
use crate::{NodeName, World};

/// Probes all resources on a node.
pub(crate) fn probe_all(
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
pub(crate) fn probe(
    world: &mut World,
    name: &NodeName,
    primitive: &CibPrimitive,
    known: Option<&OperationHistory>,
) -> OperationHistory {
    let at_ms = world.clock_ms;
    let runs = agents::is_running(world, name, primitive);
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
    let (rc, reason) = match agents::missing_program(&world.nodes[name], primitive) {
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

/// Probes new resources on every node, because they may already be running.
pub(crate) fn probe_new_resources(world: &mut World, dc: &NodeName) {
    let config = config_of(world, dc);
    for name in partition::pacemaker_peers(world, dc) {
        for primitive in config.primitives() {
            let cib = world.nodes[dc].pacemaker.cib.as_ref();
            let Some(state) = cib.and_then(|cib| cib.status.get(&name)).filter(|state| state.member) else {
                continue;
            };
            if state.history.contains_key(&primitive.id) {
                continue;
            }
            let history = probe(world, &name, primitive, None);
            if let Some(cib) = &mut world.node_mut(dc).pacemaker.cib {
                cib.status.entry(name.clone()).or_default().history.insert(primitive.id.clone(), history);
                cib.record_status_change();
            }
        }
    }
}
