//! Plans the options that need a step of their own, such as quota and bitrot detection.

use std::collections::BTreeMap;

use super::options::impact_of_reset;
use super::steps::{VolumePlanner, exists, started};
use crate::desired::VolumeState;
use crate::model::{Cause, Difference, Risk, Sentence, Step, Verb};
use crate::plan::planner::Assessment;
use crate::tools::gluster::{VolumeInfo, options};
use crate::tools::gluster_options::special::{self, BITROT, GRANULAR_HEAL, INODE_QUOTA, QUOTA, SCRUB, TRASH};
use crate::tools::gluster_options::{self, is_on, parse_boolean};

/// Adds a step for each of the `changes`. `there` is `None` if the volume does not exist yet.
pub(super) fn plan(
    planner: &VolumePlanner<'_>,
    changes: &[Difference],
    there: Option<&VolumeInfo>,
    found: &mut Assessment,
) {
    let none = BTreeMap::new();
    let set = there.map_or(&none, |there| &there.options);
    for feature in [QUOTA, BITROT, TRASH].into_iter().filter(|feature| is_on(set, feature)) {
        found.met(planner.has_feature(feature));
    }
    for change in changes {
        let (name, value) = parts(change);
        let at_creation = gluster_options::at_creation(name, true).filter(|_| there.is_none());
        if !at_creation.is_some_and(|initial| gluster_options::same(name, initial, value)) {
            let step = step(planner, change, set, there.is_some_and(|there| there.started));
            found.steps.extend(step.map(|step| step.provisional_if(there.is_none())));
        }
    }
}

fn parts(change: &Difference) -> (&str, &str) {
    (&change.field, change.to.as_deref().unwrap_or_default())
}

/// The step for one change. `None` if glusterd makes it when it turns a feature on or off.
fn step(
    planner: &VolumePlanner<'_>,
    change: &Difference,
    set: &BTreeMap<String, String>,
    is_started: bool,
) -> Option<Step> {
    let (name, value) = parts(change);
    let refused = |because: String, hint: String| Some(blocked(planner, change, because, hint));
    if let Some(because) = special::misfit(name, value, planner.volume.shape()) {
        return refused(because, "correct the option, or remove it from the spec".to_owned());
    }
    if let Some(hint) = special::manual_change(name, value) {
        return refused("bricklayer does not manage this setting".to_owned(), hint);
    }
    let (feature, desired) = (special::feature_of(name), planner.volume.configured_options());
    if let Some(feature) = feature {
        let will_be_on = is_on(if desired.contains_key(feature) { &desired } else { set }, feature);
        if special::is_implied(name, value, will_be_on) && !(will_be_on && is_on(set, feature)) {
            return None;
        }
        if !will_be_on {
            let because = format!("glusterd accepts it only while {feature} is on");
            return refused(because, format!("write `{feature}: on` in `options`, or remove `{name}`"));
        }
        if [INODE_QUOTA, SCRUB].contains(&name) && special::is_implied(name, value, false) {
            return refused(format!("it ends only together with {feature}"), format!("remove `{name}` from `options`"));
        }
    }
    let turns_on = parse_boolean(value) == Some(true);
    let needs_start = feature != Some(TRASH) && (name != GRANULAR_HEAL || turns_on);
    if needs_start && !is_started && planner.volume.state == VolumeState::Stopped {
        let because = "the volume is stopped, and glusterd makes this change only while it runs".to_owned();
        return refused(because, "set `state: started` until the option is set".to_owned());
    }
    let command = options::set_alone(planner.name.as_str(), name, value);
    let step = planner.step(Verb::Set, summary(planner, change), command).part(name).because(change.clone());
    let step = step.requires(if needs_start { started(planner.name) } else { exists(planner.name) });
    Some(match (feature, impact_of_reset(name, planner.volume)) {
        (Some(feature), _) => step.requires(planner.has_feature(feature)),
        // If quota is turned on after bitrot detection, `volume bitrot scrub status` hangs (glusterfs 10.3).
        (None, _) if turns_on && name == BITROT && is_on(&desired, QUOTA) => {
            step.requires(planner.has_feature(QUOTA)).provides(planner.has_feature(name))
        }
        (None, _) if turns_on => step.provides(planner.has_feature(name)),
        (None, Some(impact)) => step.at_risk(Risk::Disruptive, impact),
        (None, None) => step,
    })
}

/// The blocked step for an option that glusterd changes only while the volume is stopped.
pub(super) fn needs_stop(planner: &VolumePlanner<'_>, change: &Difference) -> Step {
    let because = "glusterd changes it only while the volume is stopped".to_owned();
    blocked(planner, change, because, "set `state: stopped` until the option is set".to_owned())
}

fn summary(planner: &VolumePlanner<'_>, change: &Difference) -> Sentence {
    let ((name, value), volume) = (parts(change), planner.name);
    let switch = if parse_boolean(value) == Some(true) { "on" } else { "off" };
    match name {
        QUOTA => Sentence::new(format!("turn {switch} the quota")).of_volume(volume),
        BITROT => Sentence::new(format!("turn {switch} the bitrot detection")).of_volume(volume),
        _ => Sentence::new(format!("set {name}")).of_volume(volume).words(format!("to {value}")),
    }
}

fn blocked(planner: &VolumePlanner<'_>, change: &Difference, because: String, hint: String) -> Step {
    let step = Step::blocked(&planner.subject(), Verb::Set, summary(planner, change), Cause::Refused, because, hint);
    step.part(&change.field).provides(planner.has_feature(&change.field))
}
