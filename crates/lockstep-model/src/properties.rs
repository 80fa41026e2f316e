//! What the protocol promises, as conditions on states.

use crate::client::Outcome;
use crate::facts::own_report;
use crate::state::{Brick, Holder, Life, Mode, Replica, SIDES, Side, State, View};

/// Returns how a state breaks the promise.
pub fn broken_promise(state: &State) -> Option<&'static str> {
    let mut lacking = SIDES.into_iter().filter(|&side| state[side].replica.stale);
    if lacking.clone().count() == 2 {
        Some("an acknowledged write is lost")
    } else if lacking.clone().any(|side| counts_as_current(state, side)) {
        Some("a replica that counts as current lacks an acknowledged write")
    } else if lacking.any(|side| state.reads_from(side)) {
        Some("the client can read stale data")
    } else {
        None
    }
}

/// Whether the newest record names this replica, or its node would act on an older record that does.
fn counts_as_current(state: &State, side: Side) -> bool {
    let (node, peer) = (&state[side], &state[side.other()]);
    if node.restored {
        return node.trusted;
    }
    let acts_on_own =
        node.trusted || node.record.holder == Holder::Only(side) || node.record.epoch >= peer.record.epoch;
    // No record is about a brick that was replaced after it was written.
    let is_named_by_peer = peer.record.epoch >= node.record.epoch && node.record.holder != Holder::None;
    (acts_on_own && node.record.includes(side)) || (is_named_by_peer && peer.record.includes(side))
}

pub fn is_writing(state: &State) -> bool {
    state.write_outcome() == Outcome::Acknowledged
}

/// The service writes to both replicas, and nothing is left to heal.
pub fn is_healthy(state: &State) -> bool {
    let is_clean = |side| {
        let node = &state[side];
        let is_healed = Replica { blames_on_disk: false, ..node.replica } == Replica::default();
        let is_current = node.trusted && node.record.holder == Holder::Both;
        is_current && is_healed && node.mode == Mode::Together && !own_report(state, side).unclean
    };
    is_writing(state) && !state.client.count_one && SIDES.into_iter().all(is_clean)
}

/// Whether a node has quorum and a working brick, and can prove that its replica is current.
pub fn has_survivor(state: &State) -> bool {
    SIDES.into_iter().any(|side| {
        let node = &state[side];
        let is_current = node.record.holder == Holder::Only(side) || (node.trusted && node.record.includes(side));
        is_current && node.life == Life::Up && node.view != View::Unseen && node.brick == Brick::Up
    })
}
