//! The files through which the lockstep daemon, its workers and the resource agents inform each other, and
//! `bricklayer status`. They are in memory, so they outlast a restart of the daemon, and end with the boot.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::fs;
use std::path::PathBuf;
use std::str::FromStr;

use lockstep::{Malformed, words};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::error::{Outcome, Result};
use crate::system::{files, log};

/// Each is one line, or only exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Note {
    /// `lockstep recover` has allowed zeros in place of lost shards.
    AcceptGaps,
    /// [`Self::Undecided`], after `lockstep accept-older`.
    Accepted,
    /// What the daemon allows a guest.
    Answer,
    /// The service makes work faster than the healer does it.
    Behind,
    Checkpoint,
    /// A start of the service may have failed because of the storage, so Pacemaker may try it again.
    Disturbed,
    /// Programs may have read a failed write that the current replica lacks.
    Diverged,
    /// A resync has left the disk in doubt.
    Doubt,
    /// Why the last checkpoint has ended.
    Dropped,
    /// The [`Self::Request`] that may mount.
    Granted,
    /// The id and the start time of each process that uses the volume beside the service.
    Guests,
    /// The seconds since the boot.
    Heartbeat,
    /// The files that a client had locked before the pause.
    Locks,
    /// How far the logs of the bricks were read.
    LogPositions,
    /// The place that has got older data, until the daemon has stored that.
    Loss,
    /// The name of the resource, after a monitor.
    Monitored,
    /// Where the resource agent has started the client.
    MountPoint,
    /// The fact of that name.
    Names,
    Pid,
    /// What keeps a resync from going on.
    Problem,
    /// `PHASE DONE TOTAL SECONDS`
    Progress,
    /// Why a resync compares all contents.
    Reason,
    /// The brick had no space for a write.
    Refused,
    /// [`Self::Diverged`], once the service has room for a restart.
    Remount,
    /// `PID.ATTEMPT` of a resource agent that wants to mount.
    Request,
    /// When the daemon has stopped Corosync, in seconds since the boot.
    Silenced,
    /// The disk of the brick is left behind, because it keeps stalling.
    Slow,
    /// A start is about to show whether the image mounts.
    Starting,
    State,
    /// The programs that a pause has stopped.
    Stopped,
    /// The healer has given up waiting for a lock.
    Stuck,
    /// A change may have reached only one brick, without a mark.
    Suspect,
    /// Both replicas have each write that the client has synced. The server of an image relies on it.
    Together,
    /// [`Self::Untouched`], while a start is under way.
    Trial,
    /// The defects that wait for the user, and why.
    Undecided,
    /// The image has not been searched for gaps since the brick was away.
    Uninspected,
    /// The name of the resource, after a stop.
    Unmounted,
    /// Why the last repair has failed.
    Unrepaired,
    /// The fact of that name.
    Untouched,
    /// The process that notices a step of the clock.
    Watcher,
}
words!(Note: AcceptGaps "accept-gaps", Accepted "accepted", Answer "answer", Behind "behind", Checkpoint "checkpoint",
    Disturbed "disturbed", Doubt "doubt", Dropped "dropped", Granted "granted", Guests "guests", Heartbeat "heartbeat",
    Locks "locks", LogPositions "log-positions", Loss "loss", Monitored "monitored", MountPoint "mount-point",
    Names "names", Pid "pid", Problem "problem", Progress "progress", Reason "reason", Refused "refused",
    Diverged "diverged", Remount "remount", Request "request", Silenced "silenced", Slow "slow",
    Starting "starting", State "state", Stopped "stopped", Stuck "stuck", Suspect "suspect",
    Together "together", Trial "trial", Undecided "undecided", Uninspected "uninspected", Unmounted "unmounted", Unrepaired "unrepaired",
    Untouched "untouched", Watcher "watcher");

/// The folder of one volume.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Notes(pub PathBuf);

impl Notes {
    pub fn of(volume: &str) -> Self {
        Self(format!("/run/bricklayer/lockstep-{volume}").into())
    }

    pub fn heal_log(&self) -> PathBuf {
        format!("/var/log/glusterfs/{}.log", self.0.file_name().unwrap_or_default().display()).into()
    }

    pub fn path(&self, name: impl Display) -> PathBuf {
        self.0.join(name.to_string())
    }

    /// The folder of the service's image.
    pub fn of_image(&self) -> PathBuf {
        self.0.with_file_name(self.0.file_name().unwrap_or_default().to_string_lossy().replacen(
            "lockstep-",
            "image-",
            1,
        ))
    }

    pub fn has(&self, note: Note) -> bool {
        self.path(note).exists()
    }

    /// Empty if it does not exist.
    pub fn read(&self, name: impl Display) -> String {
        files::read_text(self.path(name)).trim().to_owned()
    }

    pub fn parse<T: FromStr>(&self, note: Note) -> Option<T> {
        self.read(note).parse().ok()
    }

    pub fn write(&self, name: impl Display, line: impl Display) -> Result<()> {
        files::replace(&self.path(name), &format!("{line}\n"), 0o600)
    }

    pub fn set(&self, note: Note) -> Result<()> {
        files::touch(self.path(note))
    }

    pub fn remove(&self, notes: &[Note]) -> Result<()> {
        notes.iter().try_for_each(|it| files::remove(self.path(it)).map(drop))
    }

    /// Does nothing if `old` does not exist.
    pub fn rename(&self, old: Note, new: Note) -> Result<()> {
        fs::rename(self.path(old), self.path(new)).at(self.path(old)).unless(&[Errno::NOENT]).map(drop)
    }

    pub fn report_problem(&self, problem: impl Display) {
        if self.read(Note::Problem) != problem.to_string() {
            _ = self.write(Note::Problem, &problem);
            log!("{problem}");
        }
    }

    pub fn record_loss(&self, place: impl Display) -> Result<()> {
        self.write(Note::Loss, &place)?;
        log!("no current replica has {place}, so older data takes its place");
        Ok(())
    }

    pub fn defects(&self) -> Defects {
        Defects(self.path("defects"))
    }
}

/// A repair that is due. Those of single files come first, because the others drop the kernel's cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Defect {
    /// The disk has failed to write this file.
    Write(Uuid),
    Read(Uuid),
    /// It cannot read this header of an image, without which no resync can end.
    Header(Uuid),
    /// It has failed elsewhere, or has lost a write to an unknown file.
    Other,
    /// The image lacks shards.
    Gaps,
    /// A block that each mount of the image needs has wrong contents, or another block has failed its checksum.
    Damaged,
    /// Blocks that take no write have been set aside.
    Dead,
}

impl Defect {
    /// Whether the replica may lack a write that no mark shows.
    pub fn has_lost_write(self) -> bool {
        matches!(self, Self::Write(_) | Self::Header(_) | Self::Other)
    }
}

impl Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write(file) => write!(f, "write.{file}"),
            Self::Read(file) => write!(f, "read.{file}"),
            Self::Header(file) => write!(f, "other.{file}"),
            Self::Other => f.write_str("other"),
            Self::Gaps => f.write_str("gaps"),
            Self::Damaged => f.write_str("damaged"),
            Self::Dead => f.write_str("dead"),
        }
    }
}

impl FromStr for Defect {
    type Err = Malformed;

    fn from_str(text: &str) -> std::result::Result<Self, Malformed> {
        let file = text.split_once('.').and_then(|it| it.1.parse().ok()).unwrap_or_default();
        let all = [
            Self::Write(file),
            Self::Read(file),
            Self::Header(file),
            Self::Other,
            Self::Gaps,
            Self::Damaged,
            Self::Dead,
        ];
        all.into_iter().find(|it| it.to_string() == text).ok_or(Malformed)
    }
}

/// It has a file for each defect. That is empty until the daemon has reacted, and has a `~` at the end of its name once
/// a worker has tried the repair.
pub struct Defects(pub PathBuf);

impl Defects {
    fn path(&self, defect: Defect, end: &str) -> PathBuf {
        self.0.join(format!("{defect}{end}"))
    }

    fn list(&self, is_wanted: impl Fn(&fs::DirEntry) -> bool) -> BTreeSet<Defect> {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten().filter(is_wanted);
        entries.filter_map(|it| it.file_name().to_str()?.trim_end_matches('~').parse().ok()).collect()
    }

    pub fn all(&self) -> BTreeSet<Defect> {
        self.list(|_| true)
    }

    /// Those to which the daemon has yet to react.
    pub fn new_ones(&self) -> BTreeSet<Defect> {
        self.list(|it| it.metadata().is_ok_and(|it| it.len() == 0))
    }

    /// Those that a worker may repair.
    pub fn taken(&self) -> BTreeSet<Defect> {
        self.list(|it| it.metadata().is_ok_and(|it| it.len() > 0))
    }

    /// Does nothing if it is listed, and was not tried yet.
    pub fn add(&self, defect: Defect) -> Result<()> {
        files::touch(self.path(defect, ""))
    }

    /// Makes it new again.
    pub fn renew(&self, defect: Defect) -> Result<()> {
        files::write(self.path(defect, ""), "")
    }

    pub fn take(&self, defect: Defect) -> Result<()> {
        files::write(self.path(defect, ""), "taken\n")
    }

    /// If the defect occurs again from now on, it outlasts the repair.
    pub fn begin_repair(&self, defect: Defect) -> Result<()> {
        let path = self.path(defect, "");
        if files::status(&path)?.is_some_and(|it| it.len() > 0) {
            fs::rename(&path, self.path(defect, "~")).at(path)?;
        }
        Ok(())
    }

    pub fn end_repair(&self, defect: Defect) -> Result<()> {
        files::remove(self.path(defect, "~")).map(drop)
    }

    pub fn remove(&self, defect: Defect) -> Result<()> {
        files::remove(self.path(defect, ""))?;
        self.end_repair(defect)
    }
}
