//! What the daemon keeps on the system disk. It must never act on a record that a power cut could take back.

use std::fmt::{self, Display};
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use lockstep::{Malformed, Record, ReplicaId, words};
use rustix::fs::{Access, OFlags, access};
use rustix::io::Errno;

use crate::error::{Outcome, Result, fail};
use crate::system::{files, log};

const SECTOR_BYTES: u64 = 512;

/// Each is one line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoredFile {
    Record,
    Identity,
    /// These two are facts, which only exist or not. The resource agent of an image writes the second one.
    Indexed,
    Unmountable,
    /// `TIME DEVICES TEXT` of the last error of the disk, for `status` and the notifier.
    DiskError,
    /// `TIME PLACE` of the last use of older data.
    Loss,
}
words!(StoredFile: Record "record", Identity "identity", Indexed "indexed", Unmountable "unmountable", DiskError "disk", Loss "loss");

/// `REPLICA STAMP...`: a record is about these very bricks. If one of them is replaced, this is a new replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    pub replica: ReplicaId,
    /// The inode and the time of birth of each brick's `.glusterfs`.
    pub stamps: Vec<String>,
}

pub struct Stored(pub PathBuf);

impl Stored {
    pub fn of(volume: &str) -> Self {
        Self(Path::new("/var/lib/bricklayer/lockstep").join(volume))
    }

    fn path(&self, name: impl Display) -> PathBuf {
        self.0.join(name.to_string())
    }

    pub fn has(&self, file: StoredFile) -> bool {
        self.path(file).exists()
    }

    /// No node can do without these two, so each has a copy. That is written first, and so is never the older one.
    fn copy_of(&self, file: StoredFile) -> Option<PathBuf> {
        [StoredFile::Record, StoredFile::Identity].contains(&file).then(|| self.path(format_args!("{file}.copy")))
    }

    /// `None` only if it does not exist.
    fn read<T: FromStr>(&self, file: StoredFile) -> Result<Option<T>> {
        let path = self.path(file);
        if files::status(&path)?.is_none() {
            return Ok(None);
        }
        let Some(value) =
            [path.clone()].into_iter().chain(self.copy_of(file)).find_map(|it| files::read_text(it).parse().ok())
        else {
            fail!("{} is damaged, or was written by a newer version of bricklayer", path.display());
        };
        Ok(Some(value))
    }

    pub fn is_read_only(&self) -> bool {
        access(&self.0, Access::WRITE_OK) == Err(Errno::ROFS)
    }

    /// Waits for the disk.
    pub fn probe(&self) -> Result<()> {
        overwrite(&self.path("probe"), "")
    }

    pub fn record(&self) -> Result<Record> {
        Ok(self.read(StoredFile::Record)?.unwrap_or_default())
    }

    /// `None` until the bricks have run on this node.
    pub fn identity(&self) -> Result<Option<Identity>> {
        self.read(StoredFile::Identity)
    }

    /// An earlier daemon may have been killed before its sync.
    pub fn open(&self) -> Result<()> {
        // Even an attempt to create it would wait for a disk that hangs.
        if !self.0.is_dir() {
            files::make_folder(&self.0)?;
        }
        files::entries(&self.0)?.try_for_each(|entry| files::sync(entry?.path()))?;
        self.0.ancestors().take(4).try_for_each(files::sync)?;
        self.mend::<Record>(StoredFile::Record)?;
        self.mend::<Identity>(StoredFile::Identity)
    }

    /// An earlier release has left no copy, and a file that is too short to be overwritten on a full disk.
    fn mend<T: FromStr + Display>(&self, file: StoredFile) -> Result<()> {
        let Some(text) = self.read::<T>(file)?.map(|it| it.to_string()) else { return Ok(()) };
        let is_whole = |path: PathBuf| files::read_text(path) == padded(&text);
        if !is_whole(self.path(file)) || !self.copy_of(file).is_some_and(is_whole) {
            _ = self.write(file, &text);
        }
        Ok(())
    }

    /// A power cut leaves the old or the new text. After a failure, the file has the old one.
    pub fn write(&self, file: StoredFile, text: &str) -> Result<()> {
        if let Some(copy) = self.copy_of(file) {
            overwrite(&copy, text).or_else(|_| files::remove(&copy).and_then(|_| files::sync(&self.0)))?;
        }
        let (path, draft) = (self.path(file), self.path(format_args!("{file}.new")));
        let replaced = files::remove(&draft)
            .and_then(|_| overwrite(&draft, text))
            .and_then(|()| fs::rename(&draft, &path).at(&path));
        if replaced.is_ok() {
            exit_unless(files::sync(&self.0));
        } else if is_one_sector(&path) && (text.len() as u64) < SECTOR_BYTES {
            let file = files::open(&path, OFlags::WRONLY)?;
            exit_unless(write_sector(&file, text).at(&path));
        } else {
            return replaced;
        }
        Ok(())
    }

    /// Returns whether it has existed.
    pub fn remove(&self, file: StoredFile) -> Result<bool> {
        self.copy_of(file).filter(|it| it.exists()).map(files::remove).transpose()?;
        let has_existed = self.has(file) && files::remove(self.path(file))?;
        if has_existed {
            exit_unless(files::sync(&self.0));
        }
        Ok(has_existed)
    }
}

/// It is unknown what the disk has. The next daemon syncs it again before it reads it.
fn exit_unless(synced: Result<()>) {
    if let Err(error) = synced {
        log!("{error}");
        std::process::exit(1);
    }
}

fn is_one_sector(path: &Path) -> bool {
    path.metadata().is_ok_and(|it| it.len() == SECTOR_BYTES)
}

fn padded(text: &str) -> String {
    format!("{text:511}\n")
}

fn write_sector(file: &fs::File, text: &str) -> std::io::Result<()> {
    file.write_all_at(padded(text).as_bytes(), 0).and_then(|()| file.sync_data())
}

/// Writes one sector in place, and waits for the disk. That needs no free space.
pub fn overwrite(path: &Path, text: &str) -> Result<()> {
    write_sector(&files::open(path, OFlags::WRONLY | OFlags::CREATE)?, text).at(path)
}

impl FromStr for Identity {
    type Err = Malformed;

    fn from_str(text: &str) -> std::result::Result<Self, Malformed> {
        let mut words = text.split_whitespace();
        Ok(Self { replica: words.next().ok_or(Malformed)?.parse()?, stamps: words.map(str::to_owned).collect() })
    }
}

impl Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.replica, self.stamps.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_record_is_padded_so_that_it_can_be_overwritten_if_no_new_file_can_be_made() {
        let folder = tempfile::tempdir().unwrap();
        let stored = Stored(folder.path().join("a/b/c/d"));
        let (block, text) = (stored.path("record.new"), || stored.record().unwrap().to_string());
        fs::create_dir_all(&block).unwrap();
        fs::write(stored.path("record"), "1 8 node01@a1 5\n").unwrap();
        assert!(stored.write(StoredFile::Record, "1 9 both 6").is_err());
        fs::remove_dir(&block).unwrap();
        stored.open().unwrap();
        assert_eq!(text(), "1 8 node01@a1 5");
        fs::create_dir(&block).unwrap();
        stored.write(StoredFile::Record, "1 9 both 6").unwrap();
        assert_eq!(text(), "1 9 both 6");
    }

    #[test]
    fn a_damaged_record_comes_back_from_its_copy_and_never_counts_as_missing() {
        let folder = tempfile::tempdir().unwrap();
        let stored = Stored(folder.path().join("a/b/c/d"));
        stored.open().unwrap();
        stored.write(StoredFile::Record, "1 8 node01@a1 5").unwrap();
        for (name, damage) in [("record", ""), ("record.copy", ""), ("record", "\0\0\0"), ("record.copy", "1 8")] {
            fs::write(stored.path(name), damage).unwrap();
            stored.open().unwrap();
            assert_eq!(stored.record().unwrap().epoch, 8);
        }
        for name in ["record", "record.copy"] {
            fs::write(stored.path(name), "").unwrap();
        }
        assert!(stored.open().is_err() && stored.record().is_err());
        stored.remove(StoredFile::Record).unwrap();
        assert_eq!((stored.record(), stored.path("record.copy").exists()), (Ok(Record::default()), false));
    }
}
