//! Which volumes run in lockstep unless the spec says otherwise.

use super::rules::unmet_requirement;
use crate::desired::lockstep::service;
use crate::desired::{MountState, Spec, Volume};
use crate::model::{Findings, SpecPath, VolumeName};

/// Turns lockstep on for each volume that does not say whether to use it, and for which nothing in the spec speaks
/// against it. The spec must be valid, and then stays valid.
pub fn set_defaults(spec: &mut Spec) {
    let undecided = spec.present_volumes().filter(|(_, volume)| volume.lockstep.is_none() && volume.replica == Some(2));
    let suitable = undecided.filter(|(name, volume)| why_not_by_default(spec, name, volume).is_none());
    for name in suitable.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
        spec.volumes.entry(name).and_modify(|volume| volume.lockstep_by_default = true);
    }
}

/// What in the spec keeps a volume from running in lockstep by default.
pub(crate) fn why_not_by_default(spec: &Spec, name: &VolumeName, volume: &Volume) -> Option<String> {
    unmet_requirement(spec, name, volume).or_else(|| {
        let service = service(spec, name)?;
        let nodes = spec.eligible_nodes(&spec.services[service]);
        let (near, far): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|node| volume.has_brick_on(node));
        let [only] = near[..] else { return None };
        far.first().map(|_| format!("lockstep would keep service {service} on {only}, its only node with a brick"))
    })
}

/// Two replicas run in lockstep, or the spec says that they do not.
pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let has_removals = !spec.absent.mounts.is_empty() || spec.present_services().count() < spec.services.len();
    let undecided = spec.present_volumes().filter(|(_, it)| it.replica == Some(2) && it.disperse.is_none());
    for (name, volume) in undecided.filter(|(_, it)| it.lockstep.is_none() && !it.lockstep_by_default) {
        let mounts: Vec<_> = spec.mounts.values().filter(|mount| mount.volume == *name).collect();
        // The volume of a removed service only keeps its data, and an image has a rule of its own.
        let is_retired = mounts.iter().all(|it| it.state == MountState::Absent) && (!mounts.is_empty() || has_removals);
        if is_retired || mounts.iter().any(|mount| mount.image.is_some()) {
            continue;
        }
        let Some(reason) = why_not_by_default(spec, name, volume) else { continue };
        let message = format!("the two replicas of volume {name} can lose writes in a split-brain, because {reason}");
        let hint = "change that, or add an arbiter with `replica: 3` and `arbiter: 1`; to accept the risk, write \
                    `lockstep: false` in the volume";
        findings.error_if_new(SpecPath::of(["volumes"]).at(name).at("replica"), "replica-2", message, hint);
    }
}
