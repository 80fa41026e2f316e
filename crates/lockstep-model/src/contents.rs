//! Data that is not synced, by which replicas can differ without a mark, and the comparison that finds it.
//!
//! Only some scenarios track this. In the others, a comparison marks every file, as it does without a listing.

use crate::checkpoint::{Checkpoint, Keeper, Proof, Time};
use crate::rules::{Compares, Decision};
use crate::state::{Side, State};

/// What the scripts do for checkpoints and clean stops, outside the rules. A test can leave one out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Safeguard {
    SyncBeforeConfirmation,
    UseTimeOfProposal,
    DropCheckpointAtBoot,
    DropCheckpointWithDisk,
    DropCheckpointWithClock,
    DropProposalWithClock,
    CompareNames,
    CompareChangedFiles,
    CompareRemainingFiles,
    SyncBeforeMarker,
    MarkOnlyIfClean,
    RemoveMarker,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Contents {
    /// The bricks differ in a write that no `fsync` has acknowledged.
    pub differ: bool,
    pub unsynced: [bool; 2],
    /// The markers of `clean-stop.sh`.
    pub markers: [bool; 2],
    pub keeper: Keeper,
    /// How many more full comparisons the scenario accepts, if it counts them.
    pub comparisons_left: Option<i8>,
    pub omitted: Option<Safeguard>,
}

impl Contents {
    pub fn new(keeper: Side, comparisons_left: Option<i8>, omitted: Option<Safeguard>) -> Self {
        let keeper = Keeper::new(keeper);
        Self { differ: false, unsynced: [false; 2], markers: [false; 2], keeper, comparisons_left, omitted }
    }

    pub fn write(&mut self, brick: Side) {
        self.unsynced[brick as usize] = true;
        if self.keeper.side == brick {
            self.keeper.touch_file();
        }
    }

    pub fn write_only(&mut self, brick: Side) {
        self.write(brick);
        self.differ = true;
    }

    pub fn sync(&mut self, brick: Side) {
        self.unsynced[brick as usize] = false;
    }

    /// Both healers sync the file.
    pub fn heal(&mut self, sink: Side) {
        self.write(sink);
        self.sync(sink);
        self.differ = false;
    }

    pub fn lose_cache(&mut self, brick: Side) {
        self.differ |= self.unsynced[brick as usize];
        if self.keeper.side == brick {
            self.keeper.lose_ctime();
        }
    }
}

impl State {
    pub fn track(&mut self, change: impl FnOnce(&mut Contents)) {
        if let Some(contents) = &mut self.contents {
            change(contents);
        }
    }

    pub fn has(&self, safeguard: Safeguard) -> bool {
        self.contents.is_none_or(|contents| contents.omitted != Some(safeguard))
    }
}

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
    let checkpoint = state.keeper(side).and_then(|keeper| keeper.checkpoint).filter(|_| !is_full);
    let covering = checkpoint.filter(|it| it.proof == Proof::Complete || !state.has(Safeguard::CompareRemainingFiles));
    let reads = covering.is_none_or(|it| it.time.precedes_ctime && state.has(Safeguard::CompareChangedFiles));
    let sink = state[side.other()].replica;
    state[side].replica.blames_names |= sink.missing && state.has(Safeguard::CompareNames);
    state[side].replica.blames_data |= reads && !sink.missing && (contents.differ || sink.stale);
    state[side].has_blamed = true;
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
