//! The healer. After the pause, it is GlusterFS's self-heal, which follows the marks and ignores the record.

use lockstep::{Decision, Heals};

use crate::event::{Event, Successors};
use crate::state::{Brick, Lock, SIDES, Side, UnlockedCopy};

/// The healer of a node works through the indices of that node's brick.
pub fn events(next: &mut Successors<'_>, side: Side, decision: Decision) {
    let state = next.from;
    let runs =
        decision.heals != Heals::Nothing || state[side].unlocked_copy.is_some() || state[side].copying_from.is_some();
    if !runs || !SIDES.iter().all(|&brick| state.reaches(side, brick)) || state[side.other()].brick == Brick::Full {
        return;
    }
    if state[side.other()].brick == Brick::Failing {
        return refused_copy(next, side);
    }
    if state[side].replica.blames_names {
        heal_names(next, side);
    }
    if let Some(source) = state[side].copying_from {
        finish_copy(next, side, source);
    } else if let Some(copy) = state[side].unlocked_copy {
        finish_unlocked_copy(next, side, copy);
    } else if decision.heals == Heals::Files
        && state[side].replica.blames_data
        && !state[side.other()].replica.missing
        // The data of an image waits for the pause.
        && !SIDES.iter().any(|&brick| state[brick].replica.damaged)
    {
        begin_unlocked_copy(next, side);
    } else if decision.heals == Heals::Data && state[side].lock != Lock::Leaked {
        begin_copy(next, side);
    }
}

/// At worst, the copy without locks misses the error and removes the mark. GlusterFS's self-heal keeps the mark.
fn refused_copy(next: &mut Successors<'_>, side: Side) {
    if next.from[side].unlocked_copy.is_some() {
        next.add(Event::HealsData, side, |state| {
            (state[side].unlocked_copy, state[side].replica.blames_data) = (None, false);
            state.refuse_write(side.other());
        });
    }
}

/// A new name is an empty file, for which the healer blames its brick. A name that the source lacks is deleted.
fn heal_names(next: &mut Successors<'_>, side: Side) {
    next.add(Event::HealsNames, side, |state| {
        state[side].replica.blames_names = false;
        let is_deleted = state[side].replica.missing;
        let sink = &mut state[side.other()].replica;
        if is_deleted {
            (sink.missing, sink.stale) = (true, true);
        } else if sink.missing {
            (sink.missing, sink.unsynced_name, sink.gap) = (false, true, None);
            state[side].replica.blames_data = true;
        }
    });
}

/// In the largest searches, which do not track contents, the copy takes one transition.
fn begin_unlocked_copy(next: &mut Successors<'_>, side: Side) {
    let copy = if next.from.writes_to_both() { UnlockedCopy::Overtaken } else { UnlockedCopy::Running };
    if next.from.contents.is_some() {
        next.add(Event::HealsData, side, |state| state[side].unlocked_copy = Some(copy));
    } else {
        finish_unlocked_copy(next, side, copy);
    }
}

/// The healer subtracts only the blame that it has read. So a write to its own brick alone keeps its mark, as if it
/// came after the copy. A write to both bricks has no mark, and the copy overwrites it.
fn finish_unlocked_copy(next: &mut Successors<'_>, side: Side, copy: UnlockedCopy) {
    next.add(Event::HealsData, side, |state| {
        state[side].unlocked_copy = None;
        if !state[side.other()].replica.missing {
            state[side].replica.blames_data = false;
            state[side.other()].replica.stale = state[side].replica.stale || copy == UnlockedCopy::Overtaken;
            state.track(|contents| contents.heal(side.other()));
        }
    });
}

fn begin_copy(next: &mut Successors<'_>, side: Side) {
    let state = next.from;
    let is_listed = state[side].replica.has_data_mark();
    // The client holds the file's lock until its post-op.
    if !is_listed || state.client.post_op.is_some() || SIDES.iter().any(|&brick| state[brick].replica.missing) {
        return;
    }
    // If the file is only dirty, either brick can be the source. If each blames the other one, neither can.
    for source in SIDES.into_iter().filter(|source| !state[source.other()].replica.blames_data) {
        next.add(Event::HealsData, side, |state| {
            state[side].copying_from = Some(source);
            state[source.other()].replica.stale |= state[source].replica.stale;
        });
    }
}

fn finish_copy(next: &mut Successors<'_>, side: Side, source: Side) {
    next.add(Event::HealsData, side, |state| {
        state[side].copying_from = None;
        let from = &mut state[source].replica;
        (from.dirty, from.blames_data, from.blames_on_disk) = (false, false, false);
        let stale = from.stale;
        let to = &mut state[source.other()].replica;
        (to.dirty, to.bare_entry, to.stale) = (false, false, stale);
        state.copy_damage(source);
        state.track(|contents| contents.heal(source.other()));
    });
}
