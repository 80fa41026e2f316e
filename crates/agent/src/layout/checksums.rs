//! Finds the checksum that a block of btrfs must have, in the trees of its last commit. See `btrfs_tree.h` in Linux.
//!
//! It needs no mount, and takes each tree block from any replica on which that is intact. btrfs overwrites no block
//! that its last commit uses, except for the superblocks, and for data without checksums. A block that a later commit
//! has used again has another generation, so the trees are never mixed up.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use super::chunks::{CHUNK_ITEM, Chunks, Key, number};
use super::key_blocks::CRC32C;
use crate::error::Result;
use crate::system::files::{self, PAGE};

const SECTOR: u64 = PAGE as u64;
const SUPERBLOCKS: [u64; 3] = [64 << 10, 64 << 20, 256 << 30];
const EXTENT_TREE: u64 = 2;
const CHECKSUM_TREE: u64 = 7;
const ROOT_ITEM: u8 = 132;
const METADATA_ITEM: u8 = 169;
/// The object and the type of each list of checksums. The offset of its key is the address of its first block.
const CHECKSUM_ITEM: (u64, u8) = (u64::MAX - 9, 128);
const HEADER_BYTES: usize = 101;
const KEY_BYTES: usize = 17;

/// Returns each readable version of the bytes at a place of the device.
pub type Reader<'a> = &'a dyn Fn(Range<u64>) -> Result<Vec<Vec<u8>>>;

/// What makes a version of a block right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expected {
    Data(u32),
    /// The generation reveals a lost write, whose old block has a valid checksum too.
    TreeBlock(Pointer),
    Superblock(Pointer),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pointer {
    address: u64,
    generation: u64,
}

impl Expected {
    pub fn holds(self, block: &[u8]) -> bool {
        match self {
            Self::Data(checksum) => block.len() == PAGE && CRC32C.checksum(block) == checksum,
            Self::TreeBlock(it) => is_sealed(block, it.address) && number(block, 80, 8) == it.generation,
            Self::Superblock(it) => superblock_generation(block, it.address) >= Some(it.generation),
        }
    }
}

/// Tree blocks and superblocks begin with their checksum, and name their own address.
fn is_sealed(block: &[u8], address: u64) -> bool {
    block.len() >= PAGE && block[..4] == CRC32C.checksum(&block[32..]).to_le_bytes() && number(block, 48, 8) == address
}

fn superblock_generation(block: &[u8], place: u64) -> Option<u64> {
    (is_sealed(block, place) && block[64..72] == *b"_BHRfS_M").then(|| number(block, 72, 8))
}

fn key_at(data: &[u8]) -> Key {
    (number(data, 0, 8), data.get(8).copied().unwrap_or_default(), number(data, 9, 8))
}

fn pointer_at(data: &[u8], address: usize, generation: usize) -> Pointer {
    Pointer { address: number(data, address, 8), generation: number(data, generation, 8) }
}

pub struct Commit<'a> {
    read: Reader<'a>,
    root: Pointer,
    node_bytes: u64,
    chunks: Chunks,
    nodes: BTreeMap<Pointer, Option<Rc<[u8]>>>,
}

impl<'a> Commit<'a> {
    /// `None` unless a replica has an intact superblock of btrfs.
    pub fn last(read: Reader<'a>) -> Result<Option<Self>> {
        let Some(superblock) = last_superblock(read)? else { return Ok(None) };
        let (root, node_bytes) = (pointer_at(&superblock, 80, 72), number(&superblock, 148, 4));
        let mut commit = Self { read, root, node_bytes, chunks: Chunks::default(), nodes: BTreeMap::new() };
        // The superblock has the chunks that the chunk tree itself is in.
        let mut array = superblock.get(811..811 + files::length(number(&superblock, 160, 4))).unwrap_or_default();
        while let Some((key, item)) = array.split_at_checked(KEY_BYTES) {
            array = commit.chunks.add(key_at(key).2, item);
        }
        let (tree, mut next) = (pointer_at(&superblock, 88, 164), Some(u64::MAX));
        while let Some(most) = next
            && let Some((address, item)) = commit.last_of(tree, CHUNK_ITEM, most)?
        {
            commit.chunks.add(address, &item);
            next = address.checked_sub(1);
        }
        Ok(Some(commit))
    }

    /// Whether a tree block was missing only because later commits have used its place again.
    pub fn is_overtaken(&self) -> Result<bool> {
        Ok(self.nodes.values().any(Option::is_none)
            && last_superblock(self.read)?.is_none_or(|it| pointer_at(&it, 80, 72) != self.root))
    }

    /// The places of the block that has this sector, and its checksum.
    ///
    /// `None` for free space, for data that has no checksum or is not committed, and if no replica has the tree intact.
    pub fn expected_at(&mut self, place: u64) -> Result<Option<(Range<u64>, Expected)>> {
        if SUPERBLOCKS.contains(&place) {
            // A commit writes the copies one after the other, so only the other versions show which one is outdated.
            let newest =
                (self.read)(place..place + SECTOR)?.iter().filter_map(|it| superblock_generation(it, place)).max();
            let expected = |generation| Expected::Superblock(Pointer { address: place, generation });
            return Ok(newest.map(|it| (place..place + SECTOR, expected(it))));
        }
        let Some(address) = self.chunks.address_of(place) else { return Ok(None) };
        if let Some(checksum) = self.data_checksum(address)? {
            return Ok(Some((place..place + SECTOR, Expected::Data(checksum))));
        }
        let start = place - address % self.node_bytes;
        let block = self.tree_block(address - address % self.node_bytes)?;
        Ok(block.map(|it| (start..start + self.node_bytes, Expected::TreeBlock(it))))
    }

    fn data_checksum(&mut self, address: u64) -> Result<Option<u32>> {
        let Some(tree) = self.tree(CHECKSUM_TREE)? else { return Ok(None) };
        let Some((first, list)) = self.last_of(tree, CHECKSUM_ITEM, address)? else { return Ok(None) };
        Ok(list.as_chunks().0.get(files::length((address - first) / SECTOR)).copied().map(u32::from_le_bytes))
    }

    fn tree_block(&mut self, address: u64) -> Result<Option<Pointer>> {
        let Some(tree) = self.tree(EXTENT_TREE)? else { return Ok(None) };
        let item = self.last_of(tree, (address, METADATA_ITEM), u64::MAX)?;
        Ok(item.map(|(_, it)| Pointer { address, generation: number(&it, 8, 8) }))
    }

    fn tree(&mut self, id: u64) -> Result<Option<Pointer>> {
        Ok(self.last_of(self.root, (id, ROOT_ITEM), u64::MAX)?.map(|(_, item)| pointer_at(&item, 176, 160)))
    }

    /// The offset and the contents of the last item with this object and type whose offset is at most `most`.
    fn last_of(&mut self, tree: Pointer, (object, kind): (u64, u8), most: u64) -> Result<Option<(u64, Vec<u8>)>> {
        let mut next = tree;
        // btrfs has at most eight levels.
        for _ in 0..8 {
            let Some(node) = self.node(next)? else { break };
            let (is_leaf, body) = (node[HEADER_BYTES - 1] == 0, &node[HEADER_BYTES..]);
            let slots = body.chunks_exact(KEY_BYTES + if is_leaf { 8 } else { 16 });
            let slots = slots.take(files::length(number(&node, 96, 4)));
            let Some(slot) = slots.take_while(|it| key_at(it) <= (object, kind, most)).last() else { break };
            if is_leaf {
                let [start, length] = [KEY_BYTES, KEY_BYTES + 4].map(|at| files::length(number(slot, at, 4)));
                let (key, item) = (key_at(slot), body.get(start..start + length));
                return Ok(item.filter(|_| (key.0, key.1) == (object, kind)).map(|it| (key.2, it.to_vec())));
            }
            next = pointer_at(slot, KEY_BYTES, KEY_BYTES + 8);
        }
        Ok(None)
    }

    fn node(&mut self, pointer: Pointer) -> Result<Option<Rc<[u8]>>> {
        if !self.nodes.contains_key(&pointer) {
            let versions = self.chunks.place_of(pointer.address).map(|it| (self.read)(it..it + self.node_bytes));
            let intact = versions.transpose()?.into_iter().flatten().find(|it| Expected::TreeBlock(pointer).holds(it));
            self.nodes.insert(pointer, intact.map(Rc::from));
        }
        Ok(self.nodes[&pointer].clone())
    }
}

pub fn is_btrfs(read: Reader<'_>) -> Result<bool> {
    Ok(last_superblock(read)?.is_some())
}

fn last_superblock(read: Reader<'_>) -> Result<Option<Vec<u8>>> {
    let place = SUPERBLOCKS[0];
    let is_usable = |it: &Vec<u8>| {
        let has_known_sizes = number(it, 144, 4) == SECTOR && number(it, 148, 4) >= SECTOR;
        has_known_sizes && superblock_generation(it, place).is_some()
    };
    Ok(read(place..place + SECTOR)?.into_iter().filter(is_usable).max_by_key(|it| number(it, 72, 8)))
}
