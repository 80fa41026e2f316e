//! What would shorten the longest phase of a pause.

use std::time::Duration;

use crate::desired::{Service, Spec};
use crate::model::{DrillScenario, PausePhase};

/// A shorter token makes a busy node look lost.
const SHORT_TOKEN: Duration = Duration::from_secs(3);

/// `head_start` is the time for which a node waits before it fences the active node.
pub(super) fn advice(
    (spec, service): (&Spec, &Service),
    head_start: Duration,
    scenario: DrillScenario,
    phase: PausePhase,
) -> String {
    let in_lockstep = service.volumes(spec).all(|(_, volume)| volume.uses_lockstep());
    let waits_for_brick =
        scenario == DrillScenario::CutStorage || (scenario.hits_standby() && phase == PausePhase::FirstWrite);
    match phase {
        _ if waits_for_brick && in_lockstep => {
            "Writes wait until the silent replica is recorded as stale. No setting shortens that.".into()
        }
        _ if waits_for_brick => "Writes wait for the silent brick until `network.ping-timeout`. Lower that option of \
                                 the volume; `validate` refuses an unsafe value."
            .into(),
        PausePhase::Detection if scenario == DrillScenario::KillProcess => {
            "Pacemaker finds a dead process at its next check. No key of the spec changes that interval.".into()
        }
        PausePhase::Detection if spec.token().duration() > SHORT_TOKEN => {
            format!("Lower `corosync.token` from {}, if your nodes never stall for that long.", spec.token())
        }
        PausePhase::Detection => {
            format!("A `corosync.token` below {} shortens it, but can get a busy node fenced.", spec.token())
        }
        PausePhase::Fencing if !head_start.is_zero() && !scenario.hits_standby() => format!(
            "Use a faster fence device. A third vote, such as a `quorumDevice`, also saves the head start of {} s.",
            head_start.as_secs()
        ),
        PausePhase::Fencing => "Use a faster fence device, or put the fastest one first in `fenceLevels`.".into(),
        PausePhase::Stop if !service.has_database() => {
            "Let the programs end promptly. Pacemaker can take 2 s to notice that a systemd unit has stopped.".into()
        }
        PausePhase::Stop => {
            "The service saves its changes before it stops. Move it when it is idle, or after a checkpoint.".into()
        }
        PausePhase::Mount => "A new mount connects to all bricks, and waits for a silent one. Faster name resolution \
                              and a faster storage network shorten it."
            .into(),
        PausePhase::Recovery => "The service reads its files, and a database replays its log. Faster disks and more \
                                 frequent checkpoints shorten it."
            .into(),
        PausePhase::FirstWrite => {
            "The service starts with empty caches. Faster disks for the bricks shorten it.".into()
        }
    }
}
