//! Plans `start: afterHeal`: at boot, a unit of bricklayer starts Corosync and Pacemaker once the bricks of the node
//! are healed. Their own units are disabled.

use super::conditions::join_files_written;
use crate::desired::roles::Lockstep;
use crate::desired::{Spec, Start, VolumeState, conditions, corosync_conf, subjects};
use crate::model::{Difference, NodeName, Place, Sentence, Step, Verb, VolumeName};
use crate::observed::corosync::{CorosyncState, NodeMembership};
use crate::observed::roles::LockstepState;
use crate::observed::{PlanContext, systemd_units};
use crate::plan::planner::Assessment;
use crate::plan::volumes::has_wrong_shape;
use crate::plan::{files, split_brain};
use crate::tools::corosync::join_unit::{self, JoinUnit, UNIT, UNIT_FILE};
use crate::tools::{node, systemd};

/// The number of seconds after which a node joins even if it is not healed.
const JOIN_TIMEOUT: u64 = 15 * 60;

pub(super) fn assess(state: &CorosyncState<'_>, found: &mut Assessment) {
    for (name, membership) in &state.nodes {
        if membership.units.known().is_none() {
            continue;
        }
        match corosync_conf::start(state.spec()) {
            Start::OnBoot => remove(state, name, membership, found),
            Start::AfterHeal => {
                join_unit::INSTALLATION.assess_files(state.cx, name, found);
                write_unit(state.cx, name, found);
                enable(state, name, membership, found);
            }
        }
    }
}

/// Until a volume has switched to lockstep, the unit keeps waiting for its heal.
fn write_unit(cx: &PlanContext<'_>, name: &NodeName, found: &mut Assessment) {
    let seen = cx.query(name, &node::text_of(UNIT_FILE));
    let text = unit(cx.spec, name);
    let Some(step) = files::compare((UNIT_FILE, name), &seen, &text, node::write, found) else { return };
    if seen.known().is_some_and(Option::is_some)
        && cx.spec.volumes.iter().any(|(name, it)| has_wrong_shape(cx, name, it))
    {
        // The unit lists the volumes that the node has bricks of, and these stay as they are.
        return found.met(conditions::file_written(UNIT_FILE, name));
    }
    let before = unit_with(cx.spec, name, |volume| Lockstep.awaits_switch(cx, volume, &cx.spec.volumes[volume]));
    if seen.known().is_some_and(|seen| seen.as_ref() == Some(&before)) {
        found.met(conditions::file_written(UNIT_FILE, name));
        return found.add_step(step.requires(conditions::pacemaker_configured(cx.spec)));
    }
    found.add_step(step);
}

/// The unit does not wait for lockstep volumes, because their resync needs Pacemaker on both nodes.
pub(super) fn unit(spec: &Spec, node: &NodeName) -> String {
    unit_with(spec, node, |_| false)
}

fn unit_with(spec: &Spec, node: &NodeName, is_switching: impl Fn(&VolumeName) -> bool) -> String {
    let on_node = spec.volumes.iter().filter(|(name, volume)| {
        let copies =
            (volume.replica.is_some() || volume.disperse.is_some()) && (!volume.uses_lockstep() || is_switching(name));
        copies && volume.state == VolumeState::Started && volume.bricks.iter().any(|brick| brick.node == *node)
    });
    JoinUnit {
        owner: &format!("cluster {}", spec.cluster),
        settle: spec.loss_detection_time().as_secs() + 1,
        timeout: JOIN_TIMEOUT,
        volumes: on_node.map(|(name, _)| name.as_str()).collect(),
    }
    .unit()
}

/// Enables the join-after-heal unit at boot, and disables the units of Corosync and Pacemaker.
fn enable(state: &CorosyncState<'_>, node: &NodeName, membership: &NodeMembership, found: &mut Assessment) {
    let subject = subjects::member(state.spec(), node);
    let place = || Place::On(node.clone());
    let early: Vec<&str> = systemd_units::CLUSTER.into_iter().filter(|unit| membership.unit(unit).enabled).collect();
    if !early.is_empty() {
        let summary = Sentence::new("disable Corosync and Pacemaker at boot").on(node);
        let mut step = Step::run(&subject, Verb::Disable, summary, place(), systemd::disable(&early));
        for unit in early {
            step = step.because(Difference::state(format!("{unit} at boot"), "enabled", "disabled"));
        }
        found.add_step(step);
    }
    let unit = membership.unit(UNIT);
    if unit.enabled && (!unit.needs_reload || split_brain::reloads_systemd(node, found)) {
        return;
    }
    let summary = Sentence::new(format!("enable {UNIT}")).on(node);
    let step = Step::run(&subject, Verb::Enable, summary, place(), systemd::enable(&[UNIT]));
    let mut step = join_files_written(node).into_iter().fold(step, Step::requires);
    if !unit.enabled {
        step = step.because(Difference::state(format!("{UNIT} at boot"), "disabled", "enabled"));
    }
    if unit.needs_reload {
        step = step.because(Difference::file(UNIT, true));
    }
    found.add_step(step);
}

/// Disables the join-after-heal unit after the spec has changed from `start: afterHeal` to `onBoot`.
fn remove(state: &CorosyncState<'_>, node: &NodeName, membership: &NodeMembership, found: &mut Assessment) {
    let unit = membership.unit(UNIT);
    if !unit.enabled && !unit.active() {
        return;
    }
    let summary = Sentence::new(format!("disable {UNIT}")).on(node);
    let place = Place::On(node.clone());
    let step =
        Step::run(&subjects::member(state.spec(), node), Verb::Retire, summary, place, systemd::disable_now(UNIT));
    found.add_step(step.because(Difference::ended(format!("{UNIT} at boot"), "enabled")));
}
