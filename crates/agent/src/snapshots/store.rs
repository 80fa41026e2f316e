//! The snapshots in a mounted image, with their notes.

use std::fs::{self, File};
use std::path::PathBuf;
use std::thread::sleep;

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;
use rustix::fs::{OFlags, XattrFlags, removexattr, setxattr};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

use crate::error::{NO_SUCH_PATH, Outcome, Result};
use crate::image::btrfs;
use crate::image::places::Places;
use crate::system::commands::{Run, command};
use crate::system::time::millis;
use crate::system::{calls, files};

/// Samba's `shadow:format` has the same.
const NAME_FORMAT: &str = "%Y-%m-%dT%H.%M.%SZ";
/// The root of the files has this attribute, and so each snapshot of them.
pub const SETTINGS_KEY: &str = "trusted.bricklayer.settings";
pub const ACCEPTED: &str = "accepted";
pub const EVICTED: &str = "evicted";

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Snapshot {
    /// It rises with each snapshot, whatever the clock does.
    #[serde(skip)]
    pub id: u64,
    pub name: String,
    /// In seconds since 1970.
    pub taken: i64,
    /// The checksum of the settings with which an application has last run on these files.
    pub settings: Option<String>,
    #[serde(flatten)]
    pub note: SnapshotNote,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct SnapshotNote {
    pub reason: Reason,
    /// A flood of changes has followed it, so only a person removes it.
    pub held: bool,
    /// A rollback has gone back to an earlier one.
    pub undone: bool,
    pub replaced: Option<Replaced>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Reason {
    #[default]
    Schedule,
    Manual,
    Update,
    Rollback,
    Backup,
    Probe,
}
lockstep::words!(Reason: Schedule "schedule", Manual "manual", Update "update", Rollback "rollback", Backup "backup", Probe "probe");

/// The contents of a snapshot that a later one lacks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replaced {
    /// The id of the later one.
    pub by: u64,
    pub files: u64,
    pub bytes: u64,
}

impl Snapshot {
    pub fn replaced(&self) -> Replaced {
        self.note.replaced.unwrap_or_default()
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Room {
    pub size: u64,
    pub free: u64,
}

/// Unlike a file, an attribute needs no room for data.
fn note_key(name: &str) -> String {
    format!("trusted.bricklayer.{name}")
}

pub struct Store<'a> {
    pub places: &'a Places,
    pub top: PathBuf,
}

impl<'a> Store<'a> {
    pub fn of(places: &'a Places) -> Self {
        Self { places, top: places.top() }
    }

    pub fn folder(&self) -> PathBuf {
        self.top.join(btrfs::SNAPSHOTS)
    }

    /// The subvolume in use.
    pub fn files(&self) -> Result<PathBuf> {
        Ok(btrfs::numbered(&self.top, btrfs::numbers(&self.top)?.0))
    }

    pub fn path(&self, snapshot: &Snapshot) -> PathBuf {
        self.folder().join(&snapshot.name)
    }

    pub fn room(&self) -> Result<Room> {
        let status = rustix::fs::statvfs(self.folder()).at(self.folder())?;
        Ok(Room { size: status.f_blocks * status.f_frsize, free: status.f_bavail * status.f_frsize })
    }

    /// From the oldest on.
    pub fn all(&self) -> Result<Vec<Snapshot>> {
        let mut all = Vec::new();
        for entry in fs::read_dir(self.folder()).at(self.folder())? {
            all.extend(self.find(&entry.at(self.folder())?.file_name().to_string_lossy())?);
        }
        all.sort_by_key(|it| it.id);
        Ok(all)
    }

    pub fn find(&self, name: &str) -> Result<Option<Snapshot>> {
        let Ok(taken) = DateTime::strptime(NAME_FORMAT, name).and_then(|it| Offset::UTC.to_timestamp(it)) else {
            return Ok(None);
        };
        let path = self.folder().join(name);
        let Some(folder) = files::open(&path, OFlags::RDONLY).unless(NO_SUCH_PATH)? else { return Ok(None) };
        let (id, note) = (calls::subvolume_id(&folder).at(&path)?, self.read_note(name)?);
        let settings = files::attribute(&path, SETTINGS_KEY)?.map(|it| String::from_utf8_lossy(&it).into_owned());
        Ok(Some(Snapshot { id, name: name.to_owned(), taken: taken.as_second(), settings, note }))
    }

    /// A failed read is an error, because the note may have a hold.
    pub fn read_note<T: Default + for<'de> Deserialize<'de>>(&self, name: &str) -> Result<T> {
        let Some(text) = files::attribute(&self.top, note_key(name))? else { return Ok(T::default()) };
        serde_json::from_slice(&text).at(note_key(name))
    }

    pub fn write_note(&self, name: &str, note: &impl Serialize) -> Result<()> {
        setxattr(&self.top, note_key(name), &serde_json::to_vec(note)?, XattrFlags::empty()).at(note_key(name))?;
        files::sync(&self.top)
    }

    pub fn change_note(&self, snapshot: &Snapshot, edit: impl FnOnce(&mut SnapshotNote)) -> Result<()> {
        let _lock = self.lock()?;
        let Some(Snapshot { mut note, .. }) = self.find(&snapshot.name)? else { return Ok(()) };
        edit(&mut note);
        self.write_note(&snapshot.name, &note)
    }

    /// An update of the service waits for it. Only a restore that overwrites all files keeps it for long.
    fn lock(&self) -> Result<File> {
        files::lock(&self.places.run.join("snapshots.lock"))
    }

    pub fn take(&self, reason: Reason) -> Result<Snapshot> {
        let _lock = self.lock()?;
        let name = loop {
            let name = Timestamp::now().strftime(NAME_FORMAT).to_string();
            if files::status(&self.folder().join(&name))?.is_none() {
                break name;
            }
            sleep(millis(100));
        };
        // btrfs can still take a snapshot when it has no room for its note.
        self.write_note(&name, &SnapshotNote { reason, ..SnapshotNote::default() }).unless(&[Errno::NOSPC])?;
        command!("btrfs", "subvolume", "snapshot", "-r", self.files()?, self.folder().join(&name)).run()?;
        self.find(&name)?.ok_or(Errno::NOENT).at(name)
    }

    /// Returns false if a program has locked it, or if it has got a hold since the caller has listed it.
    pub fn try_remove(&self, snapshot: &Snapshot) -> Result<bool> {
        let _lock = self.lock()?;
        let Some(now) = self.find(&snapshot.name)? else { return Ok(true) };
        let folder = files::open(self.path(snapshot), OFlags::RDONLY)?;
        if (now.note.held && !snapshot.note.held) || folder.try_lock().is_err() {
            return Ok(false);
        }
        command!("btrfs", "subvolume", "delete", "--commit-after", self.path(snapshot)).run()?;
        _ = removexattr(&self.top, note_key(&snapshot.name));
        Ok(true)
    }

    /// btrfs frees the space of a removed snapshot in the background.
    pub fn await_space(&self) -> Result<()> {
        command!("btrfs", "filesystem", "sync", &self.top).run()?;
        command!("btrfs", "subvolume", "sync", &self.top).run()?;
        command!("btrfs", "filesystem", "sync", &self.top).run().map(drop)
    }
}
