//! Whether Pacemaker would place a service on a node: its location constraints, failed probes and fail counts.

use std::cmp::Ordering;

use super::takeover::{Gaps, Takeover};
use crate::desired::pacemaker_ids;
use crate::model::{Next, NodeName, ServiceName};
use crate::tools::pacemaker::Cib;
use crate::tools::xml::Element;

/// Pacemaker's highest score, and the fail count of a resource after a failed start.
const INFINITY: i64 = 1_000_000;

/// Call this last: the rule of a closed heal gate would repeat what the check of the volume has found.
pub(super) fn check(takeover: &Takeover<'_>, gaps: &mut Gaps) {
    let members = pacemaker_ids::members(takeover.name, takeover.service);
    let ban = ban(takeover, &members).filter(|_| gaps.in_cluster.is_empty());
    gaps.on_node.extend(ban.or_else(|| failure(takeover, &members)));
}

/// Pacemaker places nothing on a node whose scores add up to less than zero.
fn ban(takeover: &Takeover<'_>, members: &[String]) -> Option<String> {
    let Takeover { pacemaker, name, to, .. } = *takeover;
    let is_ours = |id: &str| id == name.as_str() || members.iter().any(|member| member == id);
    let locations = pacemaker.cib.configuration.child("constraints")?.each("rsc_location");
    let mut scores: Vec<(i64, &str)> = Vec::new();
    for location in locations.filter(|location| location.get("rsc").is_some_and(is_ours)) {
        let by_name = (location.get("node") == Some(to.as_str())).then_some(location);
        let by_rule = location.each("rule").filter(|rule| matches(takeover, rule));
        scores.extend(
            by_name.into_iter().chain(by_rule).filter_map(|it| Some((score(it.get("score")?)?, location.id()))),
        );
    }
    let (lowest, id) = *scores.iter().min()?;
    let is_banned = lowest <= -INFINITY || scores.iter().map(|(score, _)| score).sum::<i64>() < 0;
    is_banned.then(|| format!("the constraint {id} keeps it off {to}"))
}

fn score(text: &str) -> Option<i64> {
    match text.trim_start_matches('+') {
        "INFINITY" => Some(INFINITY),
        "-INFINITY" => Some(-INFINITY),
        number => number.parse().ok().map(|score: i64| score.clamp(-INFINITY, INFINITY)),
    }
}

/// Evaluates a rule or an expression for the node that takes over. A rule about dates does not match.
fn matches(takeover: &Takeover<'_>, rule: &Element) -> bool {
    let Some(attribute) = rule.get("attribute") else {
        let mut parts = rule.children.iter().map(|part| matches(takeover, part));
        let is_or = rule.get("boolean-op") == Some("or");
        return if is_or { parts.any(|it| it) } else { !rule.children.is_empty() && parts.all(|it| it) };
    };
    let actual = node_attribute(takeover, attribute);
    let order = actual.zip(rule.get("value")).map(|(actual, value)| match (score(actual), score(value)) {
        (Some(actual), Some(value)) => actual.cmp(&value),
        _ => actual.cmp(value),
    });
    match rule.get("operation").unwrap_or_default() {
        "defined" => actual.is_some(),
        "not_defined" => actual.is_none(),
        "eq" => order == Some(Ordering::Equal),
        "ne" => order != Some(Ordering::Equal),
        "lt" => order.is_some_and(Ordering::is_lt),
        "lte" => order.is_some_and(Ordering::is_le),
        "gt" => order.is_some_and(Ordering::is_gt),
        "gte" => order.is_some_and(Ordering::is_ge),
        _ => false,
    }
}

/// An attribute of the node that takes over, including those that Pacemaker defines itself.
fn node_attribute<'a>(takeover: &Takeover<'a>, name: &str) -> Option<&'a str> {
    let (cib, to) = (&takeover.pacemaker.cib, takeover.to.as_str());
    let node = || cib.configuration.child("nodes")?.each("node").find(|node| node.get("uname") == Some(to));
    match name {
        "#uname" => Some(to),
        "#id" => node().map(Element::id),
        "#kind" => Some("cluster"),
        _ => cib.attributes.get(to).and_then(|all| all.get(name)).map(String::as_str),
    }
}

fn failure(Takeover { cx, pacemaker, name, to, .. }: &Takeover<'_>, members: &[String]) -> Option<String> {
    let cib = &pacemaker.cib;
    let hint = format!("fix the cause, then run {}", cx.suggest(Next::Enable(name)));
    let probe = cib.not_installed.iter().find(|probe| probe.node == to.as_str() && members.contains(&probe.resource));
    if let Some(probe) = probe {
        return Some(format!("{} is not installed on {to} ({}); {hint}", probe.resource, probe.reason));
    }
    members.iter().find(|id| has_failed_on(cib, name, id, to)).map(|id| format!("{id} has failed on {to}; {hint}"))
}

/// Whether the resource `id` of a service has failed so often on `node` that Pacemaker no longer starts it there.
pub(crate) fn has_failed_on(cib: &Cib, service: &ServiceName, id: &str, node: &NodeName) -> bool {
    let threshold = cib.meta(service.as_str(), "migration-threshold").or(cib.resource_default("migration-threshold"));
    let threshold = threshold.and_then(score).filter(|count| *count > 0).unwrap_or(INFINITY);
    let prefix = format!("fail-count-{id}#");
    let counts = cib.attributes.get(node.as_str()).into_iter().flatten().filter(|(name, _)| name.starts_with(&prefix));
    counts.map(|(_, count)| score(count).unwrap_or(INFINITY)).sum::<i64>() >= threshold
}
