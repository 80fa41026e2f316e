//! The healer. For data, it is GlusterFS's self-heal, which follows the marks on the bricks and ignores the record.

use crate::event::{Event, Successors};
use crate::rules::Decision;
use crate::state::{Brick, SIDES, Side};

/// The healer of a node works through the indices of that node's brick.
pub fn events(next: &mut Successors<'_>, side: Side, decision: Decision) {
    let state = next.from;
    let runs = decision.heals_names || decision.heals_data || state[side].copying_from.is_some();
    if !runs || !SIDES.iter().all(|&brick| state.reaches(side, brick)) || state[side.other()].brick == Brick::Full {
        return;
    }
    if state[side].replica.blames_names {
        heal_names(next, side);
    }
    if let Some(source) = state[side].copying_from {
        finish_copy(next, side, source);
    } else if decision.heals_data {
        begin_copy(next, side);
    }
}

/// A new name is an empty file, for which the healer blames its brick.
fn heal_names(next: &mut Successors<'_>, side: Side) {
    next.add(Event::HealsNames, side, |state| {
        state[side].replica.blames_names = false;
        let sink = &mut state[side.other()].replica;
        if sink.missing {
            (sink.missing, sink.unsynced_name) = (false, true);
            state[side].replica.blames_data = true;
        }
    });
}

fn begin_copy(next: &mut Successors<'_>, side: Side) {
    let state = next.from;
    let is_listed = state[side].replica.blames_data || state[side].replica.dirty;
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
        (to.dirty, to.stale) = (false, stale);
    });
}
