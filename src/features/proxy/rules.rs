//! Finds mistakes in `proxy` and `https`. `backends.rs` finds those in the ports.

use std::collections::BTreeMap;

use hyper::Uri;

use super::backends::{has_open_port, is_program};
use super::lookups::{WebSite, proxies, sites};
use super::settings;
use crate::desired::resources::Proxy;
use crate::desired::resources::proxy::CertificateSource;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Service, Spec, TlsSpec};
use crate::model::{Findings, Relation, ServiceName, SpecPath};

/// The service that a spec without a proxy needs, as a line below `services`.
pub(super) fn new_service(spec: &Spec) -> String {
    let name = ["proxy", "https"].into_iter().find(|it| !spec.services.contains_key(*it)).unwrap_or("front");
    format!("`{name}: {{resources: [{{ip: {{address: ADDRESS/24}}}}, {{proxy: {{}}}}]}}`")
}

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let mut all = proxies(spec);
    let Some((entry, proxy)) = all.next() else {
        if let Some(site) = sites(spec).next() {
            let hint = format!("add this to `services`, with a free address for all names: {}", new_service(spec));
            findings.error(site.path(), "no-proxy", "no service has a `proxy` for this name", hint);
        }
        return;
    };
    for (other, _) in all {
        let message = format!("service {} already has a proxy", entry.service_name);
        findings.error(other.path, "duplicate-unit", message, "remove this one; a proxy serves all names");
    }
    check_proxy(spec, &entry, proxy, findings);
    let mut owners = BTreeMap::new();
    for site in sites(spec) {
        if let Some(other) = owners.insert(site.name, site.service) {
            findings.error(
                site.path(),
                "https-name",
                format!("service {other} has this name too"),
                "choose another name",
            );
        }
        check_certificate(spec, &site, proxy, findings);
    }
    for (name, service) in spec.present_services().filter(|(_, it)| !it.https.is_empty()) {
        if spec.first_leader(name) != spec.first_leader(entry.service_name) {
            let message = format!("a service with `https` runs with the proxy in service {}", entry.service_name);
            let other = service.with.as_ref().map_or(name, |it| spec.first_leader(it));
            let hint = format!("add `with: {}` to service {other}", entry.service_name);
            findings.error(SpecPath::of(["services"]).at(name).at("with"), "dependency-conflict", message, hint);
        } else if has_open_port(service) {
            check_order(spec, &entry, (name, service), findings);
        }
    }
}

fn check_order(spec: &Spec, proxy: &ServiceResource<'_>, service: (&ServiceName, &Service), findings: &mut Findings) {
    let (name, service) = service;
    let has_program = |it: &Resource| is_program(it) || matches!(it, Resource::Compose(_));
    let (at, hint) = if name == proxy.service_name && service.resources[..proxy.index].iter().any(has_program) {
        (proxy.path.clone(), "list `proxy` before the programs of this service".to_owned())
    } else if name != proxy.service_name && !spec.depends(service, &[Relation::After], proxy.service_name) {
        let hint = format!("let service {} run neither `with` nor `after` service {name}", proxy.service_name);
        (SpecPath::of(["services"]).at(name).at("https"), hint)
    } else {
        return;
    };
    // A port that no program can have has its own error.
    if service.resources.iter().any(has_program) {
        let message = format!("the plain port of service {name} would be open until the proxy has started");
        findings.error(at, "proxy-order", message, hint);
    }
}

fn check_proxy(spec: &Spec, entry: &ServiceResource<'_>, proxy: &Proxy, findings: &mut Findings) {
    if entry.earlier_addresses().next().is_none() {
        findings.error(entry.path.clone(), "proxy-address", "the proxy has no address", "list an `ip` before `proxy`");
    }
    for pattern in proxy.certificates.keys() {
        if !sites(spec).any(|site| proxy.entry_for(site.name).is_some_and(|(own, _)| own == pattern)) {
            let hint = "`*` stands for one part of a name; add a name to `https` of a service, or remove this entry";
            let at = entry.path.at("certificates").at(pattern);
            findings.warn(at, "unused-certificate", "no name uses this entry", hint);
        }
    }
    let (Some(acme), at) = (&proxy.acme, entry.path.at("acme")) else { return };
    if settings::storage(spec, entry).is_none() {
        let hint = format!("add `storage: 1GiB` to service {}, or list a `mount` before `proxy`", entry.service_name);
        findings.error(at.clone(), "proxy-storage", "each failover would lose the certificates", hint);
    }
    let is_url =
        |it: Uri| it.scheme_str() == Some("https") && it.authority().is_some_and(|it| !it.as_str().contains('@'));
    if acme.server.as_ref().is_some_and(|it| !it.parse().is_ok_and(is_url) || it.contains(['{', '}'])) {
        let hint = "write the URL of the directory, which begins with `https://`";
        findings.error(at.at("server"), "bad-value", "this is not the URL of an ACME server", hint);
    }
}

fn check_certificate(spec: &Spec, site: &WebSite<'_>, proxy: &Proxy, findings: &mut Findings) {
    let name = site.name;
    let own_file = format!("`certificates: {{{name}: {{file: ./{name}.pem}}}}` for a certificate of your own");
    let (message, hint) = match proxy.source_of(name) {
        CertificateSource::Acme if proxy.acme.is_none() => (
            format!("{name} has no certificate"),
            format!(
                "in `proxy`, write `acme: {{email: YOUR_ADDRESS}}` for Let's Encrypt, `certificates: {{{name}: cluster}}` \
                 for the authority of the cluster, or {own_file}"
            ),
        ),
        CertificateSource::Cluster if spec.tls == Some(TlsSpec::Off) => (
            format!("with `tls: false`, the cluster has no authority that could certify {name}"),
            format!("remove `tls: false`; or in `proxy`, write {own_file}"),
        ),
        CertificateSource::Cluster if !spec.has_tls() && spec.volumes.is_empty() => (
            format!("a cluster without storage has no authority that could certify {name}"),
            format!("add `storage: 1GiB` to service {}; or in `proxy`, write {own_file}", site.service),
        ),
        CertificateSource::Cluster if !spec.has_tls() => (
            format!("the volumes have certificates of your own, so the cluster has no authority for {name}"),
            format!("in `proxy`, write {own_file}"),
        ),
        _ => return,
    };
    findings.error(site.path(), "https-certificate", message, hint);
}
