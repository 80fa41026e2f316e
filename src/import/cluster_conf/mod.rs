//! Converts the `cluster.conf` of rgmanager to a spec for Pacemaker.

mod applications;
mod attributes;
mod failover_domains;
mod fencing;
mod nodes;
mod resources;
mod services;
#[cfg(test)]
mod tests;
mod validity;

use std::collections::BTreeSet;

use roxmltree::Node as Xml;

use super::draft::Draft;
use super::element_log::{ElementLog, Notes};
use super::names::free_name;
use super::password_files::SecretFiles;
use super::source::{ImportError, SourceFile};
use crate::desired::{Spec, SshSpec, TransportSpec};
use crate::model::{ClusterName, SpecPath};
use crate::spec;
use attributes::{flag, text};
use failover_domains::ImportedDomains;
use fencing::FenceDevices;
use nodes::ImportedNodes;
use services::ImportedServices;

pub(crate) fn import(file: &SourceFile<'_>, mut secrets: SecretFiles) -> Result<Draft, ImportError> {
    let mut log = ElementLog::new(file);
    let root = file.document.root_element();
    let nodes = ImportedNodes::read(root, &mut log);
    if nodes.by_name.is_empty() {
        return Err(file.error(root, "the cluster has no nodes", "import the complete `cluster.conf`"));
    }
    let corosync = nodes::corosync(root, &nodes, &mut log);
    // Fence devices and services share the ids of Pacemaker.
    let mut taken = BTreeSet::from(["bricklayer".to_owned()]);
    let fencing = FenceDevices::read(root, &nodes, &mut taken, &mut secrets, &mut log);
    let (mut domains, mut services) = (ImportedDomains::default(), ImportedServices::default());
    if let Some(rm) = root.children().find(|node| node.has_tag_name("rm")) {
        log.check_attributes(rm, &SpecPath::of(["services"]), &[]);
        domains = ImportedDomains::read(rm, &nodes, &mut log);
        services = ImportedServices::read(rm, &domains, &mut taken, &mut log);
    }
    note_other_daemons(root, &mut log);
    let mut spec = Spec {
        nodes: nodes.by_name,
        corosync: Some(corosync),
        fence_devices: fencing.devices,
        fence_levels: fencing.levels,
        failover_domains: domains.domains,
        services: services.services,
        ..Spec::new(cluster_name(root, &mut log), TransportSpec::Ssh(SshSpec::default()))
    };
    // The rules below would take long for a spec that cannot be read anyway.
    if spec::write(&spec, log.comments()).len() > spec::MAX_SIZE {
        return Err(file.error(root, "the spec would be larger than 1 MiB, which is too large for one cluster", ""));
    }
    let elements = validity::RemovableElements {
        nodes: nodes.elements.iter().map(|(name, element)| (name.clone(), element.id())).collect(),
        devices: fencing.elements,
        services: services.elements,
    };
    validity::repair(&mut spec, elements, &mut log);
    validity::report_lost_uses(&spec, &fencing.uses, &mut log);
    let Notes { elements, suggestions, comments } = log.finish();
    Ok(Draft { spec, is_adoption: false, comments, secrets, elements, suggestions })
}

fn cluster_name(root: Xml<'_, '_>, log: &mut ElementLog<'_>) -> ClusterName {
    let wanted = text(root, "name").unwrap_or_default();
    let name: ClusterName = free_name(wanted, "cluster", |_| false);
    let path = SpecPath::of(["cluster"]);
    if name.as_str() != wanted {
        log.changed(root, &path, format!("`{wanted}` is not a valid name; the cluster is now called {name}"));
    }
    if text(root, "alias") != Some(wanted) {
        log.left_out(root, &path, "alias", "a cluster has only one name");
    }
    log.check_attributes(root, &path, &["name", "config_version", "alias"]);
    name
}

/// Explains what replaces the other daemons of a RHEL 6 cluster.
fn note_other_daemons(root: Xml<'_, '_>, log: &mut ElementLog<'_>) {
    for element in root.children().filter(Xml::is_element) {
        match element.tag_name().name() {
            "fence_daemon" => {
                let path = SpecPath::of(["corosync"]);
                if text(element, "post_fail_delay").is_some_and(|delay| delay != "0") {
                    log.changed(element, &path, "a lost node is now fenced without the delay of `post_fail_delay`");
                }
                log.left_out(element, &path, "post_join_delay", "the nodes now wait for each other when they start");
                if flag(element, "clean_start").unwrap_or_default() {
                    log.left_out(
                        element,
                        &path,
                        "clean_start",
                        "Pacemaker fences the nodes that are missing at its start",
                    );
                }
                log.check_attributes(element, &path, &["post_fail_delay", "post_join_delay", "clean_start"]);
            }
            "quorumd" => {
                log.dropped(element, "Corosync has no quorum disk; use `quorumDevice`, a host with an additional vote");
            }
            "logging" => log.dropped(element, "bricklayer does not configure the logs of the cluster"),
            "dlm" | "gfs_controld" | "clvmd" => {
                log.dropped(element, "bricklayer does not configure shared file systems");
            }
            _ => {}
        }
    }
}
