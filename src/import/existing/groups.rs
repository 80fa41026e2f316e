//! Finds the groups of a CIB that a service would describe wrongly. They stay unmanaged.
//!
//! A service starts all of its resources in order, together, on a node of the spec.

use std::collections::{BTreeMap, BTreeSet};

use super::SpecBuilder;
use crate::model::Score;
use crate::tools::pacemaker::{boolean, meta, score};
use crate::tools::xml::Element;

/// What decides where the resources of a CIB may run.
pub(super) struct Locations<'a> {
    /// The location constraints by the id of their resource.
    by_resource: BTreeMap<&'a str, Vec<&'a Element>>,
    /// The remote nodes and the guest nodes.
    remote_nodes: BTreeSet<&'a str>,
    /// Whether a resource may run only where a constraint allows it.
    is_opt_in: bool,
}

impl<'a> Locations<'a> {
    pub fn new(import: &SpecBuilder<'a>) -> Self {
        let mut by_resource: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for constraint in import.section("constraints").iter().filter(|it| it.name == "rsc_location") {
            by_resource.entry(constraint.get("rsc").unwrap_or_default()).or_default().push(constraint);
        }
        let resources = import.section("resources").iter().flat_map(|it| it.each("primitive").chain([it]));
        let remote = |resource: &'a Element| {
            meta(resource, "remote-node").or((resource.get("type") == Some("remote")).then(|| resource.id()))
        };
        let is_opt_in = import.property("symmetric-cluster").and_then(|value| boolean(&value)) == Some(false);
        Self { by_resource, remote_nodes: resources.filter_map(remote).collect(), is_opt_in }
    }

    pub fn of(&self, resource: &Element) -> impl Iterator<Item = &'a Element> {
        self.by_resource.get(resource.id()).into_iter().flatten().copied()
    }
}

impl SpecBuilder<'_> {
    /// All reasons why `group` cannot be a service.
    pub(super) fn obstacles(&self, group: &Element, locations: &Locations<'_>) -> Vec<String> {
        let mut found = Vec::new();
        for (name, effect) in [("ordered", "start in any order"), ("collocated", "run on different nodes")] {
            if meta(group, name).and_then(boolean) == Some(false) {
                found.push(format!("with `{name}=false`, its resources can {effect}"));
            }
        }
        let stopped = group.each("primitive").filter(|member| is_stopped(member) && !is_stopped(group));
        found.extend(stopped.map(|member| format!("its resource {} has `target-role=Stopped`", member.id())));
        let own: Vec<&Element> = group.each("primitive").chain([group]).flat_map(|it| locations.of(it)).collect();
        let may_run_on = |node: &str| {
            let allows = |constraint: &&Element| constraint.get("node").is_none_or(|named| named == node);
            !own.iter().any(|constraint| bans(constraint, node)) && (!locations.is_opt_in || own.iter().any(allows))
        };
        let is_positive = |it: &&&Element| it.get("score").and_then(score) > Some(Score::Points(0));
        let mut preferred = own.iter().filter(is_positive).filter_map(|constraint| constraint.get("node"));
        if !self.spec.nodes.keys().any(|node| may_run_on(node.as_str())) {
            found.push("its constraints keep it off all nodes of the spec".to_owned());
        } else if let Some(node) = preferred.find(|node| locations.remote_nodes.contains(node)) {
            found.push(format!("it prefers {node}, and the spec has no remote nodes"));
        }
        found
    }
}

pub(super) fn is_stopped(resource: &Element) -> bool {
    meta(resource, "target-role") == Some("Stopped")
}

/// Whether a location constraint keeps its resource off a member of the cluster. Of the rules, only those count that
/// compare the name or the kind of a node, because other attributes can change.
fn bans(constraint: &Element, node: &str) -> bool {
    let is_never = |element: &Element| element.get("score").and_then(score) == Some(Score::Never);
    let matches = |expression: &Element| {
        let own = match expression.get("attribute") {
            Some("#uname") => node,
            Some("#kind") => "cluster",
            _ => return false,
        };
        let is_equal = expression.get("value").is_some_and(|value| value.eq_ignore_ascii_case(own));
        expression.get("operation") == Some(if is_equal { "eq" } else { "ne" })
    };
    let applies = |rule: &Element| match rule.get("boolean-op") {
        Some("or") => rule.children.iter().any(matches),
        _ => !rule.children.is_empty() && rule.children.iter().all(matches),
    };
    (constraint.get("node") == Some(node) && is_never(constraint))
        || constraint.each("rule").any(|rule| is_never(rule) && applies(rule))
}
