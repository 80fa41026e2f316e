//! Makes a spec from a cluster that runs `GlusterFS` and Pacemaker.
//!
//! The spec has the settings that the cluster has, so that adopting it changes nothing. What the spec cannot express is
//! left out of it, and stays as it is. The report is made last, from the sources and the finished spec.

mod chains;
mod dependencies;
mod failover_domains;
mod fencing;
mod file_report;
mod fstab;
mod groups;
mod machines;
mod opt_outs;
mod parameters;
mod report;
mod resource_report;
mod services;
mod suggestions;
#[cfg(test)]
mod tests;
mod validity;
mod volume_report;
mod volumes;
mod watchdog;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::IpAddr;

use roxmltree::{Node as XmlNode, NodeId};

use super::names::free_name;
use super::source::SourceFile;
use super::{Draft, ImportError, SecretFiles};
use crate::desired::resources::mount::{IMAGE_AGENT, LOCKSTEP_AGENT};
use crate::desired::{Corosync, Node, QuorumDevice, Spec, SshSpec, TransportSpec};
use crate::features::watchdog::sbd::Sbd;
use crate::model::{ClusterName, ImportResult, ImportedElement, NodeName, canonical_host};
use crate::tools::gluster::quota::DirectoryLimits;
use crate::tools::pacemaker;
use crate::tools::pacemaker::grouping;
use crate::tools::xml::Element;

/// The ids of the settings of Corosync in the import report.
const QUORUM_DEVICE: &str = "quorum device";
const TOKEN: &str = "token timeout";

/// The state of a running cluster that is neither in the CIB nor in `gluster volume info`.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    pub transport: SshSpec,
    /// The nodes with their addresses.
    pub nodes: BTreeMap<NodeName, Node>,
    pub corosync: Option<Corosync>,
    /// The quorum device of Corosync, or why a spec cannot express it.
    pub quorum_device: Option<Result<QuorumDevice, &'static str>>,
    /// The nodes by their UUID in the trusted pool.
    pub peers: BTreeMap<String, NodeName>,
    pub mounts: BTreeMap<NodeName, MountTables>,
    /// The limits of each volume with quota, or why they could not be read.
    pub quota: BTreeMap<String, Result<DirectoryLimits, String>>,
    pub watchdogs: BTreeMap<NodeName, Sbd>,
    /// The features and settings that the spec lacks, each with the reason.
    pub omitted: BTreeMap<String, String>,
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
    /// The node of each `brick` element.
    brick_nodes: HashMap<NodeId, NodeName>,
    /// The `<configuration>` element of the CIB to import. Empty if only volumes are imported.
    configuration: &'a Element,
    /// The group in `configuration` for each resource that only constraints join in the CIB.
    new_group_of: BTreeMap<&'a str, &'a str>,
    /// The id of the constraint and the gateway, by resource.
    gateway_rules: BTreeMap<&'a str, (&'a str, IpAddr)>,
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
    if let Some(cib) = cib.filter(|_| is_built_by_bricklayer(&configuration)) {
        // An import has no heal gates, so applying it would remove those that protect the services.
        let mut nodes = configuration.child("nodes").into_iter().flat_map(|nodes| &nodes.children);
        let node = nodes.find_map(|node| NodeName::new(node.get("uname")?).ok());
        let host = node.as_ref().map_or("HOST", NodeName::as_str);
        let hint = format!("to get the spec that its nodes store, run `bricklayer import --live root@{host}`");
        let earlier =
            "its nodes do not store the spec; use your copy, or recover it with `import --live` of bricklayer 0.3.0";
        let hint = if observed.nodes.is_empty() { hint } else { earlier.to_owned() };
        return Err(cib.error(cib.document.root_element(), "bricklayer has built this cluster", &hint));
    }
    let new_groups = chains::find(&configuration);
    let configuration = grouping::grouped(&configuration, &new_groups);
    let mut import = SpecBuilder {
        new_group_of: new_groups
            .iter()
            .flat_map(|(id, members)| members.iter().map(move |it| (&**it, &**id)))
            .collect(),
        gateway_rules: pacemaker::gateway_rules::by_resource(&configuration),
        spec: empty_spec(observed.transport),
        secrets,
        unmanaged: BTreeMap::new(),
        peers: observed.peers,
        brick_nodes: HashMap::new(),
        configuration: &configuration,
        cib,
        volumes,
    };
    import.cluster(observed.nodes);
    import.volumes()?;
    import.quota(observed.quota);
    import.spec.corosync = observed.corosync.filter(|_| cib.is_some());
    match observed.quorum_device.filter(|_| cib.is_some()) {
        Some(Err(reason)) => import.leave(QUORUM_DEVICE, reason),
        device => import.spec.quorum_device = device.and_then(Result::ok),
    }
    import.fencing();
    import.services();
    import.fstab(&observed.mounts);
    import.keep_access();
    import.keep_valid()?;
    import.dependencies()?;
    let opt_outs = import.opt_out();
    let mut omitted = observed.omitted;
    omitted.extend(import.watchdog(&observed.watchdogs));
    let (mut elements, mut suggestions) = (Vec::new(), Vec::new());
    for report in cib.map(|it| import.report_cib(it)).into_iter().chain(volumes.map(|it| import.report_volumes(it))) {
        elements.extend(report.elements);
        suggestions.extend(report.suggestions);
    }
    elements.extend(import.report_nodes(omitted));
    elements.extend(import.report_fstab(&observed.mounts));
    suggestions.extend(opt_outs);
    suggestions.extend(import.suggestions());
    let SpecBuilder { spec, secrets, .. } = import;
    Ok(Draft { spec, is_adoption: true, comments: Vec::new(), secrets, elements, suggestions })
}

fn configuration(cib: &SourceFile<'_>) -> Result<Element, ImportError> {
    let root = cib.document.root_element();
    let found = root.children().find(|child| child.has_tag_name("configuration"));
    let hint = "import the complete output of `cibadmin -Q`";
    found.map(Element::of).ok_or_else(|| cib.error(root, "the CIB has no element `configuration`", hint))
}

/// Whether Pacemaker has resources that an import of its configuration would not keep as they are.
fn is_built_by_bricklayer(configuration: &Element) -> bool {
    pacemaker::has_created_resources(configuration) || has_own_agent(configuration)
}

/// A service that bricklayer has only adopted can run in lockstep or in an image, too.
fn has_own_agent(element: &Element) -> bool {
    element.get("provider").zip(element.get("type")).is_some_and(|it| [LOCKSTEP_AGENT, IMAGE_AGENT].contains(&it))
        || element.children.iter().any(has_own_agent)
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
        // Pacemaker ignores the case of a name, and keeps the old entry when a node gains or loses its domain.
        let mut machines: BTreeMap<(&str, String), NodeName> = BTreeMap::new();
        for node in self.section("nodes").iter().filter(|node| node.name == "node") {
            let written = node.get("uname").unwrap_or_default();
            let normalized = canonical_host(written);
            let short = normalized.split('.').next().filter(|_| written.parse::<IpAddr>().is_err()).unwrap_or(written);
            let keys = [(node.id(), short.to_owned()), ("", normalized.clone())];
            let other = keys.iter().find_map(|key| machines.get(key)).filter(|other| other.as_str() != written);
            match (NodeName::new(written), other) {
                _ if node.get("type").is_some_and(|kind| !["member", "normal"].contains(&kind)) => {
                    self.leave(&node_id(written), "the spec has no remote nodes");
                }
                (Err(error), _) => self.leave(&node_id(written), error.to_string()),
                (_, Some(other)) => self.leave(&node_id(written), format!("it is another name of node {other}")),
                (Ok(name), None) => {
                    machines.extend(keys.map(|key| (key, name.clone())));
                    let id = node.id().parse::<u32>().ok().filter(|id| *id > 0 && taken.insert(*id));
                    let entry = self.spec.nodes.entry(name).or_default();
                    entry.id = entry.id.or(id);
                }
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

    /// The settings outside of the sources that were left out.
    fn report_nodes(&self, omitted: BTreeMap<String, String>) -> impl Iterator<Item = ImportedElement> {
        let of_corosync =
            [TOKEN, QUORUM_DEVICE].into_iter().filter_map(|id| Some((id.to_owned(), self.unmanaged.get(id)?.clone())));
        of_corosync.chain(omitted).map(|(element, reason)| ImportedElement {
            file: None,
            line: None,
            element,
            result: ImportResult::Unmanaged,
            reason: Some(reason),
        })
    }
}

/// The id of a node in the import report. Its id in the CIB need not be unique.
fn node_id(name: &str) -> String {
    format!("node {name}")
}

/// The text in a child of an XML element.
fn text<'a>(parent: XmlNode<'a, '_>, name: &str) -> Option<&'a str> {
    parent.children().find(|child| child.has_tag_name(name))?.text().map(str::trim)
}
