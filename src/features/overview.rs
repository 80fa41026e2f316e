//! Collects the addresses, the storage and the backups of each service, for the first screen of the status page.

use std::net::{IpAddr, SocketAddr};

use super::backups::Job;
use super::controls::program::page_url;
use crate::desired::resources::ports::PortMapping;
use crate::desired::{Mount, Resource, Service};
use crate::model::{Endpoint, Overview, ServiceName, ServiceOutline, Status, StorageOutline};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;
use crate::report::roles::StatusPart;

pub(super) struct Overviews;

impl StatusPart for Overviews {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, _: &mut ProblemList) {
        let spec = cx.spec;
        let jobs: Vec<Job<'_>> = Job::all(spec).collect();
        let outline = |name: &ServiceName, service: &Service| {
            let has_files = |job: &Job<'_>| service.volumes(spec).any(|(volume, _)| *volume == job.mount.volume);
            let protects = |job: &&Job<'_>| match job.database {
                Some(_) => job.service.is_some_and(|(own, _)| own == name),
                None => has_files(job),
            };
            ServiceOutline {
                endpoints: endpoints(service),
                storage: service.mounts(&spec.mounts).map(|(_, mount)| storage(mount)).collect(),
                backups: jobs.iter().filter(protects).map(|job| job.name.clone()).collect(),
            }
        };
        status.overview = Overview {
            services: spec.present_services().map(|(name, it)| (name.clone(), outline(name, it))).collect(),
            pages: spec.nodes.keys().filter_map(|node| Some((node.clone(), page_url(spec, node)?))).collect(),
            clock_lead: clock_lead(cx),
        };
    }
}

fn storage(mount: &Mount) -> StorageOutline {
    StorageOutline { volume: mount.volume.clone(), has_image: mount.uses_image(), has_snapshots: mount.has_snapshots() }
}

#[expect(clippy::cast_possible_truncation, reason = "an age needs only whole seconds")]
fn clock_lead(cx: &PlanContext<'_>) -> Option<i64> {
    let lead =
        |node| Some((cx.node_facts(node).known()?.clock as i64).saturating_sub(cx.node_facts_at(node)?.as_second()));
    cx.spec.nodes.keys().filter_map(lead).max()
}

/// Its host names, and what its programs offer at its first address. If there is nothing, its bare addresses.
fn endpoints(service: &Service) -> Vec<Endpoint> {
    let address = service.addresses().next().map(|it| it.address);
    let names = service.https.keys().map(|host| Endpoint::Link(format!("https://{host}")));
    let mut all: Vec<Endpoint> = names.chain(service.resources.iter().flat_map(|it| offers(it, address))).collect();
    if all.is_empty() {
        all.extend(service.addresses().map(|it| Endpoint::Text(it.address.to_string())));
    }
    all
}

fn offers(resource: &Resource, address: Option<IpAddr>) -> Vec<Endpoint> {
    match (resource, address) {
        (Resource::Compose(compose), _) => {
            let lines = compose.application.0.containers.values().flat_map(|it| &it.ports);
            lines.filter_map(|(_, line)| published(PortMapping::parse(line)?, address)).collect()
        }
        (Resource::Samba(samba), Some(address)) => {
            // A path of Windows cannot have a colon.
            let literal = || format!("{}.ipv6-literal.net", address.to_string().replace(':', "-"));
            let host = if address.is_ipv6() { literal() } else { address.to_string() };
            samba.shares.keys().map(|share| Endpoint::Text(format!(r"\\{host}\{share}"))).collect()
        }
        (Resource::Nfs(nfs), Some(address)) => {
            let host = if address.is_ipv6() { format!("[{address}]") } else { address.to_string() };
            nfs.exports.keys().map(|export| Endpoint::Text(format!("{host}:/{export}"))).collect()
        }
        // The proxy answers only for the host names of the services.
        (Resource::Proxy(_), _) | (_, None) => Vec::new(),
        (other, Some(address)) => {
            let socket = other.settings().port().map(|port| SocketAddr::new(address, port));
            socket.map(|it| Endpoint::Text(it.to_string())).into_iter().collect()
        }
    }
}

/// The spec does not name the protocol of a port, so only the usual ports of web servers become links.
fn published(mapping: PortMapping, own: Option<IpAddr>) -> Option<Endpoint> {
    let address = mapping.address.filter(|it| !it.is_unspecified()).or(own);
    let socket = SocketAddr::new(address.filter(|it| !it.is_loopback() && !mapping.is_udp)?, mapping.outside);
    Some(match (mapping.outside, mapping.inside) {
        (443, _) | (_, 443) => Endpoint::Link(format!("https://{socket}")),
        (80 | 8080, _) | (_, 80 | 8080) => Endpoint::Link(format!("http://{socket}")),
        _ => Endpoint::Text(socket.to_string()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_ports_that_other_machines_reach_are_endpoints() {
        let of = |line| published(PortMapping::parse(line).unwrap(), "192.168.7.83".parse().ok());
        assert_eq!(of("8000:80"), Some(Endpoint::Link("http://192.168.7.83:8000".into())));
        assert_eq!(of("0.0.0.0:8443:443"), Some(Endpoint::Link("https://192.168.7.83:8443".into())));
        assert_eq!(of("[fd00::1]:2222:22"), Some(Endpoint::Text("[fd00::1]:2222".into())));
        assert_eq!([of("127.0.0.1:80:80"), of("53:53/udp")], [None, None]);
    }

    #[test]
    fn a_service_is_reached_by_its_host_names_its_shares_or_else_its_address() {
        let of = |text: &str| endpoints(&serde_json::from_str(text).unwrap());
        let ip = r#"{"ip": {"address": "fd00::7/64"}}"#;
        assert_eq!(of(&format!(r#"{{"resources": [{ip}]}}"#)), [Endpoint::Text("fd00::7".into())]);
        let nfs = r#"{"nfs": {"exports": {"home": {"path": "/srv/home"}}}}"#;
        assert_eq!(
            of(&format!(r#"{{"https": {{"wiki.lan": "80"}}, "resources": [{nfs}, {ip}]}}"#)),
            [Endpoint::Link("https://wiki.lan".into()), Endpoint::Text("[fd00::7]:/home".into())]
        );
    }
}
