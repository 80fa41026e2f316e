//! Finds lists of clients that would not have the effect that they seem to have.

use super::options::{ADDRESSES, NAMES, restricts};
use crate::desired::Spec;
use crate::model::{Finding, Findings, Severity, SpecPath};

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, volume) in spec.present_volumes().filter(|(_, volume)| volume.clients.is_some()) {
        for option in [ADDRESSES, NAMES].into_iter().filter(|option| volume.options.contains_key(*option)) {
            let message = format!("`clients` already sets `{option}`");
            let hint = "remove the option, and add its entries to `clients`";
            findings.error(SpecPath::of(["volumes", name.as_str(), "options", option]), "clients-twice", message, hint);
        }
    }
    if spec.has_tls() {
        let severity = if spec.tls.is_some() { Severity::Error } else { Severity::ErrorIfNew };
        findings.0.extend(conflicts_with_tls(spec).0.into_iter().map(|finding| Finding { severity, ..finding }));
    }
}

/// The lists that admit machines by their address, which does not count with TLS.
pub(crate) fn conflicts_with_tls(spec: &Spec) -> Findings {
    const OR_WITHOUT: &str = "; or write `tls: false` at the top of the spec";
    let mut findings = Findings::default();
    for (name, volume) in spec.present_volumes() {
        let path = SpecPath::of(["volumes"]).at(name);
        if volume.clients.is_none() && restricts(&volume.options, ADDRESSES) && !volume.options.contains_key(NAMES) {
            let message = format!("with TLS, `{ADDRESSES}` alone can lock the nodes out of volume {name}");
            let hint = format!("remove the option, and list the other machines in `clients` of the volume{OR_WITHOUT}");
            findings.error(path.at("options").at(ADDRESSES), "clients-with-tls", message, hint);
        }
        for (index, client) in volume.clients.iter().flatten().enumerate().filter(|(_, client)| client.is_network()) {
            let message = format!("with TLS, the certificate of a client counts, not the network {}", client.as_str());
            let hint = format!("list the name of each client{OR_WITHOUT}");
            findings.error(path.at("clients").at(index), "clients-with-tls", message, hint);
        }
    }
    findings
}
