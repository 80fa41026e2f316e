//! Notices that the system disk is read-only or hangs, and then makes way for the peer.
//!
//! Such a node cannot store a record, and its Pacemaker may no longer act. But Corosync keeps answering, so nobody fences
//! it. All that this does could also happen by accident, so it costs no data: the gate closes, a request to yield is held
//! back, or Corosync falls silent.

use std::time::Duration;

use lockstep::{Action, Brick, Current, Decision, Facts, Phase};
use rustix::process::Signal;

use super::actions::Situation;
use super::helper::{Errand, Helper};
use super::stored::Stored;
use crate::notes::{Note, Notes};
use crate::system::processes::Process;
use crate::system::time::{seconds, uptime};
use crate::system::{files, log, mounts};

const PROBE_INTERVAL: Duration = seconds(5);
/// A disk hangs if it has completed no write for so long. A slow one does not count.
const LONGEST_STALL: Duration = seconds(20);
/// If the peer has not fenced this node by then, it cannot.
const LONGEST_SILENCE: Duration = seconds(120);
const SILENCE_INTERVAL: Duration = seconds(600);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Health {
    #[default]
    Working,
    ReadOnly,
    Hung,
}

pub struct SystemDisk {
    pub prober: Helper,
    stored: Stored,
    notes: Notes,
    pub health: Health,
    probe_at: Duration,
    /// How many writes the disk had completed while a probe waited, and since when.
    progress: Option<(Option<String>, Duration)>,
    /// Whether the peer could have run all services, when Pacemaker last answered.
    may_leave: bool,
    silence_at: Duration,
}

impl SystemDisk {
    pub fn new(volume: &str) -> Self {
        let (health, probe_at, progress, may_leave, silence_at) = Default::default();
        let (prober, stored, notes) = (Helper::new(volume), Stored::of(volume), Notes::of(volume));
        Self { prober, stored, notes, health, probe_at, progress, may_leave, silence_at }
    }

    pub fn read(&mut self) {
        let (now, before) = (uptime(), self.health);
        if self.prober.take_answer::<()>().is_some() {
            (self.progress, self.probe_at) = (None, now + PROBE_INTERVAL);
        }
        if self.prober.busy_since.is_some_and(|it| now > it + seconds(1)) {
            let writes = self.completed_writes();
            self.progress = self.progress.take().filter(|it| it.0 == writes).or(Some((writes, now)));
        } else if !self.prober.is_busy() && now >= self.probe_at {
            self.prober.send(&[], Errand::ProbeSystemDisk);
        }
        self.health = match &self.progress {
            Some((_, since)) if now > *since + LONGEST_STALL => Health::Hung,
            _ if self.stored.is_read_only() => Health::ReadOnly,
            _ => Health::Working,
        };
        match self.health {
            same if same == before => {}
            Health::Working => log!("the system disk works again"),
            Health::ReadOnly => log!("the system disk is read-only"),
            Health::Hung => log!("the system disk hangs"),
        }
    }

    /// `None` for a file system without a device of its own, such as btrfs.
    fn completed_writes(&self) -> Option<String> {
        let (major, minor) = mounts::containing(&self.stored.0)?.device;
        files::read_text(format!("/sys/dev/block/{major}:{minor}/stat")).split_whitespace().nth(4).map(str::to_owned)
    }

    /// Returns the decision of a node with this disk. `is_spare` says that fencing works, and that no volume needs this
    /// node. It is `None` if Pacemaker does not answer.
    pub fn make_way(&mut self, now: &Situation, decision: Decision, is_spare: Option<bool>) -> Decision {
        let has_successor = has_successor(&now.facts) && now.peer.as_ref().is_some_and(|it| !it.ill);
        let is_in_use = now.facts.client != Phase::None || !now.facts.peer_detached;
        self.may_leave = is_spare.map_or(self.may_leave, |it| it && has_successor && is_in_use);
        let (decision, must_leave) = amend(self.health, decision, has_successor);
        self.keep_silence(must_leave && self.may_leave);
        decision
    }

    /// Stopping Corosync needs no disk, and can be undone.
    fn keep_silence(&mut self, is_wanted: bool) {
        let signal = |signal| Process::daemon_named("corosync").for_each(|it| _ = it.signal(signal));
        match self.notes.parse(Note::Silenced).map(seconds) {
            None if is_wanted && uptime() >= self.silence_at => {
                log!("stop Corosync, so that the other node fences this one");
                if self.notes.write(Note::Silenced, uptime().as_secs()).is_ok() {
                    signal(Signal::STOP);
                }
            }
            Some(since) if uptime() > since + LONGEST_SILENCE => {
                log!("continue Corosync, because this node was not fenced");
                signal(Signal::CONT);
                (_, self.silence_at) = (self.notes.remove(&[Note::Silenced]), uptime() + SILENCE_INTERVAL);
            }
            _ => {}
        }
    }
}

fn has_successor(facts: &Facts) -> bool {
    facts.trusted
        && facts.agree()
        && facts.current == Current::Both
        && facts.peer_brick == Brick::Up
        && !facts.peer_unclean
}

/// Also returns whether the service would hang on this node.
///
/// If the peer yielded, the only current replica would be on a node that cannot record that. So this does not ask for it.
fn amend(health: Health, decision: Decision, has_successor: bool) -> (Decision, bool) {
    let needs_record = decision.asks || decision.action == Some(Action::Yield);
    let must_leave = health == Health::Hung || (health == Health::ReadOnly && needs_record);
    if health == Health::Working || !has_successor {
        return (decision, must_leave);
    }
    let action = decision.action.filter(|it| ![Action::Yield, Action::Fence].contains(it));
    (Decision { action, asks: false, gate: false, ..decision }, must_leave)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_only_node_gives_its_service_away_and_leaves_only_if_a_record_is_needed() {
        let calm = Decision { gate: true, ..Decision::new(&Facts::default(), None) };
        let closed = Decision { gate: false, ..calm };
        assert_eq!(amend(Health::ReadOnly, calm, true), (closed, false));
        assert_eq!(amend(Health::Hung, calm, true), (closed, true));
        for decision in [Decision { asks: true, ..calm }, Decision { action: Some(Action::Yield), ..calm }] {
            assert_eq!(amend(Health::ReadOnly, decision, true), (closed, true));
            assert_eq!(amend(Health::ReadOnly, decision, false).0, decision);
            assert_eq!(amend(Health::Working, decision, true), (decision, false));
        }
    }
}
