//! What keeps the containers of a service from working on the node that runs it.

use std::collections::BTreeSet;

use super::firewall::closed;
use super::{Containers, mappings, sources};
use crate::desired::rules::services::ServiceResource;
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::report::roles::Problems;

impl Problems for Containers {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let of_resource = |entry: ServiceResource<'_>| {
            let node = PacemakerState::observed(cx).known()?.node_running(cx.spec, &entry.id())?;
            let sources = sources::provided(cx.spec, &entry).into_iter();
            let missing = sources.filter_map(|it| it.fault_on(cx, node));
            let mut all = closed(cx, entry.service_name, node);
            all.extend(missing.map(|(message, hint)| format!("{message}: {hint}")));
            Some(all)
        };
        mappings::with_containers(cx.spec)
            .filter_map(of_resource)
            .flatten()
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect()
    }
}
