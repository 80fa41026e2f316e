//! Replaces the key of a running Corosync, which changes to a new key at a reload without losing a member.
//!
//! The new key first goes to a second file on all nodes. Each node keeps that file until it has reloaded, so any run can
//! see which of two keys is the right one, and continue.

use super::conditions::has_key;
use crate::model::{
    Blocked, Cause, Difference, Lane, Next, NodeName, Place, Request, Rotation, Sentence, Step, Subject, SubjectKind,
    SubjectState, Verb,
};
use crate::observed::corosync::CorosyncState;
use crate::observed::{PlanContext, next_boot};
use crate::plan::planner::Assessment;
use crate::tools::corosync::{self, AuthKey, NEXT_KEY};

pub(crate) fn next_key(node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Secret, NEXT_KEY, node)
}

fn key_of<'a>(state: &'a CorosyncState<'_>, node: &NodeName) -> Option<&'a AuthKey> {
    state.nodes[node].key.known()?.as_ref()
}

/// A node that has the new key, and its digest.
fn source<'a>(state: &'a CorosyncState<'_>) -> Option<(&'a NodeName, &'a str)> {
    state.nodes.keys().find_map(|node| Some((*node, key_of(state, node)?.next.as_deref()?)))
}

/// Why a rotation cannot begin.
pub(crate) fn obstacle(cx: &PlanContext<'_>) -> Option<Blocked> {
    let Some(state) = CorosyncState::observed(cx).filter(|state| !state.is_adopted()) else {
        let hint = "replace /etc/corosync/authkey on all nodes, then run `corosync-cfgtool -R` on one";
        return Some(Blocked::new(Cause::Refused, "bricklayer does not manage the configuration of Corosync", hint));
    };
    // The reload would also apply a changed `corosync.conf`.
    let is_unready =
        |node: &&&NodeName| key_of(&state, node).is_none() || state.nodes[**node].text() != Some(&state.text);
    let unready = state.nodes.keys().find(is_unready).map(|node| format!("Corosync on {node} is not up to date"));
    let because = unready.or_else(|| next_boot::different_keys(&state)).filter(|_| source(&state).is_none())?;
    Some(Blocked::new(Cause::Unknown, because, format!("run {} first", cx.suggest(Next::Apply))))
}

/// Plans a rotation that is requested or has begun. Returns whether there is one.
pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) -> bool {
    let intent = state.cx.intent;
    let is_requested = intent.request == Some(Request::Rotate(Rotation::Corosync)) && intent.ran.is_empty();
    let first = state.nodes.keys().next().filter(|_| is_requested).map(|first| (*first, ""));
    let Some((source, digest)) = source(state).or(first) else { return false };
    // Once one node has installed the key, all have stored it. A lost node then continues alone when it is back.
    let is_committed = state.nodes.keys().any(|node| key_of(state, node).is_some_and(|key| key.digest == digest));
    let is_awaited = |node: &&NodeName| !is_committed || state.cx.answers(node) || state.members().contains(node);
    let awaited: Vec<&NodeName> = state.nodes.keys().copied().filter(is_awaited).collect();
    let on_all = |reached| awaited.iter().map(move |node| next_key(node).is(reached));
    for node in state.nodes.keys().filter(|node| state.nodes[**node].key.known().is_some()).copied() {
        let (subject, key) = (next_key(node), key_of(state, node));
        let run = |verb, summary: &str, command| {
            let step = Step::run(&subject, verb, Sentence::new(summary).on(node), Place::On(node.clone()), command);
            step.because(Difference::state("key", "old", "new"))
        };
        let (placed, installed) = (subject.is(SubjectState::Placed), subject.is(SubjectState::Installed));
        let has_next = key.is_some_and(|key| key.next.as_deref() == Some(digest));
        let is_installed = key.is_some_and(|key| key.digest == digest);
        // A new machine gets its key like any other, once the members have one key again.
        if key.is_none() {
            found.met.extend([placed, installed]);
            continue;
        }
        found.met(has_key(node));
        if has_next || is_installed {
            found.met(placed);
        } else if node == source {
            found.add_step(run(Verb::Make, "create a new Corosync key", corosync::make_next_key()).provides(placed));
        } else {
            let step = run(Verb::Copy, "store the new Corosync key", corosync::copy_key(source, NEXT_KEY));
            found.add_step(step.requires(next_key(source).is(SubjectState::Placed)).provides(placed));
        }
        if is_installed {
            found.met(installed);
        } else {
            let step = run(Verb::Install, "install the new Corosync key", corosync::install_next_key());
            found.add_step(on_all(SubjectState::Placed).fold(step, Step::requires).provides(installed));
        }
        if has_next || !is_installed {
            // One reload reaches all members, but a node that has booted meanwhile is not among them.
            let step = run(Verb::Reload, "load the new Corosync key", corosync::load_key()).in_lane(Lane::Cib);
            found.add_step(on_all(SubjectState::Installed).fold(step, Step::requires));
        }
    }
    true
}
