//! The unit, the settings and the certificates that the proxy has on each node. `README.md` describes the settings.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::backends;
use super::lookups::sites;
use crate::desired::Spec;
use crate::desired::generated_files::SingleServer;
use crate::desired::resources::Proxy;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::resources::proxy::{CertificateSource, PORTS, PROGRAM};
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Mount, Resource};
use crate::features::tls;
use crate::model::{HostName, HostPattern, MailAddress};
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::launcher;

pub(in crate::features) const FOLDER: &str = "/etc/bricklayer/proxy";
pub(super) const FILE: &str = "/etc/bricklayer/proxy/settings";
pub(super) const UNIT_FILE: &str = "/etc/systemd/system/bricklayer-proxy.service";
const TRUST_FILE: &str = "/etc/bricklayer/proxy/certificates/+acme.pem";
const LETS_ENCRYPT: &str = "https://acme-v02.api.letsencrypt.org/directory";

pub(in crate::features) const INSTALLATION: Installation = Installation {
    purpose: "run the [proxy for HTTPS](https.md)",
    files: &[OwnFile::program(PROGRAM, launcher!("proxy"))],
    units: &["bricklayer-proxy.service"],
    secrets: &[FOLDER],
    ..Installation::NOTHING
};

fn certificate_file(pattern: &HostPattern) -> String {
    format!("{FOLDER}/certificates/{}.pem", pattern.as_str().replace('*', "_"))
}

/// The mount on which the proxy keeps the certificates of ACME.
pub(super) fn storage<'a>(spec: &'a Spec, entry: &ServiceResource<'_>) -> Option<&'a Mount> {
    entry.service.resources[..entry.index].iter().find_map(|resource| match resource {
        Resource::Mount(it) => spec.mounts.get(&it.name),
        _ => None,
    })
}

pub(super) fn files(spec: &Spec, entry: &ServiceResource<'_>, proxy: &Proxy) -> ProgramFiles {
    let certificates = proxy.certificates.iter().filter_map(|(pattern, source)| match source {
        CertificateSource::File(secret) => Some((certificate_file(pattern), secret)),
        CertificateSource::Acme | CertificateSource::Cluster => None,
    });
    let trust = proxy.acme.iter().filter_map(|it| Some((TRUST_FILE.to_owned(), it.trust.as_ref()?)));
    let secrets = certificates.chain(trust).map(|(path, it)| (path, ProgramFile::of_secret(it, OnChange::Reload)));
    generated(secrets.chain([
        (UNIT_FILE.to_owned(), ProgramFile::of_text(include_str!("proxy.service"), OnChange::Nothing)),
        (FILE.to_owned(), ProgramFile::of_text(text(spec, entry, proxy), OnChange::Reload)),
    ]))
}

/// A cluster has only one proxy, so any settings that no service uses are those of a removed one.
pub(in crate::features) fn single_server() -> SingleServer {
    SingleServer {
        is_resource: |it| matches!(it, Resource::Proxy(_)),
        owner: (FILE.to_owned(), String::new()),
        paths: [UNIT_FILE, PROGRAM, FOLDER].map(str::to_owned).into(),
    }
}

pub(super) fn text(spec: &Spec, entry: &ServiceResource<'_>, proxy: &Proxy) -> String {
    let mut lines: Vec<String> = entry.earlier_addresses().map(|it| format!("listen {it}")).collect();
    if let Some(acme) = &proxy.acme {
        lines.extend(storage(spec, entry).map(|it| format!("storage {}/proxy", it.path)));
        let server = acme.server.as_deref().unwrap_or(LETS_ENCRYPT);
        let (email, trust) = (acme.email.as_ref().map_or("-", MailAddress::as_str), acme.trust.as_ref());
        lines.push(format!("acme {server} {email} {}", trust.map_or("-", |_| TRUST_FILE)));
    }
    for site in sites(spec) {
        let scheme = if site.backend.has_tls { "https" } else { "http" };
        let socket = backends::socket(site.service, site.backend);
        lines.push(format!("name {} {scheme}://{socket} {}", site.name, certificate(proxy, site.name)));
    }
    lines.extend(closed_ports(spec, entry));
    lines.into_iter().flat_map(|it| [it, "\n".to_owned()]).collect()
}

fn certificate(proxy: &Proxy, name: &HostName) -> String {
    match (proxy.source_of(name), proxy.entry_for(name)) {
        (CertificateSource::File(_), Some((pattern, _))) => certificate_file(pattern),
        (CertificateSource::Cluster, _) => format!("{}/proxy.pem", tls::program::FOLDER),
        _ => "acme".to_owned(),
    }
}

/// A program of the node may listen on all its addresses. Another service can have the same port on its own address.
fn closed_ports(spec: &Spec, proxy: &ServiceResource<'_>) -> BTreeSet<String> {
    let of_programs = sites(spec).filter(|it| it.backend.container.is_none());
    let lines = of_programs.map(|site| {
        let is_other = |name| name != site.service && name != proxy.service_name;
        let others = spec.present_services().filter(|(name, _)| is_other(*name)).flat_map(|(_, it)| it.addresses());
        let own = proxy.earlier_addresses().filter(|_| PORTS.contains(&site.backend.port));
        let open: BTreeSet<IpAddr> = others.map(|it| it.address).chain(own).collect();
        open.iter().fold(format!("close {}", site.backend.port), |line, address| format!("{line} {address}"))
    });
    lines.collect()
}
