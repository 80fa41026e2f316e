//! The terms that several rules use.

use crate::{Brick, Current, Facts, Link, Mode, Peer, Phase, Step};

impl Facts {
    /// Whether the peer's report counts.
    #[must_use]
    pub fn is_member(&self) -> bool {
        self.peer == Peer::Member && self.greeted && !self.peer_restored
    }

    /// Whether both nodes know that they have the same record.
    #[must_use]
    pub fn agree(&self) -> bool {
        self.is_member() && self.heard && self.epoch == self.peer_epoch && self.current == self.peer_current
    }

    pub(crate) fn are_both_current(&self) -> bool {
        self.trusted && self.current == Current::Both
    }

    pub(crate) fn is_one_current(&self) -> bool {
        self.trusted && matches!(self.current, Current::Me | Current::Peer)
    }

    pub(crate) fn is_source(&self) -> bool {
        self.agree() && self.current == Current::Me && self.peer_brick == Brick::Up
    }

    pub(crate) fn is_sink(&self) -> bool {
        self.agree() && self.current == Current::Peer && self.brick == Brick::Up
    }

    pub(crate) fn may_yield(&self) -> bool {
        self.are_both_current() && self.agree() && self.peer_brick != Brick::Down
    }

    pub(crate) fn is_writer(&self) -> bool {
        matches!(self.client, Phase::Waiting | Phase::Mounted)
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.mode == Mode::Paused
    }

    pub(crate) fn has_any_sealed(&self) -> bool {
        self.sealed || self.peer_sealed
    }

    pub(crate) fn are_both_detached(&self) -> bool {
        self.detached && self.peer_detached
    }

    pub(crate) fn reaches_current(&self) -> bool {
        self.current != Current::Peer || self.peer_link == Link::Ok
    }

    /// Whether the client has a working connection to each brick.
    #[must_use]
    pub fn reaches_both(&self) -> bool {
        self.link == Link::Ok && self.peer_link == Link::Ok
    }

    /// The step of the node with the current replica.
    pub(crate) fn source_step(&self) -> Step {
        match self.current {
            Current::Me => self.step,
            _ if self.agree() => self.peer_step,
            _ => Step::Start,
        }
    }
}
