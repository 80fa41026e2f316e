//! Finishes operations, monitors resources, and starts what the scheduler has decided.

use std::collections::BTreeSet;

use super::scheduler::{self, ScheduledAction};
use super::{agents, reports};
use crate::corosync::quorum;
use crate::fencing::fencer;
use crate::host::logs;
use crate::pacemaker::cib::config::{CibPrimitive, Config, INFINITY, add_scores, parse_score};
use crate::pacemaker::cib::state::{Op, OperationHistory, OperationKind, rc};
use crate::pacemaker::cib::status::ClusterState;
use crate::pacemaker::partition::{self, config_of};
use crate::pacemaker::state::{Job, NodePacemaker, PacemakerDaemon, SchedulerInput};
use crate::pacemaker::{cib, election};
use crate::world::timestamps;
use crate::{NodeName, World, heal_gate, lockstep};

/// Completes the operations whose time has come.
pub(crate) fn finish_jobs(world: &mut World, dc: &NodeName) {
    let now = world.clock_ms;
    let config = config_of(world, dc);
    for name in partition::pacemaker_peers(world, dc) {
        let running = world.nodes[&name].pacemaker.daemon.iter().flat_map(|daemon| &daemon.jobs);
        let due = running.filter(|(_, job)| job.until_ms <= now);
        for (id, job) in due.map(|(id, job)| (id.clone(), job.clone())).collect::<Vec<_>>() {
            let primitive = config.primitives().find(|primitive| primitive.id == id);
            let goes_on = primitive.is_some_and(|primitive| lockstep::agent::delays(world, &name, primitive, &job));
            let Some(daemon) = &mut world.node_mut(&name).pacemaker.daemon else { continue };
            if goes_on {
                daemon.jobs.insert(id, Job { until_ms: now, ..job });
            } else {
                daemon.jobs.remove(&id);
                finish_operation(world, dc, &config, &name, &id, &job);
            }
        }
    }
}

fn finish_operation(world: &mut World, dc: &NodeName, config: &Config, name: &NodeName, id: &str, job: &Job) {
    let known = config.primitives().find(|primitive| primitive.id == id).cloned();
    // The executor stops a resource with the agent that has started it.
    let started = world.nodes[name].resources.get(id).filter(|_| job.task == OperationKind::Stop);
    let known = known.filter(|it| it.class != "systemd" || started.is_none_or(|started| started.agent == it.kind));
    let primitive = known.unwrap_or_else(|| orphan_on(world, name, id));
    let (rc, reason) = match job.task {
        OperationKind::Start => agents::start(world, name, &primitive),
        OperationKind::Stop => agents::stop(world, name, &primitive),
        OperationKind::Monitor | OperationKind::Probe => (rc::OK, String::new()),
    };
    log_result(world, name, job.task, id, rc);
    let took_ms = job.until_ms - job.since_ms;
    let call = next_call_id(world, name);
    let op = Op { call, task: job.task, interval_ms: 0, rc: Some(rc), reason, at_ms: job.since_ms, took_ms };
    record_operation(world, dc, name, &primitive, op.clone());
    reports::update_attribute(world, dc, name, &primitive);
    let interval_ms = primitive.operations.get("monitor").map_or(0, |monitor| monitor.interval_ms);
    if job.task == OperationKind::Start && rc == rc::OK && interval_ms > 0 {
        let call = next_call_id(world, name);
        let at_ms = world.clock_ms;
        let monitor = Op { call, task: OperationKind::Monitor, interval_ms, took_ms: 100, at_ms, ..op };
        record_operation(world, dc, name, &primitive, monitor);
    }
}

fn log_result(world: &mut World, name: &NodeName, task: OperationKind, id: &str, rc: u8) {
    let text = format!("Result of {} operation for {id} on {name}: {}", task.name(), cib::state::rc_text(rc));
    logs::log(world, name, logs::CONTROLLER, text);
}

/// A resource that is not configured any more, reconstructed from what runs on its node.
fn orphan_on(world: &World, name: &NodeName, id: &str) -> CibPrimitive {
    let started = world.nodes[name].resources.get(id);
    let kind = started.map_or("", |started| started.agent.as_str());
    let is_unit =
        world.nodes[name].units.keys().any(|unit| unit == kind || unit.strip_suffix(".service") == Some(kind));
    let class = if is_unit { "systemd" } else { "ocf" };
    CibPrimitive {
        id: id.to_owned(),
        class: if kind.starts_with("fence_") { "stonith" } else { class }.to_owned(),
        provider: Some("heartbeat".to_owned()),
        kind: kind.to_owned(),
        parameters: started.map(|started| started.parameters.clone()).unwrap_or_default(),
        meta: std::collections::BTreeMap::new(),
        operations: std::collections::BTreeMap::new(),
        digest: String::new(),
    }
    .with_digest()
}

fn next_call_id(world: &mut World, name: &NodeName) -> u32 {
    world.node_mut(name).pacemaker.daemon.as_mut().map_or(0, |daemon| {
        daemon.calls += 1;
        daemon.calls
    })
}

/// Writes an operation into the CIB's status, and counts it if it has failed.
fn record_operation(world: &mut World, dc: &NodeName, name: &NodeName, primitive: &CibPrimitive, op: Op) {
    let seconds = timestamps::seconds(world, name, op.at_ms + op.took_ms);
    let Some(cib) = &mut world.node_mut(dc).pacemaker.cib else { return };
    let state = cib.status.entry(name.clone()).or_default();
    let history = state.history.entry(primitive.id.clone()).or_insert_with(OperationHistory::default);
    history.agent = primitive.agent();
    if op.rc.is_some_and(|rc| rc != rc::OK) {
        let key = format!("{}#{}_{}", primitive.id, op.task.name(), op.interval_ms);
        let count = state.attributes.get(&format!("fail-count-{key}")).map_or(0, |count| parse_score(count));
        let more = if op.task == OperationKind::Start { INFINITY } else { 1 };
        let count = add_scores(count, more);
        let shown = if count >= INFINITY { "INFINITY".to_owned() } else { count.to_string() };
        state.attributes.insert(format!("fail-count-{key}"), shown);
        state.attributes.insert(format!("last-failure-{key}"), seconds.to_string());
        history.failure = Some(op.clone());
    }
    match op.task {
        OperationKind::Monitor => history.monitor = Some(op),
        OperationKind::Start => {
            history.digest.clone_from(&primitive.digest);
            history.monitor = None;
            history.last = Some(op);
        }
        OperationKind::Stop | OperationKind::Probe => history.last = Some(op),
    }
    cib.record_status_change();
}

/// Runs the monitors that are due.
pub(crate) fn run_monitors(world: &mut World, dc: &NodeName) {
    let config = config_of(world, dc);
    if config.is_on("maintenance-mode", false) {
        return;
    }
    let now = world.clock_ms;
    for name in partition::pacemaker_peers(world, dc) {
        // Monitors end with Pacemaker. After a restart, the CIB still lists them, but none runs until the node has
        // joined.
        if !election::has_joined_before(world, &name, dc) {
            continue;
        }
        for primitive in config.primitives() {
            let cib = world.nodes[dc].pacemaker.cib.as_ref();
            let history = cib.and_then(|cib| cib.status.get(&name)?.history.get(&primitive.id));
            let Some(history) = history.filter(|history| history.is_active()) else { continue };
            let busy = world.nodes[&name].pacemaker.daemon.as_ref().is_some_and(|d| d.jobs.contains_key(&primitive.id));
            let Some(monitor) = history.monitor.clone() else {
                let found = history.last.clone();
                monitor_found_resource(world, dc, &name, primitive, found);
                continue;
            };
            reports::update_attribute(world, dc, &name, primitive);
            heal_gate::agent::run_gate_monitor(world, dc, &name, primitive);
            let due = monitor.rc == Some(rc::OK) && now >= monitor.at_ms + monitor.interval_ms;
            if !due || busy || agents::is_running(world, &name, primitive) {
                continue;
            }
            log_result(world, &name, OperationKind::Monitor, &primitive.id, rc::STOPPED);
            let op = Op { rc: Some(rc::STOPPED), at_ms: now, took_ms: 0, ..monitor };
            record_operation(world, dc, &name, primitive, op);
        }
    }
}

/// Starts the recurring monitor of a resource that a probe has found running.
fn monitor_found_resource(
    world: &mut World,
    dc: &NodeName,
    name: &NodeName,
    primitive: &CibPrimitive,
    last: Option<Op>,
) {
    let found = last.filter(|last| last.task == OperationKind::Probe && last.rc == Some(rc::OK));
    let interval_ms = primitive.operations.get("monitor").map_or(0, |monitor| monitor.interval_ms);
    if let Some(found) = found.filter(|_| interval_ms > 0 && primitive.is_managed()) {
        let (call, at_ms) = (next_call_id(world, name), world.clock_ms);
        let monitor = Op { call, task: OperationKind::Monitor, interval_ms, at_ms, took_ms: 100, ..found };
        record_operation(world, dc, name, primitive, monitor);
    }
}

/// Starts the operations that are possible now.
pub(crate) fn schedule(world: &mut World, dc: &NodeName) {
    let config = config_of(world, dc);
    let NodePacemaker { cib: Some(cib), daemon } = &world.nodes[dc].pacemaker else { return };
    let quorate = quorum::has_votes(world, dc);
    let input = SchedulerInput::new(cib, quorate, world.clock_ms);
    if daemon.as_ref().and_then(|daemon| daemon.idle_with.get()) == Some(&input) {
        return;
    }
    let restarting = daemon.as_ref().map(|daemon| daemon.restarting.clone()).unwrap_or_default();
    let cluster = ClusterState { restarting, ..ClusterState::from_cib(cib, &config, quorate, world.clock_ms) };
    let to_fence = scheduler::to_fence(&config, &cluster);
    for (target, _) in &to_fence {
        fencer::fence(world, dc, &config, &cluster, target);
    }
    let placements = scheduler::place_resources(&config, &cluster);
    let steps = scheduler::next_steps(&config, &cluster, &placements);
    let (restarting, is_idle) = (scheduler::restarting(&cluster, &placements), to_fence.is_empty() && steps.is_empty());
    if (is_idle || restarting != cluster.restarting)
        && let Some(daemon) = &mut world.node_mut(dc).pacemaker.daemon
    {
        daemon.restarting = restarting;
        if is_idle {
            daemon.idle_with = input.into();
        }
    }
    let gates = starting_gates(world, &config, &steps);
    for step in steps {
        let (task, id, node) = match step {
            // Gate agents report before the resources that depend on them start (`rsc_order`, kind Optional).
            ScheduledAction::Start(id, node) if gates.contains(&node) && waits_for_gates(&config, &id) => continue,
            ScheduledAction::Start(id, node) => (OperationKind::Start, id, node),
            ScheduledAction::Stop(id, node) => (OperationKind::Stop, id, node),
        };
        start_operation(world, dc, &config, task, &id, &node);
    }
}

/// The simulated nodes that are starting a heal gate agent, which keeps services off stale replicas.
fn starting_gates(world: &World, config: &Config, steps: &[ScheduledAction]) -> BTreeSet<NodeName> {
    let is_gate = |id: &str| {
        config.primitives().any(|primitive| primitive.id == id && primitive.kind == heal_gate::parameters::AGENT)
    };
    let about_to_start = steps.iter().filter_map(|step| match step {
        ScheduledAction::Start(id, node) if is_gate(id) => Some(node.clone()),
        _ => None,
    });
    let is_starting_gate =
        |daemon: &PacemakerDaemon| daemon.jobs.iter().any(|(id, job)| job.task == OperationKind::Start && is_gate(id));
    let starting = world.nodes.iter().filter(|(_, node)| node.pacemaker.daemon.as_ref().is_some_and(is_starting_gate));
    about_to_start.chain(starting.map(|(name, _)| name.clone())).collect()
}

fn start_operation(world: &mut World, dc: &NodeName, config: &Config, task: OperationKind, id: &str, node: &NodeName) {
    let since_ms = world.clock_ms;
    let known = config.primitives().find(|primitive| primitive.id == id).cloned();
    let primitive = known.unwrap_or_else(|| orphan_on(world, node, id));
    let until_ms = since_ms + agents::operation_ms(&primitive.kind, task);
    let Some(daemon) = &mut world.node_mut(node).pacemaker.daemon else { return };
    daemon.jobs.insert(id.to_owned(), Job { task, since_ms, until_ms });
    let Some(cib) = &mut world.node_mut(dc).pacemaker.cib else { return };
    let history = cib.status.entry(node.clone()).or_default().history.entry(id.to_owned()).or_default();
    let (rc, reason) = (None, String::new());
    history.agent = primitive.agent();
    history.last = Some(Op { call: 0, task, interval_ms: 0, rc, reason, at_ms: since_ms, took_ms: 0 });
    if task == OperationKind::Start {
        history.digest.clone_from(&primitive.digest);
    }
    cib.record_status_change();
}

/// Whether a simulated resource waits for the heal gate agents to start. Only they and fence devices do not.
fn waits_for_gates(config: &Config, id: &str) -> bool {
    config.primitives().any(|primitive| {
        primitive.id == id && primitive.kind != heal_gate::parameters::AGENT && primitive.class != "stonith"
    })
}
