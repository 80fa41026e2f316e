//! Notices that the system disk is read-only or hangs, and has this node fenced if the rules say that it must leave.

use std::time::Duration;

use lockstep::{Facts, SystemDisk};
use rustix::process::Signal;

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

pub struct SystemDiskWatch {
    pub prober: Helper,
    stored: Stored,
    notes: Notes,
    pub health: SystemDisk,
    probe_at: Duration,
    /// How many writes the disk had completed while a probe waited, and since when.
    progress: Option<(Option<String>, Duration)>,
    /// Whether the peer could have run all services, when Pacemaker last answered.
    may_leave: bool,
    silence_at: Duration,
}

impl SystemDiskWatch {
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
            Some((_, since)) if now > *since + LONGEST_STALL => SystemDisk::Hung,
            _ if self.stored.is_read_only() => SystemDisk::ReadOnly,
            _ => SystemDisk::Working,
        };
        match self.health {
            same if same == before => {}
            SystemDisk::Working => log!("the system disk works again"),
            SystemDisk::ReadOnly => self.log_fault("is read-only"),
            SystemDisk::Hung => self.log_fault("hangs"),
        }
    }

    fn log_fault(&self, fault: &str) {
        let device = mounts::containing(&self.stored.0).map(|it| it.source).unwrap_or_default();
        log!("the system disk {} {fault}: look for its errors with `dmesg`, repair it, and reboot", device.display());
    }

    /// `None` for a file system without a device of its own, such as btrfs.
    fn completed_writes(&self) -> Option<String> {
        let (major, minor) = mounts::containing(&self.stored.0)?.device;
        files::read_text(format!("/sys/dev/block/{major}:{minor}/stat")).split_whitespace().nth(4).map(str::to_owned)
    }

    /// `is_spare` says that fencing works, and that no volume needs this node. It is `None` if Pacemaker does not answer.
    pub fn make_way(&mut self, facts: &Facts, must_leave: bool, is_spare: Option<bool>) {
        self.may_leave = is_spare.map_or(self.may_leave, |it| it && facts.has_successor());
        self.keep_silence(must_leave && self.may_leave);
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
