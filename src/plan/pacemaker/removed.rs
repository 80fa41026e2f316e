//! The steps that follow the removal of a service or a resource, which [leaves](crate::tools::pacemaker::Leaving) the CIB
//! only when it has stopped.

use super::context::{POLL, RunningCluster};
use crate::desired::{VolumeState, conditions, subjects};
use crate::model::{Difference, Lane, NodeName, Step, Subject, SubjectKind, SubjectState, Verb, VolumeName};
use crate::plan::planner::Assessment;
use crate::tools::mount;

pub(super) fn delete_stopped(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let RunningCluster { cx, pacemaker } = *cluster;
    let why: Vec<_> = pacemaker.cib.leaving.resources().map(|id| Difference::ended(id, "stopped")).collect();
    if why.is_empty() {
        return;
    }
    let (subject, summary) = (subjects::cib(cx.spec), "delete the removed resources from Pacemaker");
    let step = Step::run(&subject, Verb::Cleanup, summary, cluster.place(), pacemaker.cib.delete_leaving())
        .in_lane(Lane::Cib)
        .requires(conditions::has_dc(cx.spec));
    let step = if pacemaker.is_stopping_removed() {
        step.requires(conditions::removed_stopped(cx.spec)).provisional_if(true)
    } else {
        step
    };
    found.add_step(Step { why, part_of: Some(subject.step_id(Verb::Configure)), ..step });
}

/// Plans the one wait for all steps that need the removed resources stopped, also those of later planners.
pub(super) fn await_stop(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let stopped = conditions::removed_stopped(cluster.cx.spec);
    if !cluster.pacemaker.is_stopping_removed() && !found.steps.iter().any(|step| step.requires.contains(&stopped)) {
        return;
    }
    let subject = subjects::cib(cluster.cx.spec);
    let mut wait = cluster.wait(&subject, Verb::Stop, "Pacemaker to stop the removed resources".to_owned());
    let removed = subject.is(SubjectState::Gone);
    if let Some(first) = found.steps.iter_mut().find(|step| step.id == subject.step_id(Verb::FirstConfigure)) {
        first.provides.push(removed.clone());
        wait = wait.requires(removed);
    }
    found.add_step(wait.provides(stopped));
}

/// Lets a volume be stopped in the run that removes its service.
pub(super) fn await_unmounts(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let cx = cluster.cx;
    for (name, _) in cx.spec.volumes.iter().filter(|(_, volume)| volume.state != VolumeState::Started) {
        for node in cx.spec.nodes.keys() {
            let mounts = cx.query(node, &mount::gluster_mounts());
            let is_volume = |source: &str| source.rsplit([':', '/']).next() == Some(name.as_str());
            for (path, _) in mounts.known().into_iter().flatten().filter(|(_, source)| is_volume(source)) {
                if !found.is_planned(&conditions::unmounted(path, node)) {
                    found.steps.extend(await_unmount(cluster, name, path, node));
                }
            }
        }
    }
}

fn await_unmount(cluster: &RunningCluster<'_>, volume: &VolumeName, path: &str, node: &NodeName) -> Option<Step> {
    let RunningCluster { cx, pacemaker } = *cluster;
    let subject = Subject::on(SubjectKind::MountPoint, path, node);
    let wait = Step::wait(&subject, Verb::Release, format!("Pacemaker to unmount {path} on {node}"), POLL)
        .provides(conditions::unmounted(path, node));
    if let Some((resource, _)) = pacemaker.mount_points_of(volume.as_str()).find(|(_, it)| it == path) {
        let mut members = pacemaker.removed_services(cx.spec).flat_map(|name| pacemaker.state.group(name.as_str()));
        let is_removed = members.any(|member| member.id == resource);
        return is_removed.then(|| wait.requires(conditions::pacemaker_configured(cx.spec)));
    }
    if pacemaker.stopping_resources().any(|resource| resource.on.iter().any(|on| on == node.as_str())) {
        return Some(wait);
    }
    // The mounts may have been listed just before the resource stopped.
    let has_changed = cx.intent.ran.contains(&subjects::cib(cx.spec).step_id(Verb::Configure));
    (has_changed && !cx.intent.stalled.contains(&wait.id)).then(|| wait.remaining(1, "mounts"))
}
