//! The requests that a job sends to one brick. They bypass all caches of a client, and heal nothing.

use brick::{Attributes, Brick, Counters, Name, ROOT, Seek};
use rustix::fs::FileType;
use uuid::Uuid;

use crate::error::{Result, fail};
use crate::layout::DAMAGE_KEY;
use crate::system::time::unix_time;

const COMPARED_ATTRIBUTES: [&[u8]; 2] = [b"user.", b"system.posix_acl_"];
const MARKS: &[u8] = b"trusted.afr.";
const PATTERNS: &[&[u8]] = &[b"user.*", b"system.posix_acl_*", b"trusted.afr.*"];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub kind: FileType,
    pub id: Uuid,
    /// Empty unless it is a symbolic link.
    pub target: Vec<u8>,
    pub device: (u32, u32),
    pub owner: (u32, u32),
    /// Only the permissions.
    pub mode: u32,
    pub attributes: Attributes,
    /// 0 unless it is a regular file.
    pub size: u64,
    pub links: u32,
    pub modified: (i64, u32),
    pub changed: (i64, u32),
    /// Whether GlusterFS is changing the file, or has yet to heal it.
    pub is_marked: bool,
}

/// The answer to one lookup.
pub struct Found {
    /// Without the target of a link.
    pub entry: Entry,
    pub marks: Attributes,
    /// Zeros stand in for what follows a bad sector. `None` for a large file, and after a read error.
    pub contents: Option<Vec<u8>>,
}

pub type Listing<'a> = Box<dyn Iterator<Item = Result<Vec<u8>>> + 'a>;

/// A lock that ends when it is dropped.
pub trait Held {}

impl<T> Held for T {}

/// [`Brick`] describes the requests. The tests have replicas in memory.
pub trait Replica: Send {
    /// The same replica, for another thread.
    fn duplicate(&self) -> Box<dyn Replica>;
    /// Waits for any client that is changing the name.
    fn find(&self, name: &Name, domain: &str, most_bytes: u64) -> Result<Option<Found>>;
    fn names(&self, directory: Uuid) -> Result<Listing<'_>>;
    fn read(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>>;
    fn read_disk(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>>;
    fn has_data(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<bool>;
    fn lock_data(&self, file: Uuid, domain: &str) -> Result<Box<dyn Held + '_>>;
    fn write(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<()>;
    fn sync(&self, file: Uuid) -> Result<()>;
    /// Sets [`DAMAGE_KEY`].
    fn note_damage(&self) -> Result<()>;
    fn seek(&self, file: Uuid, offset: u64, what: Seek) -> Result<u64>;
    fn read_link(&self, file: Uuid) -> Result<Vec<u8>>;
    fn unlink(&self, name: &Name) -> Result<()>;
    /// Adds to all these marks at once.
    fn blame(&self, file: Uuid, marks: &[(&str, Counters)]) -> Result<()>;
    fn has_marks(&self) -> Result<bool>;
}

impl Replica for Brick {
    fn duplicate(&self) -> Box<dyn Replica> {
        Box::new(self.clone())
    }

    fn find(&self, name: &Name, domain: &str, most_bytes: u64) -> Result<Option<Found>> {
        let is_root = name.text.is_empty();
        let _lock = if is_root { None } else { Some(self.lock_name(name, domain)?) };
        let Some((file, all, contents)) = self.look_up(name, PATTERNS, most_bytes)? else { return Ok(None) };
        // The translators of the brick add keys of their own.
        let (marks, mut attributes): (Attributes, Attributes) = all.into_iter().partition(|it| it.0.starts_with(MARKS));
        attributes.retain(|key, _| COMPARED_ATTRIBUTES.iter().any(|it| key.starts_with(it)));
        let entry = Entry {
            kind: file.kind(),
            id: file.id,
            target: Vec::new(),
            device: file.device,
            owner: file.owner,
            mode: file.mode & 0o7777,
            attributes,
            size: if file.kind().is_file() { file.size } else { 0 },
            links: file.links,
            modified: file.modified,
            changed: file.changed,
            is_marked: marks.values().flatten().any(|it| *it != 0),
        };
        Ok(Some(Found { entry, marks, contents }))
    }

    fn names(&self, directory: Uuid) -> Result<Listing<'_>> {
        Ok(Box::new(Brick::names(self, directory)?.map(|name| Ok(name?.text))))
    }

    fn read(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>> {
        Ok(Brick::read(self, file, offset, length)?)
    }

    fn has_data(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<bool> {
        Ok(Brick::has_data(self, file, offset, data)?)
    }

    fn read_disk(&self, file: Uuid, offset: u64, length: usize) -> Result<Vec<u8>> {
        Ok(Brick::read_disk(self, file, offset, length)?)
    }

    fn lock_data(&self, file: Uuid, domain: &str) -> Result<Box<dyn Held + '_>> {
        Ok(Box::new(Brick::lock_data(self, file, domain)?))
    }

    fn write(&self, file: Uuid, offset: u64, data: &[u8]) -> Result<()> {
        Ok(Brick::write(self, file, offset, data)?)
    }

    fn sync(&self, file: Uuid) -> Result<()> {
        Ok(Brick::sync(self, file).map(drop)?)
    }

    fn note_damage(&self) -> Result<()> {
        Ok(self.set_attribute(ROOT, DAMAGE_KEY.as_bytes(), unix_time().to_string().as_bytes())?)
    }

    fn seek(&self, file: Uuid, offset: u64, what: Seek) -> Result<u64> {
        Ok(Brick::seek(self, file, offset, what)?)
    }

    fn read_link(&self, file: Uuid) -> Result<Vec<u8>> {
        Ok(Brick::read_link(self, file)?)
    }

    fn unlink(&self, name: &Name) -> Result<()> {
        Ok(Brick::unlink(self, name)?)
    }

    fn blame(&self, file: Uuid, marks: &[(&str, Counters)]) -> Result<()> {
        Ok(self.add_to_marks(file, marks)?)
    }

    /// This is the first request of each comparison, so its error names the brick.
    fn has_marks(&self) -> Result<bool> {
        match Brick::has_marks(self) {
            Ok(has_marks) => Ok(has_marks),
            Err(error) => fail!("brick {}:{} does not answer: {error}", self.client().host(), self.client().path()),
        }
    }
}
