//! Secrets of fence devices: which of them the nodes need as files, and which bricklayer itself cannot read.

use super::PlanContext;
use super::pacemaker::PacemakerState;
use crate::desired::{FenceDevice, fence_resource_names};
use crate::model::{Failure, FenceDeviceName, Observed, SecretRef, UnknownReason};
use crate::tools::secret_files;

/// The fence device secrets that every node needs as files, each with its path. Excludes secrets that a pre-existing
/// device already stores in the CIB.
pub(crate) fn in_files<'a>(cx: &PlanContext<'a>) -> Vec<(String, &'a SecretRef)> {
    let pacemaker = (!cx.spec.fence_devices.is_empty()).then(|| PacemakerState::observed(cx));
    let cib = pacemaker.as_ref().and_then(Observed::known).map(|pacemaker| &pacemaker.cib);
    let is_in_cib = |id: &String, option: &str| cib.is_some_and(|cib| cib.parameter(id, option).is_some());
    let mut files = Vec::new();
    for (name, device) in &cx.spec.fence_devices {
        let ids = fence_resource_names::resource_ids(name, device);
        let in_files = device.secrets.iter().filter(|(option, _)| !ids.iter().any(|id| is_in_cib(id, option)));
        files.extend(in_files.map(|(option, secret)| (fence_resource_names::secret_path(name, option), secret)));
    }
    files
}

/// The reason why a secret of a fence device cannot be read, if there is one.
pub(crate) fn unreadable(cx: &PlanContext<'_>, name: &FenceDeviceName, device: &FenceDevice) -> Option<String> {
    let path = |option: &str| fence_resource_names::secret_path(name, option);
    let checks = device.secrets.iter().map(|(option, secret)| secret_files::check(&path(option), secret));
    let answers = checks.flat_map(|check| cx.spec.nodes.keys().map(move |node| cx.query(node, &check)));
    answers.into_iter().find_map(|answer| match answer {
        Observed::Unknown(UnknownReason::NoAnswer(_, Failure::Secret(error))) => Some(error.to_string()),
        _ => None,
    })
}
