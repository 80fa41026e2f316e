//! Puts the parts of the model together: all transitions from a state.

use crate::contents::Safeguard;
use crate::daemon::{self, Action, Omission, Operation};
use crate::event::{Event, Successors, Transition};
use crate::rules::Rules;
use crate::state::{Life, Mode, SIDES, Side, State};
use crate::{checkpoint, client, damage, faults, healer, pacemaker};

/// The cluster, with one version of the protocol.
pub struct Model {
    rules: Rules,
    omission: Omission,
    pub(crate) omitted_safeguard: Option<Safeguard>,
}

impl Model {
    /// Takes the text of `rules.sh`, or a changed one.
    #[must_use]
    pub fn new(rules: &str) -> Self {
        Self { rules: Rules::load(rules), omission: None, omitted_safeguard: None }
    }

    /// From now on, this action leaves out this operation, and all other actions are complete.
    ///
    /// # Panics
    ///
    /// If there is no such action.
    pub fn omit(&mut self, action: &str, operation: Operation) {
        self.omission = Some((Action::named(action).expect("the action exists"), operation));
    }

    /// From now on, the nodes do without this safeguard, and keep all others.
    pub fn omit_safeguard(&mut self, safeguard: Safeguard) {
        self.omitted_safeguard = Some(safeguard);
    }

    pub(crate) fn next_action(&mut self, state: &State, side: Side) -> Option<Action> {
        Action::next(state, side, self.rules.decide(state, side).action)
    }

    pub(crate) fn add_ordinary_transitions(&mut self, from: &State, found: &mut Vec<Transition>) {
        let next = &mut Successors { from, found };
        client::events(next);
        // A switch affects only the client, so all other events can as well come before or after it.
        if let Some(side) = SIDES.into_iter().find(|&side| from[side].pending.is_some()) {
            return daemon::act(next, side, self.rules.decide(from, side), self.omission);
        }
        for side in SIDES.into_iter().filter(|&side| from[side].life != Life::Off) {
            let decision = self.rules.decide(from, side);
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
            daemon::crash(next, side, self.rules.decide(from, side), self.omission);
        }
        faults::faults(next);
    }
}
