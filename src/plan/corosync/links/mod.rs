//! Gives the links of a running Corosync other addresses.
//!
//! Corosync rejects a reload that changes an address of a link, but it can add and remove links. So a temporary link
//! carries the cluster while the others are removed and added again. Two consecutive configurations always share a
//! link, so a node that boots at any moment joins the others.

mod obstacles;
mod route;

use super::conditions::{conf_written, reloaded, running_conf};
use crate::desired::conditions;
use crate::model::{
    Cause, Condition, Difference, NodeName, Place, Sentence, Step, Subject, SubjectKind, SubjectState, Verb, Work,
};
use crate::observed::corosync::CorosyncState;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::corosync::{self, links};
use crate::tools::node;
use route::Hop;

pub(in crate::plan) use obstacles::link_obstacle;

/// The UDP port of link 0. Each further link has the next one.
const FIRST_PORT: u16 = 5405;

pub(super) fn are_changing(state: &CorosyncState<'_>) -> bool {
    !route::of_cluster(state).is_empty()
}

/// Replaces the steps that would write and load the `corosync.conf` of the spec at once.
pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) {
    let (hops, spec) = (route::of_cluster(state), state.spec());
    if hops.is_empty() {
        return;
    }
    let replaced: Vec<Condition> = spec.nodes.keys().map(conf_written).chain([reloaded(spec)]).collect();
    let is_replaced = |step: &Step| step.provides.iter().any(|condition| replaced.contains(condition));
    found.steps.retain(|step| !is_replaced(step) || matches!(step.work, Work::Blocked(_)));
    if found.steps.iter().any(is_replaced) {
        return;
    }
    found.met.retain(|condition| !replaced.contains(condition));
    // A member that misses a reload would later have no link in common with the others.
    let members = spec.nodes.keys().flat_map(|it| [conditions::member_joined(spec, it), conditions::names_known(it)]);
    let members: Vec<Condition> = members.collect();
    let mut previous: Option<Condition> = None;
    for hop in &hops {
        let is_next = previous.is_none();
        let mut required: Vec<Condition> = members.iter().cloned().chain(previous.take()).collect();
        if let Some(wait) = hop.relies_on.and_then(|link| await_link(state, hop, link, is_next)) {
            let connected = is(hop, SubjectState::Ready);
            found.add_step(Step { requires: required.clone(), ..wait }.provides(connected.clone()));
            required.push(connected);
        }
        let text = links::replace(&state.text, &hop.links);
        let is_written = |node: &&NodeName| is_next && state.nodes[node].conf.known() == Some(&Some(text.clone()));
        let unwritten: Vec<&NodeName> = spec.nodes.keys().filter(|node| !is_written(node)).collect();
        for node in &unwritten {
            found.add_step(Step { requires: required.clone(), ..write(state, hop, node, &text) });
        }
        required.extend(unwritten.first().map(|_| is(hop, SubjectState::Written)));
        let mut reload = Step { requires: required, ..reload(state, hop) };
        if hops.last().is_some_and(|last| last.name == hop.name) {
            reload.provides.extend(replaced.iter().cloned());
        }
        found.add_step(reload);
        previous = Some(is(hop, SubjectState::InForce));
    }
}

fn is(hop: &Hop, state: SubjectState) -> Condition {
    Subject::new(SubjectKind::Corosync, format!("configuration `{}`", hop.name)).is(state)
}

/// Its subject has no node, so that `node resume` does not take it for a part of that node.
fn write(state: &CorosyncState<'_>, hop: &Hop, name: &NodeName, text: &str) -> Step {
    let summary = Sentence::new(format!("{} in corosync.conf", hop.summary)).on(name);
    let command = node::write(corosync::CONF, text);
    Step::run(&running_conf(state.spec()), Verb::Write, summary, Place::On(name.clone()), command)
        .part(format!("{}-{name}", hop.name))
        .because(Difference::file(corosync::CONF, true))
        .provides(is(hop, SubjectState::Written))
}

fn reload(state: &CorosyncState<'_>, hop: &Hop) -> Step {
    let place = Place::AnyOf(state.running().map(|(name, _)| name.clone()).collect());
    let numbers = hop.links.keys().map(ToString::to_string).collect::<Vec<_>>().join(" and ");
    let summary = format!("reload corosync.conf with link {numbers}");
    let step = Step::run(&running_conf(state.spec()), Verb::Reload, summary, place, corosync::reload()).part(hop.name);
    let addresses = |link: &links::Link| link.values().cloned().collect::<Vec<_>>().join(", ");
    let why = hop.links.iter().map(|(number, link)| Difference::new(format!("link {number}"), addresses(link)));
    Step { why: why.collect(), ..step }.provides(is(hop, SubjectState::InForce))
}

/// `None` if the hop `is_next`, and all nodes report that `link` is connected.
fn await_link(state: &CorosyncState<'_>, hop: &Hop, link: u8, is_next: bool) -> Option<Step> {
    let subject = running_conf(state.spec());
    let wait = Step::wait(&subject, Verb::Connect, format!("link {link} of Corosync to connect"), POLL).part(hop.name);
    if !is_next {
        return Some(wait);
    }
    let is_connected = |node: &&NodeName| {
        state.cx.query(node, &links::connected()).known().is_some_and(|links| links.get(&link) == Some(&true))
    };
    let waiting: Vec<&NodeName> = state.spec().nodes.keys().filter(|node| !is_connected(node)).collect();
    let first = waiting.first()?;
    if !state.cx.intent.stalled.contains(&wait.id) {
        return Some(wait.remaining(waiting.len() as u64, "nodes"));
    }
    let because = format!("link {link} of Corosync on {first} does not reach all nodes, so the other links stay");
    let hint = format!(
        "open UDP port {} between the nodes, and check the addresses with `corosync-cfgtool -s` on {first}; or write \
         the old addresses again",
        FIRST_PORT + u16::from(link)
    );
    Some(Step::blocked(&subject, Verb::Connect, hop.summary, Cause::Refused, because, hint).part(hop.name))
}
