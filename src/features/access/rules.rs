//! Finds lists of clients that would not have the effect that they seem to have.

use super::options::{ADDRESSES, NAMES, restricts};
use crate::desired::Spec;
use crate::model::{Findings, SpecPath};

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, volume) in spec.present_volumes() {
        let path = SpecPath::of(["volumes"]).at(name);
        let Some(clients) = &volume.clients else {
            if spec.has_tls() && restricts(&volume.options, ADDRESSES) && !volume.options.contains_key(NAMES) {
                let message = format!("with TLS, `{ADDRESSES}` alone can lock the nodes out of volume {name}");
                let hint = "remove the option, and list the other machines in `clients` of the volume";
                findings.error(path.at("options").at(ADDRESSES), "clients-with-tls", message, hint);
            }
            continue;
        };
        for option in [ADDRESSES, NAMES].into_iter().filter(|option| volume.options.contains_key(*option)) {
            let message = format!("`clients` already sets `{option}`");
            let hint = "remove the option, and add its entries to `clients`";
            findings.error(path.at("options").at(option), "clients-twice", message, hint);
        }
        for (index, client) in clients.iter().enumerate().filter(|(_, client)| client.is_network() && spec.has_tls()) {
            let message = format!("with TLS, the certificate of a client counts, not the network {}", client.as_str());
            let hint = "list the name of each client, or write `\"*\"` for all that have a certificate";
            findings.error(path.at("clients").at(index), "clients-with-tls", message, hint);
        }
    }
}
