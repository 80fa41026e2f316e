//! A list of the files on the stale replica, with a digest of all but their contents. The current node compares with it.
//!
//! A change of a name or of metadata has no mark while it is on its way. So a node that has lost power can have one that
//! the other node has never seen, and no checkpoint helps to find it.

use std::fs;
use std::io::{BufWriter, Write};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::MetadataExt;

use brick::{File, Name};
use rustix::fs::OFlags;
use rustix::io::Errno;
use sha2::{Digest as _, Sha256};
use uuid::Uuid;

use super::metadata::is_shared;
use super::replica::{Inode, Replica, is_internal};
use crate::error::{Outcome, Result, fail};
use crate::layout::{ID_KEY, id_of};
use crate::system::files;

const PREFIX: &str = "listing-";
/// It is part of the name. Without a listing of its own version, a node compares all files.
const VERSION: u32 = 4;
/// It ends the name of a listing that lacks the shards of an image.
const SHORT: &str = "-short";
const ENTRY_BYTES: usize = 48;
const READ_BYTES: usize = 2048 * ENTRY_BYTES;
/// With `features.ctime`, this attribute has the times. Otherwise, each brick takes them from its own clock.
const TIMES: &[u8] = b"trusted.glusterfs.mdata";
const MODIFIED: std::ops::Range<usize> = 25..41;
const MOST_SKEW_MS: u64 = 1000;
const NO_ROOM: &[Errno] = &[Errno::NOSPC, Errno::DQUOT];

pub type Digest = [u8; 16];
/// The digest of a shard shows only whether it has any contents, so that no checkpoint can cover a new, empty copy.
pub const BLANK_SHARD: Digest = *b"blank shard     ";
pub const USED_SHARD: Digest = *b"used shard      ";

#[derive(Clone, Copy, Debug)]
pub struct Entry {
    pub id: Uuid,
    pub digest: Digest,
    pub size: u64,
    /// 0 if the digest has it.
    modified_ms: i64,
}

impl Entry {
    /// A file that cannot be read gets a digest that matches no other.
    pub fn of(replica: &Replica, inode: &Inode) -> Result<Self> {
        let Inode { id, path, status } = inode;
        let size = if status.is_file() { status.len() } else { 0 };
        if replica.is_shard(status)? {
            let shard = files::open(path, OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NOATIME)?;
            let digest = if files::next_data(&shard, 0) >= size { BLANK_SHARD } else { USED_SHARD };
            return Ok(Self { id: *id, digest, size, modified_ms: 0 });
        }
        let (digest, has_times) = digest_of(inode).unwrap_or_else(|_| (Uuid::new_v4().into_bytes(), true));
        let modified_ms = if has_times {
            0
        } else {
            status.mtime().saturating_mul(1000).saturating_add(status.mtime_nsec() / 1_000_000)
        };
        Ok(Self { id: *id, digest, size, modified_ms })
    }

    pub fn matches(&self, other: &Self) -> bool {
        self.digest == other.digest && self.modified_ms.abs_diff(other.modified_ms) <= MOST_SKEW_MS
    }

    fn encode(&self) -> Vec<u8> {
        [&self.id.as_bytes()[..], &self.digest, &self.size.to_be_bytes(), &self.modified_ms.to_be_bytes()].concat()
    }

    fn decode(bytes: &[u8; ENTRY_BYTES]) -> Self {
        let ((wide, _), (narrow, _)) = (bytes.as_chunks(), bytes.as_chunks());
        let (size, modified_ms) = (u64::from_be_bytes(narrow[4]), i64::from_be_bytes(narrow[5]));
        Self { id: Uuid::from_bytes(wide[0]), digest: wide[1], size, modified_ms }
    }
}

fn shorten(hash: Sha256) -> Digest {
    hash.finalize().as_chunks().0[0]
}

/// Also returns whether the digest has the time of the last change.
fn digest_of(inode: &Inode) -> Result<(Digest, bool)> {
    let mut hash = Sha256::new_with_prefix(
        [inode.status.mode(), inode.status.uid(), inode.status.gid()].map(u32::to_be_bytes).concat(),
    );
    let mut keys = files::attribute_names(&inode.path)?;
    keys.retain(|key| !key.starts_with(ID_KEY.as_bytes()) && is_shared(key));
    keys.sort();
    for key in &keys {
        let value = files::attribute(&inode.path, key)?.ok_or(Errno::NODATA)?;
        for part in [key, value.get(MODIFIED).filter(|_| key == TIMES).unwrap_or(&value)] {
            hash.update((part.len() as u64).to_be_bytes());
            hash.update(part);
        }
    }
    if inode.status.is_dir() {
        hash.update(sum_of_names(inode)?.to_be_bytes());
    }
    Ok((shorten(hash), keys.iter().any(|it| it == TIMES)))
}

/// A sum needs no order, and so no memory.
fn sum_of_names(directory: &Inode) -> Result<u128> {
    let mut sum = 0_u128;
    for entry in fs::read_dir(&directory.path)? {
        let entry = entry?;
        let name = Name::new(directory.id, entry.file_name().into_vec());
        if !is_internal(&name) {
            let hash = Sha256::new_with_prefix(id_of(&entry.path())?.unwrap_or_default()).chain_update(name.text);
            sum = sum.wrapping_add(u128::from_be_bytes(shorten(hash)));
        }
    }
    Ok(sum)
}

fn name_of(replica: &Replica, resync: &str) -> Name {
    replica.parked(format_args!("{PREFIX}{VERSION}-{resync}"))
}

/// A listing that is being written. It is a hidden file of the brick, until the resync ends.
pub struct Draft<'a> {
    replica: &'a Replica,
    id: Uuid,
    /// A full brick gets no listing.
    output: Option<BufWriter<fs::File>>,
}

impl<'a> Draft<'a> {
    pub fn begin(replica: &'a Replica) -> Result<Self> {
        let id = Uuid::new_v4();
        let create = || {
            replica.make_parking(&replica.own)?;
            remove(replica)?;
            replica.own.make_file(&name_of(replica, "draft"), id)?;
            files::open(replica.handle(id), OFlags::WRONLY)
        };
        Ok(Self { replica, id, output: create().unless(NO_ROOM)?.map(|it| BufWriter::with_capacity(READ_BYTES, it)) })
    }

    pub fn add(&mut self, inode: &Inode) -> Result<()> {
        if let Some(output) = self.output.as_mut().filter(|_| inode.id != self.id)
            && output.write_all(&Entry::of(self.replica, inode)?.encode()).unless(NO_ROOM)?.is_none()
        {
            self.output = None;
        }
        Ok(())
    }

    pub fn publish(self, resync: &str) -> Result<()> {
        if let Some(mut output) = self.output
            && output.flush().unless(NO_ROOM)?.is_some()
        {
            let name = name_of(self.replica, &[resync, if self.replica.trusts_indices { SHORT } else { "" }].concat());
            self.replica.own.rename(&name_of(self.replica, "draft"), &name).unless(NO_ROOM)?;
        }
        Ok(())
    }
}

pub fn remove(replica: &Replica) -> Result<()> {
    if replica.own.find(&replica.parking_name)?.is_some() {
        for (name, _) in replica.own.entries(replica.parking)?.collect::<brick::Result<Vec<_>>>()? {
            if name.text.starts_with(PREFIX.as_bytes()) {
                replica.own.unlink(&name)?;
            }
        }
    }
    Ok(())
}

/// The listing that the peer has written for this resync.
pub fn find(replica: &Replica, resync: &str) -> Result<Option<File>> {
    if replica.peer.find(&replica.parking_name)?.is_none() {
        return Ok(None);
    }
    match replica.peer.find(&name_of(replica, resync))? {
        None if replica.trusts_indices => Ok(replica.peer.find(&name_of(replica, &[resync, SHORT].concat()))?),
        whole => Ok(whole),
    }
}

pub fn read(replica: &Replica, listing: &File) -> impl Iterator<Item = Result<Entry>> {
    let piece = |offset| {
        let data = replica.peer.read(listing.id, offset, READ_BYTES)?;
        let (entries, rest) = data.as_chunks();
        if data.len() as u64 != (listing.size - offset).min(READ_BYTES as u64) || !rest.is_empty() {
            fail!("the listing of the stale replica is incomplete");
        }
        Ok(entries.iter().map(Entry::decode).map(Ok).collect())
    };
    (0..listing.size).step_by(READ_BYTES).flat_map(move |offset| piece(offset).unwrap_or_else(|error| vec![Err(error)]))
}
