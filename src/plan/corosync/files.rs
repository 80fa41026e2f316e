//! Plans the files that Corosync and Pacemaker need before they start: `corosync.conf` and a key, the same on all
//! nodes. If all nodes are new, they also get a first CIB.

use std::collections::{BTreeMap, BTreeSet};

use super::conditions::{self as own, conf_written, has_certificate, has_first_cib, has_key};
use super::members::report_unknown;
use super::rotation;
use crate::desired::{Tls, conditions, subjects};
use crate::model::{
    Blocked, Cause, Difference, Hazard, NodeName, Observed, Phrase, Place, Risk, Sentence, Step, Subject, Verb,
};
use crate::observed::corosync::{CorosyncState, NodeMembership};
use crate::observed::next_boot;
use crate::plan::planner::Assessment;
use crate::plan::safety::Rule;
use crate::tools::corosync::{self, AuthKey, Keys};
use crate::tools::{node as node_files, pacemaker};

pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) {
    for name in state.nodes.keys() {
        conf(state, name, found);
    }
    keys(state, found);
    first_cib(state, found);
}

fn conf_file(node: &NodeName) -> Subject {
    subjects::file(corosync::CONF, node)
}

fn conf(state: &CorosyncState<'_>, node: &NodeName, found: &mut Assessment) {
    let seen = match &state.nodes[node].conf {
        Observed::Known(seen) => seen,
        Observed::Pending(_) => return,
        Observed::Unknown(why) => {
            let about = (&conf_file(node), conf_written(node));
            return report_unknown(state, node, corosync::CONF, about, why, found);
        }
    };
    if seen.as_deref() == Some(&state.text) {
        return found.met(conf_written(node));
    }
    if let Some(blocked) = conf_obstacle(state, node) {
        return found.add_step(blocked.provides(conf_written(node)));
    }
    let summary = Sentence::new(format!("write {}", corosync::CONF)).on(node);
    let mut step = Step::run(
        &conf_file(node),
        Verb::Write,
        summary,
        Place::On(node.clone()),
        node_files::write(corosync::CONF, &state.text),
    )
    .requires(conditions::package_installed(node, corosync::DAEMON))
    .provides(conf_written(node));
    step.why = why(state, (**seen).as_deref());
    // This node starts with it from now on, whether the reload succeeds or not.
    if let Some((now, desired)) = state.quorum_rises() {
        let impact = Sentence::new("once")
            .node(node)
            .words(format!("restarts, it needs {desired} votes for quorum instead of {now}"));
        step = step.at_risk(Risk::Disruptive, impact);
    }
    if state.quorum_rises().is_some() || state.loses_device() {
        step = step.endangers(Hazard::Quorum);
    }
    // A node that joins the others needs no vote of their device.
    if state.spec().quorum_device.as_ref().is_some_and(|device| device.tls() != Tls::Off) && state.gains_device() {
        step = state.answering().fold(step, |step, (other, _)| step.requires(has_certificate(state.spec(), other)));
        step.requires.extend(state.spec().witness.as_ref().map(|witness| own::device_answers(&witness.host)));
    }
    found.add_step(step);
}

/// The blocked step if `corosync.conf` must not be written: someone else manages it, or the spec omits a member or the
/// quorum device.
fn conf_obstacle(state: &CorosyncState<'_>, node: &NodeName) -> Option<Step> {
    let step = |it: Blocked| it.step(&conf_file(node), Verb::Write, format!("write {} on {node}", corosync::CONF));
    if state.nodes[node].is_foreign() {
        let because = format!("{} on {node} is not managed by bricklayer", corosync::CONF);
        let hint = "compare it with the spec, then move it away on every node: bricklayer writes a new one";
        // The node may belong to another cluster, so it does not join this one.
        let joined = conditions::member_joined(state.spec(), node);
        return Some(step(Blocked::new(Cause::Refused, because, hint)).provides(joined));
    }
    let running_member = || {
        let because =
            format!("the node with ID {} is a member of the cluster but not in the spec", state.member_not_in_spec()?);
        Rule::RunningMember.block(because, "stop pacemaker and corosync there first, or add the node to the spec")
    };
    state.omitted().and_then(|(because, hint)| Rule::OmittedVote.block(because, hint)).or_else(running_member).map(step)
}

fn why(state: &CorosyncState<'_>, text: Option<&str>) -> Vec<Difference> {
    let Some(text) = text else { return vec![Difference::file(corosync::CONF, false)] };
    if corosync::is_packaged(text) {
        return vec![Difference::state(corosync::CONF, "package default", "current version")];
    }
    let why = key_differences(&corosync::keys(text), &state.desired);
    if why.is_empty() { vec![Difference::file(corosync::CONF, true)] } else { why }
}

fn key_differences(now: &Keys, desired: &Keys) -> Vec<Difference> {
    let all: BTreeSet<&String> = now.keys().chain(desired.keys()).collect();
    let differs = all.into_iter().filter(|key| now.get(*key) != desired.get(*key));
    differs.map(|key| Difference::between(key, now.get(key).cloned(), desired.get(key).cloned())).collect()
}

/// Plans the authentication key of Corosync. All nodes share one key. It is created once, on one node, and only if no
/// node has one.
fn keys(state: &CorosyncState<'_>, found: &mut Assessment) {
    let mut holders: BTreeMap<&NodeName, &AuthKey> = BTreeMap::new();
    let mut is_unknown = false;
    for (name, membership) in &state.nodes {
        match &membership.key {
            Observed::Known(key) => holders.extend(key.as_ref().as_ref().map(|key| (*name, key))),
            Observed::Pending(_) => is_unknown = true,
            Observed::Unknown(why) => {
                is_unknown = true;
                report_unknown(state, name, "the Corosync key", (&own::key(name), has_key(name)), why, found);
            }
        }
    }
    if rotation::assess(state, found) {
        return;
    }
    let has_none = |membership: &NodeMembership| matches!(&membership.key, Observed::Known(key) if key.is_none());
    let lacking = state.nodes.iter().filter(|(_, membership)| has_none(membership));
    let lacking: Vec<&NodeName> = lacking.map(|(name, _)| *name).collect();
    if let Some(difference) = next_boot::different_keys(state) {
        return different_keys(&difference, &holders, &lacking, found);
    }
    let source = match holders.keys().next() {
        Some(holder) => (*holder).clone(),
        None if is_unknown || !state.is_off_everywhere() => return no_known_key(state, &lacking, found),
        None => match lacking.first() {
            Some(first) => (*first).clone(),
            None => return,
        },
    };
    for (name, key) in &holders {
        if key.is_private {
            found.met(has_key(name));
        } else {
            found.add_step(copy_key(&source, name).because(Difference::changed(
                "permissions",
                "too open",
                "root only",
            )));
        }
    }
    for name in lacking {
        found.add_step(if holders.is_empty() && *name == source { make_key(name) } else { copy_key(&source, name) });
    }
}

fn make_key(node: &NodeName) -> Step {
    let summary = Sentence::new("create the Corosync key").on(node);
    Step::run(&own::key(node), Verb::Make, summary, Place::On(node.clone()), corosync::make_key())
        .because(Difference::new(corosync::KEY, "256 random bytes"))
        .requires(conditions::package_installed(node, corosync::DAEMON))
        .provides(has_key(node))
}

/// The step that copies the Corosync key and sets its mode and owner. If `from` is `to`, it only sets these.
fn copy_key(from: &NodeName, to: &NodeName) -> Step {
    let summary = if from == to {
        Sentence::new("restrict access to the Corosync key").on(to)
    } else {
        Sentence::new("copy the Corosync key from").node(from).with(Phrase::Place("to", to.clone()))
    };
    let step =
        Step::run(&own::key(to), Verb::Copy, summary, Place::On(to.clone()), corosync::copy_key(from, corosync::KEY));
    let step = step.requires(conditions::package_installed(to, corosync::DAEMON)).provides(has_key(to));
    if from == to {
        step
    } else {
        step.because(Difference::new(corosync::KEY, format!("same as on {from}"))).requires(has_key(from))
    }
}

fn different_keys(
    difference: &str,
    holders: &BTreeMap<&NodeName, &AuthKey>,
    lacking: &[&NodeName],
    found: &mut Assessment,
) {
    let because = format!("{difference}: one may belong to another cluster");
    let hint = format!("delete {} where it is the wrong one", corosync::KEY);
    for name in holders.keys().chain(lacking) {
        let summary = format!("copy the Corosync key to {name}");
        let step = Step::blocked(&own::key(name), Verb::Copy, summary, Cause::Refused, because.clone(), hint.clone());
        found.add_step(step.provides(has_key(name)));
    }
}

/// Adds blocked steps instead of creating a Corosync key, because a running cluster or unreachable node may have one.
fn no_known_key(state: &CorosyncState<'_>, lacking: &[&NodeName], found: &mut Assessment) {
    let (because, hint) = match state.running().next() {
        Some((node, _)) => (
            format!("a cluster runs on {node}, but no node that answers has its key"),
            "restore the key on one node: bricklayer creates a new one only while no cluster runs",
        ),
        None => (
            "a node whose state is unknown may already have a key".to_owned(),
            "bring all nodes back: bricklayer creates a key only if no node has one",
        ),
    };
    for name in lacking {
        let summary = format!("create the Corosync key for {name}");
        let step = Step::blocked(&own::key(name), Verb::Make, summary, Cause::Unknown, because.clone(), hint);
        found.add_step(step.provides(has_key(name)));
    }
}

/// Plans an initial CIB with a short `dc-deadtime` on every node, to speed up the first DC election. Does so only if
/// Pacemaker has never run on any node.
fn first_cib(state: &CorosyncState<'_>, found: &mut Assessment) {
    let is_new = |node: &NodeName| state.cx.query(node, &pacemaker::has_run()).known() == Some(&false);
    let off = state.nodes.iter().filter(|(_, membership)| membership.is_off());
    let off: Vec<&NodeName> = off.map(|(name, _)| *name).collect();
    // All queries before the first answer is read, so that they go out in one wave.
    let new: Vec<&NodeName> = off.into_iter().filter(|name| is_new(name)).collect();
    for name in state.nodes.keys() {
        if new.len() < state.nodes.len() {
            found.met(has_first_cib(state.spec(), name));
            continue;
        }
        let summary = Sentence::new("shorten Pacemaker's first DC election").on(name);
        let subject = own::first_cib(state.spec(), name);
        let mut step = Step::run(&subject, Verb::Seed, summary, Place::On((*name).clone()), pacemaker::seed())
            .because(Difference::new("dc-deadtime", "2s"))
            .provides(has_first_cib(state.spec(), name));
        for other in &new {
            step = step.requires(conditions::package_installed(other, pacemaker::DAEMON));
        }
        found.add_step(step);
    }
}
