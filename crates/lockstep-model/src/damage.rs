//! Damage that leaves no mark: a write that a disk refuses, and a file that a brick loses.

use crate::contents::Safeguard;
use crate::event::{Event, Successors};
use crate::state::{Brick, Gap, Holder, Life, Side, State};

impl State {
    pub fn doubt_disk(&mut self, side: Side) {
        let node = &mut self[side];
        (node.unclean, node.has_blamed, node.indexed) = (true, false, false);
        if self.has(Safeguard::DropCheckpointWithDisk) {
            self.drop_checkpoint(side);
        }
    }

    /// The daemon reads the error in the brick's log before its next decision.
    pub fn refuse_write(&mut self, side: Side) {
        (self[side].brick, self[side].needs_repair) = (Brick::Failing, true);
        if self.has(Safeguard::DoubtAfterRefusedWrite) {
            self.doubt_disk(side);
        }
    }

    pub fn finish_repair(&mut self, side: Side) {
        if std::mem::take(&mut self[side].needs_repair) && self.has(Safeguard::NewRunAfterRepair) {
            self.begin_run(side);
        }
    }

    /// The daemon does this before the brick counts as up.
    pub fn inspect_brick(&mut self, side: Side) {
        if self[side].replica.gap == Some(Gap::Hidden) && self.has(Safeguard::InspectBrick) {
            self[side].replica.gap = Some(Gap::Found);
            if self.has(Safeguard::DoubtAfterGap) {
                self.doubt_disk(side);
                self.begin_run(side);
            }
        }
    }

    /// A brick with a gap is down while its own record includes it. Otherwise, the resync restores the file.
    pub fn withhold_gap(&mut self, side: Side) {
        if self.is_withheld(side) {
            self[side].brick = Brick::Down;
        }
    }

    fn is_withheld(&self, side: Side) -> bool {
        let node = &self[side];
        node.replica.gap == Some(Gap::Found) && node.life != Life::Off && node.record.includes(side)
    }

    fn is_marked_as_changed(&self, side: Side) -> bool {
        self[side].replica.has_data_mark() || self[side].replica.bare_entry
    }
}

/// The daemon refills a gap from the peer's brick.
pub fn events(next: &mut Successors<'_>, side: Side) {
    let state = next.from;
    if state.is_withheld(side) && state.reaches(side, side.other()) && !state.is_marked_as_changed(side) {
        next.add(Event::HealsData, side, |state| {
            let source = state[side.other()].replica;
            let replica = &mut state[side].replica;
            (replica.gap, replica.missing, replica.stale) = (None, source.missing, source.stale);
            state.track(|contents| contents.heal(side));
        });
    }
}

pub fn faults(next: &mut Successors<'_>, side: Side) {
    let state = next.from;
    // From now on, the writes of the client and of the healer can miss this brick.
    if state[side].life != Life::Off && state[side].brick == Brick::Up {
        next.add(Event::DiskRefusesWrite, side, |state| state.refuse_write(side));
    }
    if state.contents.is_some() && !state[side].serves() && has_spare_copy(state, side) {
        next.add(Event::BrickLosesFile, side, |state| {
            let replica = &mut state[side].replica;
            (replica.gap, replica.missing, replica.stale, replica.unsynced_name) =
                (Some(Gap::Hidden), true, true, false);
        });
    }
}

/// Whether the other brick has every acknowledged write on its disk, and the records or the marks show that.
fn has_spare_copy(state: &State, side: Side) -> bool {
    let copy = state[side.other()].replica;
    let is_outdated = state.nodes.iter().all(|node| node.record.holder == Holder::Only(side.other()));
    !copy.stale && !copy.unsynced_name && (is_outdated || !state.is_marked_as_changed(side))
}
