//! What a node does next: at most one action, and the settings of its background work.

use crate::{Action, Brick, Checkpoint, Current, Facts, Phase, RULES, Step, SystemDisk};

/// The first rule whose condition holds chooses the action.
#[must_use]
pub fn decide(facts: &Facts) -> Decision {
    Decision::new(facts, RULES.iter().find(|rule| (rule.holds)(facts)).map(|rule| rule.action))
}

/// The result of one round of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decision {
    /// `None` if the node waits.
    pub action: Option<Action>,
    /// The peer should yield.
    pub asks: bool,
    /// Pacemaker may place the service on this node.
    pub gate: bool,
    /// The service would hang as long as this ill node is a member.
    pub leaves: bool,
    /// What the healer copies to the peer.
    pub heals: Heals,
    /// The action ends [`Facts::unclean`].
    pub cleans: bool,
    /// Which contents [`Action::Blame`] compares.
    pub compares: Compares,
    /// A comparison of all contents may make a checkpoint as it goes.
    pub resumable: bool,
    /// This node proposes checkpoints, and confirms those of the peer.
    pub checkpoints: bool,
    /// [`Action::Clear`] also removes dirty marks.
    pub clears_dirty: bool,
    /// [`Action::Named`] lists the locks that [`Action::Close`] releases. After a promise, the pause may be over.
    pub finds_locks: bool,
}

/// The work of the healer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Heals {
    /// It does not run.
    Nothing,
    /// It copies names and metadata.
    Names,
    /// It also copies data, without locks.
    Files,
    /// It copies data, under the locks of the client.
    Data,
}

/// The extent of a comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compares {
    /// The marks show all differences, also of names and metadata.
    Nothing,
    /// The files that have changed since the checkpoint.
    Changes,
    /// All files but the shards of an image.
    Others,
    /// All files.
    All,
}

impl Decision {
    /// Completes the choice of an action. The model check also calls it with the choice of other rules.
    #[must_use]
    pub fn new(facts: &Facts, action: Option<Action>) -> Self {
        let has_no_promise = !facts.has_any_sealed();
        let decision = Self {
            action,
            asks: facts.needs_peer_to_yield(),
            gate: facts.may_run_here(),
            leaves: false,
            heals: facts.heals(),
            cleans: action.is_some_and(|action| facts.starts_first_record(action) || facts.ends_resync(action)),
            compares: facts.compares(),
            resumable: facts.steady && has_no_promise,
            checkpoints: facts.are_both_current() && facts.agree() && facts.brick == Brick::Up && !facts.unclean,
            clears_dirty: has_no_promise,
            finds_locks: has_no_promise,
        };
        if facts.system_disk == SystemDisk::Working { decision } else { decision.of_ill_node(facts) }
    }
}

impl Facts {
    /// Whether a resync can do without a listing of the shards of an image.
    #[must_use]
    pub fn are_both_indexed(&self) -> bool {
        self.indexed && self.peer_indexed
    }

    fn may_run_here(&self) -> bool {
        if self.client != Phase::None {
            return self.reaches_current();
        }
        self.trusted && self.brick != Brick::Down && matches!(self.current, Current::Both | Current::Me)
    }

    fn heals(&self) -> Heals {
        match self.step {
            _ if !self.is_source() || self.brick == Brick::Down => Heals::Nothing,
            Step::Naming if !self.has_any_sealed() && self.are_both_detached() => Heals::Files,
            Step::Naming | Step::Named | Step::Closing => Heals::Names,
            Step::Healing => Heals::Data,
            _ => Heals::Nothing,
        }
    }

    fn compares(&self) -> Compares {
        if self.blamed || !(self.unclean || self.peer_unclean) {
            Compares::Nothing
        } else if self.checkpoint == Checkpoint::Common && self.steady {
            Compares::Changes
        } else if self.are_both_indexed() {
            Compares::Others
        } else {
            Compares::All
        }
    }

    /// The first record of a volume needs no comparison of all files: bricklayer turns lockstep on only if it is healed.
    fn starts_first_record(&self, action: Action) -> bool {
        matches!(
            (action, self.current, self.peer_current),
            (Action::Yield, Current::None, Current::None)
                | (Action::Begin, ..)
                | (Action::Adopt, Current::None, Current::Me)
        )
    }

    /// A disk can refuse a write after the last step. That replica stays unclean, also if its brick is down by now.
    fn ends_resync(&self, action: Action) -> bool {
        matches!((action, self.peer_current), (Action::Release, _) | (Action::Adopt, Current::Both))
            && matches!(self.brick, Brick::Up | Brick::Full)
            && matches!(self.step, Step::Healed | Step::Synced)
    }
}
