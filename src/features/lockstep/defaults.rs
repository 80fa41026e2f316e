//! Which volumes run in lockstep unless the spec says otherwise.

use super::rules::unmet_requirement;
use crate::desired::lockstep::service;
use crate::desired::{Spec, Volume};
use crate::model::VolumeName;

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
        let node = nodes.into_iter().find(|node| !volume.has_brick_on(node))?;
        Some(format!("service {service} may run on {node}, which has no brick; write `lockstep: true` to keep it away"))
    })
}
