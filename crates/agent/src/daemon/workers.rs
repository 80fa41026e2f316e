//! The processes that do slow work on the bricks, so that the daemon goes on reacting to faults.
//!
//! If the marks are not clear, GlusterFS guesses the direction of a heal, and can choose the stale replica. So its own
//! self-heal daemon is off, and a healer runs only during a resync.

use std::mem;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::process::Child;

use brick::volfile;
use lockstep::{Action, Heals, Run};
use rustix::process::{Pid, PidfdFlags, Signal, kill_process, pidfd_open};

use super::pace::Pace;
use super::setup::Setup;
use crate::error::{Kind, Result, fail};
use crate::notes::{Note, Notes};
use crate::resync::Task;
use crate::system::commands::{abandon, own_program, wait_within};
use crate::system::processes::Process;
use crate::system::time::{millis, seconds};

pub struct Worker {
    child: Child,
    ending: OwnedFd,
    /// Whether it has succeeded, if it had ended when the daemon last looked.
    pub outcome: Option<bool>,
}

impl Worker {
    fn has_ended(&mut self) -> bool {
        !matches!(self.child.try_wait(), Ok(None))
    }

    fn look(&mut self) {
        self.outcome = self.child.try_wait().ok().flatten().map(|it| it.success());
    }

    fn event(&self) -> Option<BorrowedFd<'_>> {
        self.outcome.is_none().then(|| self.ending.as_fd())
    }

    /// Returns whether it has ended in time.
    fn terminate(&mut self, pace: &Pace) -> bool {
        if !self.has_ended() {
            _ = kill_process(Pid::from_child(&self.child), Signal::TERM);
        }
        pace.within(seconds(1), || self.has_ended())
    }
}

/// The result of a job counts only for the action that has started it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Purpose {
    pub action: Action,
    pub epoch: u64,
    pub runs: [Option<Run>; 2],
    pub tasks: Vec<Task>,
}

pub struct Workers {
    setup: Setup,
    notes: Notes,
    /// The processes of this node's bricks. Empty unless all run.
    pub bricks: Vec<Process>,
    /// A job that was cancelled has no purpose.
    job: Option<(Worker, Option<Purpose>)>,
    healer: Option<(Worker, Heals)>,
    pub repairer: Option<Worker>,
    /// Whether the daemon has ended a repair since the last one began.
    pub has_stopped_repair: bool,
}

impl Workers {
    pub fn new(setup: Setup, notes: Notes) -> Self {
        Self { setup, notes, bricks: Vec::new(), job: None, healer: None, repairer: None, has_stopped_repair: false }
    }

    pub fn start(&self, tasks: &[Task]) -> Result<Worker> {
        let bricks: Vec<String> = self.bricks.iter().map(ToString::to_string).collect();
        let mut command = own_program();
        command.arg("resync").arg(&self.notes.0).arg(volfile::path_of(&self.setup.volume)).arg(&self.setup.host);
        let child = command.arg(bricks.join(" ")).args(tasks.iter().map(ToString::to_string)).spawn()?;
        match pidfd_open(Pid::from_child(&child), PidfdFlags::empty()) {
            Ok(ending) => Ok(Worker { child, ending, outcome: None }),
            Err(errno) => {
                abandon(child);
                Err(errno.into())
            }
        }
    }

    /// Precedes the facts of a round. So a job counts as done only with facts that show all its effects.
    pub fn look(&mut self) {
        self.job.iter_mut().map(|it| &mut it.0).chain(&mut self.repairer).for_each(Worker::look);
    }

    pub fn events(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.job.iter().map(|it| &it.0).chain(&self.repairer).filter_map(Worker::event)
    }

    /// Fails with [`Kind::Busy`] until the tasks have succeeded. The rules choose the action again meanwhile.
    pub fn work(&mut self, purpose: &Purpose) -> Result<()> {
        if self.job.as_ref().is_none_or(|job| job.1.as_ref() != Some(purpose)) {
            self.cancel_job()?;
            self.job = Some((self.start(&purpose.tasks)?, Some(purpose.clone())));
        }
        let Some((job, _)) = self.job.take_if(|job| job.0.outcome.is_some()) else { fail!(Busy: "its job runs") };
        self.notes.remove(&[Note::Progress])?;
        if job.outcome == Some(true) { Ok(()) } else { Err(Kind::Reported(1).because("its job has failed")) }
    }

    pub fn has_job(&self) -> bool {
        self.job.is_some()
    }

    /// A job outlasts rounds without an action, so that a late answer of Pacemaker wastes no work.
    pub fn drop_stale_job(&mut self, action: Option<Action>, is_brick_down: bool) {
        let Some((job, purpose)) = &self.job else { return };
        let is_wanted = action.is_some() && purpose.as_ref().map(|it| it.action) == action;
        if !is_wanted && (action.is_some() || is_brick_down || job.outcome.is_some()) {
            _ = self.cancel_job();
        }
    }

    /// Fails while the job is in its last system call, which can wait for a disk.
    pub fn cancel_job(&mut self) -> Result<()> {
        let Some((job, purpose)) = &mut self.job else { return Ok(()) };
        *purpose = None;
        _ = job.child.kill();
        if wait_within(&mut job.child, millis(20)).is_none() {
            fail!(Busy: "its last job still waits for the disk");
        }
        self.job = None;
        self.notes.remove(&[Note::Progress])
    }

    /// What the healer was started for, even if it has ended since.
    pub fn heals(&self) -> Heals {
        self.healer.as_ref().map_or(Heals::Nothing, |it| it.1)
    }

    pub fn healer_runs(&mut self) -> bool {
        self.healer.as_mut().is_some_and(|it| !it.0.has_ended())
    }

    pub fn start_healer(&mut self, heals: Heals) -> Result<()> {
        let log = self.notes.heal_log().display().to_string();
        let tasks = match heals {
            Heals::Nothing => return Ok(()),
            Heals::Names => vec![Task::HealNames],
            Heals::Files => vec![Task::HealFiles],
            Heals::Data => vec![Task::HealData(log.clone()), Task::HealRest(log)],
        };
        self.healer = Some((self.start(&tasks)?, heals));
        Ok(())
    }

    /// Fails until the bricks have answered the healer's last requests.
    pub fn finish_healer(&mut self, pace: &Pace) -> Result<()> {
        if let Some((healer, Heals::Names | Heals::Files)) = &mut self.healer
            && !healer.terminate(pace)
        {
            fail!(Busy: "the healer still waits for a brick");
        }
        self.stop_healer(pace)
    }

    /// A healer that is killed sends no further request, even if it still waits for a disk.
    pub fn stop_healer(&mut self, pace: &Pace) -> Result<()> {
        let Some((mut healer, _)) = mem::take(&mut self.healer) else { return Ok(()) };
        _ = healer.child.kill();
        pace.within(seconds(1), || healer.has_ended());
        abandon(healer.child);
        self.forget_healer()
    }

    pub fn forget_healer(&self) -> Result<()> {
        self.notes.remove(&[Note::Names, Note::Behind, Note::Progress, Note::Stuck])
    }

    /// A repair relies on the record under which it has begun.
    pub fn stop_repairer(&mut self, pace: &Pace) {
        if let Some(repairer) = &mut self.repairer {
            self.has_stopped_repair = true;
            if !repairer.terminate(pace) {
                _ = repairer.child.kill();
            }
        }
    }
}
