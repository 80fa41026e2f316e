//! Converts the desired configuration of Pacemaker to XML, and merges it into the current configuration.
//!
//! Objects that bricklayer does not manage stay unchanged. The meta attributes with which users control a service
//! (`target-role`, `maintenance`, `is-managed`) also stay, unless the spec requires a role.
//!
//! The XML is valid for Pacemaker 2.1 and 3.0. It has one `rsc_location` with a score for each node, and no rules for
//! meta attributes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::cib::{self, ADOPTED, MEASURED, OWNED};
use super::meta::{pair, pairs, set_meta};
use super::{adopted, bans, fence_levels, hold, relations};
use crate::model::{
    Agent, DesiredGroup, Fencer, Gate, GateStrength, NodeName, Operation, PacemakerConfig, Primitive, Score,
};
use crate::tools::xml::Element;

const LINK_ATTRIBUTE: &str = "ethmonitor-";

/// The node attribute in which the agent `ethmonitor` reports whether an interface has a link.
#[must_use]
pub fn link_attribute(interface: &str) -> String {
    format!("{LINK_ATTRIBUTE}{interface}")
}

/// The property set in which Pacemaker's own tools store cluster properties.
pub const PROPERTIES: &str = "cib-bootstrap-options";
/// The location score for nodes that pass a non-strict gate (a rule on a node attribute). It outweighs the failover
/// domain and the stickiness of a service. The sum of several such scores is still less than INFINITY.
const PREFERRED: &str = "200000";
/// The meta attributes with which users control an existing service.
const USER_CONTROLLED: [&str; 3] = ["target-role", "maintenance", "is-managed"];

/// Merges the desired `config` into a copy of the current CIB configuration `live`. Services under `service freeze` do
/// not change. In adopted (pre-existing) resources, only the settings that the spec can express change.
#[must_use]
pub fn candidate(live: &Element, config: &PacemakerConfig) -> Element {
    let mut new = live.clone();
    let owned_before: BTreeSet<String> = cib::owned(live).into_iter().map(str::to_owned).collect();
    let mut owned = BTreeSet::new();
    set_properties(new.child_mut("crm_config"), &config.properties);
    let saved_services = config.saved_services.iter().map(|saved| (PacemakerConfig::SAVED_SERVICES, saved.as_str()));
    set_own_properties(new.child_mut("crm_config"), saved_services);
    replace_owned(new.child_mut("resources"), desired_resources(live, config), &owned_before, &mut owned);
    replace_constraints(new.child_mut("constraints"), live, config, &owned_before, &mut owned);
    bans::remove_orphans(&mut new);
    replace_fence_levels(&mut new, config, &owned_before, &mut owned);
    set_tag(&mut new, OWNED, &owned);
    let devices = config.fencers.iter().filter(|device| device.adopted).map(|device| device.id.clone());
    let adopted = config.services.iter().filter(|group| group.adopted).map(|group| group.id.to_string());
    set_tag(&mut new, ADOPTED, &devices.chain(adopted).collect());
    new.children
        .retain(|child| !["fencing-topology", "tags"].contains(&child.name.as_str()) || !child.children.is_empty());
    new
}

fn is_frozen(config: &PacemakerConfig, id: &str) -> bool {
    config.frozen.iter().any(|name| name.as_str() == id)
}

fn unfrozen_services(config: &PacemakerConfig) -> impl Iterator<Item = &DesiredGroup> {
    config.services.iter().filter(|group| !is_frozen(config, group.id.as_str()))
}

/// The objects in a section of the configuration, such as `resources`.
fn objects_in<'a>(live: &'a Element, section: &str) -> impl Iterator<Item = &'a Element> {
    live.child(section).into_iter().flat_map(|section| &section.children)
}

/// The CIB elements of the managed fence devices, monitoring clones and services. Services under `service freeze` are
/// copied from the current configuration `live`.
fn desired_resources(live: &Element, config: &PacemakerConfig) -> Vec<Element> {
    config
        .fencers
        .iter()
        .map(|device| adopted::fencer(live, device).unwrap_or_else(|| fencer(device)))
        .chain(config.watchers.iter().map(watcher))
        .chain(unfrozen_services(config).map(|group| {
            adopted::group(live, group).unwrap_or_else(|| self::group(group, find(live, group.id.as_str())))
        }))
        .chain(objects_in(live, "resources").filter(|resource| is_frozen(config, resource.id())).cloned())
        .collect()
}

/// Replaces the CIB constraints of all services not under `service freeze`, and adds the managed IDs to `owned`.
fn replace_constraints(
    section: &mut Element,
    live: &Element,
    config: &PacemakerConfig,
    owned_before: &BTreeSet<String>,
    owned: &mut BTreeSet<String>,
) {
    let refers_to_frozen = |constraint: &Element| {
        ["rsc", "then"].iter().any(|end| constraint.get(end).is_some_and(|id| is_frozen(config, id)))
    };
    let kept = objects_in(live, "constraints")
        .filter(|constraint| owned_before.contains(constraint.id()) && refers_to_frozen(constraint));
    let (keeping, placing): (Vec<&DesiredGroup>, Vec<&DesiredGroup>) =
        unfrozen_services(config).partition(|group| adopted::keeps_locations(live, group));
    let keeps_locations = |constraint: &Element| {
        let of = |group: &&DesiredGroup| constraint.get("rsc") == Some(group.id.as_str());
        adopted::is_preference(constraint) && keeping.iter().any(of)
    };
    // A service that was forgotten and is managed again still has the constraints that bricklayer made for it.
    let is_own = |constraint: &Element| {
        let location = constraint.get("rsc").zip(constraint.get("node"));
        owned_before.contains(constraint.id())
            || location.is_some_and(|(service, node)| constraint.id() == format!("{service}-on-{node}"))
    };
    let locations =
        objects_in(live, "constraints").filter(|constraint| is_own(constraint) && keeps_locations(constraint));
    let constraints = keeping
        .iter()
        .flat_map(|group| gates(group))
        .chain(placing.iter().flat_map(|group| constraints(group)))
        .chain(unfrozen_services(config).flat_map(|group| relations::constraints(live, group)))
        .chain(locations.chain(kept).cloned())
        .collect();
    // The node scores of the spec replace other preferences of an adopted service.
    section.children.retain(|constraint| {
        let of = |group: &&DesiredGroup| group.adopted && constraint.get("rsc") == Some(group.id.as_str());
        !(adopted::is_preference(constraint) && placing.iter().any(of))
    });
    replace_owned(section, constraints, owned_before, owned);
}

/// Replaces the fence levels of the nodes that have levels in the spec, and adds their IDs to `owned`.
fn replace_fence_levels(
    new: &mut Element,
    config: &PacemakerConfig,
    owned_before: &BTreeSet<String>,
    owned: &mut BTreeSet<String>,
) {
    let levels: Vec<Element> =
        config.levels.iter().flat_map(|(node, levels)| fence_levels::elements(new, node, levels)).collect();
    if !levels.is_empty() || new.child("fencing-topology").is_some() {
        // Two levels of a node with the same number would conflict.
        let is_replaced = |level: &Element| {
            let is_desired = levels.iter().any(|desired| desired.id() == level.id());
            !is_desired && levels.iter().any(|desired| desired.get("target") == level.get("target"))
        };
        new.child_mut("fencing-topology").children.retain(|level| !is_replaced(level));
        replace_owned(new.child_mut("fencing-topology"), levels, owned_before, owned);
    }
}

/// Applies a user's request for the service `group` to the configuration `live`, and changes nothing else.
///
/// A request sets the role and other meta attributes. For a move, `group` has the score INFINITY for the new node.
/// After the move it has the normal score, which replaces INFINITY.
#[must_use]
pub fn with_request(live: &Element, group: &DesiredGroup) -> Element {
    let mut new = live.clone();
    let id = group.id.as_str();
    let role = group.role.map(|role| ("target-role", role.word()));
    let meta: Vec<(&str, &str)> = role.into_iter().chain(group.requested.iter().map(|(n, v)| (*n, *v))).collect();
    if let Some(current) = new.child_mut("resources").children.iter_mut().find(|resource| resource.id() == id) {
        set_meta(current, &format!("{id}-meta"), &meta);
    }
    let is_move = |constraint: &Element| constraint.get("score") == Some("INFINITY");
    let constraints = &mut new.child_mut("constraints").children;
    for desired in group.node_scores.keys().map(|node| location(group, node)) {
        match constraints.iter().position(|constraint| constraint.id() == desired.id()) {
            Some(index) if is_move(&desired) || is_move(&constraints[index]) => constraints[index] = desired,
            None if is_move(&desired) => constraints.push(desired),
            _ => {}
        }
    }
    // A move to a node that the service no longer lists.
    let is_obsolete = |constraint: &Element| {
        let node = constraint.id().strip_prefix(id).and_then(|rest| rest.strip_prefix("-on-"));
        is_move(constraint) && node.is_some_and(|node| !group.node_scores.contains_key(node))
    };
    constraints.retain(|constraint| !is_obsolete(constraint));
    new
}

/// A copy of the CIB configuration `live` with updated monitoring clones, such as `healgate`. Adds no missing clones.
#[must_use]
pub fn with_monitors(live: &Element, watchers: &[Primitive]) -> Element {
    let mut new = live.clone();
    let resources = &mut new.child_mut("resources").children;
    for desired in watchers.iter().map(watcher) {
        if let Some(current) = resources.iter_mut().find(|resource| resource.id() == desired.id()) {
            *current = desired;
        }
    }
    new
}

/// The configuration `live` after bricklayer has stopped managing a service. All objects stay, but those that only this
/// service uses are no longer listed as managed.
#[must_use]
pub fn without_service(live: &Element, service: &str, saved_services: Option<&str>) -> Element {
    let forgotten = used_only_by(live, service);
    let mut new = live.clone();
    let owned = cib::owned(live).into_iter().filter(|id| !forgotten.contains(*id));
    set_tag(&mut new, OWNED, &owned.map(str::to_owned).collect());
    let adopted = cib::tagged(live, ADOPTED).into_iter().filter(|id| !forgotten.contains(*id));
    set_tag(&mut new, ADOPTED, &adopted.map(str::to_owned).collect());
    set_own_properties(
        new.child_mut("crm_config"),
        saved_services.map(|saved| (PacemakerConfig::SAVED_SERVICES, saved)).into_iter(),
    );
    new
}

/// The CIB IDs of a service, its constraints, and the monitoring clones (such as `healgate`) that only it uses.
fn used_only_by(live: &Element, service: &str) -> BTreeSet<String> {
    let constraints = || live.child("constraints").into_iter().flat_map(|constraints| &constraints.children);
    let is_own = |constraint: &&Element| ["rsc", "then"].iter().any(|end| constraint.get(end) == Some(service));
    // The node attributes that a constraint reads. They determine the IDs of the resources that set them.
    let attributes = |constraint: &Element| -> Vec<String> {
        let expressions = constraint.each("rule").flat_map(|rule| rule.each("expression"));
        expressions.filter_map(|expression| expression.get("attribute").map(str::to_owned)).collect()
    };
    let used_by_others: BTreeSet<String> =
        constraints().filter(|constraint| !is_own(constraint)).flat_map(attributes).collect();
    let used: BTreeSet<String> = constraints().filter(is_own).flat_map(attributes).collect();
    let watchers =
        used.difference(&used_by_others).map(|attribute| watcher_id(&attribute.replace(LINK_ATTRIBUTE, "link-")));
    let mut forgotten: BTreeSet<String> =
        constraints().filter(is_own).map(|constraint| constraint.id().to_owned()).collect();
    forgotten.extend(watchers.chain([service.to_owned()]));
    forgotten
}

/// A copy of the CIB configuration `live` with one of bricklayer's own properties, or without it.
#[must_use]
pub fn with_own_property(live: &Element, name: &str, value: Option<&str>) -> Element {
    let mut new = live.clone();
    let section = new.child_mut("crm_config");
    for set in section.children.iter_mut().filter(|set| set.id() == MEASURED) {
        set.children.retain(|pair| pair.get("name") != Some(name));
    }
    set_own_properties(section, value.map(|value| (name, value)).into_iter());
    new
}

/// A copy of the CIB configuration `live` with the times of fence tests or drills stored as cluster properties.
#[must_use]
pub fn with_measured_times(live: &Element, measured: &BTreeMap<String, String>) -> Element {
    let mut new = live.clone();
    let measured = measured.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    set_own_properties(new.child_mut("crm_config"), measured);
    new
}

fn find<'a>(configuration: &'a Element, id: &str) -> Option<&'a Element> {
    configuration.child("resources")?.children.iter().find(|resource| resource.id() == id)
}

/// Replaces the managed elements of a CIB section with `desired`, and adds their IDs to `owned`. Elements with the same
/// ID keep their position. Elements in `owned_before` that are no longer desired are removed.
fn replace_owned(
    section: &mut Element,
    desired: Vec<Element>,
    owned_before: &BTreeSet<String>,
    owned: &mut BTreeSet<String>,
) {
    let mut desired: Vec<Option<Element>> = desired.into_iter().map(Some).collect();
    owned.extend(desired.iter().flatten().map(|object| object.id().to_owned()));
    let current = std::mem::take(&mut section.children);
    for object in current {
        let index = desired.iter().position(|new| new.as_ref().is_some_and(|new| new.id() == object.id()));
        match index.and_then(|index| desired[index].take()) {
            Some(new) => section.children.push(new),
            None if owned_before.contains(object.id()) => {}
            None => section.children.push(object),
        }
    }
    section.children.extend(desired.into_iter().flatten());
}

/// Sets cluster properties, and removes them from all other property sets. An empty value removes a property.
fn set_properties(section: &mut Element, desired: &BTreeMap<&'static str, String>) {
    for (name, value) in desired {
        for set in &mut section.children {
            set.children.retain(|pair| pair.get("name") != Some(name) || set.attributes["id"] == PROPERTIES);
        }
        let index = section.children.iter().position(|set| set.id() == PROPERTIES).unwrap_or_else(|| {
            section.children.insert(0, Element::new("cluster_property_set").with("id", PROPERTIES));
            0
        });
        let set = &mut section.children[index];
        let current = set.children.iter().position(|pair| pair.get("name") == Some(name));
        match (current, value.is_empty()) {
            (Some(current), true) => drop(set.children.remove(current)),
            (Some(current), false) => drop(set.children[current].attributes.insert("value".to_owned(), value.clone())),
            (None, true) => {}
            (None, false) => set.children.push(pair(PROPERTIES, name, value)),
        }
    }
}

/// Sets properties in bricklayer's own property set and keeps the others.
fn set_own_properties<'a>(section: &mut Element, properties: impl Iterator<Item = (&'a str, &'a str)>) {
    for (name, value) in properties {
        let index = section.children.iter().position(|set| set.id() == MEASURED).unwrap_or_else(|| {
            section.children.push(Element::new("cluster_property_set").with("id", MEASURED));
            section.children.len() - 1
        });
        let set = &mut section.children[index];
        set.children.retain(|pair| pair.get("name") != Some(name));
        set.children.push(pair(MEASURED, name, value));
    }
}

/// Replaces the CIB `tag` element `id` with one that references `objects`, or removes it if there are none.
fn set_tag(configuration: &mut Element, id: &str, objects: &BTreeSet<String>) {
    let tags = configuration.child_mut("tags");
    tags.children.retain(|tag| tag.id() != id);
    if !objects.is_empty() {
        let refs = objects.iter().map(|id| Element::new("obj_ref").with("id", id));
        tags.children.push(Element::new("tag").with("id", id).with_children(refs));
    }
}

fn fencer(fencer: &Fencer) -> Element {
    let Fencer { id, adopted: _, agent, parameters, meta, operations } = fencer;
    let parameters = parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let meta = meta.iter().map(|(name, value)| (*name, value.as_str()));
    Element::new("primitive")
        .with("id", id)
        .with("class", "stonith")
        .with("type", agent)
        .with_children(pairs("instance_attributes", &format!("{id}-options"), parameters))
        .with_children(pairs("meta_attributes", &format!("{id}-meta"), meta))
        .with_children(self::operations(id, operations))
}

/// Renders the `group` element of a service. The [`USER_CONTROLLED`] attributes of an `existing` group stay.
fn group(group: &DesiredGroup, existing: Option<&Element>) -> Element {
    let DesiredGroup { id, meta, initial_role, role, members, .. } = group;
    let is_new = existing.is_none();
    let mut all: BTreeMap<&str, &str> = meta.iter().map(|(name, value)| (*name, value.as_str())).collect();
    all.extend(USER_CONTROLLED.into_iter().filter_map(|name| Some((name, cib::meta(existing?, name)?))));
    if let Some(role) = role.or(is_new.then_some(*initial_role)) {
        let current = all.get("target-role").copied();
        // Without the attribute, the role is `Started`. Roles such as `Unpromoted` do not apply to groups.
        if current.unwrap_or("Started") != role.word() || is_new {
            all.insert("target-role", role.word());
        }
    }
    Element::new("group")
        .with("id", id.as_str())
        .with_children(pairs("meta_attributes", &format!("{id}-meta"), all))
        .with_children(members.iter().map(|member| with_hold(primitive(member), existing)))
}

fn with_hold(mut member: Element, group: Option<&Element>) -> Element {
    let current = group.and_then(|group| group.children.iter().find(|child| child.id() == member.id()));
    if let Some(current) = current {
        hold::keep(current, &mut member);
    }
    member
}

pub(super) fn primitive(primitive: &Primitive) -> Element {
    let Primitive { id, agent, parameters, meta, operations } = primitive;
    let element = Element::new("primitive").with("id", id);
    let element = match agent {
        Agent::Ocf(provider, name) => element.with("class", "ocf").with("provider", provider).with("type", name),
        Agent::Systemd(unit) => element.with("class", "systemd").with("type", unit),
        Agent::Lsb(script) => element.with("class", "lsb").with("type", script),
    };
    let parameters = parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let meta = meta.iter().map(|(name, value)| (*name, value.as_str()));
    element
        .with_children(pairs("instance_attributes", &format!("{id}-options"), parameters))
        .with_children(pairs("meta_attributes", &format!("{id}-meta"), meta))
        .with_children(self::operations(id, operations))
}

fn operations(id: &str, operations: &[Operation]) -> Option<Element> {
    let operation = |operation: &Operation| {
        let Operation { name, interval, timeout, on_fail } = operation;
        let op = Element::new("op")
            .with("id", format!("{id}-{name}"))
            .with("name", *name)
            .with("interval", duration(interval.unwrap_or_default()))
            .with("timeout", duration(*timeout));
        match on_fail {
            Some(on_fail) => op.with("on-fail", *on_fail),
            None => op,
        }
    };
    let all: Vec<Element> = operations.iter().map(operation).collect();
    (!all.is_empty()).then(|| Element::new("operations").with_children(all))
}

/// Formats a duration in whole seconds if possible, otherwise in milliseconds.
pub(super) fn duration(time: Duration) -> String {
    if time.subsec_nanos() == 0 { format!("{}s", time.as_secs()) } else { format!("{}ms", time.as_millis()) }
}

/// The ID of the location constraint that holds the score of `service` on `node`.
#[must_use]
pub fn location_id(service: &str, node: &NodeName) -> String {
    format!("{service}-on-{node}")
}

fn location(group: &DesiredGroup, node: &NodeName) -> Element {
    let score = match group.node_scores.get(node) {
        Some(Score::Never) => "-INFINITY".to_owned(),
        Some(Score::Always) => "INFINITY".to_owned(),
        Some(Score::Points(points)) => points.to_string(),
        None => "0".to_owned(),
    };
    Element::new("rsc_location")
        .with("id", location_id(group.id.as_str(), node))
        .with("rsc", group.id.as_str())
        .with("node", node.as_str())
        .with("score", score)
}

fn constraints(group: &DesiredGroup) -> Vec<Element> {
    let locations = group.node_scores.keys().map(|node| location(group, node));
    locations.chain(gates(group)).collect()
}

fn gates(group: &DesiredGroup) -> Vec<Element> {
    group.gates.iter().flat_map(|(attribute, gate)| self::gate(group, attribute, gate)).collect()
}

/// The ID of the location constraint that makes the placement of `service` depend on the node attribute `attribute`.
#[must_use]
pub fn gate_id(service: &str, attribute: &str) -> String {
    format!("{service}-{attribute}")
}

/// Renders the constraints of a gate, which places a service by a node attribute. The gate is open on nodes where a
/// monitoring resource, the watcher, has set the attribute to 1 or more.
///
/// A strict gate also forbids nodes on which the attribute is not set, because a replica of unknown age may be stale.
/// An ordering constraint starts the watcher before the service, so that the attribute is set in time.
///
/// Other gates raise the score of nodes with an open gate. They do not lower the score of others, because resources
/// never run on a node with a negative score.
fn gate(group: &DesiredGroup, attribute: &str, gate: &Gate) -> Vec<Element> {
    let id = gate_id(group.id.as_str(), attribute);
    let expression = |suffix: &str, operation: &str| {
        Element::new("expression")
            .with("id", format!("{id}-{suffix}"))
            .with("attribute", attribute)
            .with("operation", operation)
    };
    let compare_with_1 =
        |suffix: &str, operation: &str| expression(suffix, operation).with("type", "number").with("value", "1");
    let location = |score, expressions: Vec<Element>| {
        let rule = Element::new("rule").with("id", format!("{id}-rule")).with("score", score);
        let rule = if expressions.len() > 1 { rule.with("boolean-op", "or") } else { rule };
        let location = Element::new("rsc_location").with("id", &id).with("rsc", group.id.as_str());
        location.with_children([rule.with_children(expressions)])
    };
    let is_not_set = || expression("unsaid", "not_defined");
    let is_open = || compare_with_1("open", "gte");
    match gate.force {
        GateStrength::Prefer => vec![location(PREFERRED, vec![is_open()])],
        // Pacemaker loses the attributes if its attribute daemon crashes. The service must not move because of that.
        GateStrength::PreferUnlessClosed => vec![location(PREFERRED, vec![is_not_set(), is_open()])],
        GateStrength::Strict => {
            let order = gate.watcher.as_deref().map(|watcher| {
                Element::new("rsc_order")
                    .with("id", format!("{id}-first"))
                    .with("first", watcher_id(watcher))
                    .with("then", group.id.as_str())
                    .with("kind", "Optional")
                    .with("symmetrical", "false")
            });
            [location("-INFINITY", vec![is_not_set(), compare_with_1("below", "lt")])]
                .into_iter()
                .chain(order)
                .collect()
        }
    }
}

/// The ID of the clone that runs the monitoring resource `id`, such as `healgate`, on all nodes.
fn watcher_id(id: &str) -> String {
    format!("{id}-all")
}

fn watcher(watcher: &Primitive) -> Element {
    let wants_notifications = watcher.operations.iter().any(|operation| operation.name == Operation::NOTIFY);
    let notify = wants_notifications.then_some(("notify", "true"));
    let meta = [("interleave", "true")].into_iter().chain(notify);
    let meta = pairs("meta_attributes", &format!("{}-all-meta", watcher.id), meta);
    Element::new("clone").with("id", watcher_id(&watcher.id)).with_children(meta).with_children([primitive(watcher)])
}
