//! The daemon's actions, as sequences of operations. This mirrors `actions.rs` of the daemon.

use lockstep::{Action, Compares, Decision};

use crate::comparison::compare;
use crate::contents::Safeguard;
use crate::event::{Event, Successors};
use crate::faults::cut_power;
use crate::state::{Brick, Firewall, Holder, Lock, Mode, Phase, Record, Resync, Side, State, Switch, SystemDisk, View};

/// The smallest parts of actions. A test can leave one out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    RestartResync,
    NotePeer,
    Trust,
    EndResync,
    Clean,
    Renew,
    Fence,
    Trim,
    RecordAsPeer,
    RecordPeer,
    RecordSelf,
    RecordAgain,
    RecordBoth,
    RecordFirst,
    HoldOutdated,
    RejectOutdated,
    OpenFirewall,
    LowerCount,
    RaiseCount,
    Pause,
    RunAlone,
    RunTogether,
    ResetUnlessAlone,
    Permit,
    Promise,
    Disconnect,
    ClearDirty,
    ClearBlame,
    Compare,
    StopHealer,
    BlameDirty,
    FindLocks,
    ReleaseLocks,
    SyncBrick,
    ReachCleared,
    ReachNaming,
    ReachNamed,
    ReachClosing,
    ReachHealing,
    ReachHealed,
    ReachSynced,
}

impl Operation {
    fn stores_record(self) -> bool {
        matches!(
            self,
            Self::Renew
                | Self::RecordAsPeer
                | Self::RecordPeer
                | Self::RecordSelf
                | Self::RecordAgain
                | Self::RecordBoth
                | Self::RecordFirst
        )
    }
}

fn operations(action: Action) -> &'static [Operation] {
    #[allow(clippy::enum_glob_use)]
    use Operation::*;
    match action {
        Action::Renew => &[Renew],
        Action::Fence => &[Fence],
        Action::Trim => &[Trim],
        Action::Greet => &[RestartResync, NotePeer],
        Action::Trust => &[Trust],
        Action::Adopt => &[Clean, EndResync, RestartResync, RecordAsPeer],
        Action::Yield => &[Clean, RestartResync, RecordPeer],
        Action::Begin => &[Clean, RestartResync, RecordFirst],
        Action::Claim => &[RestartResync, RecordSelf],
        Action::Reopen => &[RestartResync, RecordAgain],
        Action::Release => &[Clean, EndResync, RestartResync, RecordBoth],
        Action::GoAlone => &[HoldOutdated, LowerCount, RejectOutdated, RunAlone],
        Action::Reset => &[RaiseCount, OpenFirewall, RunTogether],
        Action::Grant => &[ResetUnlessAlone, Permit],
        Action::Seal => &[Pause, RaiseCount, OpenFirewall, Promise],
        Action::Resume => &[RunTogether],
        Action::Disconnect => &[Disconnect],
        Action::Clear => &[ClearDirty, ClearBlame, SyncBrick, ReachCleared],
        Action::Blame => &[Compare, BlameDirty, ReachNaming],
        Action::Named => &[SyncBrick, FindLocks, StopHealer, ReachNamed],
        Action::Close => &[BlameDirty, ReleaseLocks, ReachClosing],
        Action::Heal => &[SyncBrick, ReachHealing],
        Action::Healed => &[ReachHealed],
        Action::Sync => &[SyncBrick, ReachSynced],
    }
}

fn switch_of(action: Action) -> Option<Switch> {
    match action {
        Action::GoAlone => Some(Switch::GoAlone),
        Action::Seal => Some(Switch::Seal),
        _ => None,
    }
}

/// The action that a daemon performs next: the rest of an earlier one, or the chosen one.
pub fn next_action(state: &State, side: Side, chosen: Option<Action>) -> Option<Action> {
    match state[side].pending {
        Some((Switch::GoAlone, _)) => Some(Action::GoAlone),
        Some((Switch::Seal, _)) => Some(Action::Seal),
        None => chosen,
    }
}

/// An operation that an action leaves out.
pub type Omission = Option<(Action, Operation)>;

/// A switch of a mounted client takes one transition for each operation. Any other action takes one in all.
pub fn act(next: &mut Successors<'_>, side: Side, decision: Decision, omission: Omission) {
    let Some(action) = next_action(next.from, side, decision.action) else { return };
    let operations = operations(action);
    next.add(Event::DaemonActs, side, |state| {
        let first = state[side].pending.take().map_or(0, |(_, index)| index);
        let switch = switch_of(action).filter(|_| state.client.phase_on(side) == Phase::Mounted);
        for (index, &operation) in (0..).zip(operations).skip(first.into()) {
            if let Some(switch) = switch.filter(|_| index > first) {
                state[side].pending = Some((switch, index));
                return;
            }
            if omission != Some((action, operation)) && !perform(state, side, operation, decision) {
                return;
            }
        }
    });
}

/// The daemon restarts at once, because a daemon that stays dead is a slow one.
pub fn crash(next: &mut Successors<'_>, side: Side, decision: Decision, omission: Omission) {
    let stop = |state: &mut State| {
        state[side].pending = None;
        state[side].stop_healer();
        state.forget_announcement(side);
    };
    next.add(Event::DaemonCrashes, side, stop);
    let Some(action) = decision.action.filter(|_| next.from[side].pending.is_none()) else { return };
    let operations = operations(action);
    for done in 1..operations.len() {
        next.add(Event::DaemonCrashes, side, |state| {
            let mut operations = operations[..done].iter().filter(|&&operation| omission != Some((action, operation)));
            operations.all(|&operation| perform(state, side, operation, decision));
            stop(state);
        });
    }
}

/// Returns whether the operation has succeeded.
fn perform(state: &mut State, side: Side, operation: Operation, decision: Decision) -> bool {
    let Record { epoch, holder } = state[side].record;
    let peers = state[side].report.record;
    let next_even = epoch.max(peers.epoch) / 2 * 2 + 2;
    let node = &mut state[side];
    match operation {
        _ if operation.stores_record() && node.system_disk != SystemDisk::Working => return false,
        Operation::RestartResync => node.restart_resync(),
        Operation::NotePeer => node.greeted = true,
        Operation::Trust => node.trusted = true,
        // `adopt` ends a resync only if the new record says `both`.
        Operation::EndResync if peers.epoch > epoch && peers.holder != Holder::Both => {}
        Operation::EndResync => node.has_blamed = false,
        Operation::Clean => node.unclean &= !decision.cleans,
        Operation::Renew => state.renew(side),
        Operation::Fence => {
            node.lose_sight(View::Off);
            cut_power(state, side.other(), true);
        }
        Operation::Trim => trim(state, side),
        Operation::RecordAsPeer => write_record(state, side, peers.epoch, peers.holder),
        Operation::RecordPeer => write_record(state, side, next_even, Holder::Only(side.other())),
        Operation::RecordSelf => write_record(state, side, next_even, Holder::Only(side)),
        Operation::RecordAgain => write_record(state, side, epoch + 2, holder),
        Operation::RecordBoth => write_record(state, side, epoch + 1, Holder::Both),
        Operation::RecordFirst => write_record(state, side, peers.epoch + 1, Holder::Both),
        Operation::ClearDirty => return !decision.clears_dirty || clear_dirty(state, side),
        Operation::ClearBlame => return clear_blame(state, side),
        Operation::Compare => return decision.compares == Compares::Nothing || compare(state, side, decision),
        Operation::BlameDirty => node.replica.blames_data |= node.replica.is_listed_as_dirty(),
        Operation::FindLocks => node.has_found_lock = decision.finds_locks,
        Operation::ReleaseLocks => release_locks(state, side),
        Operation::SyncBrick => state.sync_brick(side),
        Operation::StopHealer => node.stop_healer(),
        Operation::Promise => node.sealed = true,
        Operation::ReachCleared if node.step != Resync::Start => {}
        Operation::ReachCleared => node.step = Resync::Cleared,
        Operation::ReachNaming => node.step = Resync::Naming,
        Operation::ReachNamed => node.step = Resync::Named,
        Operation::ReachClosing => node.step = Resync::Closing,
        Operation::ReachHealing => node.step = Resync::Healing,
        Operation::ReachHealed => (node.step, node.copying_from) = (Resync::Healed, None),
        Operation::ReachSynced => (node.step, node.unmountable) = (Resync::Synced, false),
        _ => return control_client(state, side, operation),
    }
    true
}

fn clear_dirty(state: &mut State, side: Side) -> bool {
    if state[side].replica.is_listed_as_dirty() && !hand_over(state, side) {
        return false;
    }
    (state[side].replica.dirty, state[side].replica.bare_entry) = (false, false);
    true
}

fn clear_blame(state: &mut State, side: Side) -> bool {
    if state[side].unmountable && state[side].step == Resync::Start {
        if !state.reaches(side, side.other()) {
            return false;
        }
        state[side.other()].replica.blames_data = true;
    }
    if state[side].replica.blames_data && !hand_over(state, side) {
        return false;
    }
    let replica = &mut state[side].replica;
    replica.blames_on_disk |= replica.blames_data;
    (replica.blames_data, replica.blames_names) = (false, false);
    true
}

/// Turns a mark into blame on the current replica, and returns whether it may go. Only an image depends on that.
fn hand_over(state: &mut State, side: Side) -> bool {
    if !state.is_image() || !state.has(Safeguard::HandOverMarks) {
        return true;
    }
    if !state.reaches(side, side.other()) {
        return false;
    }
    state[side.other()].replica.blames_data = true;
    state[side.other()].replica.blames_on_disk |= state.has(Safeguard::SyncHandedMarks);
    true
}

/// A client that is alone takes a new lock after its next pause.
fn release_locks(state: &mut State, side: Side) {
    if state[side].has_found_lock {
        let is_in_use = state.client.phase == Phase::Mounted && !state.client.paused && !state.client.count_one;
        state[side].lock = if is_in_use { Lock::Broken } else { Lock::Working };
    }
}

fn trim(state: &mut State, side: Side) {
    if state.reaches(side, side.other()) && state[side.other()].has_deleted_files {
        let peer = &mut state[side.other()];
        (peer.brick, peer.has_deleted_files) = (Brick::Up, false);
    }
}

fn write_record(state: &mut State, side: Side, epoch: u8, holder: Holder) {
    if holder != state[side].record.holder {
        state.note_new_holder(side);
    }
    let node = &mut state[side];
    node.record = Record { epoch, holder };
    node.sealed = false;
}

fn control_client(state: &mut State, side: Side, operation: Operation) -> bool {
    let is_mounted = state.client.phase_on(side) == Phase::Mounted;
    match operation {
        Operation::HoldOutdated => state[side].firewall = Firewall::Holds,
        Operation::OpenFirewall => state[side].firewall = Firewall::Open,
        Operation::RejectOutdated => {
            state[side].firewall = Firewall::Rejects;
            if let (true, Holder::Only(current)) = (is_mounted, state[side].record.holder) {
                state.client.close(current.other());
            }
        }
        Operation::LowerCount | Operation::RaiseCount => {
            let count_one = operation == Operation::LowerCount;
            state[side].count_one = count_one;
            if is_mounted && state[side].has_glusterd() {
                state.client.count_one = count_one;
            }
            return !is_mounted || state.client.count_one == count_one;
        }
        Operation::Pause if is_mounted => {
            (state[side].mode, state[side].overdue, state.client.paused) = (Mode::Paused, false, true);
        }
        Operation::RunAlone | Operation::RunTogether => {
            state[side].mode = if operation == Operation::RunAlone { Mode::Alone } else { Mode::Together };
            state.client.paused &= !is_mounted;
        }
        Operation::ResetUnlessAlone if state[side].mode != Mode::Alone => {
            let node = &mut state[side];
            (node.count_one, node.firewall, node.mode) = (false, Firewall::Open, Mode::Together);
        }
        Operation::ResetUnlessAlone => (state[side].count_one, state[side].firewall) = (true, Firewall::Rejects),
        Operation::Permit => {
            state.begin_trial(side);
            state.client.phase = Phase::Mounting;
        }
        Operation::Disconnect => state.client.close(side.other()),
        _ => {}
    }
    true
}
