//! Describes the cluster to `crates/situation`, which derives the first lines of `status`.

use ::situation::{Activity, Picture, Workload};

use crate::desired::{Volume, VolumeState};
use crate::model::{
    BrickStatus, MemberPhase, Problem, ServicePhase, ServiceStatus, Situation, Status, VolumePhase, VolumeStatus,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::stopped::StoppedCluster;

pub(super) fn of(cx: &PlanContext<'_>, status: &Status, problems: Vec<Problem>) -> Situation {
    let mut workloads = workloads(cx, status);
    if StoppedCluster::observed(cx).is_some_and(|it| it.is_whole) {
        let idle = workloads.iter_mut().filter(|it| !matches!(it.activity, Activity::Running(_)));
        idle.for_each(|it| it.activity = Activity::Stopped);
    }
    derive(cx, workloads, problems)
}

/// For nodes on which nothing is known to belong to the spec.
pub(super) fn of_other_nodes(cx: &PlanContext<'_>, problem: Problem) -> Situation {
    let services = cx.spec.present_services().map(|(name, _)| name.to_string());
    let volumes =
        cx.spec.present_volumes().filter(|_| cx.spec.services.is_empty()).map(|(it, _)| format!("volume {it}"));
    let unknown = |name| Workload { name, activity: Activity::Unknown, volumes: Vec::new() };
    derive(cx, services.chain(volumes).map(unknown).collect(), vec![problem])
}

fn derive(cx: &PlanContext<'_>, workloads: Vec<Workload>, problems: Vec<Problem>) -> Situation {
    let arguments = &cx.intent.arguments;
    let (arguments, spec_file) = (arguments.suffix().to_owned(), arguments.editable_file().to_owned());
    ::situation::derive(&Picture { workloads, problems, arguments, spec_file })
}

fn workloads(cx: &PlanContext<'_>, status: &Status) -> Vec<Workload> {
    let is_present = |it: &&ServiceStatus| cx.spec.present_services().any(|(name, _)| *name == it.name);
    let of_service = |service: &ServiceStatus| Workload {
        name: service.name.to_string(),
        activity: service_activity(cx, status, service),
        volumes: cx.spec.services[&service.name].volumes(cx.spec).map(|(name, _)| name.to_string()).collect(),
    };
    let of_volume = |volume: &VolumeStatus| Workload {
        name: format!("volume {}", volume.name),
        activity: volume_activity(status, volume, &cx.spec.volumes[&volume.name]),
        volumes: vec![volume.name.to_string()],
    };
    let services: Vec<_> =
        status.manager.iter().flat_map(|it| &it.services).filter(is_present).map(of_service).collect();
    if services.is_empty() { status.volumes.iter().map(of_volume).collect() } else { services }
}

fn service_activity(cx: &PlanContext<'_>, status: &Status, service: &ServiceStatus) -> Activity {
    match service.state {
        Some(ServicePhase::Stopped | ServicePhase::Stopping) => Activity::Stopped,
        Some(ServicePhase::Frozen) if service.owner.is_none() => Activity::Stopped,
        Some(ServicePhase::Started | ServicePhase::Frozen) => Activity::Running(service.owner.clone()),
        Some(ServicePhase::Starting | ServicePhase::Waiting | ServicePhase::Failed | ServicePhase::NotConfigured) => {
            Activity::Down
        }
        // A node that neither bricklayer nor the other members reach serves no client.
        None if is_on_lost_node(cx, status, service) => Activity::Down,
        None => Activity::Unknown,
    }
}

fn is_on_lost_node(cx: &PlanContext<'_>, status: &Status, service: &ServiceStatus) -> bool {
    let Some(manager) = status.manager.as_ref().filter(|it| !it.rgmanager) else { return false };
    let seen = PacemakerState::observed(cx);
    let node = seen.known().and_then(|pacemaker| super::pacemaker::unreachable_owner(cx, pacemaker, &service.name));
    manager.members.iter().any(|it| Some(&it.name) == node && it.state == Some(MemberPhase::ToBeFenced))
}

fn volume_activity(status: &Status, volume: &VolumeStatus, desired: &Volume) -> Activity {
    let bricks: Vec<&BrickStatus> = status.bricks.iter().filter(|it| it.volume == volume.name).collect();
    let has_enough = |counts: fn(&BrickStatus) -> bool| {
        let needed = desired.client_quorum().unwrap_or(1);
        bricks.chunks(desired.set_size()).all(|set| set.iter().filter(|it| counts(it)).count() >= needed.min(set.len()))
    };
    match volume.state {
        Some(VolumePhase::Started) if has_enough(|it| it.online == Some(true)) => Activity::Running(None),
        Some(VolumePhase::Started) if has_enough(|it| it.online != Some(false)) => Activity::Unknown,
        Some(VolumePhase::Stopped) if desired.state == VolumeState::Stopped => Activity::Stopped,
        Some(_) => Activity::Down,
        None => Activity::Unknown,
    }
}
