//! The comparison of the replicas after a power cut.

use lockstep::{Compares, Decision};

use crate::contents::Safeguard;
use crate::keeper::{Checkpoint, Proof, Time};
use crate::state::{Side, State};

/// Mirrors `begin_full_comparison` and `comparison.py`. Returns whether the comparison has ended.
pub fn compare(state: &mut State, side: Side, decision: Decision) -> bool {
    let Some(contents) = state.contents else {
        let node = &mut state[side];
        (node.replica.blames_names, node.replica.blames_data, node.has_blamed) = (true, true, true);
        return true;
    };
    let is_full = decision.compares == Compares::All;
    if let Some(keeper) = state.keeper_mut(side).filter(|_| is_full && decision.resumable) {
        let begun = Checkpoint { time: Time::NOW, proof: Proof::Pending, foreign: false };
        if keeper.checkpoint.replace(begun) != Some(begun) {
            return false;
        }
    }
    if !state.reaches(side, side.other()) {
        return false;
    }
    let sink = state[side.other()].replica;
    state[side].replica.blames_names |=
        sink.missing != state[side].replica.missing && state.has(Safeguard::CompareNames);
    state[side].has_blamed = true;
    if decision.compares == Compares::Others {
        return true;
    }
    let checkpoint = state.keeper(side).and_then(|keeper| keeper.checkpoint).filter(|_| !is_full);
    let covering = checkpoint.filter(|it| it.proof == Proof::Complete || !state.has(Safeguard::CompareRemainingFiles));
    let reads = covering.is_none_or(|it| it.time.precedes_ctime && state.has(Safeguard::CompareChangedFiles));
    state[side].replica.blames_data |= reads && !sink.missing && (contents.differ || sink.stale);
    state.track(|contents| {
        if let Some(checkpoint) = checkpoint {
            contents.keeper.checkpoint = Some(Checkpoint { proof: Proof::Complete, ..checkpoint });
        }
        if let (None, Some(left)) = (covering, &mut contents.comparisons_left) {
            *left -= 1;
        }
    });
    true
}
