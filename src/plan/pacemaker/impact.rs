//! Determines how a change of the configuration affects running services, and how risky it is, from Pacemaker's dry
//! run.

use std::collections::{BTreeMap, BTreeSet};

use super::context::RunningCluster;
use crate::desired::{ServiceState, pacemaker_ids};
use crate::model::{NodeName, Request, Risk, Sentence, ServiceName};
use crate::tools::pacemaker::{self, ActionKind, PredictedAction};
use crate::tools::xml::Element;

/// The risk of applying `candidate`, and a sentence for each service, resource or node that the simulated actions
/// affect.
pub(super) fn predict(
    cluster: &RunningCluster<'_>,
    candidate: &Element,
    actions: &[PredictedAction],
) -> (Risk, Vec<Sentence>) {
    let now = pacemaker::owned_resources(&cluster.pacemaker.cib.configuration);
    let then = pacemaker::owned_resources(candidate);
    let ours: BTreeSet<&str> = now.union(&then).copied().collect();
    let mut by_service: BTreeMap<&ServiceName, Vec<&PredictedAction>> = BTreeMap::new();
    let mut risk = Risk::Safe;
    let mut impact = Vec::new();
    // This also counts for a service that does not run: it would lack the resource when it starts again.
    let mut removed: BTreeSet<&str> = BTreeSet::new();
    for resource in now.difference(&then) {
        if let Some(service) = service_of(cluster, resource).filter(|service| then.contains(service.as_str())) {
            risk = Risk::Disruptive;
            impact.push(Sentence::about(service).words(format!("loses its resource {resource}")));
            removed.insert(resource);
        }
    }
    for service in cluster.cx.spec.services.keys().filter(|service| now.contains(service.as_str())) {
        if let Some(last) = loses_failover(cluster, candidate, service) {
            risk = Risk::Disruptive;
            impact.push(Sentence::about(service).words(format!("can no longer fail over: it may run only on {last}")));
        }
    }
    for action in actions.iter().filter(|action| !removed.contains(action.object.as_str())) {
        match service_of(cluster, &action.object) {
            Some(service) if action.verb != ActionKind::Fence => by_service.entry(service).or_default().push(action),
            _ => {
                if let Some(sentence) = without_service(&ours, action) {
                    risk = risk.max(sentence.0);
                    impact.push(sentence.1.into());
                }
            }
        }
    }
    for (service, actions) in by_service {
        let (this, sentence) = of_service(cluster, service, &actions);
        risk = risk.max(this);
        impact.push(sentence);
    }
    (risk, impact)
}

/// The only node left to run `service`, if the `candidate` CIB configuration takes away its ability to fail over.
fn loses_failover<'a>(
    cluster: &'a RunningCluster<'_>,
    candidate: &Element,
    service: &ServiceName,
) -> Option<&'a NodeName> {
    let allowed = |configuration: &Element| -> Vec<&'a NodeName> {
        let excluded = pacemaker::excluded(configuration, service.as_str());
        cluster.cx.spec.nodes.keys().filter(|node| !excluded.contains(node.as_str())).collect()
    };
    let (now, then) = (allowed(&cluster.pacemaker.cib.configuration), allowed(candidate));
    then.first().copied().filter(|_| then.len() == 1 && now.len() > 1)
}

/// The service that owns the Pacemaker resource `resource`, in the running cluster or in the spec.
fn service_of<'a>(cluster: &'a RunningCluster<'_>, resource: &str) -> Option<&'a ServiceName> {
    let owned = |name: &&ServiceName| {
        let now = cluster.pacemaker.state.group(name.as_str()).any(|member| member.id == resource);
        now || pacemaker_ids::members(name, &cluster.cx.spec.services[*name]).iter().any(|id| id == resource)
    };
    cluster.cx.spec.services.keys().find(owned)
}

/// The risk and description of a simulated action that belongs to no service, such as fencing. `None` for bricklayer's
/// own fence devices and monitors.
fn without_service(
    ours: &BTreeSet<&str>,
    PredictedAction { verb, object, node, to }: &PredictedAction,
) -> Option<(Risk, String)> {
    let on = node.as_deref().unwrap_or("a node");
    let sentence = match verb {
        ActionKind::Fence => return Some((Risk::Disruptive, format!("{object} is fenced"))),
        // No user notices where fence devices and monitors run.
        _ if ours.contains(instance_of(object)) => return None,
        ActionKind::Start => return Some((Risk::Safe, format!("{object} starts on {on}"))),
        ActionKind::Stop => format!("{object} stops on {on}"),
        ActionKind::Restart => format!("{object} is restarted on {on}"),
        ActionKind::Move => format!("{object} moves from {on} to {}", to.as_deref().unwrap_or("another node")),
    };
    Some((Risk::Disruptive, sentence))
}

/// Strips the instance number from a clone instance ID: `NAME:NUMBER` becomes `NAME`.
fn instance_of(object: &str) -> &str {
    object.rsplit_once(':').map_or(object, |(name, _)| name)
}

/// Summarizes Pacemaker's simulated actions on one service as a risk and one sentence.
fn of_service(cluster: &RunningCluster<'_>, service: &ServiceName, actions: &[&PredictedAction]) -> (Risk, Sentence) {
    let first = |verb: ActionKind| actions.iter().find(|action| action.verb == verb);
    let on = |action: &PredictedAction| action.node.clone().unwrap_or_else(|| "a node".to_owned());
    if let Some(moved) = first(ActionKind::Move) {
        let to = moved.to.clone().unwrap_or_else(|| "another node".to_owned());
        let risk = if is_move_requested(cluster, service) { Risk::Safe } else { Risk::Disruptive };
        return (risk, Sentence::about(service).words(format!("moves from {} to {to}", on(moved))));
    }
    if let Some(stopped) = first(ActionKind::Stop) {
        let risk = if is_stop_requested(cluster, service) { Risk::Safe } else { Risk::Disruptive };
        return (risk, Sentence::about(service).words(format!("stops on {}", on(stopped))));
    }
    if let Some(restarted) = first(ActionKind::Restart) {
        return (Risk::Disruptive, Sentence::about(service).words(format!("is interrupted on {}", on(restarted))));
    }
    match first(ActionKind::Start) {
        Some(started) => (Risk::Safe, Sentence::about(service).words(format!("starts on {}", on(started)))),
        None => (Risk::Safe, Sentence::about(service).words("keeps running")),
    }
}

/// Whether a move of `service` is intended: the user relocates it, or its ordered failover domain has failback.
fn is_move_requested(cluster: &RunningCluster<'_>, service: &ServiceName) -> bool {
    let is_requested = matches!(&cluster.cx.intent.request, Some(Request::Relocate(name, _)) if name == service);
    let desired = cluster.cx.spec.services.get(service);
    let domain = desired.and_then(|service| cluster.cx.spec.domain_of(service));
    is_requested || domain.is_some_and(|domain| domain.failback && domain.ordered)
}

fn is_stop_requested(cluster: &RunningCluster<'_>, service: &ServiceName) -> bool {
    let is_requested = matches!(&cluster.cx.intent.request, Some(Request::Disable(name)) if name == service);
    let state = cluster.cx.spec.services.get(service).and_then(|service| service.state);
    is_requested || state == Some(ServiceState::Stopped)
}
