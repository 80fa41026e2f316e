//! Starts Corosync and Pacemaker on each node, now and at boot, until all nodes are in one cluster.

use super::conditions::{conf_written, has_first_cib, has_key, join_files_written, reloaded};
use super::links;
use crate::desired::{Start, conditions, corosync_conf, subjects};
use crate::model::{
    Cause, Condition, Difference, NodeName, Observed, Place, Sentence, Step, Subject, UnknownReason, Verb,
};
use crate::observed::corosync::{CorosyncState, NodeMembership};
use crate::observed::systemd_units::{self, COROSYNC, PACEMAKER};
use crate::plan::planner::{Assessment, POLL};
use crate::plan::rejoin;
use crate::tools::corosync::{self, join_unit};
use crate::tools::{pacemaker, systemd};

pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) {
    for (name, membership) in &state.nodes {
        let subject = subjects::member(state.spec(), name);
        let joined = conditions::member_joined(state.spec(), name);
        let why = match (&membership.units, &membership.cmap) {
            (Observed::Unknown(why), _) | (_, Observed::Unknown(why)) => why,
            (Observed::Known(_), _) => {
                membership_of(state, name, membership, found);
                continue;
            }
            (Observed::Pending(_), _) => continue,
        };
        for unit in [corosync::DAEMON, pacemaker::DAEMON] {
            found.unknown(conditions::daemon_running(name, unit), why);
        }
        report_unknown(state, name, "Corosync", (&subject, joined), why, found);
    }
}

fn membership_of(state: &CorosyncState<'_>, node: &NodeName, membership: &NodeMembership, found: &mut Assessment) {
    let joined = conditions::member_joined(state.spec(), node);
    for (unit, daemon) in [(COROSYNC, corosync::DAEMON), (PACEMAKER, pacemaker::DAEMON)] {
        if membership.unit(unit).active() {
            found.met(conditions::daemon_running(node, daemon));
        }
    }
    if membership.is_foreign() && !state.is_adopted() {
        return;
    }
    let Some(reason) = state.why_not_joined(node) else {
        found.met(joined);
        if !state.is_adopted() {
            enable(state, node, membership, found);
        }
        return;
    };
    let subject = subjects::member(state.spec(), node);
    let wait = |on: &str| Step::wait(&subject, Verb::Join, format!("{node} to join the cluster: {on}"), POLL);
    let is_active = |unit: &str| membership.unit(unit).active();
    let is_changing =
        |unit: &str| ["activating", "deactivating", "reloading"].contains(&&*membership.unit(unit).active_state);
    let joins_by_itself = is_active(join_unit::UNIT) || membership.unit(join_unit::UNIT).active_state == "activating";
    if joins_by_itself && corosync_conf::start(state.spec()) == Start::AfterHeal {
        let wait = wait("its bricks are not healed yet").polling(systemd_units::node_query(state.spec(), node));
        return found.add_step(wait.provides(joined));
    }
    let is_any_changing = systemd_units::CLUSTER.iter().any(|unit| is_changing(unit));
    if is_any_changing || systemd_units::CLUSTER.iter().all(|unit| is_active(unit)) {
        // An unreachable node does not come back while others wait for it.
        let missing = state.missing_for_quorum(node).into_iter();
        let others = missing.map(|other| conditions::daemon_running(other, corosync::DAEMON));
        let step = others.fold(wait(&reason), Step::requires).provides(joined);
        return found.add_step(unless_isolated(state, node, step));
    }
    found.add_step(start(state, node, membership));
    let wait = wait("the other members do not see it yet")
        .requires(conditions::daemon_running(node, corosync::DAEMON))
        .requires(conditions::daemon_running(node, pacemaker::DAEMON));
    found.add_step(wait.provides(joined).provisional_if(true));
}

/// Blocks the wait for `node` to join if running members have not seen it for a while. They connect within seconds.
fn unless_isolated(state: &CorosyncState<'_>, node: &NodeName, wait: Step) -> Step {
    let Some(own) = state.nodes[node].cmap.known() else { return wait };
    let is_unseen = |other: &&NodeName| !own.members.contains(&state.nodes[other].id);
    let unseen: Vec<&str> = state.running().map(|(other, _)| other).filter(is_unseen).map(NodeName::as_str).collect();
    if unseen.is_empty() {
        return wait;
    }
    if !state.cx.intent.stalled.contains(&wait.id) {
        return wait.remaining(unseen.len() as u64, "members");
    }
    let because = format!("Corosync on {node} gets no packets from {}", unseen.join(", "));
    let hint = format!(
        "open UDP ports 5405 and 5406 between the nodes; `corosync-cfgtool -s` on {node} shows the addresses in use"
    );
    let summary = format!("let {node} join the cluster");
    Step { provides: wait.provides, ..Step::blocked(&wait.subject, Verb::Join, summary, Cause::Unknown, because, hint) }
}

/// The step that starts Corosync and Pacemaker on `node`. If no cluster runs yet, it waits until all nodes have their
/// files, so that they start together.
fn start(state: &CorosyncState<'_>, node: &NodeName, membership: &NodeMembership) -> Step {
    let first = state.is_off_everywhere();
    let command = match corosync_conf::start(state.spec()) {
        Start::OnBoot if state.is_adopted() => systemd::start(&systemd_units::CLUSTER),
        Start::OnBoot => systemd::enable_all_now(&systemd_units::CLUSTER),
        Start::AfterHeal if first => systemd::start(&systemd_units::CLUSTER),
        // Another step enables it at boot.
        Start::AfterHeal => systemd::start(&[join_unit::UNIT]),
    };
    let summary = Sentence::new("start Corosync and Pacemaker").on(node);
    let mut step =
        Step::run(&subjects::member(state.spec(), node), Verb::Start, summary, Place::On(node.clone()), command)
            .requires(conditions::names_known(node))
            .requires(conditions::package_installed(node, pacemaker::DAEMON))
            .provides(conditions::daemon_running(node, corosync::DAEMON))
            .provides(conditions::daemon_running(node, pacemaker::DAEMON));
    step.requires.extend(state.spec().watchdog.as_ref().map(|_| conditions::sbd_enabled(node)));
    step = rejoin::healed_before_return(state.cx, node).into_iter().fold(step, Step::requires);
    for (other, there) in state.answering().filter(|(other, _)| first || *other == node) {
        step = step.requires(has_key(other)).requires(has_first_cib(state.spec(), other));
        // If `corosync.conf` must not change before this node is back, the node does not wait for the change.
        if !((state.must_wait() || links::are_changing(state)) && there.is_ours()) {
            step = step.requires(conf_written(other)).requires(reloaded(state.spec()));
        }
    }
    if corosync_conf::start(state.spec()) == Start::AfterHeal && !first {
        step = join_files_written(node).into_iter().fold(step, Step::requires);
    }
    for unit in systemd_units::CLUSTER {
        let unit_now = membership.unit(unit);
        if !unit_now.active() {
            let seen = if unit_now.loaded { unit_now.active_state.as_str() } else { "not installed" };
            step = step.because(Difference::state(unit, seen, "active"));
        }
    }
    step
}

/// Enables Corosync and Pacemaker at boot on a running member, unless the spec has `start: afterHeal`.
fn enable(state: &CorosyncState<'_>, node: &NodeName, membership: &NodeMembership, found: &mut Assessment) {
    if corosync_conf::start(state.spec()) == Start::AfterHeal {
        return;
    }
    let disabled: Vec<&str> =
        systemd_units::CLUSTER.into_iter().filter(|unit| !membership.unit(unit).enabled).collect();
    if disabled.is_empty() {
        return;
    }
    let summary = Sentence::new("enable Corosync and Pacemaker at boot").on(node);
    let subject = subjects::member(state.spec(), node);
    let mut step = Step::run(&subject, Verb::Enable, summary, Place::On(node.clone()), systemd::enable(&disabled));
    for unit in disabled {
        step = step.because(Difference::state(format!("{unit} at boot"), "disabled", "enabled"));
    }
    found.add_step(step);
}

/// Reports that `what` on `node` is unknown. A node that does not answer at all has a blocked step of its own.
pub(super) fn report_unknown(
    state: &CorosyncState<'_>,
    node: &NodeName,
    what: &str,
    (subject, condition): (&Subject, Condition),
    why: &UnknownReason,
    found: &mut Assessment,
) {
    if *why == UnknownReason::NotAsked || !state.nodes[node].answers {
        return found.unknown(condition, why);
    }
    let step =
        Step::blocked(subject, Verb::Observe, format!("check {what} on {node}"), Cause::Unknown, why.to_string(), "");
    found.add_step(step.provides(condition));
}
