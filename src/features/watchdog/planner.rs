//! Plans sbd on each node, for watchdog fencing.
//!
//! Pacemaker shuts down on a node whose sbd does not run, or has a longer timeout than Pacemaker waits. So Pacemaker
//! relies on watchdogs only after sbd runs everywhere, and its wait grows before the timeout does. Removal is the reverse.

use super::sbd;
use super::state::{NodeWatchdog, WatchdogState};
use crate::desired::conditions::{self, sbd_enabled, sbd_ready};
use crate::desired::heal_gates;
use crate::desired::timing::Seconds;
use crate::model::{
    Condition, Difference, Hazard, NodeName, Observed, Place, Risk, Sentence, Step, Subject, SubjectKind, SubjectState,
    Verb,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::systemd_units::{self, SBD};
use crate::plan::corosync;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::fencing::self_fencing;
use crate::tools::systemd;

pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    if cx.spec.absent.watchdog {
        return remove(cx, found);
    }
    let Some(state) = WatchdogState::observed(cx) else { return };
    let mut previous = None;
    for (name, node) in &state.nodes {
        match node {
            Observed::Known(node) => {
                found.steps.extend(load(name, node));
                configure(cx, &state, name, node, found);
                run(cx, name, node, &mut previous, found);
            }
            Observed::Unknown(why) => {
                found.unknown(sbd_enabled(name), why);
                found.unknown(sbd_ready(name), why);
            }
            Observed::Pending(_) => {}
        }
    }
}

fn subject(node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Unit, SBD, node)
}

fn configured(node: &NodeName) -> Condition {
    subject(node).is(SubjectState::Configured)
}

fn loaded(node: &NodeName) -> Condition {
    subject(node).is(SubjectState::Written)
}

fn load(name: &NodeName, node: &NodeWatchdog) -> Option<Step> {
    let module = node.missing_module.as_ref()?;
    let what = if sbd::is_auto(module) {
        "a driver for the watchdog".to_owned()
    } else {
        format!("the kernel module {module}")
    };
    let summary = Sentence::new(format!("load {what}")).on(name);
    let command = sbd::load(module, &node.desired.device);
    let step = Step::run(&subject(name), Verb::Write, summary, Place::On(name.clone()), command);
    Some(step.because(Difference::new("module", module.as_str())).provides(loaded(name)))
}

fn configure(
    cx: &PlanContext<'_>,
    state: &WatchdogState<'_>,
    name: &NodeName,
    node: &NodeWatchdog,
    found: &mut Assessment,
) {
    let NodeWatchdog { sbd: now, unit, desired, .. } = node;
    if unit.enabled {
        found.met(sbd_enabled(name));
    }
    if node.is_configured() {
        return found.met(configured(name));
    }
    let (summary, command) = (Sentence::new("configure sbd").on(name), sbd::configure(desired));
    let mut step = Step::run(&subject(name), Verb::Configure, summary, Place::On(name.clone()), command)
        .requires(conditions::package_installed(name, self_fencing::PACKAGE))
        .provides(configured(name));
    step.requires.extend(node.missing_module.is_some().then(|| loaded(name)));
    if !unit.enabled {
        step = step
            .because(Difference::state(format!("{SBD} at boot"), "disabled", "enabled"))
            .provides(sbd_enabled(name));
        // If Corosync counts only two votes, sbd resets the node that survives.
        step.requires.extend(corosync::has_desired_conf(cx, name));
    }
    if now.settings.device != desired.device {
        step = step.because(Difference::changed("device", &now.settings.device, &desired.device));
    }
    if now.settings.timeout != desired.timeout {
        let [from, to] = [now.settings.timeout, desired.timeout].map(|timeout| Seconds(timeout).to_string());
        step = step.because(Difference::changed("timeout", from, to));
    }
    let may_wait_too_briefly = match state.wait {
        Some(wait) => wait < self_fencing::wait_for(desired.timeout),
        None => unit.enabled && PacemakerState::observed(cx).known().is_none(),
    };
    if may_wait_too_briefly && desired.timeout > now.settings.timeout {
        step = step.requires(conditions::pacemaker_configured(cx.spec));
    }
    found.add_step(step);
}

fn run(
    cx: &PlanContext<'_>,
    name: &NodeName,
    node: &NodeWatchdog,
    previous: &mut Option<Condition>,
    found: &mut Assessment,
) {
    if node.is_ready() {
        return found.met(sbd_ready(name));
    }
    let step = if node.runs_corosync {
        let now = if node.unit.active() { "outdated" } else { "inactive" };
        restart(cx, name, previous).because(Difference::state(SBD, now, "active"))
    } else {
        Step::wait(&subject(name), Verb::Start, format!("sbd to start on {name}"), POLL)
            .requires(conditions::daemon_running(name, crate::tools::corosync::DAEMON))
            .provisional_if(true)
    };
    found.add_step(step.requires(configured(name)).provides(sbd_ready(name)));
}

/// Restarts the cluster on `node`, after the previous node is back and the volumes of services are healed.
fn restart(cx: &PlanContext<'_>, node: &NodeName, previous: &mut Option<Condition>) -> Step {
    let restarted = subject(node).is(SubjectState::Restarted);
    let summary = Sentence::new("restart Corosync, Pacemaker and sbd").on(node);
    let mut step = Step::run(&subject(node), Verb::Restart, summary, Place::On(node.clone()), sbd::restart_cluster())
        .at_risk(Risk::Disruptive, Sentence::new("services").on(node).words("move or stop"))
        .endangers(Hazard::Quorum)
        .provides(restarted.clone());
    step.requires.extend(previous.replace(restarted));
    step.requires.extend(corosync::is_settled(cx));
    step.requires.extend(cx.spec.nodes.keys().map(|other| conditions::member_joined(cx.spec, other)));
    step.requires.extend(heal_gates::volumes(cx.spec).into_keys().map(conditions::volume_healed));
    step.requires(conditions::has_dc(cx.spec))
}

fn remove(cx: &PlanContext<'_>, found: &mut Assessment) {
    let mut previous = None;
    for name in cx.spec.nodes.keys() {
        let Some(unit) = systemd_units::of_node(cx, name).known().and_then(|units| units.get(SBD).cloned()) else {
            continue;
        };
        // Such a daemon belongs to a fence device.
        let has_no_disk = || cx.query(name, &sbd::query()).known().is_some_and(|sbd| !sbd.has_disk);
        if !(unit.enabled || unit.active()) || !has_no_disk() {
            continue;
        }
        let disabled = subject(name).is(SubjectState::Gone);
        if unit.enabled {
            let (summary, command) = (Sentence::new("disable sbd").on(name), systemd::disable(&[SBD]));
            let step = Step::run(&subject(name), Verb::Disable, summary, Place::On(name.clone()), command)
                .because(Difference::state(format!("{SBD} at boot"), "enabled", "disabled"));
            found.add_step(step.requires(conditions::pacemaker_configured(cx.spec)).provides(disabled.clone()));
        } else {
            found.met(disabled.clone());
        }
        if unit.active() {
            let step = restart(cx, name, &mut previous).because(Difference::state(SBD, "active", "inactive"));
            found.add_step(step.requires(disabled).requires(conditions::pacemaker_configured(cx.spec)));
        }
    }
}
