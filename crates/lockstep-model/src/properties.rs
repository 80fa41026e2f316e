//! What the protocol promises, as conditions on states.

use crate::client::Outcome;
use crate::facts::own_report;
use crate::state::{Brick, Holder, Life, Lock, Mode, Replica, SIDES, Side, State, SystemDisk, View};

/// Returns how a state breaks the promise. No rule can prevent a gap, so it counts only if it is read or copied.
pub fn broken_promise(state: &State) -> Option<&'static str> {
    let mut lacking = SIDES.into_iter().filter(|&side| state[side].replica.stale);
    if lacking.clone().count() == 2 {
        Some("an acknowledged write is lost")
    } else if lacking.clone().any(|side| counts_as_current(state, side) && state[side].replica.gap.is_none()) {
        Some("a replica that counts as current lacks an acknowledged write")
    } else if lacking.any(|side| state.reads_from(side)) {
        Some("the client can read stale data")
    } else if state.nodes.iter().all(|node| node.replica.damaged) {
        Some("an image that does not mount has replaced the good one")
    } else if state.nodes.iter().any(|node| node.lock == Lock::Broken) {
        Some("the client has lost a lock that keeps the healer from overwriting its writes")
    } else if state.contents.is_some_and(|contents| contents.differ)
        && SIDES.iter().all(|&side| counts_as_clean(state, side))
    {
        Some("two replicas that count as current and clean differ")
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

/// Whether nothing on this node calls for a resync.
fn counts_as_clean(state: &State, side: Side) -> bool {
    let node = &state[side];
    let is_flawed = node.restored || node.unclean || node.replica.has_data_mark() || node.replica.gap.is_some();
    node.record.holder == Holder::Both && !is_flawed
}

/// A program on a node that hangs does not count, because it waits for its log sooner or later.
pub fn is_writing(state: &State) -> bool {
    state.write_outcome() == Outcome::Acknowledged
        && state.client.node.is_some_and(|side| state[side].system_disk != SystemDisk::Hung)
}

/// The service writes to both replicas, nothing is left to heal, and there is a checkpoint.
pub fn is_healthy(state: &State) -> bool {
    let is_clean = |side| {
        let node = &state[side];
        let is_healed = Replica { blames_on_disk: false, damaged: false, ..node.replica } == Replica::default();
        let is_current = node.trusted && node.record.holder == Holder::Both;
        is_current && is_healed && !node.unmountable && node.mode == Mode::Together && !own_report(state, side).unclean
    };
    let has_checkpoint = state.contents.is_none_or(|contents| contents.keeper.has_usable_checkpoint());
    is_writing(state) && has_checkpoint && !state.client.count_one && SIDES.into_iter().all(is_clean)
}

/// Whether a node has quorum and a working brick, and can prove that its replica is current.
pub fn has_survivor(state: &State) -> bool {
    SIDES.into_iter().any(|side| {
        let node = &state[side];
        let is_current = node.record.holder == Holder::Only(side) || (node.trusted && node.record.includes(side));
        is_current && node.life == Life::Up && node.view != View::Unseen && node.brick == Brick::Up
    })
}
