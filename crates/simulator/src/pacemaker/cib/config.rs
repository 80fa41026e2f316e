//! Parses the CIB's configuration section as Pacemaker does: options, nodes, resources and constraints.

use std::collections::BTreeMap;

use super::xml::Element;
use crate::NodeName;
use crate::world::hash;

/// Pacemaker's `INFINITY`: no other score is higher.
pub const INFINITY: i64 = 1_000_000;

#[derive(Clone, Debug, Default)]
pub struct Config {
    /// Cluster options, such as `stonith-enabled`.
    pub options: BTreeMap<String, String>,
    pub nodes: BTreeMap<NodeName, ConfiguredNode>,
    /// The resources, sorted by priority, then in the order of the document.
    pub resources: Vec<CibResource>,
    pub locations: Vec<Location>,
    pub colocations: Vec<Colocation>,
    /// The mandatory orders of starts, as indices in `resources`: first, then.
    pub orders: Vec<(usize, usize)>,
    /// The optional orders after a stop, as such indices, with the action that waits: `start` or `stop`.
    pub stop_orders: Vec<(usize, usize, String)>,
    /// The IDs of the devices in each fence level, by node and index.
    pub levels: BTreeMap<(NodeName, u32), Vec<String>>,
}

/// A cluster node as configured in the CIB's `nodes` section.
#[derive(Clone, Debug, Default)]
pub struct ConfiguredNode {
    pub id: String,
    /// The node's permanent Pacemaker attributes, such as `standby`.
    pub attributes: BTreeMap<String, String>,
}

/// A group, a clone, or a primitive that is in neither.
#[derive(Clone, Debug)]
pub struct CibResource {
    pub id: String,
    pub group: bool,
    /// Whether the resource is a clone, which runs on every node that may run it.
    pub clone: bool,
    /// Meta attributes of the group, clone or primitive itself.
    pub meta: BTreeMap<String, String>,
    /// The primitives of a group or clone, in start order. For a standalone primitive, only that primitive.
    pub members: Vec<CibPrimitive>,
}

#[derive(Clone, Debug)]
pub struct CibPrimitive {
    pub id: String,
    /// The agent's class: `ocf`, `stonith`, `systemd` or `lsb`.
    pub class: String,
    /// The agent's provider: `heartbeat` for most `ocf` agents.
    pub provider: Option<String>,
    /// The agent's type, such as `IPaddr2`.
    pub kind: String,
    /// Parameters of the agent (`instance_attributes`).
    pub parameters: BTreeMap<String, String>,
    /// Meta attributes, including those inherited from the group or clone.
    pub meta: BTreeMap<String, String>,
    /// Operations by name, such as `monitor`.
    pub operations: BTreeMap<String, CibOperation>,
    /// Hash of the agent and its parameters. If it changes, the resource is restarted.
    pub digest: String,
}

#[derive(Clone, Debug, Default)]
pub struct CibOperation {
    pub interval_ms: u64,
    pub timeout_ms: u64,
    /// What Pacemaker does after a failure, such as `fence` or `block`.
    pub on_fail: Option<String>,
}

/// A location constraint: how much a resource prefers or avoids a node.
#[derive(Clone, Debug)]
pub struct Location {
    pub id: String,
    pub resource: String,
    pub node: Option<NodeName>,
    /// Selects nodes by attributes, instead of `node`.
    pub rule: Option<Element>,
    /// The constraint's score. Unused if there is a rule, which has its own score.
    pub score: i64,
}

/// How much a resource prefers or avoids the node of another one. Both are indices in [`Config::resources`].
#[derive(Clone, Debug)]
pub struct Colocation {
    pub dependent: usize,
    pub primary: usize,
    pub score: i64,
    /// Whether the dependent can move a primary that is running.
    pub influence: bool,
}

impl Config {
    #[must_use]
    pub fn from_xml(configuration: &Element) -> Self {
        let missing = Element::default();
        let section = |name: &str| configuration.child(name).unwrap_or(&missing);
        let crm_config = section("crm_config");
        // If several sets have the same option, the first one counts.
        let mut options = BTreeMap::new();
        for pair in crm_config.children_named("cluster_property_set").flat_map(|set| set.children_named("nvpair")) {
            let (Some(name), Some(value)) = (pair.get("name"), pair.get("value")) else { continue };
            // Pacemaker 3.0.2 has new names for the options of fencing.
            let name = name.strip_prefix("fencing-").map_or_else(|| name.to_owned(), |rest| format!("stonith-{rest}"));
            options.entry(name).or_insert_with(|| value.to_owned());
        }
        let nodes = section("nodes").children_named("node").filter_map(configured_node).collect();
        let mut resources: Vec<CibResource> = section("resources").children.iter().filter_map(resource).collect();
        // Pacemaker places and shows resources with a higher priority first.
        resources.sort_by_key(|resource| std::cmp::Reverse(resource.priority()));
        let locations = section("constraints").children_named("rsc_location").filter_map(location).collect();
        let level = |level: &Element| {
            let key = (NodeName::from(level.get("target")?), level.get("index")?.parse().ok()?);
            Some((key, level.get("devices")?.split(',').map(str::to_owned).collect()))
        };
        let levels = section("fencing-topology").children_named("fencing-level").filter_map(level).collect();
        let colocations = section("constraints")
            .children_named("rsc_colocation")
            .filter_map(|it| colocation(&resources, it))
            .collect();
        let orders =
            section("constraints").children_named("rsc_order").filter_map(|it| order(&resources, it)).collect();
        let stop_orders =
            section("constraints").children_named("rsc_order").filter_map(|it| stop_order(&resources, it)).collect();
        Self { options, nodes, resources, locations, colocations, orders, stop_orders, levels }
    }

    /// Whether an option is on; `default` if it is not set.
    #[must_use]
    pub fn is_on(&self, option: &str, default: bool) -> bool {
        self.options.get(option).map_or(default, |value| is_true(value))
    }

    /// A Pacemaker cluster option as a duration in milliseconds; `default` if it is not set or invalid.
    #[must_use]
    pub fn duration_ms(&self, option: &str, default: u64) -> u64 {
        self.options.get(option).and_then(|value| duration_ms(value)).unwrap_or(default)
    }

    pub fn primitives(&self) -> impl Iterator<Item = &CibPrimitive> {
        self.resources.iter().flat_map(|resource| &resource.members)
    }

    /// Fence devices that are not disabled.
    pub fn fence_devices(&self) -> impl Iterator<Item = &CibPrimitive> {
        self.primitives().filter(|primitive| primitive.class == "stonith" && !primitive.is_stopped())
    }

    /// Whether the scheduler believes that nodes can be fenced.
    #[must_use]
    pub fn can_fence(&self) -> bool {
        self.fence_devices().next().is_some() || self.is_on("have-watchdog", false)
    }

    /// The sum of the location constraints for a resource on a node. Stickiness is not included.
    #[must_use]
    pub fn location_score(
        &self,
        resource: &CibResource,
        node: &NodeName,
        attributes: &BTreeMap<String, String>,
    ) -> i64 {
        let ids = || std::iter::once(&resource.id).chain(resource.members.iter().map(|member| &member.id));
        let applies = |location: &&Location| {
            let here = location.node.as_ref().is_none_or(|named| named == node);
            here && ids().any(|id| *id == location.resource)
        };
        let scores = self.locations.iter().filter(applies).filter_map(|location| match &location.rule {
            None => Some(location.score),
            Some(rule) => rule_matches(rule, node, attributes).then(|| parse_score(rule.get("score").unwrap_or("0"))),
        });
        scores.fold(0, add_scores)
    }
}

impl CibResource {
    fn priority(&self) -> i64 {
        let meta = if self.group || self.clone {
            Some(&self.meta)
        } else {
            self.members.first().map(|primitive| &primitive.meta)
        };
        meta.and_then(|meta| meta.get("priority")).map_or(0, |value| parse_score(value))
    }
}

/// Adds scores as Pacemaker does: minus infinity wins over infinity, and both win over all other scores.
#[must_use]
pub fn add_scores(a: i64, b: i64) -> i64 {
    if a <= -INFINITY || b <= -INFINITY { -INFINITY } else { (a + b).clamp(-INFINITY, INFINITY) }
}

impl CibPrimitive {
    /// Whether `target-role` is `Stopped`.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.meta.get("target-role").is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
    }

    /// Whether the resource's meta attributes let the cluster start and stop it.
    #[must_use]
    pub fn is_managed(&self) -> bool {
        let is = |name: &str, default| self.meta.get(name).map_or(default, |value| is_true(value));
        is("is-managed", true) && !is("maintenance", false)
    }

    #[must_use]
    pub fn stickiness(&self) -> i64 {
        self.meta.get("resource-stickiness").map_or(0, |value| parse_score(value))
    }

    /// The full name of the agent, such as `ocf:heartbeat:IPaddr2`.
    #[must_use]
    pub fn agent(&self) -> String {
        let provider = self.provider.as_ref().map_or(String::new(), |provider| format!("{provider}:"));
        format!("{}:{provider}{}", self.class, self.kind)
    }

    /// Stores a hash of the resource agent and its parameters, to detect changes that need a restart. Set both first.
    #[must_use]
    pub fn with_digest(self) -> Self {
        let text = self.parameters.iter().fold(self.agent(), |text, (name, value)| format!("{text}\n{name}={value}"));
        Self { digest: hash::digest(&text), ..self }
    }

    #[must_use]
    pub fn meta_score(&self, name: &str) -> Option<i64> {
        self.meta.get(name).map(|value| parse_score(value))
    }

    #[must_use]
    pub fn on_fail(&self, operation: &str) -> Option<&str> {
        self.operations.get(operation)?.on_fail.as_deref()
    }
}

/// Whether Pacemaker reads a value as true.
#[must_use]
pub fn is_true(value: &str) -> bool {
    matches!(value.to_ascii_lowercase().as_str(), "true" | "on" | "yes" | "y" | "1")
}

/// Parses a score. Invalid text counts as 0.
#[must_use]
pub fn parse_score(value: &str) -> i64 {
    match value.trim() {
        "INFINITY" | "+INFINITY" => INFINITY,
        "-INFINITY" => -INFINITY,
        number => number.parse().map_or(0, |number: i64| number.clamp(-INFINITY, INFINITY)),
    }
}

/// Parses a duration such as `20s` into milliseconds. A number without a unit is in seconds.
#[must_use]
pub fn duration_ms(value: &str) -> Option<u64> {
    let value = value.trim();
    let digits = value.find(|c: char| !c.is_ascii_digit()).unwrap_or(value.len());
    let number: u64 = value[..digits].parse().ok()?;
    Some(match value[digits..].trim() {
        "ms" | "msec" => number,
        "" | "s" | "sec" => number * 1000,
        "m" | "min" => number * 60_000,
        "h" | "hr" => number * 3_600_000,
        _ => return None,
    })
}

fn nvpairs(element: &Element, set_name: &str) -> BTreeMap<String, String> {
    let pair = |pair: &Element| Some((pair.get("name")?.to_owned(), pair.get("value")?.to_owned()));
    element.children_named(set_name).flat_map(|set| set.children_named("nvpair")).filter_map(pair).collect()
}

fn configured_node(node: &Element) -> Option<(NodeName, ConfiguredNode)> {
    let name = NodeName::from(node.get("uname")?);
    Some((name, ConfiguredNode { id: node.id().to_owned(), attributes: nvpairs(node, "instance_attributes") }))
}

fn resource(element: &Element) -> Option<CibResource> {
    let (meta, id) = (nvpairs(element, "meta_attributes"), element.id().to_owned());
    let (group, clone) = (element.name == "group", element.name == "clone");
    let members: Vec<CibPrimitive> = match element.name.as_ref() {
        "primitive" => vec![primitive(element, &BTreeMap::new())],
        "group" => element.children_named("primitive").map(|member| primitive(member, &meta)).collect(),
        // Only clones of a primitive are simulated, and no bundles.
        "clone" => element.children_named("primitive").take(1).map(|member| primitive(member, &meta)).collect(),
        _ => return None,
    };
    Some(CibResource { id, group, clone, meta, members })
}

fn primitive(element: &Element, group: &BTreeMap<String, String>) -> CibPrimitive {
    let text = |name: &str| element.get(name).map(str::to_owned);
    let operation = |op: &Element| {
        let ms = |name: &str| op.get(name).and_then(duration_ms).unwrap_or(0);
        let on_fail = op.get("on-fail").map(str::to_owned);
        let timeout_ms = if op.get("timeout").is_some() { ms("timeout") } else { 20_000 };
        Some((op.get("name")?.to_owned(), CibOperation { interval_ms: ms("interval"), timeout_ms, on_fail }))
    };
    let mut meta = group.clone();
    meta.extend(nvpairs(element, "meta_attributes"));
    CibPrimitive {
        id: element.id().to_owned(),
        class: text("class").unwrap_or_default(),
        provider: text("provider"),
        kind: text("type").unwrap_or_default(),
        parameters: nvpairs(element, "instance_attributes"),
        meta,
        operations: element
            .children_named("operations")
            .flat_map(|ops| ops.children_named("op"))
            .filter_map(operation)
            .collect(),
        digest: String::new(),
    }
    .with_digest()
}

fn location(element: &Element) -> Option<Location> {
    Some(Location {
        id: element.id().to_owned(),
        resource: element.get("rsc")?.to_owned(),
        node: element.get("node").map(NodeName::from),
        rule: element.child("rule").cloned(),
        score: parse_score(element.get("score").unwrap_or("0")),
    })
}

/// Constraints on clones and on members of groups are not simulated.
fn index_of(resources: &[CibResource], id: &str) -> Option<usize> {
    resources.iter().position(|resource| resource.id == id && !resource.clone)
}

fn colocation(resources: &[CibResource], element: &Element) -> Option<Colocation> {
    Some(Colocation {
        dependent: index_of(resources, element.get("rsc")?)?,
        primary: index_of(resources, element.get("with-rsc")?)?,
        score: parse_score(element.get("score")?),
        influence: element.get("influence").is_none_or(is_true),
    })
}

fn order(resources: &[CibResource], element: &Element) -> Option<(usize, usize)> {
    let defaults = [("kind", "Mandatory"), ("score", "INFINITY"), ("first-action", "start"), ("then-action", "start")];
    let is_simulated = defaults.iter().all(|(name, default)| element.get(name).is_none_or(|it| it == *default));
    index_of(resources, element.get("first").filter(|_| is_simulated)?).zip(index_of(resources, element.get("then")?))
}

fn stop_order(resources: &[CibResource], element: &Element) -> Option<(usize, usize, String)> {
    let is_simulated = (element.get("kind"), element.get("first-action")) == (Some("Optional"), Some("stop"));
    let [first, then] = ["first", "then"].map(|end| index_of(resources, element.get(end).filter(|_| is_simulated)?));
    Some((first?, then?, element.get("then-action")?.to_owned()))
}

/// Whether a location rule matches a node.
fn rule_matches(rule: &Element, node: &NodeName, attributes: &BTreeMap<String, String>) -> bool {
    let mut parts = rule.children.iter().map(|part| match part.name.as_ref() {
        "rule" => rule_matches(part, node, attributes),
        _ => expression_matches(part, node, attributes),
    });
    if rule.get("boolean-op") == Some("or") { parts.any(|matches| matches) } else { parts.all(|matches| matches) }
}

fn expression_matches(part: &Element, node: &NodeName, attributes: &BTreeMap<String, String>) -> bool {
    let name = part.get("attribute").unwrap_or_default();
    let value = if name == "#uname" { Some(node.as_str()) } else { attributes.get(name).map(String::as_str) };
    let expected = part.get("value").unwrap_or_default();
    let numbers = || Some((value?.parse::<i64>().ok()?, expected.parse::<i64>().ok()?));
    match part.get("operation").unwrap_or_default() {
        "defined" => value.is_some(),
        "not_defined" => value.is_none(),
        "eq" => value == Some(expected),
        "ne" => value != Some(expected),
        "lt" => numbers().is_some_and(|(value, expected)| value < expected),
        "lte" => numbers().is_some_and(|(value, expected)| value <= expected),
        "gt" => numbers().is_some_and(|(value, expected)| value > expected),
        "gte" => numbers().is_some_and(|(value, expected)| value >= expected),
        _ => false,
    }
}
