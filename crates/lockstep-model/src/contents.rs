//! Data that is not synced, by which replicas can differ without a mark.
//!
//! Only some scenarios track this. In the others, a comparison marks every file, as it does without a listing.

use crate::keeper::Keeper;
use crate::side::Side;

/// What the daemon does for checkpoints, clean stops and damaged disks, outside the rules. A test can leave one out.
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
    DoubtAfterRefusedWrite,
    NewRunAfterRepair,
    InspectBrick,
    DoubtAfterGap,
    HandOverMarks,
    SyncHandedMarks,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Contents {
    /// The file is a shard of an image. Its writes and its index entries are durable at once.
    pub is_image: bool,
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
    pub fn new(keeper: Side, is_image: bool, comparisons_left: Option<i8>, omitted: Option<Safeguard>) -> Self {
        let keeper = Keeper::new(keeper);
        Self { is_image, differ: false, unsynced: [false; 2], markers: [false; 2], keeper, comparisons_left, omitted }
    }

    pub fn write(&mut self, brick: Side) {
        self.unsynced[brick as usize] = !self.is_image;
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
