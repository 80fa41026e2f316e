//! Puts the parts of the model together: all transitions from a state.

use lockstep::{Action, Decision, Facts};

use crate::contents::Safeguard;
use crate::daemon::{self, Omission, Operation};
use crate::event::{Event, Successors, Transition};
use crate::state::{Life, Mode, SIDES, Side, State};
use crate::{checkpoint, client, damage, facts, faults, healer, pacemaker};

/// The cluster, with one version of the protocol.
pub struct Model {
    rules: Box<dyn FnMut(&Facts) -> Decision>,
    omission: Omission,
    pub(crate) omitted_safeguard: Option<Safeguard>,
}

impl Model {
    /// Uses the rules that the daemon calls.
    #[must_use]
    pub fn shipped() -> Self {
        Self::with_rules(lockstep::decide)
    }

    /// Uses other rules, to show the harm of a change.
    pub fn with_rules(rules: impl FnMut(&Facts) -> Decision + 'static) -> Self {
        Self { rules: Box::new(rules), omission: None, omitted_safeguard: None }
    }

    /// From now on, this action leaves out this operation, and all other actions are complete.
    pub fn omit(&mut self, action: Action, operation: Operation) {
        self.omission = Some((action, operation));
    }

    /// From now on, the nodes do without this safeguard, and keep all others.
    pub fn omit_safeguard(&mut self, safeguard: Safeguard) {
        self.omitted_safeguard = Some(safeguard);
    }

    fn decide(&mut self, state: &State, side: Side) -> Decision {
        (self.rules)(&facts::gather(state, side))
    }

    pub(crate) fn next_action(&mut self, state: &State, side: Side) -> Option<Action> {
        daemon::next_action(state, side, self.decide(state, side).action)
    }

    pub(crate) fn add_ordinary_transitions(&mut self, from: &State, found: &mut Vec<Transition>) {
        let next = &mut Successors { from, found };
        client::events(next);
        // A switch affects only the client, so all other events can as well come before or after it.
        if let Some(side) = SIDES.into_iter().find(|&side| from[side].pending.is_some()) {
            return daemon::act(next, side, self.decide(from, side), self.omission);
        }
        for side in SIDES.into_iter().filter(|&side| from[side].life != Life::Off) {
            let decision = self.decide(from, side);
            checkpoint::events(next, side, decision);
            if !from[side].daemon_hangs && !checkpoint::must_withdraw(from, side, decision) {
                daemon::act(next, side, decision, self.omission);
            }
            if from[side].mode == Mode::Paused {
                next.add(Event::PauseExpires, side, |state| state[side].overdue = true);
            }
            pacemaker::events(next, side, decision);
            healer::events(next, side, decision);
            damage::events(next, side);
        }
        faults::repairs(next);
    }

    pub(crate) fn add_faults(&mut self, from: &State, found: &mut Vec<Transition>) {
        let next = &mut Successors { from, found };
        for side in SIDES.into_iter().filter(|&side| from[side].life != Life::Off) {
            daemon::crash(next, side, self.decide(from, side), self.omission);
        }
        faults::faults(next);
    }
}
