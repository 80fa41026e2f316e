//! The resources that check a gateway or a mount on each node, and the location rules that follow their reports.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use super::state;
use crate::desired::sections::mounts::MOUNT_MONITOR_FILE;
use crate::desired::{Service, Spec, conditions, pacemaker_ids};
use crate::model::{
    Agent, Cause, Condition, Gate, GateStrength, Lane, MountName, NodeName, Operation, PacemakerConfig, Primitive,
    Step, Subject, SubjectKind, Verb,
};
use crate::observed::failures::describe_failure;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, gates};
use crate::plan::pacemaker::context::{POLL, RunningCluster};
use crate::plan::planner::Assessment;
use crate::tools::node::helpers::{self, Helper};
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::pacemaker::{self, gateway_rules};

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "the resource agent for [`needsMounts`](dependencies.md#mounts-of-all-nodes)",
    files: &[OwnFile::program(MOUNT_MONITOR_FILE, include_str!("mounted.sh"))],
    ..Installation::NOTHING
};

const INTERVAL: Duration = Duration::from_secs(5);
const TIMEOUT: Duration = Duration::from_secs(60);

/// How long Pacemaker collects the results of pings before it acts. Each node finishes a new check within this time, so
/// a gateway that fails for all nodes moves nothing.
const DAMPEN: &str = "20s";

pub(super) fn helper(spec: &Spec) -> Option<Helper> {
    state::gateways(spec).first().map(|_| helpers::PING)
}

pub(super) fn requirements(cx: &PlanContext<'_>, service: &Service) -> Vec<Condition> {
    let mut all = Vec::new();
    for node in cx.spec.nodes.keys().filter(|node| cx.answers(node)) {
        let ping = service.gateway.and_then(|_| helpers::PING.package(cx.node_facts(node).known()?));
        all.extend(ping.map(|package| conditions::package_installed(node, package)));
        all.extend(service.needs_mounts.first().map(|_| conditions::file_written(MOUNT_MONITOR_FILE, node)));
    }
    all
}

pub(super) fn add(spec: &Spec, pacemaker: Option<&PacemakerState>, config: &mut PacemakerConfig) {
    let existing = pacemaker.map(|it| gateway_rules::by_resource(&it.cib.configuration)).unwrap_or_default();
    for group in &mut config.services {
        let (name, service) = (&group.id, &spec.services[&group.id]);
        let mut monitors: Vec<_> =
            service.needs_mounts.iter().map(|it| (of_mount(spec, it), GateStrength::Strict)).collect();
        let is_adopted = || pacemaker.is_some_and(|it| it.cib.is_adopted(name.as_str()));
        match existing.get(name.as_str()).filter(|(_, address)| service.gateway == Some(*address) && is_adopted()) {
            Some((id, _)) => group.adopted_gateway_rule = Some((*id).to_owned()),
            // A node that has not reported yet must not attract the service, because the gateway may be down for all.
            None => monitors.extend(service.gateway.map(|address| (of_gateway(address), GateStrength::Prefer))),
        }
        for (monitor, force) in monitors {
            // A new rule would stop a running service until the monitor has reported. A later transaction adds it.
            let is_early = |it: &PacemakerState| {
                let mut nodes = it.state.group(name.as_str()).flat_map(|member| &member.on);
                !gates::has_rule(it, name, &monitor.id) && nodes.any(|node| !it.cib.is_open(node, &monitor.id))
            };
            if force != GateStrength::Strict || !pacemaker.is_some_and(is_early) {
                group.gates.insert(monitor.id.clone(), Gate { watcher: Some(monitor.id.clone()), force });
            }
            if !config.watchers.contains(&monitor) {
                config.watchers.push(monitor);
            }
        }
    }
}

fn of_gateway(address: IpAddr) -> Primitive {
    let parameters = [("host_list", &*address.to_string()), ("attempts", "3"), ("timeout", "2"), ("dampen", DAMPEN)];
    monitor(pacemaker_ids::gateway(address), ("pacemaker", "ping"), &parameters)
}

fn of_mount(spec: &Spec, name: &MountName) -> Primitive {
    monitor(pacemaker_ids::mounted(name), ("bricklayer", "mounted"), &[("path", spec.mounts[name].path.as_str())])
}

fn monitor(id: String, (provider, agent): (&str, &str), parameters: &[(&str, &str)]) -> Primitive {
    let parameters = parameters.iter().copied().chain([("name", id.as_str())]);
    Primitive {
        agent: Agent::Ocf(provider.to_owned(), agent.to_owned()),
        parameters: parameters.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        meta: BTreeMap::new(),
        operations: Operation::for_monitor(INTERVAL, TIMEOUT),
        id,
    }
}

/// Installs the agent, and waits for the report of each node. Services cannot move to a node before that.
pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let (mounts, gateways) = (cx.spec.needed_mounts(), state::gateways(cx.spec));
    if mounts.is_empty() && gateways.is_empty() {
        return;
    }
    for node in cx.spec.nodes.keys().filter(|_| !mounts.is_empty()) {
        INSTALLATION.assess_files(cx, node, found);
    }
    let seen = PacemakerState::observed(cx);
    let Some(pacemaker) = seen.known() else { return };
    let (cluster, cib) = (RunningCluster { cx, pacemaker }, &pacemaker.cib);
    for node in cx.spec.nodes.keys().filter(|node| cx.answers(node) && runs_monitors(pacemaker, node)) {
        for name in mounts.iter().filter(|name| state::is_mounted(cx, name, node) == Some(true)) {
            let id = pacemaker_ids::mounted(name);
            if let Some(blocked) = state::dead_mount(cx.spec, pacemaker, name, node) {
                let subject = Subject::on(SubjectKind::Mount, name, node);
                found.add_step(blocked.step(&subject, Verb::Check, format!("check mount {name} on {node}")));
            } else if !cib.is_open(node.as_str(), &id) {
                let agent = conditions::file_written(MOUNT_MONITOR_FILE, node);
                found.steps.extend(await_report(&cluster, &id, node).map(|step| step.requires(agent)));
            }
        }
        let silent =
            gateways.iter().copied().map(pacemaker_ids::gateway).filter(|id| cib.number(node.as_str(), id).is_none());
        found.steps.extend(silent.filter_map(|id| await_report(&cluster, &id, node)));
    }
}

fn runs_monitors(pacemaker: &PacemakerState, node: &NodeName) -> bool {
    let PacemakerState { cib, state, .. } = pacemaker;
    let is_active = pacemaker.has_dc_with_quorum() && !state.maintenance && !cib.stops_all_resources();
    is_active
        && state.members.iter().all(|it| !it.unclean)
        && state.member(node.as_str()).is_some_and(|it| it.takes_services() && !it.maintenance)
}

/// A monitor fails on a node that joins before it has the agent. It is retried once per run.
fn await_report(cluster: &RunningCluster<'_>, id: &str, node: &NodeName) -> Option<Step> {
    let RunningCluster { cx, pacemaker } = *cluster;
    pacemaker.cib.resource(id)?;
    let subject = Subject::on(SubjectKind::Gate, id, node);
    let probe = pacemaker.cib.not_installed.iter().find(|it| it.resource == id && it.node == node.as_str());
    let failure = pacemaker.state.failures.iter().find(|it| it.resource == id && it.node == node.as_str());
    let Some(because) = failure.map(|it| describe_failure(cx, pacemaker, it)).or(probe.map(|it| it.reason.clone()))
    else {
        let wait = Step::wait(&subject, Verb::Check, format!("monitor {id} to report on {node}"), POLL);
        return Some(wait.polling(pacemaker.cib_query()));
    };
    let summary = format!("retry monitor {id} on {node}");
    Some(if cx.intent.ran.contains(&subject.step_id(Verb::Cleanup)) {
        Step::blocked(&subject, Verb::Start, summary, Cause::Failed, because, "fix the cause, then try again")
    } else {
        Step::run(&subject, Verb::Cleanup, summary, cluster.place(), pacemaker::cleanup(id)).in_lane(Lane::Cib)
    })
}
