//! The rules of the lockstep protocol, as in `src/features/lockstep/program/rules.sh`. That file explains the facts and the rules.
//!
//! The simulator runs no shell, so this is a translation with the same names. A test compares the two.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Current {
    #[default]
    None,
    Both,
    Me,
    Peer,
    Lost,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Brick {
    #[default]
    Down,
    Full,
    Up,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Step {
    #[default]
    Start,
    Naming,
    Named,
    Closing,
    Healing,
    Healed,
    Cleared,
    Synced,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Names {
    #[default]
    Many,
    Few,
    None,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    #[default]
    None,
    Waiting,
    Mounting,
    Mounted,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Mode {
    #[default]
    Together,
    Alone,
    Paused,
}

/// Of the connections to several bricks, the last in this order counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Link {
    #[default]
    Ok,
    Closed,
    Silent,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Peer {
    #[default]
    Unknown,
    Member,
    Off,
}

#[derive(Clone, Copy, Debug, Default)]
#[allow(clippy::struct_excessive_bools, reason = "they are the variables of the script, one for one")]
pub struct Facts {
    pub epoch: u64,
    pub current: Current,
    pub brick: Brick,
    pub step: Step,
    pub sealed: bool,
    pub unclean: bool,
    pub detached: bool,
    pub restored: bool,
    pub untouched: bool,
    pub unmountable: bool,
    pub blamed: bool,
    pub ignored: bool,
    pub first: bool,
    pub trusted: bool,
    pub blames: bool,
    pub names: Names,
    pub client: Phase,
    pub mode: Mode,
    pub link: Link,
    pub overdue: bool,
    pub stuck: bool,
    pub cooling: bool,
    pub peer: Peer,
    pub greeted: bool,
    pub heard: bool,
    pub peer_epoch: u64,
    pub peer_current: Current,
    pub peer_brick: Brick,
    pub peer_step: Step,
    pub peer_sealed: bool,
    pub peer_unclean: bool,
    pub peer_detached: bool,
    pub peer_restored: bool,
    pub peer_untouched: bool,
    pub peer_link: Link,
    pub peer_asks: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    Renew,
    Greet,
    Yield,
    Begin,
    Adopt,
    Release,
    Trust,
    Claim,
    Fence,
    Reset,
    Reopen,
    GoAlone,
    Grant,
    Resume,
    Disconnect,
    Trim,
    Clear,
    Blame,
    Named,
    Seal,
    Close,
    Heal,
    Healed,
    Sync,
}

#[derive(Clone, Copy, Debug)]
pub struct Decision {
    pub action: Option<Action>,
    /// Whether the peer should yield.
    pub asks: bool,
    /// Whether Pacemaker may place the service on this node.
    pub gate: bool,
}

type Rule = (Action, fn(&Facts) -> bool);

/// The `when` lines of the script. The first rule whose condition holds chooses the action.
pub const RULES: &[Rule] = &[
    (Action::Renew, Facts::replica_is_restored),
    (Action::Greet, Facts::peer_is_new),
    (Action::Yield, Facts::replica_is_new),
    (Action::Begin, Facts::nothing_is_to_heal),
    (Action::Adopt, Facts::peer_has_newer_record),
    (Action::Release, Facts::both_have_yielded),
    (Action::Trust, Facts::record_is_confirmed),
    (Action::Yield, Facts::peer_starts_first_record),
    (Action::Yield, Facts::own_brick_is_worse),
    (Action::Yield, Facts::own_link_is_lost),
    (Action::Yield, Facts::own_image_does_not_mount),
    (Action::Yield, Facts::is_asked_to_yield),
    (Action::Claim, Facts::peer_is_off),
    (Action::Fence, Facts::request_is_ignored),
    (Action::Reset, Facts::client_has_ended),
    (Action::Reopen, Facts::resync_blocks_client),
    (Action::GoAlone, Facts::may_write_alone),
    (Action::Grant, Facts::may_mount),
    (Action::Resume, Facts::may_resume),
    (Action::Disconnect, Facts::current_brick_is_out_of_reach),
    (Action::Trim, Facts::outdated_brick_is_full),
    (Action::Clear, Facts::has_own_marks),
    (Action::Blame, Facts::peer_has_cleared),
    (Action::Named, Facts::names_are_nearly_healed),
    (Action::Seal, Facts::may_seal),
    (Action::Close, Facts::both_have_sealed),
    (Action::Heal, Facts::names_are_healed),
    (Action::Healed, Facts::data_is_healed),
    (Action::Reopen, Facts::healer_needs_pause),
    (Action::Sync, Facts::peer_has_healed),
    (Action::Release, Facts::peer_has_synced),
];

pub fn decide(facts: &Facts) -> Decision {
    let action = RULES.iter().find(|(_, holds)| holds(facts)).map(|(action, _)| *action);
    Decision { action, asks: facts.needs_peer_to_yield(), gate: facts.may_run_here() }
}

/// Terms that several rules use.
impl Facts {
    fn is_member(&self) -> bool {
        self.peer == Peer::Member && self.greeted && !self.peer_restored
    }

    fn agree(&self) -> bool {
        self.is_member() && self.heard && self.epoch == self.peer_epoch && self.current == self.peer_current
    }

    fn are_both_current(&self) -> bool {
        self.trusted && self.current == Current::Both
    }

    fn is_one_current(&self) -> bool {
        self.trusted && matches!(self.current, Current::Me | Current::Peer)
    }

    pub fn is_source(&self) -> bool {
        self.agree() && self.current == Current::Me && self.peer_brick == Brick::Up
    }

    fn is_sink(&self) -> bool {
        self.agree() && self.current == Current::Peer && self.brick == Brick::Up
    }

    fn may_yield(&self) -> bool {
        self.are_both_current() && self.agree() && self.peer_brick != Brick::Down
    }

    fn is_writer(&self) -> bool {
        matches!(self.client, Phase::Waiting | Phase::Mounted)
    }

    fn is_paused(&self) -> bool {
        self.mode == Mode::Paused
    }

    fn reaches_current(&self) -> bool {
        self.current != Current::Peer || self.peer_link == Link::Ok
    }

    pub fn reaches_both(&self) -> bool {
        self.link == Link::Ok && self.peer_link == Link::Ok
    }

    fn source_step(&self) -> Step {
        match self.current {
            Current::Me => self.step,
            _ if self.agree() => self.peer_step,
            _ => Step::Start,
        }
    }
}

/// Exchanging records.
impl Facts {
    fn peer_is_new(&self) -> bool {
        self.peer == Peer::Member && !self.greeted && !self.peer_restored
    }

    fn replica_is_restored(&self) -> bool {
        self.restored && !self.peer_restored
    }

    fn peer_has_newer_record(&self) -> bool {
        self.is_member() && self.heard && self.peer_epoch > self.epoch
    }

    fn replica_is_new(&self) -> bool {
        self.is_member() && self.current == Current::None && matches!(self.peer_current, Current::Both | Current::Peer)
    }

    fn nothing_is_to_heal(&self) -> bool {
        self.is_member()
            && (self.current, self.peer_current) == (Current::None, Current::Me)
            && (self.brick, self.peer_brick) == (Brick::Up, Brick::Up)
            && !self.blames
    }

    fn both_have_yielded(&self) -> bool {
        self.is_member()
            && self.epoch == self.peer_epoch
            && (self.current, self.peer_current) == (Current::Peer, Current::Me)
    }

    fn record_is_confirmed(&self) -> bool {
        !self.trusted && (self.agree() || (self.current == Current::Me && self.peer == Peer::Off))
    }
}

/// Going on with one replica.
impl Facts {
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

    fn own_image_does_not_mount(&self) -> bool {
        self.unmountable
            && self.client == Phase::None
            && if self.current == Current::Both {
                self.may_yield() && self.peer_brick == Brick::Up
            } else {
                self.is_source() && self.untouched && self.peer_untouched && self.peer_sealed
            }
    }

    fn needs_peer_to_yield(&self) -> bool {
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

    fn request_is_ignored(&self) -> bool {
        self.ignored
            && self.are_both_current()
            && self.needs_peer_to_yield()
            && self.is_writer()
            && self.peer_link != Link::Ok
    }

    fn peer_is_off(&self) -> bool {
        self.are_both_current() && self.peer == Peer::Off && self.brick != Brick::Down && self.is_writer()
    }
}

/// The service's client.
impl Facts {
    fn client_has_ended(&self) -> bool {
        self.client == Phase::None && self.mode != Mode::Together
    }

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

    fn current_brick_is_out_of_reach(&self) -> bool {
        (self.client, self.current, self.peer_link) == (Phase::Mounted, Current::Peer, Link::Silent) && self.is_member()
    }

    fn may_run_here(&self) -> bool {
        if self.client != Phase::None {
            return self.reaches_current();
        }
        self.trusted && self.brick != Brick::Down && matches!(self.current, Current::Both | Current::Me)
    }
}

/// The resync.
impl Facts {
    pub fn compares_all(&self) -> bool {
        !self.blamed && (self.unclean || self.peer_unclean)
    }

    pub fn cleans(&self, action: Action) -> bool {
        match (action, self.current, self.peer_current) {
            (Action::Yield, Current::None, Current::None)
            | (Action::Begin, ..)
            | (Action::Adopt, Current::None, Current::Me) => true,
            (Action::Release, ..) | (Action::Adopt, _, Current::Both) => {
                self.brick != Brick::Down && matches!(self.step, Step::Healed | Step::Synced)
            }
            _ => false,
        }
    }

    fn outdated_brick_is_full(&self) -> bool {
        self.agree()
            && (self.current, self.brick, self.peer_brick) == (Current::Me, Brick::Up, Brick::Full)
            && self.detached
            && self.peer_detached
    }

    fn has_own_marks(&self) -> bool {
        self.is_sink()
            && (self.step == Step::Start || self.blames)
            && (self.sealed || self.peer_sealed || (self.detached && self.peer_detached))
    }

    fn peer_has_cleared(&self) -> bool {
        self.is_source() && self.step == Step::Start && self.peer_step != Step::Start && self.brick != Brick::Down
    }

    fn names_are_nearly_healed(&self) -> bool {
        self.is_source() && self.step == Step::Naming && self.names != Names::Many
    }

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
