//! Refuses to add a systemd unit that Pacemaker cannot manage. One that the cluster already has gets only a warning.

use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, pacemaker_ids, subjects};
use crate::model::{Cause, Step, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::{PacemakerState, is_new_cluster};

pub(super) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    let check = |ServiceResource { service_name, service, index, resource, .. }| {
        let Resource::Systemd(systemd) = resource else { return None };
        let (because, hint) = systemd.obstacle()?;
        let id = &pacemaker_ids::members(service_name, service)[index];
        let is_new = match PacemakerState::observed(cx).known() {
            Some(pacemaker) => pacemaker.cib.resource(id).and_then(|it| it.get("type")) != Some(systemd.short_name()),
            None => is_new_cluster(cx),
        };
        let (subject, summary) =
            (subjects::service(service_name), format!("add {} to service {service_name}", systemd.unit));
        is_new.then(|| Step::blocked(&subject, Verb::Check, summary, Cause::Refused, because, hint).part(id))
    };
    all_resources(cx.spec).filter_map(check).collect()
}
