//! Makes running members use a changed `corosync.conf`: by one reload for all of them, or by a restart of each.
//!
//! A reload also reports "Done" for settings that it cannot change. So success is judged by the settings that each
//! member runs with.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::conditions::{conf_written, device_removed, reloaded, running_conf};
use super::quorum_device;
use crate::desired::{conditions, subjects};
use crate::model::{Condition, Difference, Hazard, NodeName, Place, Risk, Sentence, Step, SubjectState, Verb};
use crate::observed::corosync::CorosyncState;
use crate::observed::systemd_units;
use crate::plan::planner::Assessment;
use crate::tools::corosync::{self, Activation, Keys};
use crate::tools::systemd;

/// How long a member may take to stop its resources and to start again.
const RESTART_DEADLINE: Duration = Duration::from_secs(600);

pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) {
    reload(state, found);
    restart(state, found);
}

fn reload(state: &CorosyncState<'_>, found: &mut Assessment) {
    let mut why: BTreeMap<String, Difference> = BTreeMap::new();
    for (_, cmap) in state.running() {
        for (key, (now, desired)) in differences(&cmap.keys, &state.desired, Activation::Reload) {
            let difference = Difference::between(key, now.map(str::to_owned), desired.map(str::to_owned));
            why.entry(key.to_owned()).or_insert(difference);
        }
    }
    if why.is_empty() {
        return found.met(reloaded(state.spec()));
    }
    let nodes: Vec<NodeName> = state.running().map(|(name, _)| name.clone()).collect();
    let summary = "reload corosync.conf on all members".to_owned();
    let subject = running_conf(state.spec());
    let mut step = Step::run(&subject, Verb::Reload, summary, Place::AnyOf(nodes), corosync::reload());
    // Each member reads its own file, even if it does not answer bricklayer.
    let readers: BTreeSet<&NodeName> = state.answering().map(|(name, _)| name).chain(state.members()).collect();
    for name in readers {
        step = step.requires(conf_written(name));
        if state.loses_device() {
            step = step.requires(device_removed(state.spec(), name)).endangers(Hazard::Quorum);
        }
    }
    if let Some((now, desired)) = state.quorum_rises() {
        let impact = format!("quorum needs {desired} votes instead of {now} from now on");
        step = step.at_risk(Risk::Disruptive, impact).endangers(Hazard::Quorum);
    }
    step.why = why.into_values().collect();
    found.add_step(step.provides(reloaded(state.spec())));
}

/// Plans a rolling restart of Corosync and Pacemaker for changed settings that a reload cannot apply.
fn restart(state: &CorosyncState<'_>, found: &mut Assessment) {
    let mut previous: Option<Condition> = None;
    for (name, cmap) in state.running() {
        let differs = differences(&cmap.keys, &state.desired, Activation::Restart);
        if differs.is_empty() {
            continue;
        }
        let subject = subjects::member(state.spec(), name);
        let restarted = subject.is(SubjectState::Restarted);
        let command = systemd::restart(&systemd_units::CLUSTER).within(RESTART_DEADLINE);
        let summary = Sentence::new("restart Corosync and Pacemaker").on(name);
        let mut step = Step::run(&subject, Verb::Restart, summary, Place::On(name.clone()), command)
            .at_risk(Risk::Disruptive, Sentence::new("services").on(name).words("move or stop"))
            .endangers(Hazard::Quorum)
            .requires(reloaded(state.spec()))
            .provides(restarted.clone());
        for other in state.nodes.keys() {
            step = step.requires(conditions::member_joined(state.spec(), other)).requires(conf_written(other));
        }
        step.requires.extend(quorum_device::deciding_votes(state.spec()));
        for (key, (now, desired)) in differs {
            let (from, to) = (now.map(str::to_owned), desired.map(str::to_owned));
            step = step.because(Difference::between(key, from, to));
        }
        if let Some(previous) = previous.replace(restarted) {
            step = step.requires(previous);
        }
        found.add_step(step);
    }
}

/// The changed Corosync settings that take effect by `class` (reload or restart), with current and desired values.
fn differences<'k>(
    now: &'k Keys,
    desired: &'k Keys,
    class: Activation,
) -> BTreeMap<&'k str, (Option<&'k str>, Option<&'k str>)> {
    // Corosync itself adds keys to those of the file. Only these count as removed when the file lacks them.
    let is_removed = |key: &&String| {
        let of_file = key.starts_with("quorum.") || key.starts_with("nodelist.node.") || *key == "totem.consensus";
        of_file && *key != corosync::STOP_WAITING
    };
    let has_class = |key: &&String| corosync::class(key) == class;
    let keys = desired.keys().filter(has_class).chain(now.keys().filter(has_class).filter(is_removed));
    let values = |key: &'k String| (now.get(key).map(String::as_str), desired.get(key).map(String::as_str));
    keys.map(|key| (key.as_str(), values(key))).filter(|(_, (now, desired))| now != desired).collect()
}
