//! Secrets of agents: which of them the nodes need as files, and which bricklayer itself cannot read.

use std::collections::BTreeMap;

use super::pacemaker::PacemakerState;
use super::{PlanContext, resource_ids};
use crate::desired::FenceDevice;
use crate::desired::agent_secrets::{self, AgentSecret};
use crate::model::{Failure, FenceDeviceName, NodeName, Observed, SecretRef, UnknownReason};
use crate::tools::pacemaker::Cib;
use crate::tools::secrets::{self, SecretFileState};

/// Whether an adopted fence device has its own value for the secret's option, which it keeps.
pub(crate) fn is_in_cib(cib: &Cib, secret: &AgentSecret<'_>) -> bool {
    cib.is_adopted(&secret.resource)
        && cib.parameter(&secret.resource, secret.option).is_some_and(|value| value != secret.pointer)
}

/// The secrets that every node needs as files, by path.
pub(crate) fn in_files<'a>(cx: &PlanContext<'a>) -> BTreeMap<String, &'a SecretRef> {
    let mut secrets = agent_secrets::all(cx.spec);
    if secrets.is_empty() {
        return BTreeMap::new();
    }
    if let Observed::Known(pacemaker) = PacemakerState::observed(cx) {
        secrets.retain(|secret| !is_in_cib(&pacemaker.cib, secret));
    } else {
        // The path has the id of the resource, so a wrong id would overwrite the secret of another resource.
        let unconfirmed = resource_ids::unconfirmed(cx);
        secrets.retain(|secret| !unconfirmed.contains(&secret.resource));
    }
    secrets.into_iter().map(|secret| (secret.path, secret.reference)).collect()
}

/// The paths of the secrets that `node` is known to lack, or to have in another version.
pub(crate) fn outdated_on(cx: &PlanContext<'_>, node: &NodeName) -> Vec<String> {
    let is_outdated = |(path, secret): &(String, &SecretRef)| {
        cx.query(node, &secrets::check(path, secret)).known().is_some_and(|file| *file != SecretFileState::Same)
    };
    in_files(cx).into_iter().filter(is_outdated).map(|(path, _)| path).collect()
}

/// The reason why a secret of a fence device cannot be read, if there is one.
pub(crate) fn unreadable(cx: &PlanContext<'_>, name: &FenceDeviceName, device: &FenceDevice) -> Option<String> {
    let secrets = agent_secrets::of_device(name, device);
    let checks = secrets.iter().map(|secret| secrets::check(&secret.path, secret.reference));
    let mut answers = checks.flat_map(|check| cx.spec.nodes.keys().map(move |node| cx.query(node, &check)));
    answers.find_map(|answer| match answer {
        Observed::Unknown(UnknownReason::NoAnswer(_, Failure::Secret(error))) => Some(error.to_string()),
        _ => None,
    })
}
