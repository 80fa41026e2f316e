//! Finds the heals that followed the absence of a node.

use jiff::{SignedDuration, Timestamp};

use super::cluster_logs::ClusterLogs;
use crate::model::{Absence, Heal, VolumeName};
use crate::observed::PlanContext;
use crate::tools::logs::HealedEntries;

/// The gap in the self-heal log that separates one heal from the next.
const PAUSE: SignedDuration = SignedDuration::from_secs(20);

/// How long after the return of a node, or after its previous heal, a heal still belongs to its outage.
const STARTS_WITHIN: SignedDuration = SignedDuration::from_secs(60);

/// Adds each heal to the outage that it follows, of a node that has a brick of the volume.
pub(super) fn assign_heals(cx: &PlanContext<'_>, logs: &ClusterLogs, absences: &mut [Absence]) {
    for heal in heals(logs) {
        let has_brick = |absence: &&mut Absence| {
            let volume = cx.spec.volumes.get(&heal.volume);
            volume.is_some_and(|volume| volume.bricks.iter().any(|brick| brick.node == absence.node))
        };
        let is_recent = |absence: &&mut Absence| {
            let ends = absence.heals.iter().map(|earlier| earlier.to);
            absence.member_at.is_none_or(|back_at| heal.from <= ends.fold(back_at, Timestamp::max) + STARTS_WITHIN)
        };
        let earlier = absences.iter_mut().rev().filter(|absence| absence.began_at <= heal.from);
        if let Some(absence) = earlier.filter(is_recent).find(has_brick) {
            absence.heals.push(heal);
        }
    }
}

/// The heals in the logs of all nodes. Merges log records of one volume that are close in time.
fn heals(logs: &ClusterLogs) -> Vec<Heal> {
    let mut pieces: Vec<&HealedEntries> = logs.healed.iter().collect();
    pieces.sort_by_key(|piece| (&piece.volume, piece.from));
    let mut heals: Vec<Heal> = Vec::new();
    for HealedEntries { volume, from, to, entries } in pieces {
        let follows = |heal: &&mut Heal| heal.volume.as_str() == volume && from.duration_since(heal.to) < PAUSE;
        if let Some(heal) = heals.last_mut().filter(follows) {
            heal.to = heal.to.max(*to);
            heal.entries += entries;
        } else if let Ok(volume) = VolumeName::new(volume.clone()) {
            heals.push(Heal { volume, from: *from, to: *to, entries: *entries });
        }
    }
    heals
}
