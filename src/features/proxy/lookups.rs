//! Finds the proxy and the host names of a spec.

use crate::desired::resources::Proxy;
use crate::desired::resources::proxy::Backend;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, Spec};
use crate::model::{HostName, ServiceName, SpecPath};

/// One entry of `https`.
pub(super) struct WebSite<'a> {
    pub(super) service: &'a ServiceName,
    pub(super) name: &'a HostName,
    pub(super) backend: &'a Backend,
}

impl WebSite<'_> {
    pub(super) fn path(&self) -> SpecPath {
        SpecPath::of(["services"]).at(self.service).at("https").at(self.name)
    }
}

pub(super) fn sites(spec: &Spec) -> impl Iterator<Item = WebSite<'_>> {
    let services = spec.present_services();
    services.flat_map(|(service, it)| it.https.iter().map(move |(name, backend)| WebSite { service, name, backend }))
}

/// A valid spec has at most one.
pub(super) fn proxies(spec: &Spec) -> impl Iterator<Item = (ServiceResource<'_>, &Proxy)> {
    all_resources(spec)
        .filter_map(|entry| if let Resource::Proxy(it) = entry.resource { Some((entry, it)) } else { None })
}
