//! The certificates of databases.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::report::Purpose;
use super::state::ClusterTls;
use crate::desired::sections::tls::TlsSpec;
use crate::desired::{Resource, Spec};
use crate::model::{NodeName, canonical_host};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

pub(crate) trait DatabaseTls {
    /// Its certificate. The scripts on the nodes need the owner of the file with this purpose.
    fn certificate(&self) -> Purpose;
}

/// The certificates that the databases of the spec need.
pub(super) fn purposes(spec: &Spec) -> BTreeSet<Purpose> {
    spec.databases::<dyn DatabaseTls>().map(|(_, database)| database.certificate()).collect()
}

/// The names in a certificate of `node`. `None` if it runs no such database.
pub(super) fn names(spec: &Spec, purpose: Purpose, node: &NodeName) -> Option<BTreeSet<String>> {
    let mut here = spec.databases_on::<dyn DatabaseTls>(node).filter(|(_, it)| it.certificate() == purpose).peekable();
    here.peek()?;
    let floating = here.flat_map(|(name, _)| &spec.services[name].resources).filter_map(|resource| match resource {
        Resource::Ip(ip) => Some(ip.address.address.to_string()),
        _ => None,
    });
    let listed = spec.tls.iter().filter_map(|tls| tls.settings()).flat_map(|it| &it.names).map(ToString::to_string);
    Some(floating.chain(listed).chain([node.to_string()]).map(|name| canonical_host(&name)).collect())
}

/// A database needs no pause for TLS, so it does not wait for GlusterFS.
pub(crate) fn is_wanted(cx: &PlanContext<'_>) -> bool {
    cx.spec.tls != Some(TlsSpec::Off) && ClusterTls::observed(cx).is_some()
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
