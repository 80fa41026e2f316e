//! Plans when to add the heal gate constraints that keep services off stale replicas, and the waits for gates to open.

use std::collections::BTreeMap;

use super::context::{POLL, RunningCluster};
use crate::desired::roles::Lockstep;
use crate::desired::{Service, conditions, heal_gates, subjects};
use crate::model::{Gate, GateStrength, NodeName, ServiceName, Step, Subject, SubjectKind, Verb, VolumeName};
use crate::observed::PlanContext;
use crate::observed::closed_gate::ClosedGate;
use crate::observed::gates::{has_rule, missing_nodes, takes_services, volume_with_closed_gate};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::LockstepState;
use crate::plan::planner::Assessment;
use crate::plan::safety::Rule;
use crate::tools::heal_gate::attribute;

/// The heal gate constraints to configure for a service. A new constraint would stop a service that runs where the gate
/// is still closed, so it is left out and a step waits for the gate to open.
pub(super) fn rules(
    cx: &PlanContext<'_>,
    pacemaker: Option<&PacemakerState>,
    name: &ServiceName,
    service: &Service,
    found: &mut Assessment,
) -> BTreeMap<String, Gate> {
    let mut gates = heal_gates::of_service(cx.spec, service);
    let Some(pacemaker) = pacemaker else { return gates };
    let owners: Vec<&String> = pacemaker.state.group(name.as_str()).flat_map(|member| &member.on).collect();
    gates.retain(|attribute, gate| {
        let watcher = gate.watcher.as_deref().unwrap_or("the lockstep daemon");
        let has_rule = has_rule(pacemaker, name, attribute);
        let closed = owners.iter().find(|owner| !pacemaker.cib.is_open(owner, attribute));
        let (false, true, Some(owner)) = (has_rule, gate.force == GateStrength::Strict, closed) else { return true };
        let summary = format!("{watcher} to report its state on {owner}, where service {name} runs");
        let wait = Step::wait(&subjects::service(name), Verb::Gate, summary, POLL).polling(pacemaker.cib_query());
        found.add_step(wait.requires(conditions::pacemaker_configured(cx.spec)));
        false
    });
    gates
}

/// The heal gate of a volume on a node.
pub(crate) fn subject(volume: &VolumeName, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Gate, volume, node)
}

/// Adds a wait for each closed heal gate that will open once its replica is healed. Until then, the service cannot fail
/// over to that node.
pub(crate) fn wait_for_opening(cluster: &RunningCluster<'_>, only_on: Option<&NodeName>, found: &mut Assessment) {
    let spec = cluster.cx.spec;
    for (name, service) in &spec.services {
        for node in spec.eligible_nodes(service).into_iter().filter(|node| only_on.is_none_or(|it| it == *node)) {
            let volume = volume_with_closed_gate(cluster.pacemaker, spec, service, node.as_str());
            let wait = volume.and_then(|volume| wait_for_gate(cluster, (name, volume), node, found));
            found.steps.extend(wait);
        }
    }
}

/// The step that waits for a volume's heal gate to open on `node`. `None` if it cannot open by itself: its constraint
/// is not configured yet, the node cannot run services, or another node with a brick is missing.
pub(crate) fn wait_for_gate(
    cluster: &RunningCluster<'_>,
    (service, volume): (&ServiceName, &VolumeName),
    node: &NodeName,
    found: &Assessment,
) -> Option<Step> {
    let pacemaker = cluster.pacemaker;
    let opens = has_rule(pacemaker, service, &attribute(volume.as_str()))
        && takes_services(pacemaker, node)
        && cluster.cx.spec.can_mount(&cluster.cx.spec.services[service], node)
        && missing_nodes(pacemaker, cluster.cx.spec, volume).is_empty();
    let summary = format!("the replica of volume {volume} on {node} to be up to date");
    let wait = Step::wait(&subject(volume, node), Verb::Open, summary, POLL);
    let resync = Lockstep.running_resync(cluster.cx, volume.as_str());
    let wait = wait.polling(pacemaker.cib_query()).during(resync);
    // While the heal is blocked, directly or by another step, the gate does not open.
    let healed = conditions::volume_healed(volume);
    opens.then(|| if found.is_planned(&healed) { wait.requires(healed) } else { wait })
}

/// The step that waits for a service kept from starting by a closed heal gate. It is blocked if the user has to bring
/// back a node with a replica.
pub(super) fn wait_for_service(name: &ServiceName, ClosedGate { because, hint, .. }: ClosedGate) -> Step {
    let subject = subjects::service(name);
    match hint.and_then(|hint| Rule::ClosedGate.block(&because, hint)) {
        Some(blocked) => blocked.step(&subject, Verb::Start, format!("start service {name}")),
        None => Step::wait(&subject, Verb::Start, format!("service {name} to start: {because}"), POLL),
    }
}
