//! How a node gets a checkpoint, and loses it. This mirrors `checkpoint.sh`.

use lockstep::Decision;

use crate::contents::Safeguard;
use crate::event::{Event, Successors};
use crate::keeper::{Checkpoint, Keeper, Proof, Proposal, Time};
use crate::state::{Side, State};

impl State {
    pub fn keeper(&self, side: Side) -> Option<Keeper> {
        self.contents.map(|contents| contents.keeper).filter(|keeper| keeper.side == side)
    }

    pub fn keeper_mut(&mut self, side: Side) -> Option<&mut Keeper> {
        self.contents.as_mut().map(|contents| &mut contents.keeper).filter(|keeper| keeper.side == side)
    }

    pub fn drop_checkpoint(&mut self, side: Side) {
        if let Some(keeper) = self.keeper_mut(side) {
            (keeper.checkpoint, keeper.proposal) = (None, None);
        }
    }

    /// Proposals and confirmations end with the daemon.
    pub fn forget_announcement(&mut self, side: Side) {
        self.track(|contents| {
            let keeper = &mut contents.keeper;
            let of_peer = keeper.proposal.filter(|_| keeper.side != side);
            keeper.proposal = of_peer.map(|proposal| Proposal { confirmed: false, ..proposal });
        });
    }
}

/// The daemon withdraws its proposal before the action of the same round.
pub fn must_withdraw(state: &State, side: Side, decision: Decision) -> bool {
    let has_proposal = state.keeper(side).is_some_and(|keeper| keeper.proposal.is_some());
    has_proposal && !decision.checkpoints
}

pub fn events(next: &mut Successors<'_>, side: Side, decision: Decision) {
    if decision.checkpoints && next.from.is_image() {
        next.add(Event::SetsIndexed, side, |state| state[side].indexed = true);
    }
    if let Some(keeper) = next.from.keeper(side) {
        keeper_events(next, keeper, decision);
    } else if let Some(proposal) = next.from.keeper(side.other()).and_then(|keeper| keeper.proposal) {
        // A fault between the sync and the confirmation is like one before the acceptance.
        if decision.checkpoints && !proposal.confirmed {
            next.add(Event::ConfirmsCheckpoint, side, |state| {
                if state.has(Safeguard::SyncBeforeConfirmation) {
                    state.sync_brick(side);
                }
                state.track(|contents| contents.keeper.proposal = Some(Proposal { confirmed: true, ..proposal }));
            });
        }
    }
}

fn keeper_events(next: &mut Successors<'_>, keeper: Keeper, decision: Decision) {
    let (state, side) = (next.from, keeper.side);
    let mut add = |event, keeper| next.add(event, side, |state| state.track(|contents| contents.keeper = keeper));
    if !keeper.steady {
        let checkpoint = keeper.checkpoint.filter(|_| !state.has(Safeguard::DropCheckpointWithClock));
        let proposal = keeper.proposal.filter(|_| !state.has(Safeguard::DropProposalWithClock));
        add(Event::WatchesClock, Keeper { checkpoint, proposal, steady: true, ..keeper });
    }
    match keeper.proposal {
        _ if must_withdraw(state, side, decision) => add(Event::WithdrawsProposal, Keeper { proposal: None, ..keeper }),
        None if decision.checkpoints && keeper.steady => {
            let proposal = Some(Proposal { time: Time::NOW, confirmed: false });
            add(Event::ProposesCheckpoint, Keeper { proposal, ..keeper });
        }
        Some(Proposal { time, confirmed: true }) => {
            let time = if state.has(Safeguard::UseTimeOfProposal) { time } else { Time::NOW };
            let checkpoint = Some(Checkpoint { time, proof: Proof::Complete, foreign: false });
            add(Event::AcceptsCheckpoint, Keeper { checkpoint, proposal: None, ..keeper });
        }
        _ => {}
    }
}
