//! The blocks of an image that each mount needs, and whose damage shows without a second copy.
//!
//! They are the header, and those blocks of the file system that never move. XFS has its superblock, its root inode and the
//! headers of its allocation groups, and btrfs has its superblock. Each has a checksum, and is written as a whole. See
//! `xfs_format.h` and `btrfs_tree.h` in Linux.

use std::iter;
use std::path::{Path, PathBuf};

use crc::{CRC_32_ISCSI, Crc};
use rustix::fs::OFlags;
use rustix::io::Errno;

use super::header::{Filesystem, Header, ImageState};
use super::{DISK, Image, SHARD_BYTES, SHARDS, id_of};
use crate::system::files::{self, PAGE};

/// A regular check reads only so many blocks, because an image can have thousands of allocation groups.
const REGULAR_BLOCKS: usize = 50;
/// The magic number and the place of the checksum, for each sector after the first one of an allocation group.
const GROUP_HEADERS: [(&[u8], usize); 3] = [(b"XAGF", 216), (b"XAGI", 312), (b"XAFL", 32)];
pub(super) const CRC32C: Crc<u32> = Crc::<u32>::new(&CRC_32_ISCSI);

#[derive(Clone, Debug)]
pub struct KeyBlock {
    pub name: String,
    pub path: PathBuf,
    pub offset: u64,
    /// `None` for the header.
    checksum: Option<Checksum>,
}

#[derive(Clone, Copy, Debug)]
enum Checksum {
    /// Where a block has a structure, and where that has its checksum.
    Xfs {
        magic: &'static [u8],
        start: usize,
        length: usize,
        at: usize,
    },
    BtrfsSuperblock,
}

impl Checksum {
    const fn of_block(magic: &'static [u8], at: usize) -> Self {
        Self::Xfs { magic, start: 0, length: PAGE, at }
    }

    fn holds(self, block: &[u8]) -> bool {
        let Self::Xfs { magic, start, length, at } = self else {
            return block.get(64..72) == Some(b"_BHRfS_M") && block[..4] == CRC32C.checksum(&block[32..]).to_le_bytes();
        };
        let Some(data) = block.get(start..start + length).filter(|it| it.len() >= at + 4) else { return false };
        let computed = CRC32C.checksum(&[&data[..at], &[0; 4], &data[at + 4..]].concat());
        data.starts_with(magic) && data[at..at + 4] == computed.to_le_bytes()
    }
}

impl KeyBlock {
    pub fn is_valid(&self, data: &[u8]) -> bool {
        self.checksum.map_or_else(|| Header::is_intact(data), |it| it.holds(data))
    }

    /// `None` if it is damaged or unreadable. The kernel's cache would hide both until the next boot.
    fn read(&self) -> Option<Vec<u8>> {
        let read = |flags| files::read_direct(&files::open(&self.path, OFlags::RDONLY | flags)?, self.offset, PAGE);
        let data =
            read(OFlags::DIRECT).or_else(|it| if it.is(&[Errno::INVAL]) { read(OFlags::empty()) } else { Err(it) });
        data.ok().filter(|it| self.is_valid(it))
    }

    /// A read can overlap a write of the service. A missing shard is a gap, and no damage.
    pub fn is_damaged(&self) -> bool {
        (0..3).all(|_| self.read().is_none()) && self.path.exists()
    }
}

/// It ends at a block that is needed to find the others, unless the caller has repaired that meanwhile.
pub fn of_brick(root: &Path) -> impl Iterator<Item = KeyBlock> + use<> {
    let (disk, shards) = (root.join(DISK), root.join(SHARDS));
    let image = id_of(&disk).ok().flatten().map(|id| Image { id, size: 0 });
    // An image that is being created or removed has no shards.
    let image = image.filter(|it| shards.join(it.shard(1)).exists());
    let header = KeyBlock { name: "header".to_owned(), path: disk, offset: 0, checksum: None };
    let of_image = move |image| {
        let (header, places) = (header.clone(), Places { shards: shards.clone(), image });
        let formatted = |it: KeyBlock| Header::parse(&it.read()?).filter(|it| it.state != ImageState::New);
        iter::once(header.clone())
            .chain(iter::once(header).filter_map(formatted).flat_map(move |it| places.clone().of(it.filesystem())))
    };
    image.into_iter().flat_map(of_image).filter(|it| it.path.exists())
}

pub fn find_damage(root: &Path) -> Option<KeyBlock> {
    of_brick(root).take(REGULAR_BLOCKS).find(KeyBlock::is_damaged)
}

#[derive(Clone)]
struct Places {
    shards: PathBuf,
    image: Image,
}

impl Places {
    fn block(&self, name: impl Into<String>, at: u64, checksum: Checksum) -> KeyBlock {
        let path = self.shards.join(self.image.shard(at / SHARD_BYTES + 1));
        KeyBlock { name: name.into(), path, offset: at % SHARD_BYTES, checksum: Some(checksum) }
    }

    fn of(self, kind: Filesystem) -> impl Iterator<Item = KeyBlock> {
        let superblock = match kind {
            Filesystem::Xfs => self.block("superblock", 0, Checksum::of_block(b"XFSB", 224)),
            Filesystem::Btrfs => self.block("superblock", 64 << 10, Checksum::BtrfsSuperblock),
        };
        let named = (kind == Filesystem::Xfs)
            .then(|| superblock.clone())
            .into_iter()
            .filter_map(|it| it.read())
            .flat_map(move |it| self.clone().named_in(&it));
        iter::once(superblock).chain(named)
    }

    fn named_in(self, superblock: &[u8]) -> impl Iterator<Item = KeyBlock> + use<> {
        let number =
            |at: usize, bytes: usize| superblock[at..at + bytes].iter().fold(0, |sum, it| sum << 8 | u64::from(*it));
        let (group_bytes, groups, inode_bytes) = (number(4, 4) * number(84, 4), number(88, 4), number(104, 2));
        let (root, page) = (number(56, 8) * inode_bytes, PAGE as u64);
        let inode = Checksum::Xfs {
            magic: b"IN",
            start: files::length(root % page),
            length: files::length(inode_bytes),
            at: 100,
        };
        let root = self.block("root inode", root - root % page, inode);
        let headers = (0..groups).flat_map(|group| (1..).zip(GROUP_HEADERS).map(move |it| (group, it)));
        iter::once(root).chain(headers.map(move |(group, (sector, (magic, at)))| {
            let name = format!("header of allocation group {group}");
            self.block(name, group * group_bytes + sector * page, Checksum::of_block(magic, at))
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checksum_notices_one_bit() {
        assert_eq!(CRC32C.checksum(b"123456789"), 0xE306_9283);
        let (checksum, mut block) = (Checksum::of_block(b"XFSB", 224), [&b"XFSB"[..], &[0; PAGE - 4]].concat());
        let computed = CRC32C.checksum(&block).to_le_bytes();
        block[224..228].copy_from_slice(&computed);
        assert!(checksum.holds(&block));
        block[PAGE - 1] ^= 1;
        assert!(!checksum.holds(&block) && !checksum.holds(b""));
    }
}
