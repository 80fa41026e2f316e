//! The observed state of heal gates, which keep a service from starting on a node whose replica may be stale.

use super::PlanContext;
use super::closed_gate::ClosedGate;
use super::pacemaker::PacemakerState;
use crate::desired::roles::Lockstep;
use crate::desired::{Service, Spec, heal_gates};
use crate::model::{Next, NodeName, ServiceName, VolumeName};
use crate::observed::roles::LockstepState;
use crate::tools::heal_gate::attribute;
use crate::tools::pacemaker::{self, MemberState};

/// Whether the CIB has the location constraint that ties service `name` to the heal gate's node `attribute`.
pub(crate) fn has_rule(pacemaker: &PacemakerState, name: &ServiceName, attribute: &str) -> bool {
    pacemaker.cib.has_constraint(&pacemaker::gate_id(name.as_str(), attribute))
}

/// Whether `node` is a member that can run services now.
pub(crate) fn takes_services(pacemaker: &PacemakerState, node: &NodeName) -> bool {
    pacemaker.state.member(node.as_str()).is_some_and(MemberState::takes_services)
}

/// The nodes with bricks of a volume that cannot run services now.
pub(crate) fn missing_nodes<'a>(pacemaker: &PacemakerState, spec: &'a Spec, volume: &VolumeName) -> Vec<&'a NodeName> {
    let bricks = spec.volumes.get(volume).map_or(&[][..], |volume| &volume.bricks);
    let has_bricks = |node: &&NodeName| bricks.iter().any(|brick| brick.node == **node);
    spec.nodes.keys().filter(has_bricks).filter(|node| !takes_services(pacemaker, node)).collect()
}

/// The volume whose heal gate keeps the service from starting on `node`, if there is one.
pub(crate) fn volume_with_closed_gate<'a>(
    pacemaker: &PacemakerState,
    spec: &'a Spec,
    service: &'a Service,
    node: &str,
) -> Option<&'a VolumeName> {
    let closed = |name: &&VolumeName| !pacemaker.cib.is_open(node, &attribute(name.as_str()));
    heal_gates::strict_volumes(spec, service).map(|(name, _)| name).find(closed)
}

/// Why a stopped service cannot start, if a heal gate is closed on all its available nodes. Ignores gates whose
/// location constraint is not in the CIB yet.
pub(crate) fn why_closed(cx: &PlanContext<'_>, pacemaker: &PacemakerState, name: &ServiceName) -> Option<ClosedGate> {
    let spec = cx.spec;
    let service = spec.services.get(name)?;
    let can_run = |node: &&NodeName| takes_services(pacemaker, node);
    let serving: Vec<&NodeName> = spec.eligible_nodes(service).into_iter().filter(can_run).collect();
    let has_rule = |volume: &&VolumeName| has_rule(pacemaker, name, &attribute(volume.as_str()));
    let closed = serving.iter().filter_map(|node| volume_with_closed_gate(pacemaker, spec, service, node.as_str()));
    let closed: Vec<&VolumeName> = closed.filter(has_rule).collect();
    let volume = closed.first().filter(|_| closed.len() == serving.len())?;
    if Lockstep.has_agent(&pacemaker.cib, volume) {
        return Some(Lockstep.closed_gate(cx, pacemaker, name, volume));
    }
    let missing = list(missing_nodes(pacemaker, spec, volume).into_iter());
    let candidates = list(serving.iter().copied());
    let quorum = spec.volumes[*volume].client_quorum().is_some();
    let because = match (quorum, missing.is_empty()) {
        (true, _) => format!("too few bricks of volume {volume} are reachable from {candidates}"),
        (false, true) => format!("volume {volume} is not healed on {candidates}"),
        (false, false) => {
            format!("the replica of volume {volume} on {candidates} may be stale, and {missing} is not available")
        }
    };
    let are_silent = missing_nodes(pacemaker, spec, volume).iter().all(|node| !cx.answers(node));
    let can_recover = !quorum && are_silent && serving.len() == 1;
    let hint = (!missing.is_empty()).then(|| {
        let lost = if quorum {
            String::new()
        } else {
            let next = match serving[..] {
                _ if can_recover => Next::RecoverCluster,
                [only] => Next::Recover(name.as_str(), only.as_str()),
                _ => Next::Recover(name.as_str(), "NODE"),
            };
            format!("; if it is lost for good, run {}", cx.suggest(next))
        };
        format!("bring {missing} back: the service starts once a replica is up to date{lost}")
    });
    let awaited = missing_nodes(pacemaker, spec, volume).into_iter().next().filter(|_| can_recover).cloned();
    Some(ClosedGate { because, hint, awaited })
}

pub(crate) fn list<'a>(nodes: impl Iterator<Item = &'a NodeName>) -> String {
    nodes.map(NodeName::as_str).collect::<Vec<_>>().join(", ")
}
