//! Finds mistakes in the resource `nfs`.

use std::collections::BTreeMap;

use super::config::export_id;
use crate::desired::resources::nfs::{Nfs, NfsExport};
use crate::desired::rules::services::ServiceResource;
use crate::model::{Findings, SpecPath};

pub(super) fn check(entry: &ServiceResource<'_>, nfs: &Nfs, findings: &mut Findings) {
    if let Some(address) = entry.earlier_addresses().next() {
        let message = format!("while the server stops, its clients at {address} would get errors");
        findings.error(entry.path.clone(), "nfs-order", message, "list `ip` after `nfs`");
    }
    let at = entry.path.at("exports");
    if nfs.exports.is_empty() {
        let hint = "add one: `NAME: {path: PATH, write: [NETWORK]}`";
        findings.error(at.clone(), "bad-value", "the server has no exports", hint);
    }
    let mut ids = BTreeMap::new();
    for (name, export) in &nfs.exports {
        if let Some(other) = ids.insert(export_id(name), name) {
            let message = format!("`{name}` and `{other}` would get the same id");
            findings.error(at.at(name), "share-name", message, "give the new one another name");
        }
        check_clients(export, &at.at(name), findings);
    }
}

fn check_clients(export: &NfsExport, at: &SpecPath, findings: &mut Findings) {
    let lists = [("read", &export.read), ("write", &export.write), ("root", &export.root)];
    if lists.iter().all(|(_, clients)| clients.is_empty()) {
        let hint = "add `write: [NETWORK]` or `read: [NETWORK]`";
        findings.error(at.clone(), "share-access", "no client can use this export", hint);
    }
    for (key, clients) in lists {
        for (index, client) in clients.iter().enumerate() {
            if let Some(network) = client.network().filter(|network| network != client) {
                let hint = format!("write `{}` for one client, or `{}`", client.address, String::from(network));
                findings.error(at.at(key).at(index), "share-access", "this can mean a client or a network", hint);
            }
        }
    }
}
