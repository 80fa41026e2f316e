//! The state of the node whose checkpoints an execution follows.

use crate::side::Side;

/// A time of the keeper's clock. Times are only ever compared, so flags stand for them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Time {
    pub precedes_ctime: bool,
    /// The clock has been set back to an earlier time.
    pub in_future: bool,
}

impl Time {
    pub const NOW: Self = Self { precedes_ctime: false, in_future: false };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Proof {
    /// The full comparison that makes the checkpoint has not reached the file yet.
    Pending,
    Complete,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Checkpoint {
    pub time: Time,
    pub proof: Proof,
    pub foreign: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Proposal {
    pub time: Time,
    pub confirmed: bool,
}

/// The node whose checkpoints an execution follows. Its peer only confirms them. Each scenario tries both nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Keeper {
    pub side: Side,
    pub checkpoint: Option<Checkpoint>,
    pub proposal: Option<Proposal>,
    pub steady: bool,
    /// The peer has a new replica, and its report has not arrived yet.
    pub peer_is_renewed: bool,
}

impl Keeper {
    pub fn new(side: Side) -> Self {
        Self { side, checkpoint: None, proposal: None, steady: true, peer_is_renewed: false }
    }

    pub fn has_usable_checkpoint(self) -> bool {
        self.steady && self.checkpoint.is_some_and(|it| it.proof == Proof::Complete && !it.foreign)
    }

    fn times(&mut self) -> impl Iterator<Item = &mut Time> {
        self.checkpoint.iter_mut().map(|it| &mut it.time).chain(self.proposal.iter_mut().map(|it| &mut it.time))
    }

    pub fn touch_file(&mut self) {
        self.times().for_each(|time| time.precedes_ctime = !time.in_future);
    }

    pub fn lose_ctime(&mut self) {
        self.times().for_each(|time| time.precedes_ctime = false);
    }

    /// A step forwards only makes more files look changed.
    pub fn set_clock_back(&mut self) {
        self.steady = false;
        self.times().for_each(|time| time.in_future = true);
    }

    pub fn read_report(&mut self) {
        if let (true, Some(checkpoint)) = (std::mem::take(&mut self.peer_is_renewed), &mut self.checkpoint) {
            checkpoint.foreign = true;
        }
    }
}
