//! Removes the lockstep daemon of a volume that is deleted, or that no longer runs in lockstep.

use super::options::changes_options;
use super::{daemon, record};
use crate::desired::{Volume, VolumeState, conditions, lockstep as desired, subjects};
use crate::features::lockstep::program;
use crate::features::lockstep::state::{MountAgent, ReplicaRecord, has_options, resync};
use crate::model::{
    Condition, Difference, NodeName, Observed, Place, Risk, Sentence, Step, SubjectState, Verb, VolumeName, Work,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::{Assessment, POLL};
use crate::plan::safety::Rule;
use crate::tools::corosync::join_unit;
use crate::tools::{guard, node, systemd};

/// The options of the protocol show that a volume may have daemons. So they stay until the daemons are gone.
pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let gluster = GlusterState::observed(cx);
    let has_left =
        |(name, volume): &(&VolumeName, &Volume)| !volume.uses_lockstep() && has_options(&gluster, name.as_str());
    for (name, volume) in cx.spec.volumes.iter().filter(has_left) {
        let unused = unused(cx, name, volume, found);
        let gone: Vec<Condition> = cx.spec.nodes.keys().map(|node| remove(cx, name, node, &unused, found)).collect();
        let reshapes =
            |step: &Step| step.subject == subjects::volume(name) && matches!(step.verb, Verb::Delete | Verb::Grow);
        for step in found.steps.iter_mut().filter(|step| reshapes(step) || changes_options(step, name)) {
            step.requires.extend(gone.iter().cloned());
        }
    }
}

/// The conditions that nothing depends on the daemons. A volume that stays must have two current replicas, because its
/// record is lost.
fn unused(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume, found: &mut Assessment) -> Vec<Condition> {
    let subject = subjects::volume(name);
    let mut required = Vec::from_iter(cx.spec.has_manager().then(|| conditions::pacemaker_configured(cx.spec)));
    let is_mounted = MountAgent::observed(cx, name) == MountAgent::Lockstep;
    let stays_mounted = is_mounted && !required.iter().any(|it| found.is_planned(it));
    let because = "a resource in Pacemaker still mounts it with the lockstep agent";
    let hint = "add its service to the spec again, or unfreeze it";
    if let Some(blocked) = Rule::LockstepInUse.block_if(stays_mounted, because, hint) {
        let blocked = blocked.step(&subject, Verb::Keep, format!("turn off lockstep for volume {name}"));
        found.add_step(blocked.provides(subject.is(SubjectState::Unmounted)));
        required.push(subject.is(SubjectState::Unmounted));
    }
    if volume.state == VolumeState::Absent {
        required.push(subject.is(SubjectState::Stopped));
        return required;
    }
    // A removal that has begun must end, because nothing heals the volume until then.
    if !is_mounted && desired::nodes(volume).any(|node| is_disabled(cx, name, node)) {
        return required;
    }
    let mut current = vec![conditions::volume_healed(name)];
    let seen = PacemakerState::observed(cx);
    let record = seen.known().map(|pacemaker| ReplicaRecord::of(pacemaker, name, volume));
    if !record.as_ref().is_some_and(ReplicaRecord::is_in_sync) {
        let wait = Step::wait(&subject, Verb::Settle, record::summary(name, record.as_ref()), POLL)
            .during(resync(cx, name.as_str()));
        let bricks = volume.bricks.iter().take(2).map(conditions::brick_served);
        let members = desired::nodes(volume).map(|node| conditions::member_joined(cx.spec, node));
        found.add_step(bricks.chain(members).fold(wait, Step::requires).provides(subject.is(SubjectState::UpToDate)));
        current.push(subject.is(SubjectState::UpToDate));
    }
    if is_mounted && desired::service(cx.spec, name).is_some() {
        leave(cx, name, &current, found);
    }
    required.into_iter().chain(current).collect()
}

fn is_disabled(cx: &PlanContext<'_>, name: &VolumeName, node: &NodeName) -> bool {
    let units = cx.query(node, &systemd::units([program::unit_name(name.as_str()).as_str()]));
    units.known().is_some_and(|units| !units.values().any(|unit| unit.enabled))
}

/// Makes the transaction that gives a service the plain agent back wait until both replicas are `current`. Until then,
/// the units that check the heal at boot stay as they are, because GlusterFS does not heal the volume.
fn leave(cx: &PlanContext<'_>, name: &VolumeName, current: &[Condition], found: &mut Assessment) {
    let configured = conditions::pacemaker_configured(cx.spec);
    let units = |path| desired::nodes(&cx.spec.volumes[name]).map(move |node| conditions::file_written(path, node));
    // The node joins the cluster with the old unit meanwhile.
    found.met.extend(units(join_unit::UNIT_FILE));
    let units: Vec<Condition> = [guard::UNIT_FILE, join_unit::UNIT_FILE].into_iter().flat_map(units).collect();
    for step in &mut found.steps {
        if let (Work::Run(run), true) = (&mut step.work, step.provides.contains(&configured)) {
            run.risk = run.risk.max(Risk::Disruptive);
            run.impact.push(format!("volume {name} no longer runs in lockstep").into());
            step.requires.extend(current.iter().cloned());
        } else if step.provides.iter().any(|it| units.contains(it)) {
            step.requires.push(configured.clone());
        }
    }
}

/// Stops the daemon on `node` and removes its unit. Returns the condition that the unit is gone.
fn remove(
    cx: &PlanContext<'_>,
    name: &VolumeName,
    node: &NodeName,
    unused: &[Condition],
    found: &mut Assessment,
) -> Condition {
    let (unit, path) = (program::unit_name(name.as_str()), program::unit_file(name.as_str()));
    let subject = daemon::subject(name, node);
    let (stopped, gone) = (subject.is(SubjectState::Stopped), subject.is(SubjectState::Gone));
    let step = |verb, action: &str, command| {
        let summary = Sentence::new(format!("{action} the lockstep daemon")).of_volume(name).on(node);
        Step::run(&subject, verb, summary, Place::On(node.clone()), command)
    };
    match (cx.query(node, &node::text_of(&path)), cx.query(node, &systemd::units([unit.as_str()]))) {
        (Observed::Known(text), _) if text.is_none() => found.met(gone.clone()),
        (Observed::Known(_), Observed::Known(units)) => {
            if units.values().any(|it| it.enabled || !["inactive", "failed"].contains(&it.active_state.as_str())) {
                let disable = step(Verb::Stop, "stop", systemd::disable_now(&unit));
                let disable = disable.because(Difference::state(&unit, "active", "inactive")).provides(stopped.clone());
                found.add_step(unused.iter().cloned().fold(disable, Step::requires));
            } else {
                found.met(stopped.clone());
            }
            let remove =
                step(Verb::Remove, "remove", program::remove(name.as_str())).because(Difference::ended(&path, "unit"));
            found.add_step(remove.requires(stopped).provides(gone.clone()));
        }
        (Observed::Unknown(why), _) | (_, Observed::Unknown(why)) => found.unknown(gone.clone(), &why),
        (Observed::Pending(_), _) | (_, Observed::Pending(_)) => {}
    }
    gone
}
