//! The progress of a resync, as `query-daemon.sh` prints it. Only the phase `healing` takes simulated time.

use super::state::LockstepState;
use crate::gluster::state::BrickRef;
use crate::program::{Call, printed};
use crate::{NodeName, Output, World};

/// Simulates `query-lockstep-daemon VOLUME`.
pub fn query_daemon(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let state = call.args.first().and_then(|volume| world.nodes[at].lockstep.get(*volume));
    printed(format!("false\t-\n{}", state.and_then(|state| state.progress(world)).unwrap_or_default()))
}

impl LockstepState {
    fn progress(&self, world: &World) -> Option<String> {
        let start = self.volatile.heal_start.filter(|_| self.volatile.runs_healer)?;
        let left = self.entries_to_heal(world);
        let (done, seconds) = (start.entries.saturating_sub(left), (world.clock_ms - start.at_ms) / 1000);
        let has_files = |brick: &BrickRef| world.brick(&brick.uuid, &brick.path).is_some_and(|(_, it)| it.files > 0);
        let is_empty = self.brick_pairs(world).iter().any(|(own, other)| has_files(own) && !has_files(other));
        let reason = if is_empty { "reason\tthe other replica is empty\n" } else { "" };
        Some(format!("progress\thealing {done} {} {seconds}\n{reason}", done + left))
    }

    pub(super) fn entries_to_heal(&self, world: &World) -> u64 {
        let pairs = self.brick_pairs(world);
        pairs.iter().filter_map(|(own, _)| Some(world.brick(&own.uuid, &own.path)?.1.pending())).sum()
    }
}
