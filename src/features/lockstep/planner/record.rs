//! Waits for the record of a lockstep volume, which is the only evidence that a resync is complete.

use std::time::Duration;

use super::daemon;
use crate::desired::{Volume, conditions, lockstep as desired, subjects};
use crate::features::lockstep::state::{ReplicaRecord, needs_record, resync};
use crate::model::{Step, Verb, VolumeName};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;

const POLL: Duration = Duration::from_secs(1);

/// The wait until both daemons report both replicas as current. `None` if they do, or if the volume has no record.
pub(crate) fn wait_for_record(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<Step> {
    if !needs_record(cx, name, volume) {
        return None;
    }
    let seen = PacemakerState::observed(cx);
    let record = seen.known().map(|pacemaker| ReplicaRecord::of(pacemaker, name, volume));
    if record.as_ref().is_some_and(ReplicaRecord::is_in_sync) {
        return None;
    }
    let mut wait = Step::wait(&subjects::volume(name), Verb::Heal, summary(name, record.as_ref()), POLL);
    // The daemons exchange their reports through Pacemaker.
    for node in desired::nodes(volume) {
        wait = wait.requires(daemon::running(name, node)).requires(conditions::member_joined(cx.spec, node));
    }
    Some(
        wait.during(resync(cx, name.as_str()))
            .provides(conditions::volume_healed(name))
            .provisional_if(record.is_none()),
    )
}

/// What a wait for two current replicas waits for.
pub(super) fn summary(name: &VolumeName, record: Option<&ReplicaRecord<'_>>) -> String {
    match record.and_then(ReplicaRecord::only_current) {
        Some(source) => format!("volume {name} to resync from {source}"),
        None => format!("both replicas of volume {name} to be reported as current"),
    }
}
