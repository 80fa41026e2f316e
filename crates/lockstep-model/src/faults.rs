//! The faults, and their repairs.

use lockstep::Link;

use crate::client::Outcome;
use crate::contents::Safeguard;
use crate::damage;
use crate::event::{Event, Successors};
use crate::pacemaker::fence;
use crate::state::{
    Brick, Client, Holder, Life, Lock, Mode, Node, Phase, Record, Replica, Resync, SIDES, Side, State, SystemDisk, View,
};

/// A node keeps its record and the data of its replica. If it loses its cache, it also loses what it has not synced.
pub fn cut_power(state: &mut State, side: Side, loses_cache: bool) {
    if state[side].life == Life::Off {
        return;
    }
    if loses_cache {
        lose_cache(state, side);
    }
    state.sync_brick(side);
    state.forget_announcement(side);
    if state.has(Safeguard::DropCheckpointAtBoot) {
        state.drop_checkpoint(side);
    }
    let Node { replica, record, restored, indexed, unmountable, .. } = state[side];
    let unclean = state.contents.is_none_or(|contents| !contents.markers[side as usize]);
    state.end_run(side);
    state[side] = Node { restored, replica, record, unclean, indexed, unmountable, ..Node::default() };
    if state.client.node == Some(side) {
        state.client = Client::default();
    }
    state.break_connection(side);
}

fn lose_cache(state: &mut State, side: Side) {
    let is_image = state.is_image();
    let replica = &mut state[side].replica;
    replica.bare_entry |= is_image && replica.has_data_mark();
    (replica.dirty, replica.blames_names, replica.blames_data) = (false, false, replica.blames_on_disk);
    replica.missing |= replica.unsynced_name;
    replica.stale |= replica.unsynced_name;
    state.track(|contents| contents.lose_cache(side));
}

pub fn faults(next: &mut Successors<'_>) {
    let state = next.from;
    for side in SIDES {
        if state[side].life != Life::Off {
            node_faults(next, side);
            brick_faults(next, side);
            if state.contents.is_some() {
                content_faults(next, side);
            }
        }
        damage::faults(next, side);
        snapshots(next, side);
        if may_replace(state, side) {
            next.add(Event::BrickIsReplaced, side, |state| replace(state, side));
        }
    }
    both_lose_power(next);
    next.add(Event::StorageNetworkFails, Side::A, |state| state.storage_cut = true);
    next.add(Event::CorosyncNetworkFails, Side::A, |state| state.corosync_cut = true);
}

fn both_lose_power(next: &mut Successors<'_>) {
    for losses in [[false, false], [false, true], [true, false], [true, true]] {
        let cut_both = |state: &mut State| {
            for side in SIDES {
                cut_power(state, side, losses[side as usize]);
            }
        };
        next.add(Event::BothLosePower, Side::A, cut_both);
        if !next.from.is_image() || !next.from.writes_to_both() {
            continue;
        }
        // A write was under way. At worst, only the brick that it has reached lists the file.
        for brick in SIDES {
            next.add(Event::BothLosePower, Side::A, |state| {
                state[brick].replica.dirty = true;
                state.track(|contents| contents.write_only(brick));
                cut_both(state);
            });
        }
    }
}

fn node_faults(next: &mut Successors<'_>, side: Side) {
    let state = next.from;
    for loses_cache in [false, true] {
        next.add(Event::LosesPower, side, |state| cut_power(state, side, loses_cache));
    }
    if state.client.node == Some(side) && state.write_outcome() == Outcome::Acknowledged && !state.client.count_one {
        // A write was under way.
        next.add(Event::LosesPower, side, |state| {
            (state[side].replica.dirty, state[side.other()].replica.dirty) = (true, true);
            state.track(|contents| contents.write_only(side));
            cut_power(state, side, true);
        });
    }
    next.add(Event::GlusterdDies, side, |state| state[side].glusterd_dead = true);
    if state[side].life != Life::Up {
        return;
    }
    for fault in [SystemDisk::ReadOnly, SystemDisk::Hung] {
        next.add(Event::SystemDiskFails, side, |state| state[side].system_disk = fault);
    }
    next.add(Event::CorosyncDies, side, |state| state.end_run(side));
    if state.is_one_cluster() && state.client.node != Some(side) {
        next.add(Event::PacemakerShutsDown, side, |state| {
            state.end_run(side);
            state[side.other()].lose_sight(View::Off);
        });
    }
    if state[side].view == View::Unseen && !state.is_one_cluster() {
        fence(next, Event::FencesPeerWithThirdVote, side);
    }
}

fn brick_faults(next: &mut Successors<'_>, side: Side) {
    let state = next.from;
    next.add(Event::BrickDies, side, |state| {
        state[side].brick = Brick::Down;
        state.break_connection(side);
    });
    if state[side].brick == Brick::Up {
        next.add(Event::BrickHangs, side, |state| state[side].brick = Brick::Down);
        next.add(Event::BrickFills, side, |state| state[side].brick = Brick::Full);
    }
    // After both promises, a deletion reaches both bricks.
    let misses_deletions = state.nodes.iter().all(|node| node.record.holder == Holder::Only(side.other()))
        && !state.nodes.iter().all(|node| node.sealed);
    if state[side].brick == Brick::Up && misses_deletions {
        next.add(Event::VolumeFillsAndIsFreed, side, |state| {
            (state[side].brick, state[side].has_deleted_files) = (Brick::Full, true);
        });
    }
    // The pause releases a lock that has leaked earlier.
    if state[side].step == Resync::Healing && state[side].replica.blames_data && state.writes_to_both() {
        next.add(Event::ClientLeaksLock, side, |state| state[side].lock = Lock::Leaked);
    }
    next.add(Event::BrickResetsConnection, side, |state| state.break_connection(side));
    if state.write_outcome() == Outcome::Acknowledged && SIDES.iter().all(|&brick| state.link(brick) == Link::Ok) {
        next.add(Event::BrickFailsFsync, side, |state| state[side.other()].replica.blames_data = true);
    }
}

fn content_faults(next: &mut Successors<'_>, side: Side) {
    let state = next.from;
    if state.client.node != Some(side) || !state.hangs() {
        next.add(Event::Reboots, side, |state| shut_down(state, side));
    }
    if state.keeper(side).is_some() {
        next.add(Event::ClockIsSet, side, |state| state.track(|contents| contents.keeper.set_clock_back()));
    }
    next.add(Event::DiskLosesCache, side, |state| {
        lose_cache(state, side);
        state.sync_brick(side);
        (state[side].brick, state[side].replica.bare_entry) = (Brick::Down, false);
        state.break_connection(side);
        state.doubt_disk(side);
        state.begin_run(side);
    });
}

/// Mirrors `mark_clean_stop`. The power can fail before the bricks are unmounted.
fn shut_down(state: &mut State, side: Side) {
    if state.client.node == Some(side) {
        state.run_post_op();
    }
    if state.is_one_cluster() {
        state[side.other()].lose_sight(View::Off);
    }
    let is_marked = !state[side].unclean || !state.has(Safeguard::MarkOnlyIfClean);
    state.track(|contents| contents.markers[side as usize] = is_marked);
    cut_power(state, side, !(is_marked && state.has(Safeguard::SyncBeforeMarker)));
}

fn boot(state: &mut State, side: Side) {
    state[side].life = Life::Up;
    state.inspect_brick(side);
    if state.has(Safeguard::RemoveMarker) {
        state.track(|contents| contents.markers[side as usize] = false);
    }
}

/// A node that is off goes back to a time when both replicas were current, in this epoch or an earlier one. The other
/// replica is current, and no client is connected to the restored one.
fn snapshots(next: &mut Successors<'_>, side: Side) {
    let (node, peer) = (&next.from[side], &next.from[side.other()]);
    let is_current = peer.record.includes(side.other()) && peer.record.epoch >= node.record.epoch && !peer.restored;
    let is_unused = next.from.client.node.is_none() || peer.mode == Mode::Alone;
    if node.life != Life::Off || peer.view == View::Member || !is_current || !is_unused || peer.replica.gap.is_some() {
        return;
    }
    for missed_epochs in [0, 2] {
        next.add(Event::ReturnsToSnapshot, side, |state| {
            state[side.other()].record.epoch += missed_epochs;
            state[side].indexed = state.is_image();
            let node = &mut state[side];
            (node.restored, node.record) = (true, Record { epoch: 1, holder: Holder::Both });
            node.replica = Replica { stale: true, ..Replica::default() };
        });
    }
}

/// An administrator replaces a brick that is outdated, or whose node is off while the other replica is current.
fn may_replace(state: &State, side: Side) -> bool {
    let (node, peer) = (&state[side], &state[side.other()]);
    let is_outdated = [node, peer].iter().all(|node| node.record.holder == Holder::Only(side.other()));
    let is_away = node.life == Life::Off && peer.view == View::Off && peer.record.epoch >= node.record.epoch;
    let is_dispensable = (is_outdated && (node.brick == Brick::Down || node.life == Life::Off))
        || (is_away && peer.record.includes(side.other()) && !peer.restored);
    is_dispensable && peer.replica.gap.is_none()
}

fn replace(state: &mut State, side: Side) {
    state.renew(side);
    state.break_connection(side);
    state[side].replica = Replica { stale: true, missing: true, ..Replica::default() };
}

pub fn repairs(next: &mut Successors<'_>) {
    let state = next.from;
    for side in SIDES {
        match state[side].life {
            Life::Off => next.add(Event::Boots, side, |state| boot(state, side)),
            Life::WithoutPacemaker => next.add(Event::PacemakerStarts, side, |state| state[side].life = Life::Up),
            Life::Up => {}
        }
        let recovered = if state[side].has_deleted_files { Brick::Full } else { Brick::Up };
        if state[side].brick != recovered {
            next.add(Event::BrickRecovers, side, |state| {
                state[side].brick = recovered;
                state.finish_repair(side);
                state.inspect_brick(side);
            });
        }
        if state[side].glusterd_dead {
            next.add(Event::GlusterdRestarts, side, |state| {
                state[side].glusterd_dead = false;
                // The client fetches its volfile again.
                if state.client.phase_on(side) == Phase::Mounted {
                    state.client.count_one = state[side].count_one;
                }
            });
        }
    }
    if state.storage_cut {
        next.add(Event::StorageNetworkReturns, Side::A, |state| state.storage_cut = false);
    }
    if state.corosync_cut {
        next.add(Event::CorosyncNetworkReturns, Side::A, |state| state.corosync_cut = false);
    }
}
