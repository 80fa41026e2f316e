//! The rules that choose an action. The model check removes each one in turn, and expects harm.

use crate::{Brick, Current, Facts, Link, Mode, Names, Peer, Phase, Step};

/// Each action can be interrupted at any point, and is then chosen again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Gives this replica a new identity, and drops its record.
    Renew,
    /// Notes the peer's run of Pacemaker, and begins any resync again.
    Greet,
    /// Records that only the peer's replica is current.
    Yield,
    /// Writes the first record that names both replicas.
    Begin,
    /// Takes the peer's record.
    Adopt,
    /// Records that both replicas are current.
    Release,
    /// Relies on the record from now on.
    Trust,
    /// Records that only this replica is current.
    Claim,
    /// Has Pacemaker fence the peer.
    Fence,
    /// Makes the next client need both bricks.
    Reset,
    /// Starts a new epoch with the same current replica, which ends all promises.
    Reopen,
    /// Keeps the client from the stale brick, and lets it write to the current one.
    GoAlone,
    /// Permits a waiting client to mount.
    Grant,
    /// Ends the pause.
    Resume,
    /// Closes the connections to the peer's brick, so that waiting requests fail.
    Disconnect,
    /// Repeats the service's deletions on a stale brick that is full.
    Trim,
    /// Lists the stale replica, and turns its marks into marks on the current one.
    Clear,
    /// Marks all that differs.
    Blame,
    /// Syncs the brick before the pause.
    Named,
    /// Pauses the client, connects it to both bricks, and promises not to write alone.
    Seal,
    /// Marks the last changes, and releases leaked locks.
    Close,
    /// Syncs the marks, after which the client may resume.
    Heal,
    /// Checks that no mark is left.
    Healed,
    /// Syncs the healed replica to its disk.
    Sync,
}

/// Chooses an action if its condition holds.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// The name of the condition.
    pub name: &'static str,
    /// The condition.
    pub holds: fn(&Facts) -> bool,
    /// What the node does then.
    pub action: Action,
}

macro_rules! rules {
    ($($action:ident if $condition:ident,)*) => {
        &[$(Rule { name: stringify!($condition), holds: Facts::$condition, action: Action::$action },)*]
    };
}

/// An earlier rule takes precedence.
pub const RULES: &[Rule] = rules![
    Renew if replica_is_restored,
    Greet if peer_is_new,
    Yield if replica_is_new,
    Begin if nothing_is_to_heal,
    Adopt if peer_has_newer_record,
    Release if both_have_yielded,
    Trust if record_is_confirmed,

    Yield if peer_starts_first_record,
    Yield if own_brick_is_worse,
    Yield if own_link_is_lost,
    Yield if own_image_does_not_mount,
    Yield if is_asked_to_yield,
    Claim if peer_is_off,
    Fence if request_is_ignored,

    Reset if client_has_ended,
    Reopen if resync_blocks_client,
    GoAlone if may_write_alone,
    Grant if may_mount,
    Resume if may_resume,
    Disconnect if current_brick_is_out_of_reach,

    Trim if outdated_brick_is_full,
    Clear if has_own_marks,
    Blame if peer_has_cleared,
    Named if names_are_nearly_healed,
    Seal if may_seal,
    Close if both_have_sealed,
    Heal if names_are_healed,
    Healed if data_is_healed,
    Reopen if healer_needs_pause,
    Sync if peer_has_healed,
    Release if peer_has_synced,
];

/// Exchanging records.
impl Facts {
    fn peer_is_new(&self) -> bool {
        self.peer == Peer::Member && !self.greeted && !self.peer_restored
    }

    /// No record is about a replica that has gone back in time, so it becomes a new one.
    fn replica_is_restored(&self) -> bool {
        self.restored && !self.peer_restored
    }

    fn peer_has_newer_record(&self) -> bool {
        self.is_member() && self.heard && self.peer_epoch > self.epoch
    }

    /// A new replica starts a new epoch, because the peer may be about to end a resync with the replica that it replaces.
    fn replica_is_new(&self) -> bool {
        self.is_member() && self.current == Current::None && matches!(self.peer_current, Current::Both | Current::Peer)
    }

    /// The peer has started the first record, and this node has never acted on it. So no node has written alone since.
    fn nothing_is_to_heal(&self) -> bool {
        self.is_member()
            && (self.current, self.peer_current) == (Current::None, Current::Me)
            && (self.brick, self.peer_brick) == (Brick::Up, Brick::Up)
            && !self.blames
    }

    /// A node writes alone only after the node with the current replica has the record. So neither did.
    fn both_have_yielded(&self) -> bool {
        self.is_member()
            && self.epoch == self.peer_epoch
            && (self.current, self.peer_current) == (Current::Peer, Current::Me)
    }

    /// Only the node with the only current replica can end that state, so this node needs no report.
    fn record_is_confirmed(&self) -> bool {
        !self.trusted && (self.agree() || (self.current == Current::Me && self.peer == Peer::Off))
    }
}

/// Going on with one replica. A node becomes the only current one if its peer yields, or is off.
impl Facts {
    /// A brick that is down does not show its marks.
    fn peer_starts_first_record(&self) -> bool {
        self.agree()
            && self.current == Current::None
            && self.brick != Brick::Down
            && self.peer_brick != Brick::Down
            && !self.blames
            && (self.peer_asks || !self.first)
    }

    fn own_brick_is_worse(&self) -> bool {
        self.may_yield() && self.brick != Brick::Up && (self.brick == Brick::Down || self.peer_brick == Brick::Up)
    }

    fn own_link_is_lost(&self) -> bool {
        self.may_yield() && self.is_writer() && self.link != Link::Ok && self.peer_link == Link::Ok
    }

    fn is_asked_to_yield(&self) -> bool {
        self.may_yield() && self.peer_asks && !(self.first && self.needs_peer_to_yield())
    }

    /// The only current replica can yield too, if neither node has written alone, and the peer has promised not to begin.
    fn own_image_does_not_mount(&self) -> bool {
        self.unmountable
            && self.client == Phase::None
            && if self.current == Current::Both {
                self.may_yield() && self.peer_brick == Brick::Up
            } else {
                self.is_source() && self.untouched && self.peer_untouched && self.peer_sealed
            }
    }

    pub(crate) fn needs_peer_to_yield(&self) -> bool {
        if self.current == Current::None {
            return self.blames;
        }
        let would_yield = self.own_brick_is_worse() || self.own_link_is_lost();
        let may_ask = self.are_both_current() && self.agree() && self.brick != Brick::Down && !would_yield;
        let doubts_peer = if self.is_writer() {
            self.peer_unclean || self.peer_link != Link::Ok
        } else {
            self.peer_unclean && !self.unclean
        };
        may_ask && (self.blames || doubts_peer)
    }

    /// The peer's daemon is dead or cannot store its record, and the service hangs.
    fn request_is_ignored(&self) -> bool {
        self.ignored
            && self.are_both_current()
            && self.needs_peer_to_yield()
            && self.is_writer()
            && self.peer_link != Link::Ok
    }

    /// The peer's brick may still run, but nothing would report its faults.
    fn peer_is_off(&self) -> bool {
        self.are_both_current() && self.peer == Peer::Off && self.brick != Brick::Down && self.is_writer()
    }
}

/// The service's client.
impl Facts {
    fn client_has_ended(&self) -> bool {
        self.client == Phase::None && self.mode != Mode::Together
    }

    /// To write alone again after its promise, a node starts a new epoch. A new client never joins a resync, because the
    /// peer's client may have written alone since the peer's last report.
    fn resync_blocks_client(&self) -> bool {
        if !(self.is_one_current() && self.sealed && self.is_writer()) {
            false
        } else if self.client == Phase::Waiting {
            true
        } else if self.is_paused() {
            self.overdue && !self.may_resume()
        } else if self.current == Current::Me {
            !self.is_member() || self.peer_link != Link::Ok
        } else {
            self.link != Link::Ok
        }
    }

    fn may_write_alone(&self) -> bool {
        self.is_one_current()
            && !self.sealed
            && self.is_writer()
            && self.mode != Mode::Alone
            && (self.current == Current::Me || self.agree())
    }

    /// A write to both bricks would remove the entries that a power cut has left in their indices.
    fn may_mount(&self) -> bool {
        self.client == Phase::Waiting
            && match self.mode {
                Mode::Alone => self.reaches_current(),
                Mode::Together | Mode::Paused => {
                    self.are_both_current()
                        && self.agree()
                        && self.reaches_both()
                        && !self.unclean
                        && !self.peer_unclean
                }
            }
    }

    fn may_resume(&self) -> bool {
        self.is_paused()
            && self.sealed
            && matches!(self.source_step(), Step::Healing | Step::Healed)
            && self.reaches_both()
    }

    /// The service can run on the peer instead, but it cannot stop while its files hang.
    fn current_brick_is_out_of_reach(&self) -> bool {
        (self.client, self.current, self.peer_link) == (Phase::Mounted, Current::Peer, Link::Silent) && self.is_member()
    }
}

/// The resync.
impl Facts {
    fn outdated_brick_is_full(&self) -> bool {
        self.agree()
            && (self.current, self.brick, self.peer_brick) == (Current::Me, Brick::Up, Brick::Full)
            && self.are_both_detached()
    }

    /// A client that still writes to this brick would leave new marks. After a promise, the names are healed already.
    fn has_own_marks(&self) -> bool {
        self.is_sink()
            && (self.step == Step::Start || self.blames)
            && (self.has_any_sealed() || self.are_both_detached())
    }

    fn peer_has_cleared(&self) -> bool {
        self.is_source() && self.step == Step::Start && self.peer_step != Step::Start && self.brick != Brick::Down
    }

    fn names_are_nearly_healed(&self) -> bool {
        self.is_source() && self.step == Step::Naming && self.names != Names::Many
    }

    /// The data of an image is copied only after both promises.
    fn may_seal(&self) -> bool {
        ((self.is_source() && !self.unmountable) || self.is_sink())
            && self.source_step() == Step::Named
            && !self.sealed
            && !self.cooling
            && matches!(self.client, Phase::None | Phase::Mounted)
    }

    fn both_have_sealed(&self) -> bool {
        self.is_source() && self.step == Step::Named && self.sealed && self.peer_sealed
    }

    fn names_are_healed(&self) -> bool {
        self.is_source() && self.step == Step::Closing && self.names == Names::None
    }

    fn data_is_healed(&self) -> bool {
        self.is_source() && self.step == Step::Healing && self.brick != Brick::Down && !self.blames && !self.is_paused()
    }

    fn healer_needs_pause(&self) -> bool {
        self.is_source() && self.step == Step::Healing && self.stuck
    }

    fn peer_has_healed(&self) -> bool {
        self.is_sink() && self.step == Step::Cleared && self.peer_step == Step::Healed && !self.is_paused()
    }

    fn peer_has_synced(&self) -> bool {
        self.is_source() && self.step == Step::Healed && self.peer_step == Step::Synced
    }
}
