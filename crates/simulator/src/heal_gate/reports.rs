//! The reports of pending heals that the heal gate agents exchange as node attributes.

use super::facts::{blames_sibling, can_exchange_reports, follows_rule, is_silent_for_client, may_serve};
use super::gate::set_gate;
use super::parameters::{ROUND_MS, gate_attribute, siblings};
use super::rules::GateRule;
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::daemon::{attribute_of, set_attribute};
use crate::pacemaker::partition;
use crate::{NodeName, World};

/// Whether a node's replicas are up to date, according to the nodes with the other replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReplicaState {
    UpToDate,
    Stale,
    /// A node with another replica has not reported its pending heals, so the heal gate stays as it is.
    Unknown,
}

/// The file with the last pending-heal report from node `sibling` and its arrival time (`-` for the first report).
fn report_file(attribute: &str, sibling: &NodeName) -> String {
    format!("/run/bricklayer/{attribute}.heard-{sibling}")
}

/// The node attribute that reports pending heals for the bricks of `sibling`: `VALUE@TIME`, then the previous report.
/// The value is `1` if heals are pending, `0` if not, and `-` if that is unknown.
fn report_attribute(attribute: &str, sibling: &NodeName) -> String {
    format!("{attribute}.view-{sibling}")
}

/// Reports whether the node has pending heals for the bricks of `sibling`. Closes the heal gate of `sibling` if so, or
/// if its brick is unresponsive, unless it may be running the service.
pub(super) fn report_on_sibling(
    world: &mut World,
    dc: &NodeName,
    name: &NodeName,
    sibling: &NodeName,
    primitive: &CibPrimitive,
) {
    let blamed = blames_sibling(world, name, sibling, primitive);
    let silent = blamed == Some(false) && is_silent_for_client(world, name, sibling, primitive);
    let value = match blamed {
        Some(true) => "1",
        Some(false) if !silent => "0",
        _ => "-",
    };
    let attribute = gate_attribute(primitive);
    let view = report_attribute(&attribute, sibling);
    let previous = attribute_of(world, name, &view).and_then(|text| Some(text.split_once(' ')?.0.to_owned()));
    let text = format!("{value}@{} {}", world.clock_ms, previous.unwrap_or_default());
    set_attribute(world, name, &view, text);
    let closes = silent || (blamed == Some(true) && follows_rule(world, GateRule::Blame));
    if closes && can_exchange_reports(world, dc, sibling) && !may_serve(world, dc, sibling, primitive) {
        set_gate(world, sibling, &attribute, false);
    }
}

/// Whether a node's replicas are stale, according to the reports of the nodes with the other replicas.
pub(super) fn reported_replica_state(
    world: &mut World,
    dc: &NodeName,
    name: &NodeName,
    primitive: &CibPrimitive,
) -> ReplicaState {
    let mut state = ReplicaState::UpToDate;
    for sibling in siblings(primitive, name) {
        match report_from(world, dc, &sibling, name, primitive) {
            Some(true) if follows_rule(world, GateRule::Blame) => state = ReplicaState::Stale,
            None if follows_rule(world, GateRule::AllReports) && state == ReplicaState::UpToDate => {
                state = ReplicaState::Unknown;
            }
            _ => {}
        }
    }
    state
}

/// Whether `from` reports pending heals for the bricks of `of`. `None` if `from` cannot read its bricks or has not
/// reported recently. The first report to arrive does not count, because it may be old.
pub(super) fn report_from(
    world: &mut World,
    dc: &NodeName,
    from: &NodeName,
    of: &NodeName,
    agent: &CibPrimitive,
) -> Option<bool> {
    let attribute = gate_attribute(agent);
    let note = report_file(&attribute, from);
    let recorded = world.nodes[of].files.get(&note).map(|file| file.text.clone());
    let report =
        attribute_of(world, from, &report_attribute(&attribute, of)).and_then(|text| arrived_report(world, text));
    let can_report =
        partition::pacemaker_peers(world, dc).contains(from) && world.nodes[from].resources.contains_key(&agent.id);
    let Some(report) = report.filter(|_| can_report) else {
        world.node_mut(of).files.remove(&note);
        return None;
    };
    let now = world.clock_ms;
    let before = recorded.as_deref().and_then(|recorded| recorded.split_once(' '));
    let (report, since) = match before {
        Some((previous, since)) if previous == report || !can_exchange_reports(world, of, from) => {
            (previous.to_owned(), since.parse().ok())
        }
        Some(_) => (report, Some(now)),
        None => (report, None),
    };
    let since_text = since.map_or("-".to_owned(), |since: u64| since.to_string());
    world.node_mut(of).put(&note, &format!("{report} {since_text}"), "0644");
    let is_recent = since.is_some_and(|since| now <= since + 3 * ROUND_MS);
    let (value, _) = report.split_once('@')?;
    (is_recent && value != "-").then_some(value == "1")
}

/// The latest pending-heal report that has arrived from another node. A report sent at this instant has not.
fn arrived_report(world: &World, reports: &str) -> Option<String> {
    let (last, before) = reports.split_once(' ')?;
    let is_new = last.ends_with(&format!("@{}", world.clock_ms));
    Some(if is_new { before } else { last }.to_owned()).filter(|report| !report.is_empty())
}
