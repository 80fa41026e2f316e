//! What PostgreSQL needs for TLS.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::program::DATABASE_FILE;
use super::report::Purpose;
use super::spec::TlsSpec;
use super::state::ClusterTls;
use super::steps;
use crate::desired::{Resource, Spec};
use crate::features::postgresql::lookups;
use crate::features::postgresql::spec::Postgresql;
use crate::model::{Condition, NodeName, canonical_host};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;

/// PostgreSQL needs no pause for TLS, so it does not wait for GlusterFS.
pub(super) fn is_wanted(cx: &PlanContext<'_>) -> bool {
    cx.spec.tls != Some(TlsSpec::Off) && ClusterTls::observed(cx).is_some()
}

/// The names in the certificate of `node`. `None` if it runs no database.
pub(super) fn names(spec: &Spec, node: &NodeName) -> Option<BTreeSet<String>> {
    let mut here = lookups::all(spec).filter(|(_, service, _)| spec.eligible_nodes(service).contains(&node)).peekable();
    here.peek()?;
    let floating = here.flat_map(|(_, service, _)| &service.resources).filter_map(|resource| match resource {
        Resource::Ip(ip) => Some(ip.address.address.to_string()),
        _ => None,
    });
    let listed = spec.tls.iter().filter_map(|tls| tls.settings()).flat_map(|it| &it.names).map(ToString::to_string);
    Some(floating.chain(listed).chain([node.to_string()]).map(|name| canonical_host(&name)).collect())
}

/// Whether clients may still reach a service at `name`, because a change of its address is not applied yet.
pub(super) fn is_live_address(cx: &PlanContext<'_>, name: &str) -> bool {
    let has_it = |PacemakerState { cib, state, .. }: &PacemakerState| {
        state.resources.iter().filter_map(|it| cib.parameter(&it.id, "ip")).any(|ip| canonical_host(ip) == name)
    };
    is_address(name) && PacemakerState::observed(cx).known().is_none_or(has_it)
}

pub(super) fn is_address(name: &str) -> bool {
    name.parse::<IpAddr>().is_ok()
}

/// Whether a `postgresql.conf` uses the certificate from bricklayer.
pub(crate) fn is_used_by(config: &str) -> bool {
    config.contains(DATABASE_FILE)
}

/// The settings to add to those of the spec. `current` is the `postgresql.conf` on the node.
pub(crate) fn settings(cx: &PlanContext<'_>, database: &Postgresql, current: Option<&str>) -> BTreeMap<String, String> {
    let is_on = is_wanted(cx) || (cx.spec.tls.is_none() && current.is_some_and(is_used_by));
    let files = [("ssl_cert_file", DATABASE_FILE), ("ssl_key_file", DATABASE_FILE)];
    let has_own_files = files.iter().any(|(name, _)| database.sets(name));
    let all = files.into_iter().filter(|_| !has_own_files).chain([("ssl", "on")]);
    all.filter(|(name, _)| is_on && !database.sets(name)).map(|(name, value)| (name.into(), value.into())).collect()
}

/// The file that a server has to read again once it has changed.
pub(crate) fn file(cx: &PlanContext<'_>) -> Option<String> {
    is_wanted(cx).then(|| DATABASE_FILE.to_owned())
}

/// The condition that `node` has its new certificate, if the plan has such a step.
pub(crate) fn awaited_certificate(node: &NodeName, found: &Assessment) -> Option<Condition> {
    Some(steps::issued(Purpose::Database, node)).filter(|issued| found.is_planned(issued))
}
