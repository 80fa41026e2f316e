//! A checkpoint is a time of this node's clock. A file that has an earlier ctime on this node's brick, and no mark, has
//! the same contents on the peer's disk. So a resync need not read it.
//!
//! This node proposes the present time. The peer syncs its bricks, and confirms it. That suffices, because a write makes
//! its file dirty on both bricks first, and the removal of that mark changes the ctime after both bricks have the data.
//!
//! A power cut can keep new data with an old ctime, so a checkpoint ends with the boot. It also ends if the clock is set.
//! Its note has the time, the peer's replica, and the proof of its [`Scope`].

use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::time::Duration;

use lockstep::{Checkpoint, OrDash, ReplicaId};
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create, timerfd_settime,
};
use uuid::Uuid;

use super::actions::Situation;
use super::helper::{Errand, Helper};
use super::setup::Setup;
use crate::error::{Outcome, Result};
use crate::notes::{Note, Notes};
use crate::resync::Scope;
use crate::system::commands::{Run, command};
use crate::system::processes::Process;
use crate::system::time::{file_time, seconds, uptime};
use crate::system::units;

const INTERVAL: Duration = seconds(30);

/// A proposal is `TIME.ID`. The next generation announces it, and the confirmation. So the peer notices if this node goes
/// back to a snapshot from before its confirmation.
pub struct Checkpoints {
    notes: Notes,
    pub proposal: Option<String>,
    pub confirmation: Option<String>,
    pub propose_at: Duration,
    peer_proposal: Option<String>,
    syncing_for: Option<String>,
}

impl Checkpoints {
    pub fn new(notes: Notes) -> Self {
        Self {
            notes,
            proposal: None,
            confirmation: None,
            propose_at: Duration::ZERO,
            peer_proposal: None,
            syncing_for: None,
        }
    }

    fn read(&self) -> Option<(Scope, String)> {
        let line = self.notes.read(Note::Checkpoint);
        let [time, replica, proof] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        Some((Scope { time: time.parse().ok()?, proof: proof.to_owned() }, replica.to_owned()))
    }

    fn write(&self, scope: &Scope, peer: Option<&ReplicaId>) -> Result<()> {
        self.notes.write(Note::Checkpoint, format_args!("{} {} {}", scope.time, OrDash(&peer), scope.proof))
    }

    pub fn fact(&self, peer: Option<&ReplicaId>) -> Checkpoint {
        let is_common = |replica| peer.map(ToString::to_string) == Some(replica);
        self.read()
            .map_or(Checkpoint::None, |it| if is_common(it.1) { Checkpoint::Common } else { Checkpoint::Foreign })
    }

    pub fn scope(&self) -> Scope {
        self.read().map_or_else(Scope::without_checkpoint, |it| it.0)
    }

    pub fn drop(&mut self, cause: &str) -> Result<()> {
        self.proposal = None;
        if self.notes.has(Note::Checkpoint) {
            _ = self.notes.write(Note::Dropped, cause);
        }
        self.notes.remove(&[Note::Checkpoint])
    }

    /// With a checkpoint of its own, it continues after an interruption. If that checkpoint ends too, the resync does
    /// without one. Otherwise, a clock that is set every hour could keep it from ending.
    pub fn begin_full_comparison(&self, setup: &Setup, now: &Situation, is_resumable: bool) -> Result<Scope> {
        if now.facts.checkpoint == Checkpoint::Foreign {
            self.notes.write(Note::Reason, format_args!("the replica on {} is new", setup.peer))?;
        } else if self.notes.has(Note::Reason) {
            return Ok(Scope::without_checkpoint());
        } else {
            let cause =
                Some(self.notes.read(Note::Dropped)).filter(|it| !it.is_empty()).unwrap_or("it started".to_owned());
            self.notes.write(Note::Reason, format_args!("{} has had no checkpoint since {cause}", setup.node))?;
        }
        if !is_resumable {
            return Ok(Scope::without_checkpoint());
        }
        let scope = Scope { time: file_time(), proof: uptime().as_millis().to_string() };
        self.write(&scope, now.peer_replica(&setup.peer).as_ref()).map(|()| scope)
    }

    /// Makes proposals, and confirms those of the peer, if the rules allow that.
    pub fn keep(&mut self, is_allowed: bool, is_steady: bool, syncer: &mut Helper, bricks: (&[PathBuf], &[Process])) {
        let flush = syncer.take_answer::<()>();
        if !is_allowed {
            (self.proposal, self.peer_proposal, self.syncing_for, self.propose_at) = Default::default();
            return;
        }
        if self.proposal.is_none() && is_steady && uptime() >= self.propose_at {
            self.proposal = Some(format!("{}.{:016x}", file_time(), Uuid::new_v4().as_u64_pair().1));
            self.propose_at = uptime() + INTERVAL;
        }
        match flush {
            Some(Ok(())) => self.confirmation = self.syncing_for.take(),
            None if !syncer.is_busy() && self.peer_proposal.is_some() && self.peer_proposal != self.confirmation => {
                syncer.send(bricks.0, Errand::Flush(bricks.1.to_vec()));
                self.syncing_for.clone_from(&self.peer_proposal);
            }
            _ => {}
        }
    }

    /// Takes the proposal and the confirmation that the peer has announced.
    pub fn learn(
        &mut self,
        proposal: Option<String>,
        confirmation: Option<&str>,
        peer: Option<&ReplicaId>,
    ) -> Result<()> {
        self.peer_proposal = proposal;
        let own = self.proposal.as_deref().filter(|it| Some(*it) == confirmation);
        if let Some(time) = own.and_then(|it| it.split('.').next()?.parse().ok()) {
            self.write(&Scope { time, ..Scope::without_checkpoint() }, peer)?;
            self.proposal = None;
        }
        Ok(())
    }

    /// The kernel counts a tick on the watcher's timer whenever the clock is set.
    pub fn is_clock_steady(&self) -> bool {
        self.notes
            .parse(Note::Watcher)
            .is_some_and(|it| Process(it).read("fdinfo/0").lines().any(|it| it == "ticks: 0"))
    }

    /// The watcher has a unit of its own, so that a checkpoint outlasts a restart of the daemon.
    pub fn watch_clock(&mut self, volume: &str) -> Result<()> {
        if self.is_clock_steady() {
            return Ok(());
        }
        self.drop("its clock was set")?;
        stop_watcher(volume);
        let description = format!("Description=Watch the clock for the checkpoints of volume {volume}");
        let program = std::env::current_exe()?;
        let words = [&program.to_string_lossy(), "lockstep", "watch-clock", volume];
        units::start_transient(&watcher_unit(volume), &[&description], words)
    }
}

fn watcher_unit(volume: &str) -> String {
    format!("bricklayer-clock-{volume}.service")
}

pub fn stop_watcher(volume: &str) {
    _ = command!("systemctl", "stop", watcher_unit(volume)).run_within(seconds(5));
}

/// Becomes a program that only keeps the timer open, as its standard input. So it needs no version of the agent.
pub fn become_watcher(volume: &str) -> Result<()> {
    let timer = timerfd_create(TimerfdClockId::Realtime, TimerfdFlags::CLOEXEC)?;
    let never = Itimerspec { it_interval: Timespec::default(), it_value: Timespec { tv_sec: i64::MAX, tv_nsec: 0 } };
    timerfd_settime(&timer, TimerfdTimerFlags::ABSTIME | TimerfdTimerFlags::CANCEL_ON_SET, &never)?;
    Notes::of(volume).write(Note::Watcher, Process::own())?;
    Err(command!("sleep", "infinity").stdin(timer).exec()).at("sleep")
}
