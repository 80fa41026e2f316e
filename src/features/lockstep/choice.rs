//! Decides which volumes a plan treats as running in lockstep. The spec alone cannot tell:
//!
//! - The default applies only once nothing would hold up the switch. Until then, a degraded cluster is repaired and
//!   changed as one without lockstep.
//! - If the switch can lock out unknown clients, or stops the service, it is a new default that waits.
//! - A volume that runs in lockstep stays so for as long as the spec allows it.
//! - A request, such as a drain, switches nothing on or off.

use std::borrow::Cow;

use super::defaults::why_not_by_default;
use super::program::switch::{self, ClientProblem};
use super::program::{self};
use super::rules::unmet_requirement;
use super::state::{MountAgent, awaits_switch, has_unit};
use crate::desired::{Brick, Spec, Volume, lockstep as desired, subjects};
use crate::features::rgmanager::state::Rgmanager;
use crate::model::{Next, NodeName, Observed, Risk, UnknownReason, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gates::takes_services;
use crate::observed::gluster::{GlusterState, is_new_to_bricklayer, looks_unused, was_served};
use crate::observed::omitted::existing_volumes;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::new_default::NewDefault;
use crate::plan::planner::Assessment;
use crate::tools::gluster;
use crate::tools::pacemaker::Cib;

/// Changes `spec`, which is that of `cx` with the objects that it omits.
pub(super) fn choose(cx: &PlanContext<'_>, cib: Option<&Cib>, spec: &mut Cow<'_, Spec>) {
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
            let waits = || !cx.intent.takes_new_defaults() && disruption(cx, cib, name, volume).is_some();
            let is_postponed = volume.lockstep.is_none() && (waits() || obstacle(cx, name, volume).is_some());
            // Most clusters need no further queries if the default is assumed until all answers are there.
            !(is_postponed && cx.is_complete())
        };
        if uses_it != volume.uses_lockstep() {
            changed.push((name.clone(), uses_it));
        }
    }
    for (name, uses_it) in changed {
        let set = |volume: &mut Volume| (volume.lockstep, volume.lockstep_by_default) = (None, uses_it);
        spec.to_mut().volumes.entry(name).and_modify(set);
    }
}

/// The volumes that the spec leaves to the default, and that do not run in lockstep yet. Each is as the default has it.
fn undecided<'a>(cx: &PlanContext<'a>, cib: Option<&Cib>) -> Vec<(&'a VolumeName, Volume)> {
    let pairs = cx.spec.present_volumes().filter(|(_, it)| it.replica == Some(2) && it.lockstep.is_none());
    let suitable = pairs.filter(|(name, it)| why_not_by_default(cx.spec, name, it).is_none());
    let unused = suitable.filter(|(name, _)| !is_in_use(cx, cib, name));
    unused.map(|(name, it)| (name, Volume { lockstep_by_default: true, ..it.clone() })).collect()
}

fn running_pacemaker(cx: &PlanContext<'_>) -> Option<PacemakerState> {
    let has_pair = cx.spec.has_manager() && cx.spec.volumes.values().any(|volume| volume.replica == Some(2));
    has_pair.then(|| PacemakerState::observed(cx).known().cloned())?
}

/// Announces each switch that needs only the permission of the user.
pub(super) fn announce(cx: &PlanContext<'_>, found: &mut Assessment) {
    let pacemaker = running_pacemaker(cx);
    let cib = pacemaker.as_ref().map(|it| &*it.cib);
    for (name, volume) in undecided(cx, cib) {
        let Some(impact) = disruption(cx, cib, name, &volume) else { continue };
        if obstacle(cx, name, &volume).is_none() {
            let (change, keep) = (format!("run volume {name} in lockstep"), keep(name));
            NewDefault { subject: subjects::volume(name), key: "lockstep", change, impact, keep }.announce(cx, found);
        }
    }
}

/// The volumes to which the default does not apply yet, each with the reason and the remedy.
pub(super) fn postponed<'a>(cx: &PlanContext<'a>) -> Vec<(&'a VolumeName, String)> {
    let pacemaker = running_pacemaker(cx);
    let cib = pacemaker.as_ref().map(|it| &*it.cib);
    let reason = |(name, volume): (&'a VolumeName, Volume)| {
        let allow = |_| format!("run {} to turn that on", cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive])));
        let reason = obstacle(cx, name, &volume).or_else(|| disruption(cx, cib, name, &volume).map(allow))?;
        Some((name, format!("{reason}; to accept the risk, {}", keep(name))))
    };
    let without = undecided(cx, cib).into_iter().filter(|(name, _)| !cx.spec.volumes[*name].uses_lockstep());
    // Only Pacemaker and the options of a volume show whether it runs in lockstep.
    let is_known =
        |name| MountAgent::observed(cx, name) != MountAgent::Unknown || existing_volumes(cx).known().is_some();
    without.filter(|(name, _)| is_known(name)).filter_map(reason).collect()
}

fn keep(name: &VolumeName) -> String {
    format!("write `lockstep: false` in volume {name}")
}

/// What users can notice when the volume begins to run in lockstep.
fn disruption(cx: &PlanContext<'_>, cib: Option<&Cib>, name: &VolumeName, volume: &Volume) -> Option<String> {
    let service = desired::service(cx.spec, name)?;
    let stops = (MountAgent::observed(cx, name) == MountAgent::Plain).then(|| format!("service {service} stops once"));
    let others = is_adopted(cx, cib, name, volume)
        .then(|| format!("any client other than service {service} then gets errors while a brick is away"));
    stops.into_iter().chain(others).reduce(|first, second| format!("{first}, and {second}"))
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
fn obstacle(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<String> {
    if Rgmanager::observed(cx).is_some() {
        return Some("rgmanager runs its service".to_owned());
    }
    // Each of these sends queries, so all of them run.
    let (clients, unsupported) = (client_problems(cx, name, volume), unsupported_node(cx, volume));
    // The planner refuses such a node for a new volume.
    let unsupported = unsupported.filter(|_| awaits_switch(cx, name, volume));
    let problems = || clients.iter().filter_map(|(node, answer)| Some((node, answer.known()?)));
    let other_client = problems().find_map(|(node, problems)| {
        problems.first().map(|problem| match problem {
            ClientProblem::OtherMount(path) => format!("{node} also mounts it on {path}"),
            ClientProblem::OtherMachine(address) => format!("it has a client at {address}"),
        })
    });
    let unlisted = clients.iter().find(|(_, answer)| answer.known().is_none() && awaits_switch(cx, name, volume));
    let unlisted = unlisted.map(|(node, _)| format!("{node} can list the clients of the volume"));
    let delay = delay(cx, name, volume).or(unlisted);
    other_client.or(unsupported).or(delay
        .map(|until| format!("{} turns that on once {until}", cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive])))))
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
    cib.zip(service).is_some_and(|(cib, service)| cib.is_adopted(service.as_str()))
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
