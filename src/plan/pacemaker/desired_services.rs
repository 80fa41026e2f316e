//! Translates services for Pacemaker: each is a group of resources, with constraints for the nodes that may run it.

use std::collections::{BTreeMap, BTreeSet};

use super::{gate_rules, link_monitors};
use crate::desired::heal_gates::agent_installed;
use crate::desired::roles::Dependencies;
use crate::desired::roles::Watchdogs;
use crate::desired::timing::{self, FenceTimes};
use crate::desired::{
    FailoverDomain, Operations, Recovery, Resource, Service, ServiceState, Spec, conditions, pacemaker_ids, packages,
};
use crate::model::{
    Agent, Condition, DesiredGroup, Gate, GateStrength, NodeName, Operation, PacemakerConfig, Primitive, Role, Score,
    ServiceName, Step,
};
use crate::observed::PlanContext;
use crate::observed::database::{self, DatabaseState};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::plan::roles::DependencySteps;
use crate::plan::roles::PlanRoles;
use crate::plan::roles::WatchdogWait;
use crate::plan::{agent_secrets, gate_agent, mounts, volumes};
use crate::tools::pacemaker::relations::moves_leader;
use crate::tools::pacemaker::{DATABASE, link_attribute};

/// The base location score of a node in a service's failover domain.
const MEMBER: i32 = 100_000;

/// The difference in location score between adjacent priorities of an ordered failover domain.
const RANK: i32 = 1000;

/// The priority of every service for `priority-fencing-delay`: if two nodes fence each other, the one that runs
/// services should survive.
const PRIORITY: &str = "10";

pub(super) fn add(
    cx: &PlanContext<'_>,
    pacemaker: Option<&PacemakerState>,
    config: &mut PacemakerConfig,
    found: &mut Assessment,
) {
    let times = pacemaker.map(PacemakerState::fence_times).unwrap_or_default();
    let mut interfaces = BTreeSet::new();
    for (name, service) in cx.spec.present_services() {
        let mut group = group(cx, &times, name, service);
        // A new service must not move the others because its replica on their node is ready a moment later.
        let has_run = |it: &PacemakerState| it.state.owner(name.as_str()).is_some() || moves_leader(&it.cib, name);
        group.moves_leader = cx.spec.moves_with_leader(service) && pacemaker.is_some_and(has_run);
        for link in link_monitors::interfaces(cx, pacemaker, name, service, found) {
            // A node with a link is better than one without. A node without a link is better than none.
            let gate = Gate { watcher: Some(pacemaker_ids::link(&link)), force: GateStrength::PreferUnlessClosed };
            group.gates.insert(link_attribute(&link), gate);
            interfaces.insert(link);
        }
        group.gates.extend(gate_rules::rules(cx, pacemaker, name, service, found));
        config.services.push(group);
    }
    config.watchers.extend(gate_agent::agents(cx, &times));
    config.watchers.extend(interfaces.iter().map(|interface| link_monitors::resource(interface)));
    Dependencies.add_monitors(cx, pacemaker, config);
}

pub(crate) fn group(cx: &PlanContext<'_>, times: &FenceTimes, name: &ServiceName, service: &Service) -> DesiredGroup {
    let mut meta = BTreeMap::from([("resource-stickiness", stickiness(cx.spec, service).to_string())]);
    if timing::priority_fencing_delay(cx.spec, times).is_some() {
        meta.insert("priority", PRIORITY.to_owned());
    }
    let window = || format!("{}s", timing::restart_window(cx.spec, service, times).as_secs());
    let threshold = match service.recovery {
        Recovery::Relocate => Some(1),
        // Pacemaker counts the failures: the one after the last restart moves the service.
        Recovery::Restart => service.max_restarts.map(|restarts| restarts.saturating_add(1)),
        Recovery::Disable => None,
    };
    if let Some(threshold) = threshold {
        meta.insert("migration-threshold", threshold.to_string());
        meta.insert("failure-timeout", window());
    }
    if let Some(identifier) = database::of(cx, name).and_then(|it| it.identifier(cx, name)) {
        meta.insert(DATABASE, identifier);
    }
    let role = match service.state {
        Some(ServiceState::Started) => Some(Role::Started),
        Some(ServiceState::Stopped) => Some(Role::Stopped),
        Some(ServiceState::Absent) | None => None,
    };
    let mut node_scores = scores(cx.spec, cx.spec.domain_of(service));
    // The heal gate's agent leaves its attribute behind, also on nodes where no lockstep daemon replaces it.
    let without_bricks = cx.spec.nodes.keys().filter(|node| !cx.spec.can_mount(service, node));
    node_scores.extend(without_bricks.map(|node| (node.clone(), Score::Never)));
    DesiredGroup {
        id: name.clone(),
        adopted: false,
        meta,
        initial_role: if service.autostart { Role::Started } else { Role::Stopped },
        role,
        members: resources(cx, times, name, service),
        node_scores,
        gates: BTreeMap::new(),
        relations: service.relations().map(|(relation, other)| (relation, other.clone())).collect(),
        moves_leader: false,
        avoidance: avoidance(cx.spec, service),
        adopted_gateway_rule: None,
        requested: BTreeMap::new(),
    }
}

/// The score of `apartFrom`. It is higher than any priority.
fn avoidance(spec: &Spec, service: &Service) -> i32 {
    let members = spec.domain_of(service).map_or(1, |domain| domain.nodes.len());
    i32::try_from(members).unwrap_or(i32::MAX).saturating_mul(RANK)
}

/// How much a service prefers to stay on its node. Zero if its domain fails back. Otherwise, it is higher than any
/// priority together with `apartFrom`, but lower than the score of a member, so that the service returns from a node
/// outside of its domain. Pacemaker adds up the values of the running resources of the group, and one must be enough.
fn stickiness(spec: &Spec, service: &Service) -> i32 {
    let count = |number: usize| i32::try_from(number).unwrap_or(i32::MAX);
    let needed = avoidance(spec, service).saturating_mul(count(service.apart_from.len() + 1));
    match spec.domain_of(service) {
        None => needed,
        Some(domain) if domain.failback => 0,
        Some(_) => needed.min((MEMBER - 1) / count(service.resources.len().max(1))).max(1),
    }
}

fn scores(spec: &Spec, domain: Option<&FailoverDomain>) -> BTreeMap<NodeName, Score> {
    let Some(domain) = domain else { return BTreeMap::new() };
    let mut ranks: Vec<u32> = domain.nodes.values().copied().collect();
    ranks.sort_unstable();
    ranks.dedup();
    let score = |node: &NodeName| match domain.nodes.get(node) {
        Some(priority) if domain.ordered => {
            let rank = ranks.iter().position(|rank| rank == priority).unwrap_or(0);
            let better_than = i32::try_from(ranks.len() - rank).unwrap_or(0);
            Some(Score::Points(MEMBER.saturating_add(RANK.saturating_mul(better_than))))
        }
        Some(_) => Some(Score::Points(MEMBER)),
        None if domain.restricted => Some(Score::Never),
        None => None,
    };
    spec.nodes.keys().filter_map(|node| Some((node.clone(), score(node)?))).collect()
}

fn resources(cx: &PlanContext<'_>, times: &FenceTimes, name: &ServiceName, service: &Service) -> Vec<Primitive> {
    let primitive = |(id, resource): (String, &Resource)| {
        let (agent, parameters) = agent(cx, name, resource);
        let limits = timing::operations(cx.spec, service, resource, times);
        let operations = operations(service, limits, may_fail_to_stop(cx.spec, service, resource));
        Primitive { id, agent, parameters, meta: BTreeMap::new(), operations }
    };
    pacemaker_ids::members(name, service).into_iter().zip(&service.resources).map(primitive).collect()
}

fn agent(cx: &PlanContext<'_>, service: &ServiceName, resource: &Resource) -> (Agent, BTreeMap<String, String>) {
    let (agent, mut parameters) = resource.settings().agent(cx.spec.storage(), service);
    if let Some(database) = resource.as_database::<dyn DatabaseState>() {
        parameters.extend(database.parameters(cx, service));
    }
    (agent, parameters)
}

/// Whether a failed stop of `resource` must not get its node fenced. The files on a volume in lockstep return errors
/// while its only current replica is away. The stop of that mount ends the program.
fn may_fail_to_stop(spec: &Spec, service: &Service, resource: &Resource) -> bool {
    resource.settings().needs_files_to_stop() && service.volumes(spec).any(|(_, volume)| volume.uses_lockstep())
}

fn operations(service: &Service, limits: Operations, may_fail_to_stop: bool) -> Vec<Operation> {
    // With `recovery: disable`, a service stops where it failed, and does not start on another node.
    let on_fail = (service.recovery == Recovery::Disable).then_some("stop");
    vec![
        Operation { name: "start", interval: None, timeout: limits.start, on_fail },
        Operation { name: "stop", interval: None, timeout: limits.stop, on_fail: may_fail_to_stop.then_some("ignore") },
        Operation { name: "monitor", interval: Some(limits.interval), timeout: limits.monitor, on_fail },
    ]
}

/// Makes a CIB `step` require the packages, files and databases of all fence devices and services, except the
/// `postponed` services.
pub(super) fn add_requirements(cx: &PlanContext<'_>, postponed: &BTreeSet<ServiceName>, step: Step) -> Step {
    let services = cx.spec.present_services().filter(|(name, _)| !postponed.contains(*name));
    let step = services.fold(step, |step, (name, _)| {
        let of_database = database::of(cx, name).into_iter().flat_map(|it| it.requirements(cx, name));
        let of_features = PlanRoles::get().service_requirements.iter().flat_map(|it| it.requirements(cx, name));
        of_database.chain(of_features).fold(step, Step::requires)
    });
    // The heal gate follows from the shape. If only the spec lacks the `replica` of a volume, the volume must keep its
    // gate.
    let volumes = cx.spec.present_services().flat_map(|(_, service)| service.volumes(cx.spec));
    let wrong_shape = volumes.filter(|(name, volume)| volumes::has_wrong_shape(cx, name, volume));
    let step = wrong_shape.fold(step, |step, (name, _)| step.requires(conditions::volume_shaped(name)));
    let mount_points = mounts::mount_points_sealed(cx);
    let agents = agent_installed(cx.spec);
    let trusts_watchdogs_more = Watchdogs.is_shortened(cx);
    let watchdogs = cx.spec.nodes.keys().filter(|_| trusts_watchdogs_more).map(conditions::sbd_ready);
    add_fencing_requirements(cx, mount_points.into_iter().chain(agents).chain(watchdogs).fold(step, Step::requires))
}

/// Makes `step` require fence secrets and packages on all reachable nodes. Unreachable nodes must not block it, because
/// they may need to be fenced.
pub(super) fn add_fencing_requirements(cx: &PlanContext<'_>, step: Step) -> Step {
    fencing_requirements(cx).into_iter().fold(step, Step::requires)
}

pub(super) fn fencing_requirements(cx: &PlanContext<'_>) -> Vec<Condition> {
    let agents = (PlanRoles::get().fence_requirements)(cx);
    agent_secrets::secrets_in_place(cx).into_iter().chain(packages_installed(cx)).chain(agents).collect()
}

/// The conditions that the programs of all resources are installed, on each node that answers. Pacemaker does not
/// start a resource again on a node on which its program was missing.
fn packages_installed(cx: &PlanContext<'_>) -> Vec<Condition> {
    let on_node = |node| {
        let needed = packages::programs_needed(cx.spec, node, cx.node_facts(node).known()?);
        Some(needed.into_iter().map(move |package| conditions::package_installed(node, package)))
    };
    cx.spec.nodes.keys().filter_map(on_node).flatten().collect()
}
