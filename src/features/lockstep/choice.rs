//! Decides which volumes a plan treats as running in lockstep. The spec alone cannot tell:
//!
//! - The default applies only to a volume that bricklayer has created, and only once nothing would hold up the switch.
//!   Until then, a degraded cluster is repaired and changed as one without lockstep.
//! - A volume that runs in lockstep stays so for as long as the spec allows it.
//! - A request, such as a drain, switches nothing on or off.

use std::borrow::Cow;
use std::collections::BTreeMap;

use super::program::switch::{self, ClientProblem};
use super::program::{self};
use super::rules::unmet_requirement;
use super::state::{MountAgent, awaits_switch, has_unit};
use crate::desired::{Brick, Spec, Volume, lockstep as desired};
use crate::features::rgmanager::state::Rgmanager;
use crate::model::{Next, NodeName, Observed, UnknownReason, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gates::takes_services;
use crate::observed::gluster::{GlusterState, is_new_to_bricklayer, looks_unused, was_served};
use crate::observed::omitted::existing_volumes;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::gluster;
use crate::tools::pacemaker::Cib;

/// Changes `spec`, which is that of `cx` with the objects that it omits. Returns the volumes to which the default does
/// not apply in this cluster, each with the reason.
pub(super) fn choose(
    cx: &PlanContext<'_>,
    cib: Option<&Cib>,
    spec: &mut Cow<'_, Spec>,
) -> BTreeMap<VolumeName, String> {
    let mut reasons = BTreeMap::new();
    let mut changed = Vec::new();
    let of_services = spec.present_volumes().filter(|(name, _)| desired::service(spec, name).is_some());
    for (name, volume) in of_services {
        let is_request = cx.intent.request.is_some();
        let uses_it = if is_in_use(cx, cib, name) {
            let may_stay = || volume.lockstep.is_none() && unmet_requirement(spec, name, volume).is_none();
            volume.uses_lockstep() || is_request || may_stay()
        } else if !volume.uses_lockstep() || (is_request && awaits_switch(cx, name, volume)) {
            false
        } else {
            let reason = volume.lockstep.is_none().then(|| obstacle(cx, cib, name, volume)).flatten();
            // Most clusters need no further queries if the default is assumed until all answers are there.
            reasons.extend(reason.filter(|_| cx.is_complete()).map(|reason| (name.clone(), reason)));
            !reasons.contains_key(name)
        };
        if uses_it != volume.uses_lockstep() {
            changed.push((name.clone(), uses_it));
        }
    }
    for (name, uses_it) in changed {
        let set = |volume: &mut Volume| (volume.lockstep, volume.lockstep_by_default) = (None, uses_it);
        spec.to_mut().volumes.entry(name).and_modify(set);
    }
    reasons
}

/// Whether the volume runs in lockstep, or has begun to switch.
fn is_in_use(cx: &PlanContext<'_>, cib: Option<&Cib>, name: &VolumeName) -> bool {
    let has_options = || {
        let volumes = existing_volumes(cx);
        volumes.known().and_then(|all| all.get(name.as_str())).is_some_and(|it| program::has_options(&it.options))
    };
    let is_default = cx.spec.volumes.get(name).is_some_and(Volume::uses_lockstep);
    cib.is_some_and(|cib| MountAgent::in_cib(cib, name) == MountAgent::Lockstep)
        || (has_options() && (is_default || has_unit(cx, name)))
}

/// Why the default does not apply to a volume that does not run in lockstep yet.
fn obstacle(cx: &PlanContext<'_>, cib: Option<&Cib>, name: &VolumeName, volume: &Volume) -> Option<String> {
    let shared = |reason| format!("{reason}; if only its service writes to it, write `lockstep: true` in the volume");
    if is_adopted(cx, cib, name, volume) {
        return Some(shared("it was in use before bricklayer set up its service".to_owned()));
    }
    // Each of these sends queries, so all of them run.
    let (clients, unsupported) = (client_problems(cx, name, volume), unsupported_node(cx, volume));
    let problems = || clients.iter().filter_map(|(node, answer)| Some((node, answer.known()?)));
    let other_client = problems().find_map(|(node, problems)| {
        problems.iter().find_map(|problem| match problem {
            ClientProblem::OtherMount(path) => Some(format!("{node} also mounts it on {path}")),
            ClientProblem::OtherMachine(address) => Some(format!("it has a client at {address}")),
            ClientProblem::Disconnected => None,
        })
    });
    let disconnected = problems().find(|(_, problems)| !problems.is_empty());
    let disconnected = disconnected.map(|(node, _)| format!("the client on {node} reaches both bricks"));
    let unlisted = clients.iter().find(|(_, answer)| answer.known().is_none() && awaits_switch(cx, name, volume));
    let unlisted = unlisted.map(|(node, _)| format!("{node} can list the clients of the volume"));
    let delay = delay(cx, name, volume).or(disconnected).or(unlisted);
    other_client
        .map(shared)
        .or(unsupported)
        .or(delay.map(|until| format!("{} turns that on once {until}", cx.suggest(Next::Apply))))
}

/// The spec does not show mounts that it omits, clients on other machines, or that an earlier release has adopted the
/// volume.
fn client_problems<'a>(
    cx: &PlanContext<'a>,
    name: &VolumeName,
    volume: &Volume,
) -> Vec<(&'a NodeName, Observed<Vec<ClientProblem>>)> {
    let Some(mount) = desired::mount(cx.spec, name) else { return Vec::new() };
    let hosts: Vec<&str> = desired::nodes(volume).map(|node| cx.spec.storage_of(node)).collect();
    let query = switch::client_problems(name.as_str(), mount.volume_path().as_str(), &hosts);
    cx.spec.nodes.keys().map(|node| (node, cx.query(node, &query))).collect()
}

/// Such a volume can have clients that the spec does not know.
fn is_adopted(cx: &PlanContext<'_>, cib: Option<&Cib>, name: &VolumeName, volume: &Volume) -> bool {
    let gluster = GlusterState::observed(cx);
    let there = gluster.volume(name);
    let service = desired::service(cx.spec, name);
    Rgmanager::observed(cx).is_some()
        || cib.zip(service).is_some_and(|(cib, service)| cib.is_adopted(service.as_str()))
        || there.is_some_and(|there| there.options.contains_key(gluster::ADOPTED))
        || is_new_to_bricklayer(&gluster, name, volume)
}

/// What a node of the volume lacks for the daemon, or why it could not be checked. A node that is away holds up the
/// daemon's own steps.
pub(crate) fn unsupported_node(cx: &PlanContext<'_>, volume: &Volume) -> Option<String> {
    let query = switch::missing_support();
    let answers: Vec<_> = desired::nodes(volume).map(|node| (node, cx.query(node, &query))).collect();
    answers.iter().find_map(|(node, answer)| match answer {
        Observed::Known(lack) => Some(format!("{node} lacks {}", lack.as_deref()?)),
        Observed::Unknown(why @ UnknownReason::Unreadable(..)) => {
            Some(format!("its kernel could not be checked: {why}"))
        }
        Observed::Unknown(_) | Observed::Pending(_) => None,
    })
}

/// What a volume that has data waits for.
fn delay(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<String> {
    let gluster = GlusterState::observed(cx);
    let is_new =
        (gluster.volumes.known().is_some() && !was_served(&gluster, name, volume)) || looks_unused(&gluster, volume);
    let agent = MountAgent::observed(cx, name);
    if agent == MountAgent::Missing || (agent == MountAgent::Unknown && is_new) {
        return None;
    }
    let Observed::Known(pacemaker) = PacemakerState::observed(cx) else { return Some("Pacemaker runs".to_owned()) };
    let is_away = |node: &&NodeName| !cx.answers(node) || !takes_services(&pacemaker, node);
    if let Some(node) = cx.spec.nodes.keys().find(is_away) {
        return Some(format!("{node} can run services"));
    }
    let service = desired::service(cx.spec, name)?;
    if pacemaker.state.maintenance || pacemaker.cib.is_frozen(service.as_str()) {
        return Some(format!("Pacemaker manages service {service}"));
    }
    let is_healed = |brick: &Brick| {
        let dir = gluster.brick_dir(&brick.node, brick.path.as_str()).filter(|_| gluster.has_brick(name, brick));
        dir.is_some_and(|dir| dir.process.is_some() && dir.pending == Some(0))
    };
    (!volume.bricks.iter().all(is_healed)).then(|| "the volume is healed".to_owned())
}
