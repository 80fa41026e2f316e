//! Makes a spec from a cluster that runs `GlusterFS` and Pacemaker.
//!
//! The spec has the settings that the cluster has, so that adopting it changes nothing. What the spec cannot express is
//! left out of it, and stays as it is. The report is made last, from the sources and the finished spec.

mod failover_domains;
mod fencing;
mod fstab;
mod report;
mod services;
mod suggestions;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};

use roxmltree::Node as XmlNode;

use super::names::free_name;
use super::source::SourceFile;
use super::{Draft, ImportError, SecretFiles};
use crate::desired::{Corosync, Node, QuorumDevice, Spec, SshSpec, TransportSpec};
use crate::model::{ClusterName, NodeName};
use crate::tools::gluster::quota::DirectoryLimits;
use crate::tools::xml::Element;
use crate::tools::{lockstep, pacemaker};

/// The state of a running cluster that is neither in the CIB nor in `gluster volume info`.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    pub transport: SshSpec,
    /// The nodes with their addresses.
    pub nodes: BTreeMap<NodeName, Node>,
    pub corosync: Option<Corosync>,
    pub quorum_device: Option<QuorumDevice>,
    /// The nodes by their UUID in the trusted pool.
    pub peers: BTreeMap<String, NodeName>,
    pub mounts: BTreeMap<NodeName, MountTables>,
    /// The limits of each volume with quota, or why they could not be read.
    pub quota: BTreeMap<String, Result<DirectoryLimits, String>>,
}

/// The volumes that a node should mount, and those that it has mounted.
#[derive(Clone, Debug)]
pub struct MountTables {
    /// The text of `/etc/fstab`.
    pub fstab: String,
    /// The paths at which a volume is mounted.
    pub mounted: BTreeSet<String>,
}

/// Builds a spec from a CIB and `gluster volume info`, and records why elements are left out.
struct SpecBuilder<'a> {
    spec: Spec,
    secrets: SecretFiles,
    /// Why each CIB element, volume or volume option was left out of the imported spec, by its id.
    unmanaged: BTreeMap<String, String>,
    /// The nodes by their UUID in the trusted pool. Empty when importing from files.
    peers: BTreeMap<String, NodeName>,
    /// The `<configuration>` element of the CIB to import. Empty if only volumes are imported.
    configuration: &'a Element,
    cib: Option<&'a SourceFile<'a>>,
    volumes: Option<&'a SourceFile<'a>>,
}

/// Imports a CIB, the output of `gluster volume info --xml`, or both.
pub(super) fn import(
    cib: Option<&SourceFile<'_>>,
    volumes: Option<&SourceFile<'_>>,
    observed: Observations,
    secrets: SecretFiles,
) -> Result<Draft, ImportError> {
    let configuration = match cib {
        Some(cib) => configuration(cib)?,
        None => Element::new("configuration"),
    };
    if let Some(cib) = cib.filter(|_| pacemaker::has_created_resources(&configuration) || uses_lockstep(&configuration))
    {
        // An import has no heal gates, so applying it would remove those that protect the services.
        let hint = "use the spec that it was built from";
        return Err(cib.error(cib.document.root_element(), "bricklayer has built this cluster", hint));
    }
    let mut import = SpecBuilder {
        spec: empty_spec(observed.transport),
        secrets,
        unmanaged: BTreeMap::new(),
        peers: observed.peers,
        configuration: &configuration,
        cib,
        volumes,
    };
    import.cluster(observed.nodes);
    import.volumes()?;
    import.quota(observed.quota);
    import.spec.corosync = observed.corosync.filter(|_| cib.is_some());
    import.spec.quorum_device = observed.quorum_device.filter(|_| cib.is_some());
    import.fencing();
    import.services();
    import.fstab(&observed.mounts);
    import.keep_valid()?;
    let suggestions = import.suggestions();
    let mut elements = import.report();
    elements.extend(import.report_fstab(&observed.mounts));
    let SpecBuilder { spec, secrets, .. } = import;
    Ok(Draft { spec, is_adoption: true, comments: Vec::new(), secrets, elements, suggestions })
}

fn configuration(cib: &SourceFile<'_>) -> Result<Element, ImportError> {
    let root = cib.document.root_element();
    let found = root.children().find(|child| child.has_tag_name("configuration"));
    let hint = "import the complete output of `cibadmin -Q`";
    found.map(Element::of).ok_or_else(|| cib.error(root, "the CIB has no element `configuration`", hint))
}

/// A service that bricklayer has only adopted can run in lockstep, too.
fn uses_lockstep(element: &Element) -> bool {
    element.get("provider").zip(element.get("type")) == Some(lockstep::AGENT)
        || element.children.iter().any(uses_lockstep)
}

fn empty_spec(transport: SshSpec) -> Spec {
    let cluster = ClusterName::new("cluster01").expect("a valid name");
    Spec::new(cluster, TransportSpec::Ssh(transport))
}

impl<'a> SpecBuilder<'a> {
    /// Notes why the element with this id is not in the spec.
    fn leave(&mut self, id: &str, reason: impl Into<String>) {
        self.unmanaged.entry(id.to_owned()).or_insert_with(|| reason.into());
    }

    /// The elements in a section of the CIB.
    fn section(&self, name: &str) -> &'a [Element] {
        self.configuration.child(name).map(|section| section.children.as_slice()).unwrap_or_default()
    }

    fn property(&self, name: &str) -> Option<String> {
        let sets = self.section("crm_config");
        let pairs = sets.iter().flat_map(|set| set.each("nvpair"));
        pairs.filter(|pair| pair.get("name") == Some(name)).find_map(|pair| pair.get("value").map(str::to_owned))
    }

    /// Imports the name of the cluster and its nodes. A node's id in the CIB is its Corosync node id.
    fn cluster(&mut self, observed: BTreeMap<NodeName, Node>) {
        if let Some(name) = self.property("cluster-name") {
            self.spec.cluster = free_name(&name, "cluster", |_| false);
        }
        self.spec.nodes = observed;
        let mut taken = BTreeSet::new();
        for node in self.section("nodes") {
            let name = node.get("uname").map(NodeName::new);
            match name {
                Some(Ok(name)) if node.get("type").is_none_or(|kind| ["member", "normal"].contains(&kind)) => {
                    let id = node.id().parse::<u32>().ok().filter(|id| *id > 0 && taken.insert(*id));
                    let entry = self.spec.nodes.entry(name).or_default();
                    entry.id = entry.id.or(id);
                }
                Some(Err(error)) => self.leave(node.id(), error.to_string()),
                _ => self.leave(node.id(), "the spec has no remote nodes"),
            }
        }
        // The cluster managers before Corosync 2 had other IDs.
        let mut free = (1..).filter(|id| !taken.contains(id));
        if self.cib.is_some() {
            for node in self.spec.nodes.values_mut().filter(|node| node.id.is_none()) {
                node.id = free.next();
            }
        }
    }
}

/// The text in a child of an XML element.
fn text<'a>(parent: XmlNode<'a, '_>, name: &str) -> Option<&'a str> {
    parent.children().find(|child| child.has_tag_name(name))?.text().map(str::trim)
}

#[cfg(test)]
mod tests;
mod validity;
