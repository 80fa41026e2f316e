//! Reads the CIB: its epochs, the configuration, the node attributes and the probes that found a program missing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use roxmltree::{Document, Node};

use super::leaving::Leaving;
use super::{DEADLINE, document};
use crate::model::{Command, Output, PacemakerConfig, Program, Query, ReadError, Score};
use crate::tools::xml::Element;

/// The tag in the CIB that lists the IDs of all objects that bricklayer manages.
pub const OWNED: &str = "bricklayer";
/// The tag in the CIB that lists the managed objects that existed before bricklayer. bricklayer changes only settings
/// in them that the spec can express.
pub const ADOPTED: &str = "bricklayer-adopted";
/// The meta attribute of a service's group that stores the database system identifier.
pub const DATABASE: &str = "bricklayer-database";
/// The property set for bricklayer's own data: measured fencing times and saved service definitions.
pub const MEASURED: &str = "bricklayer-properties";
/// The cluster property that keeps all resources stopped.
pub const STOP_ALL: &str = "stop-all-resources";

/// The cluster properties that Pacemaker 3.0.2 has renamed, each with its new name.
const RENAMED: [(&str, &str); 4] = [
    ("stonith-enabled", "fencing-enabled"),
    ("stonith-timeout", "fencing-timeout"),
    ("stonith-max-attempts", "fencing-max-attempts"),
    ("stonith-watchdog-timeout", "fencing-watchdog-timeout"),
];
/// The feature set of Pacemaker 3.0.2.
const HAS_NEW_NAMES: [u32; 3] = [3, 20, 5];

/// The CIB of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cib {
    /// The CIB's `admin_epoch`. Only administrators increase it, to make their CIB win over all others.
    pub admin_epoch: u64,
    /// The CIB's `epoch`, which every configuration change increases.
    pub epoch: u64,
    /// The feature set of the DC, which has the oldest Pacemaker of all members: `[3, 16, 1]`.
    pub feature_set: Vec<u32>,
    /// Whether the partition has quorum.
    pub quorate: bool,
    /// The CIB's `<configuration>` element: cluster properties, nodes, resources and constraints.
    pub configuration: Arc<Element>,
    /// The removed resources that the CIB keeps until they have stopped. `configuration` does not have them.
    pub leaving: Leaving,
    /// The attributes of each node. Transient attributes, which a reboot clears, override permanent ones.
    pub attributes: BTreeMap<String, BTreeMap<String, String>>,
    /// The probes that found a program missing. `crm_mon` does not list them as failures.
    pub not_installed: Vec<FailedProbe>,
}

/// A failed check of whether a resource runs on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedProbe {
    pub resource: String,
    pub node: String,
    /// The reason that the resource agent gave.
    pub reason: String,
}

#[must_use]
pub fn cib() -> Query<Cib> {
    Query { command: Command::reads(Program::Tool("cibadmin"), ["-Q"]).within(DEADLINE), read: read_cib }
}

fn read_cib(output: &Output) -> Result<Cib, ReadError> {
    document(output, |document: &Document<'_>| {
        let root = document.root_element();
        let missing = |name: &str| ReadError::Garbled(format!("a CIB without a valid `{name}`"));
        let configuration = root.children().find(|child| child.has_tag_name("configuration"));
        let mut configuration = configuration.map(Element::of).ok_or_else(|| missing("configuration"))?;
        let number = |name: &str| {
            let text = root.attribute(name).ok_or_else(|| missing(name))?;
            text.parse::<u64>().map_err(|_| missing(name))
        };
        Ok(Cib {
            admin_epoch: number("admin_epoch")?,
            epoch: number("epoch")?,
            feature_set: root
                .attribute("crm_feature_set")
                .unwrap_or_default()
                .split('.')
                .flat_map(str::parse)
                .collect(),
            quorate: root.attribute("have-quorum") == Some("1"),
            leaving: Leaving::take(&mut configuration),
            configuration: Arc::new(configuration),
            attributes: attributes(root),
            not_installed: not_installed(root),
        })
    })
}

/// The probes that are the last operation of their resource, and that returned `OCF_ERR_INSTALLED`.
fn not_installed(root: Node<'_, '_>) -> Vec<FailedProbe> {
    let is_not_installed = |operation: &Node<'_, '_>| {
        operation.attribute("rc-code") == Some("5") && operation.attribute("operation") == Some("monitor")
    };
    let probe = |operation: Node<'_, '_>| {
        Some(FailedProbe {
            resource: operation.attribute("id")?.strip_suffix("_last_0")?.to_owned(),
            node: operation.attribute("on_node")?.to_owned(),
            reason: operation.attribute("exit-reason").unwrap_or_default().to_owned(),
        })
    };
    let operations = root.descendants().filter(|node| node.has_tag_name("lrm_rsc_op"));
    operations.filter(is_not_installed).filter_map(probe).collect()
}

/// The attributes of the nodes. A permanent attribute counts only if there is no transient one with the same name
/// (Pacemaker Explained, "Node Attributes").
fn attributes(root: Node<'_, '_>) -> BTreeMap<String, BTreeMap<String, String>> {
    let permanent = root.descendants().filter(|node| node.has_tag_name("node"));
    let transient = root.descendants().filter(|node| node.has_tag_name("node_state"));
    let mut found: BTreeMap<String, BTreeMap<String, String>> = BTreeMap::new();
    for node in permanent.chain(transient) {
        let Some(name) = node.attribute("uname") else { continue };
        let sets = node
            .children()
            .filter(|set| set.has_tag_name("instance_attributes") || set.has_tag_name("transient_attributes"));
        let pairs = sets.flat_map(|set| set.descendants()).filter(|pair| pair.has_tag_name("nvpair"));
        let pair = |pair: Node<'_, '_>| Some((pair.attribute("name")?.to_owned(), pair.attribute("value")?.to_owned()));
        found.entry(name.to_owned()).or_default().extend(pairs.filter_map(pair));
    }
    found
}

impl Cib {
    /// Whether a node attribute that services require, such as `healgate-VOLUME`, lets them run on `node` (1 or more).
    #[must_use]
    pub fn is_open(&self, node: &str, attribute: &str) -> bool {
        self.number(node, attribute).is_some_and(|value| value >= 1)
    }

    /// The value of a numeric node attribute.
    #[must_use]
    pub fn number(&self, node: &str, attribute: &str) -> Option<i64> {
        self.attributes.get(node)?.get(attribute)?.parse().ok()
    }

    /// Whether the node is in permanent standby mode, in which it runs no resources, also after a reboot.
    #[must_use]
    pub fn is_standby(&self, name: &str) -> bool {
        let nodes = self.configuration.child("nodes");
        let node = nodes.into_iter().flat_map(|nodes| &nodes.children).filter(|node| node.get("uname") == Some(name));
        let value = node.flat_map(|node| node.each("instance_attributes")).find_map(|set| nvpair(set, "standby"));
        value.and_then(boolean) == Some(true)
    }

    #[must_use]
    pub fn stops_all_resources(&self) -> bool {
        self.property(STOP_ALL).and_then(boolean) == Some(true)
    }

    #[must_use]
    pub fn has_constraint(&self, id: &str) -> bool {
        let constraints = self.configuration.child("constraints");
        constraints.is_some_and(|constraints| constraints.children.iter().any(|constraint| constraint.id() == id))
    }

    /// The service definitions that the last apply saved.
    #[must_use]
    pub fn saved_services(&self) -> Option<&str> {
        self.own_property(PacemakerConfig::SAVED_SERVICES)
    }

    /// A value in bricklayer's own property set.
    #[must_use]
    pub fn own_property(&self, name: &str) -> Option<&str> {
        let sets = self.configuration.child("crm_config")?.children.iter();
        sets.filter(|set| set.id() == MEASURED).find_map(|set| nvpair(set, name))
    }

    /// The IDs of the services that bricklayer manages. Each service is a resource group.
    pub fn services(&self) -> impl Iterator<Item = &str> {
        let owned = self.owned();
        let groups = self.configuration.child("resources").into_iter().flat_map(|resources| resources.each("group"));
        groups.map(Element::id).filter(move |id| owned.contains(id))
    }

    /// The IDs of the fence devices that bricklayer manages.
    pub fn fencers(&self) -> impl Iterator<Item = &str> {
        let owned = self.owned();
        let primitives =
            self.configuration.child("resources").into_iter().flat_map(|resources| resources.each("primitive"));
        let fencers = primitives.filter(|primitive| is_fence_device(primitive));
        fencers.map(Element::id).filter(move |id| owned.contains(id))
    }

    /// The IDs of all objects that bricklayer manages.
    #[must_use]
    pub fn owned(&self) -> BTreeSet<&str> {
        owned(&self.configuration)
    }

    /// Whether a service or a fence device exists, but was not created by bricklayer.
    #[must_use]
    pub fn is_adopted(&self, id: &str) -> bool {
        let is_ours = || self.owned().contains(id) && !tagged(&self.configuration, ADOPTED).contains(id);
        self.top_level(id).is_some() && !is_ours()
    }

    /// Finds a resource that is not part of another one.
    #[must_use]
    pub fn top_level(&self, id: &str) -> Option<&Element> {
        self.configuration.child("resources")?.children.iter().find(|resource| resource.id() == id)
    }

    /// The value of a cluster property. `name` is the name in Pacemaker 2.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&str> {
        let find =
            |name: &str| self.configuration.child("crm_config")?.children.iter().find_map(|set| nvpair(set, name));
        self.new_name(name).and_then(find).or_else(|| find(name))
    }

    /// The name of a cluster property, if this Pacemaker deprecates the one of Pacemaker 2.
    #[must_use]
    pub fn new_name(&self, name: &str) -> Option<&'static str> {
        let renamed = RENAMED.iter().find(|(old, _)| *old == name);
        renamed.filter(|_| self.feature_set[..] >= HAS_NEW_NAMES[..]).map(|(_, new)| *new)
    }

    /// The default of a meta attribute for all resources.
    #[must_use]
    pub fn resource_default(&self, name: &str) -> Option<&str> {
        self.configuration.child("rsc_defaults")?.children.iter().find_map(|set| nvpair(set, name))
    }

    /// Finds a resource by its ID. It can also be a group or a member of a group.
    #[must_use]
    pub fn resource(&self, id: &str) -> Option<&Element> {
        resource(self.configuration.child("resources")?, id)
    }

    #[must_use]
    pub fn parameter(&self, id: &str, name: &str) -> Option<&str> {
        self.resource(id)?.each("instance_attributes").find_map(|set| nvpair(set, name))
    }

    #[must_use]
    pub fn parameters(&self, id: &str) -> BTreeMap<String, String> {
        let sets = self.resource(id).into_iter().flat_map(|resource| resource.each("instance_attributes"));
        let pairs = sets.flat_map(|set| set.each("nvpair"));
        pairs.filter_map(|pair| Some((pair.get("name")?.to_owned(), pair.get("value")?.to_owned()))).collect()
    }

    #[must_use]
    pub fn meta(&self, id: &str, name: &str) -> Option<&str> {
        meta(self.resource(id)?, name)
    }

    /// Whether a user has stopped Pacemaker from managing the resource.
    #[must_use]
    pub fn is_frozen(&self, id: &str) -> bool {
        let flag = |name| self.meta(id, name).and_then(boolean);
        flag("maintenance") == Some(true) || flag("is-managed") == Some(false)
    }

    /// Whether Pacemaker is to keep the resource stopped. It may still be stopping.
    #[must_use]
    pub fn is_disabled(&self, id: &str) -> bool {
        self.meta(id, "target-role") == Some("Stopped")
    }

    /// The ID of a resource that mounts something on `directory`, but is not managed by bricklayer.
    #[must_use]
    pub fn foreign_mount(&self, directory: &str) -> Option<&str> {
        fn mounts(resource: &Element, directory: &str) -> bool {
            let here = resource.each("instance_attributes").any(|set| nvpair(set, "directory") == Some(directory));
            here || resource.children.iter().any(|child| mounts(child, directory))
        }
        let owned = self.owned();
        let mut resources = self.configuration.child("resources")?.children.iter();
        resources.find(|resource| !owned.contains(resource.id()) && mounts(resource, directory)).map(Element::id)
    }

    /// The resources that mount the GlusterFS volume with this name.
    #[must_use]
    pub fn mounts_of(&self, volume: &str) -> Vec<&Element> {
        fn collect<'a>(resource: &'a Element, volume: &str, found: &mut Vec<&'a Element>) {
            let parameter = |name| resource.each("instance_attributes").find_map(|set| nvpair(set, name));
            let device = parameter("device").and_then(|device| device.rsplit_once(':'));
            if parameter("fstype") == Some("glusterfs") && device.is_some_and(|(_, it)| it.trim_matches('/') == volume)
            {
                found.push(resource);
            }
            resource.children.iter().for_each(|child| collect(child, volume, found));
        }
        let mut found = Vec::new();
        self.configuration.child("resources").into_iter().for_each(|all| collect(all, volume, &mut found));
        found
    }

    /// The constraints that `crm_resource --move` and `--ban` have left behind.
    #[must_use]
    pub fn leftover_constraints(&self) -> Vec<&Element> {
        let constraints = self.configuration.child("constraints");
        let all = constraints.into_iter().flat_map(|constraints| &constraints.children);
        all.filter(|constraint| constraint.id().starts_with("cli-")).collect()
    }

    /// The IDs of the resources that bricklayer does not manage.
    #[must_use]
    pub fn foreign(&self) -> Vec<&str> {
        let owned = self.owned();
        let all = self.configuration.child("resources").into_iter().flat_map(|resources| &resources.children);
        all.map(Element::id).filter(|id| !owned.contains(id)).collect()
    }
}

/// The IDs of all objects that bricklayer manages.
pub(super) fn owned(configuration: &Element) -> BTreeSet<&str> {
    tagged(configuration, OWNED)
}

pub(super) fn constraints(configuration: &Element) -> impl Iterator<Item = &Element> {
    configuration.child("constraints").into_iter().flat_map(|all| &all.children)
}

/// The IDs of the objects in a tag.
pub(super) fn tagged<'a>(configuration: &'a Element, tag: &str) -> BTreeSet<&'a str> {
    let tags = configuration.child("tags").into_iter().flat_map(|tags| tags.each("tag"));
    tags.filter(|found| found.id() == tag).flat_map(|tag| tag.each("obj_ref")).map(Element::id).collect()
}

/// Whether bricklayer has created a resource of this configuration, and not only adopted it.
#[must_use]
pub fn has_created_resources(configuration: &Element) -> bool {
    let (owned, adopted) = (owned(configuration), tagged(configuration, ADOPTED));
    let mut resources = configuration.child("resources").into_iter().flat_map(|resources| &resources.children);
    resources.any(|resource| owned.contains(resource.id()) && !adopted.contains(resource.id()))
}

/// The IDs of the resources that bricklayer manages, including the members of groups and clones.
#[must_use]
pub fn owned_resources(configuration: &Element) -> BTreeSet<&str> {
    fn collect<'a>(resource: &'a Element, found: &mut BTreeSet<&'a str>) {
        found.insert(resource.id());
        let members = resource.children.iter().filter(|child| ["primitive", "group"].contains(&child.name.as_str()));
        members.for_each(|member| collect(member, found));
    }
    let owned = owned(configuration);
    let mut found = BTreeSet::new();
    let all = configuration.child("resources").into_iter().flat_map(|resources| &resources.children);
    all.filter(|resource| owned.contains(resource.id())).for_each(|resource| collect(resource, &mut found));
    found
}

/// The nodes on which a resource must not run.
#[must_use]
pub fn excluded<'a>(configuration: &'a Element, resource: &str) -> BTreeSet<&'a str> {
    let constraints = configuration.child("constraints").into_iter().flat_map(|all| &all.children);
    let excludes =
        |constraint: &&Element| constraint.get("rsc") == Some(resource) && constraint.get("score") == Some("-INFINITY");
    constraints.filter(excludes).filter_map(|constraint| constraint.get("node")).collect()
}

pub(super) fn resource<'a>(within: &'a Element, id: &str) -> Option<&'a Element> {
    within.children.iter().find_map(|child| if child.id() == id { Some(child) } else { resource(child, id) })
}

/// Finds a value by its name in a set of `nvpair` elements.
pub(super) fn nvpair<'a>(set: &'a Element, name: &str) -> Option<&'a str> {
    set.each("nvpair").find(|pair| pair.get("name") == Some(name))?.get("value")
}

/// Whether a resource is a fence device.
#[must_use]
pub fn is_fence_device(resource: &Element) -> bool {
    resource.get("class") == Some("stonith")
}

/// Parses a score. INFINITY is 1,000,000 (Pacemaker Explained, "Scores").
#[must_use]
pub fn score(text: &str) -> Option<Score> {
    match text {
        "-INFINITY" => Some(Score::Never),
        "INFINITY" | "+INFINITY" => Some(Score::Always),
        number => match number.parse::<i32>().ok()? {
            ..=-1_000_000 => Some(Score::Never),
            1_000_000.. => Some(Score::Always),
            points => Some(Score::Points(points)),
        },
    }
}

/// Parses a boolean as Pacemaker does (`crm_str_to_boolean`).
#[must_use]
pub fn boolean(text: &str) -> Option<bool> {
    match text.to_lowercase().as_str() {
        "true" | "yes" | "on" | "1" | "y" => Some(true),
        "false" | "no" | "off" | "0" | "n" => Some(false),
        _ => None,
    }
}

#[must_use]
pub fn meta<'a>(resource: &'a Element, name: &str) -> Option<&'a str> {
    let value = resource.each("meta_attributes").find_map(|set| nvpair(set, name))?;
    // Pacemaker ignores the case of a role, and some tools write `started`.
    let role =
        ["Started", "Stopped"].into_iter().find(|role| name == "target-role" && role.eq_ignore_ascii_case(value));
    role.or(Some(value))
}
