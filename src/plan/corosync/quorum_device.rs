//! Plans the quorum device: a host outside of the cluster that votes through a daemon on every node.
//!
//! With TLS, the certificates come first. To remove the device, the daemons stop before members use a `corosync.conf`
//! without it.

use super::conditions::{self as own, conf_written, device_removed, has_certificate, has_vote, reloaded};
use crate::desired::{QuorumDevice, Spec, Tls, conditions};
use crate::model::{
    Cause, Condition, Difference, Hazard, NodeName, Observed, Place, Sentence, Step, SubjectState, Verb,
};
use crate::observed::corosync::{CorosyncState, NodeMembership};
use crate::observed::systemd_units::QDEVICE;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::corosync::{self, QuorumDeviceState};
use crate::tools::systemd;

/// The conditions without which one of two members loses quorum while the other one restarts. Its watchdog would then
/// reset it.
pub(super) fn deciding_votes(spec: &Spec) -> Vec<Condition> {
    let nodes = spec.nodes.keys().filter(|_| spec.quorum_device.is_some() && spec.nodes.len() == 2);
    nodes.map(|node| has_vote(spec, node)).collect()
}

pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) {
    let Some(device) = &state.spec().quorum_device else {
        for (name, membership) in &state.nodes {
            remove(state, name, membership, found);
        }
        return;
    };
    // The feature `witness` plans its own certificates.
    if device.tls() != Tls::Off && state.spec().witness.is_none() {
        for name in state.nodes.keys() {
            certificate(state, device, name, found);
        }
    }
    let mut previous = None;
    let is_ours = |membership: &NodeMembership| membership.units.known().is_some() && !membership.is_foreign();
    for (name, membership) in state.nodes.iter().filter(|(_, membership)| is_ours(membership)) {
        let unit = membership.unit(QDEVICE);
        let first = found.steps.len();
        let certified = has_certificate(state.spec(), name);
        match unit.active_state.as_str() {
            // The step that installs a certificate stops the daemon.
            "active" if state.spec().witness.is_some() && found.is_planned(&certified) => {
                found.add_step(start(state, device, name, "outdated").provisional_if(true));
            }
            "active" => running(state, device, (name, membership), &mut previous, found),
            "activating" | "deactivating" => {
                let change = if unit.active_state == "activating" { "start" } else { "stop" };
                let summary = format!("corosync-qdevice to {change} on {name}");
                found.add_step(Step::wait(&own::device(state.spec(), name), Verb::Settle, summary, POLL));
            }
            seen => found.add_step(wait_for_members(state, name).unwrap_or_else(|| start(state, device, name, seen))),
        }
        found.steps[first..].iter_mut().for_each(|step| step.provides.push(has_vote(state.spec(), name)));
    }
    for (name, membership) in &state.nodes {
        if let Some(Observed::Unknown(why)) = &membership.device {
            found.unknown(has_vote(state.spec(), name), why);
        }
    }
}

/// Corosync aborts if it gets the votes of a device from a node whose own votes it does not have yet. So the daemon
/// starts after the nodes have met. If they do not meet, the device has to decide between them.
fn wait_for_members(state: &CorosyncState<'_>, node: &NodeName) -> Option<Step> {
    let summary = format!("{node} and {} to see each other, before corosync-qdevice starts", state.stranger_to(node)?);
    let wait = Step::wait(&own::device(state.spec(), node), Verb::Settle, summary, POLL).remaining(1, "members");
    (!state.cx.intent.stalled.contains(&wait.id)).then_some(wait)
}

/// Checks that the node has a TLS certificate for the quorum device. Certificates are signed on the device's host,
/// where bricklayer does not log in. Without them, the daemon does not start, and the cluster would lack a vote that it
/// needs.
fn certificate(state: &CorosyncState<'_>, device: &QuorumDevice, node: &NodeName, found: &mut Assessment) {
    let condition = has_certificate(state.spec(), node);
    let cluster = state.spec().cluster.as_str();
    let because = match state.cx.query(node, &corosync::certificate()) {
        Observed::Known(of) => match of.as_deref() {
            Some(of) if of == cluster => return found.met(condition),
            Some(of) => format!("the certificate on {node} is for cluster {of}"),
            None => format!("{node} has no certificate signed by {}", device.host),
        },
        Observed::Pending(_) => format!("{node} has no certificate, because corosync-qdevice is not installed yet"),
        Observed::Unknown(why) => return found.unknown(condition, &why),
    };
    let all: Vec<&str> = state.spec().nodes.iter().map(|(name, node)| node.management(name)).collect();
    let certify = corosync::certify(cluster, device.host.as_str(), &all);
    let hint = format!(
        "`{certify}` creates them for all nodes, as root on a machine that can log in to all; or set `tls: off`"
    );
    let summary = format!("install a certificate for quorum device {} on {node}", device.host);
    let step = Step::blocked(&own::device(state.spec(), node), Verb::Certify, summary, Cause::Refused, because, hint);
    found.add_step(step.provides(condition));
}

/// Starts corosync-qdevice. The daemon's unit requires Corosync's. With `start: afterHeal` the daemon starts at once,
/// too: a member votes before it runs services.
fn start(state: &CorosyncState<'_>, device: &QuorumDevice, node: &NodeName, seen: &str) -> Step {
    let summary = Sentence::new("start corosync-qdevice").on(node);
    let command = systemd::enable_now(QDEVICE);
    let seen = if seen.is_empty() { "not installed" } else { seen };
    let step = Step::run(&own::device(state.spec(), node), Verb::Start, summary, Place::On(node.clone()), command)
        .because(Difference::state(QDEVICE, seen, "active"))
        .requires(conditions::package_installed(node, corosync::QDEVICE))
        .requires(conditions::daemon_running(node, corosync::DAEMON))
        .requires(conf_written(node))
        // The daemon stops at once if the settings that Corosync runs with have no device.
        .requires(reloaded(state.spec()));
    if device.tls() == Tls::Off { step } else { step.requires(has_certificate(state.spec(), node)) }
}

/// Plans for a running corosync-qdevice: enables it at boot, and restarts it if its settings differ from the spec or
/// else waits for its vote.
fn running(
    state: &CorosyncState<'_>,
    device: &QuorumDevice,
    (node, membership): (&NodeName, &NodeMembership),
    previous: &mut Option<Condition>,
    found: &mut Assessment,
) {
    let place = || Place::On(node.clone());
    if !membership.unit(QDEVICE).enabled {
        let summary = Sentence::new("enable corosync-qdevice at boot").on(node);
        let step =
            Step::run(&own::device(state.spec(), node), Verb::Enable, summary, place(), systemd::enable(&[QDEVICE]));
        found.add_step(step.because(Difference::state(format!("{QDEVICE} at boot"), "disabled", "enabled")));
    }
    let Some(daemon) = membership.device.as_ref().and_then(Observed::known) else { return };
    let why = differences(device, daemon);
    if why.is_empty() {
        return wait_for_vote(state, device, node, daemon, found);
    }
    let restarted = own::device(state.spec(), node).is(SubjectState::Restarted);
    let summary = Sentence::new("restart corosync-qdevice").on(node);
    let mut step =
        Step::run(&own::device(state.spec(), node), Verb::Restart, summary, place(), systemd::restart(&[QDEVICE]))
            .endangers(Hazard::Quorum)
            .requires(conf_written(node))
            .requires(reloaded(state.spec()))
            .provides(restarted.clone());
    step.why = why;
    // One after the other, because a node has no vote of the device while its daemon restarts.
    if let Some(previous) = previous.replace(restarted) {
        step = step.requires(previous);
    }
    found.add_step(step);
}

fn differences(device: &QuorumDevice, daemon: &QuorumDeviceState) -> Vec<Difference> {
    let now = [&daemon.host, &daemon.algorithm, &daemon.tls];
    let both = device.expected_status().into_iter().zip(now);
    let differ = both.filter(|((_, desired), now)| desired != now);
    differ.map(|((field, desired), now)| Difference::changed(field, now.as_str(), desired)).collect()
}

/// Waits until the quorum device votes for the node. Only the restart of a member waits for the vote.
fn wait_for_vote(
    state: &CorosyncState<'_>,
    device: &QuorumDevice,
    node: &NodeName,
    daemon: &QuorumDeviceState,
    found: &mut Assessment,
) {
    if daemon.votes {
        return found.met(has_vote(state.spec(), node));
    }
    let host = &device.host;
    let summary = format!("quorum device {host} to vote for {node}");
    let wait = Step::wait(&own::device(state.spec(), node), Verb::Vote, summary.clone(), POLL);
    let answers = own::device_answers(host);
    if found.is_planned(&answers) {
        return found.add_step(wait.requires(answers));
    }
    // The witness may have started only just now.
    if found.met.contains(&answers) && !state.cx.intent.stalled.contains(&wait.id) {
        return found.add_step(wait.remaining(1, "votes"));
    }
    if !state.lacks_vote(node) {
        return found.add_step(wait);
    }
    let because = format!("quorum device {host} does not vote for {node}: {}", daemon.connection.to_lowercase());
    let hint = format!("check that corosync-qnetd runs on {host}, and that the nodes can reach its port 5403");
    found.add_step(Step::blocked(&own::device(state.spec(), node), Verb::Vote, summary, Cause::Unknown, because, hint));
}

/// Stops and disables corosync-qdevice. The spec has no device. The daemon stops before Corosync is reloaded: a daemon
/// whose device is removed while it runs fails, and leaves a device without a vote in Corosync.
fn remove(state: &CorosyncState<'_>, node: &NodeName, membership: &NodeMembership, found: &mut Assessment) {
    if membership.units.known().is_none() {
        return;
    }
    let unit = membership.unit(QDEVICE);
    let is_idle = ["inactive", "failed", ""].contains(&unit.active_state.as_str());
    if !unit.enabled && is_idle {
        return found.met(device_removed(state.spec(), node));
    }
    if membership.is_foreign() || !state.spec().absent.quorum_device {
        return;
    }
    let summary = Sentence::new("disable corosync-qdevice").on(node);
    let place = Place::On(node.clone());
    let mut step =
        Step::run(&own::device(state.spec(), node), Verb::Retire, summary, place, systemd::disable_now(QDEVICE))
            .because(Difference::ended(QDEVICE, if is_idle { "enabled" } else { "active" }))
            .requires(conf_written(node))
            .provides(device_removed(state.spec(), node));
    if !is_idle {
        step = step.endangers(Hazard::Quorum);
    }
    found.add_step(step);
}
