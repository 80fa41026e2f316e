//! Changes services and fence devices that existed before bricklayer managed them.
//!
//! Such adopted resources keep their XML in the CIB. bricklayer changes only settings that the spec can express, and
//! only if their effect differs from the spec.

use std::collections::BTreeMap;
use std::time::Duration;

use super::cib::{meta, nvpair, score};
use super::meta::{pair, set_meta};
use super::render::{duration, primitive};
use crate::model::{Agent, DesiredGroup, Fencer, Operation, Primitive, Role, Score};
use crate::tools::xml::Element;

/// The timeout of an operation that sets none (Pacemaker Explained, "Resource Operations").
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(20);

/// The CIB element of an adopted (pre-existing) fence device, updated to match the spec. `None` if it is not adopted.
pub(super) fn fencer(live: &Element, device: &Fencer) -> Option<Element> {
    let mut new = existing(live, &device.id).filter(|_| device.adopted)?.clone();
    new.attributes.insert("type".to_owned(), device.agent.clone());
    set_parameters(&mut new, &device.parameters);
    Some(new)
}

/// The CIB element of an adopted (pre-existing) resource group, updated to match the spec. `None` if it is not adopted.
pub(super) fn group(live: &Element, group: &DesiredGroup) -> Option<Element> {
    let mut new = existing(live, group.id.as_str()).filter(|_| group.adopted)?.clone();
    let id = group.id.as_str();
    let role = group.role.filter(|role| meta(&new, "target-role").unwrap_or(Role::Started.word()) != role.word());
    let changed = group.meta.iter().filter(|(name, value)| !is_same_meta(name, meta(&new, name), value));
    let changed: Vec<(&str, &str)> = changed.map(|(name, value)| (*name, value.as_str())).collect();
    let role = role.map(|role| ("target-role", role.word()));
    set_meta(&mut new, &format!("{id}-meta"), &changed.into_iter().chain(role).collect::<Vec<_>>());
    let was_disabling = stops_after_failures(&new);
    let (members, others): (Vec<Element>, Vec<Element>) =
        std::mem::take(&mut new.children).into_iter().partition(|child| child.name == "primitive");
    let member = |desired: &Primitive| match members.iter().find(|member| member.id() == desired.id) {
        Some(member) => self::member(live, member.clone(), desired, was_disabling),
        None => primitive(desired),
    };
    new.children = others.into_iter().chain(group.members.iter().map(member)).collect();
    Some(new)
}

fn existing<'a>(live: &'a Element, id: &str) -> Option<&'a Element> {
    live.child("resources")?.children.iter().find(|resource| resource.id() == id)
}

/// The resource with this agent and these parameters. Its other parameters and settings stay.
fn with_agent(mut resource: Element, agent: &Agent, parameters: &BTreeMap<String, String>) -> Element {
    let agent = match agent {
        Agent::Ocf(provider, name) => [("class", "ocf"), ("provider", provider), ("type", name)].to_vec(),
        // Another spelling of the same unit would restart it.
        Agent::Systemd(unit) if resource.get("type") == Some(&format!("{unit}.service")) => {
            [("class", "systemd")].to_vec()
        }
        Agent::Systemd(unit) => [("class", "systemd"), ("type", unit.as_str())].to_vec(),
        Agent::Lsb(script) => [("class", "lsb"), ("type", script.as_str())].to_vec(),
    };
    resource.attributes.extend(agent.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())));
    set_parameters(&mut resource, parameters);
    resource
}

/// Applies the spec to one resource of an adopted group. `was_disabling` is whether the group currently has
/// `on-fail=stop`, which keeps it stopped after a failure.
fn member(live: &Element, old: Element, desired: &Primitive, was_disabling: bool) -> Element {
    let mut new = with_agent(old, &desired.agent, &desired.parameters);
    for operation in &desired.operations {
        set_timeout(live, &mut new, operation);
        match operation.on_fail {
            Some(_) if was_disabling => {}
            Some(on_fail) => {
                let operation = operation_mut(&mut new, operation.name);
                operation.attributes.insert("on-fail".to_owned(), on_fail.to_owned());
            }
            None if was_disabling && operation.name != "stop" => {
                operation_mut(&mut new, operation.name).attributes.remove("on-fail");
            }
            None => {}
        }
    }
    new
}

/// Whether a service stays stopped after a failure, as with `recovery: disable` in a spec.
#[must_use]
pub fn stops_after_failures(group: &Element) -> bool {
    let operation = |member: &Element, name: &str| {
        let all = member.each("operations").flat_map(|all| all.each("op"));
        let own = all.into_iter().find(|op| op.get("name") == Some(name));
        own.map(|op| op.get("on-fail") == Some("stop"))
    };
    let stops =
        |member: &Element| operation(member, "start") == Some(true) && operation(member, "monitor") == Some(true);
    group.each("primitive").next().is_some() && group.each("primitive").all(stops)
}

/// Sets the instance attributes of `resource` that differ from `desired`. An empty value removes an attribute.
fn set_parameters(resource: &mut Element, desired: &BTreeMap<String, String>) {
    for (name, value) in desired {
        let current = resource.each("instance_attributes").find_map(|set| nvpair(set, name));
        if current.unwrap_or_default() != value {
            set_parameter(resource, name, value);
        }
    }
}

fn set_parameter(resource: &mut Element, name: &str, value: &str) {
    let is_set = |child: &Element| child.name == "instance_attributes";
    let has_it = |child: &Element| is_set(child) && nvpair(child, name).is_some();
    let index = resource.children.iter().position(has_it).or_else(|| resource.children.iter().position(is_set));
    let index = index.unwrap_or_else(|| {
        let id = format!("{}-options", resource.id());
        resource.children.insert(0, Element::new("instance_attributes").with("id", id));
        0
    });
    let set = &mut resource.children[index];
    let id = set.id().to_owned();
    match set.children.iter().position(|pair| pair.get("name") == Some(name)) {
        Some(index) if value.is_empty() => drop(set.children.remove(index)),
        Some(index) => drop(set.children[index].attributes.insert("value".to_owned(), value.to_owned())),
        None => set.children.push(pair(&id, name, value)),
    }
}

/// Sets the timeout of a resource operation if it differs from `desired`. A missing monitor is not added, because that
/// would enable monitoring.
fn set_timeout(live: &Element, resource: &mut Element, desired: &Operation) {
    if timeout(live, resource, desired.name).is_none_or(|now| now == desired.timeout) {
        return;
    }
    let operation = operation_mut(resource, desired.name);
    operation.attributes.insert("timeout".to_owned(), duration(desired.timeout));
}

/// The `op` element with this name in `resource`. Adds it if it is missing.
fn operation_mut<'a>(resource: &'a mut Element, name: &str) -> &'a mut Element {
    let id = format!("{}-{name}", resource.id());
    let operations = &mut resource.child_mut("operations").children;
    let index = operations.iter().position(|op| op.get("name") == Some(name)).unwrap_or_else(|| {
        operations.push(Element::new("op").with("id", id).with("name", name).with("interval", "0s"));
        operations.len() - 1
    });
    &mut operations[index]
}

/// The timeout of an operation on a resource, which may be a default. `None` for a monitor that does not run.
#[must_use]
pub fn timeout(configuration: &Element, resource: &Element, operation: &str) -> Option<Duration> {
    let op = resource.each("operations").flat_map(|all| all.each("op")).find(|op| op.get("name") == Some(operation));
    if op.is_none() && operation == "monitor" {
        return None;
    }
    let defaults = configuration.child("op_defaults").into_iter().flat_map(|all| &all.children);
    let own = op.and_then(|op| op.get("timeout"));
    let text = own.or_else(|| defaults.into_iter().find_map(|set| nvpair(set, "timeout")));
    Some(text.and_then(pacemaker_duration).unwrap_or(DEFAULT_TIMEOUT))
}

/// Parses a duration as Pacemaker does (`crm_get_msec`). Without a unit, it is in seconds.
#[must_use]
pub fn pacemaker_duration(text: &str) -> Option<Duration> {
    let text = text.trim();
    let digits = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
    let number: u64 = text[..digits].parse().ok()?;
    match text[digits..].trim().to_ascii_lowercase().as_str() {
        "" | "s" | "sec" => Some(Duration::from_secs(number)),
        "ms" | "msec" => Some(Duration::from_millis(number)),
        "us" | "usec" => Some(Duration::from_micros(number)),
        "m" | "min" => Some(Duration::from_secs(number.checked_mul(60)?)),
        "h" | "hr" => Some(Duration::from_secs(number.checked_mul(3600)?)),
        _ => None,
    }
}

/// Whether two values of a meta attribute have the same effect. `desired` is empty if there should be none.
fn is_same_meta(name: &str, current: Option<&str>, desired: &str) -> bool {
    // Without a threshold, Pacemaker never moves a resource because of its failures.
    let current =
        current.filter(|value| name != "migration-threshold" || !["INFINITY", "1000000", "0"].contains(value));
    let current = current.unwrap_or_default();
    current == desired || (name == "failure-timeout" && pacemaker_duration(current) == pacemaker_duration(desired))
}

/// Whether a constraint is a plain `rsc_location` with a node and a score, without rules, roles or patterns.
#[must_use]
pub fn is_preference(constraint: &Element) -> bool {
    let is_simple = !["role", "resource-discovery", "rsc-pattern"].iter().any(|key| constraint.get(key).is_some());
    constraint.name == "rsc_location" && constraint.children.is_empty() && constraint.get("node").is_some() && is_simple
}

/// The score of each node in the plain location constraints of `resource`.
#[must_use]
pub fn preferences<'a>(configuration: &'a Element, resource: &str) -> BTreeMap<&'a str, Score> {
    let constraints = configuration.child("constraints").into_iter().flat_map(|all| &all.children);
    let own = constraints.filter(|constraint| constraint.get("rsc") == Some(resource) && is_preference(constraint));
    own.filter_map(|constraint| Some((constraint.get("node")?, score(constraint.get("score")?)?))).collect()
}

/// Whether an adopted service keeps its location constraints: they already rank the nodes as the spec does, or the
/// service has no failover domain.
pub(super) fn keeps_locations(live: &Element, group: &DesiredGroup) -> bool {
    let current = preferences(live, group.id.as_str());
    let desired: BTreeMap<&str, Score> =
        group.node_scores.iter().map(|(node, score)| (node.as_str(), *score)).collect();
    let of = |all: &BTreeMap<&str, Score>, node: &str| all.get(node).copied().unwrap_or(Score::Points(0));
    let nodes: Vec<&str> = current.keys().chain(desired.keys()).copied().collect();
    let is_alike = |a: &&str, b: &&str| {
        let never = |all| of(all, a) == Score::Never;
        never(&current) == never(&desired)
            && of(&current, a).cmp(&of(&current, b)) == of(&desired, a).cmp(&of(&desired, b))
    };
    group.adopted && (desired.is_empty() || nodes.iter().all(|a| nodes.iter().all(|b| is_alike(a, b))))
}

/// The location score of each node for an adopted service after the spec is applied.
fn desired_preferences<'a>(configuration: &'a Element, group: &'a DesiredGroup) -> BTreeMap<&'a str, Score> {
    if keeps_locations(configuration, group) {
        return preferences(configuration, group.id.as_str());
    }
    group.node_scores.iter().map(|(node, score)| (node.as_str(), *score)).collect()
}

/// Whether a running service with these preferences moves back to the node that it prefers most, once that node is
/// available again.
#[must_use]
pub fn has_failback(configuration: &Element, group: &str, preferences: &BTreeMap<&str, Score>) -> bool {
    let mut scores: Vec<i64> = preferences.values().copied().filter_map(points).chain([0]).collect();
    scores.sort_unstable();
    scores.dedup();
    let [.., next, best] = scores[..] else { return false };
    stickiness(configuration, group).is_some_and(|stickiness| best - next > stickiness)
}

/// The `resource-stickiness` that each resource of an adopted service needs: to fail back if `failback` is set, or else
/// to stay on any of `nodes`. `None` if the current stickiness already has that effect.
#[must_use]
pub fn needed_stickiness<'a>(
    configuration: &Element,
    group: &DesiredGroup,
    nodes: impl Iterator<Item = &'a str>,
    failback: bool,
) -> Option<i64> {
    let preferences = desired_preferences(configuration, group);
    let fails_back = has_failback(configuration, group.id.as_str(), &preferences);
    let score = |node| points(preferences.get(node).copied().unwrap_or(Score::Points(0)));
    let scores: Vec<i64> = nodes.filter_map(score).collect();
    let gap = scores.iter().max().unwrap_or(&0) - scores.iter().min().unwrap_or(&0);
    // New scores must not pull the service away from its worst node either.
    let is_pulled = !keeps_locations(configuration, group)
        && stickiness(configuration, group.id.as_str()).is_some_and(|stickiness| gap >= stickiness);
    if failback {
        (!fails_back).then_some(0)
    } else {
        (fails_back || is_pulled).then(|| gap / i64::try_from(group.members.len().max(1)).unwrap_or(i64::MAX) + 1)
    }
}

/// The nodes to which a service fails back from `node`: their location score exceeds its score plus the stickiness.
#[must_use]
pub fn preferred_to<'a>(configuration: &'a Element, group: &str, node: &str) -> Vec<&'a str> {
    let preferences = preferences(configuration, group);
    let own = preferences.get(node).copied().and_then(points).unwrap_or(0);
    let Some(stickiness) = stickiness(configuration, group) else { return Vec::new() };
    let is_better = |score: &Score| points(*score).is_some_and(|points| points - own > stickiness);
    preferences.into_iter().filter(|(_, score)| is_better(score)).map(|(node, _)| node).collect()
}

/// How strongly a group stays where it runs: Pacemaker adds up the stickiness of its resources. `None` if it never
/// moves.
fn stickiness(configuration: &Element, group: &str) -> Option<i64> {
    let element = existing(configuration, group)?;
    let defaults = configuration.child("rsc_defaults").into_iter().flat_map(|all| &all.children);
    let default = || defaults.into_iter().find_map(|set| nvpair(set, "resource-stickiness"));
    let own = match meta(element, "resource-stickiness").or_else(default).and_then(score) {
        Some(Score::Always) => return None,
        Some(Score::Points(points)) => i64::from(points),
        Some(Score::Never) | None => 0,
    };
    Some(own.saturating_mul(i64::try_from(element.each("primitive").count()).unwrap_or(i64::MAX)))
}

/// A score as a number. `None` if the service must not run on the node.
fn points(score: Score) -> Option<i64> {
    match score {
        Score::Always => Some(1_000_000),
        Score::Points(points) => Some(i64::from(points)),
        Score::Never => None,
    }
}

/// The nodes that a fence device can fence, each with the name that the device uses for it.
#[must_use]
pub fn plugs(parameters: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let value = |name: &str| parameters.get(name).map(String::as_str).unwrap_or_default();
    let mut plugs = parse_plugs(value("pcmk_host_list"));
    let own_name = parameters.get("port").or_else(|| parameters.get("plug"));
    if let (Some(plug), 1) = (own_name, plugs.len()) {
        for name in plugs.values_mut() {
            name.clone_from(plug);
        }
    }
    plugs.extend(parse_plugs(value("pcmk_host_map")));
    plugs
}

/// Parses `pcmk_host_map` or `pcmk_host_list` into the plug of each node. In a list, the plug is the node's name.
///
/// In a map, a comma separates the outlets of one node: `node01:1;node02:2,3`. A backslash escapes the next character.
#[must_use]
pub fn parse_plugs(text: &str) -> BTreeMap<String, String> {
    let is_map = text.contains([':', '=']);
    let mut is_escaped = false;
    let separates = |c: char| {
        let was_escaped = is_escaped;
        is_escaped = c == '\\' && !was_escaped;
        !was_escaped && (matches!(c, ';' | ' ' | '\t') || (c == ',' && !is_map))
    };
    let entries = text.split(separates).filter(|entry| !entry.is_empty());
    let plug = |entry: &str| {
        let (node, plug) = entry.split_once([':', '=']).unwrap_or((entry, entry));
        (node.to_owned(), plug.replace('\\', ""))
    };
    entries.map(plug).collect()
}

/// The value of `pcmk_host_map` for these nodes and their plugs. Pacemaker removes every backslash from a plug, so a plug
/// cannot contain one (`build_port_aliases`, since Pacemaker 2.1.2).
#[must_use]
pub fn host_map(plugs: &BTreeMap<impl std::fmt::Display, String>) -> String {
    let escape = |c: char| [' ', '\t', ';', ':', '='].contains(&c).then_some('\\').into_iter().chain([c]);
    let entry = |(node, plug): (_, &String)| format!("{node}:{}", plug.chars().flat_map(escape).collect::<String>());
    plugs.iter().map(entry).collect::<Vec<_>>().join(";")
}
