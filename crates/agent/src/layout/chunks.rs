//! Translates between the logical addresses of btrfs and places on its device. See `btrfs_tree.h` in Linux.

/// The object, the type and the offset of an item in a tree. Items are sorted by it.
pub type Key = (u64, u8, u64);

pub const CHUNK_TREE: u64 = 3;
/// The object and the type of each chunk. The offset of its key is its logical address.
pub const CHUNK_ITEM: (u64, u8) = (256, 228);
const HEAD_BYTES: usize = 48;
const STRIPE_BYTES: usize = 32;

/// A little-endian number. Bytes beyond the end count as zeros.
pub fn number(data: &[u8], at: usize, bytes: usize) -> u64 {
    data.iter().skip(at).take(bytes).rev().fold(0, |sum, it| sum << 8 | u64::from(*it))
}

#[derive(Clone, Copy, Debug)]
struct Stripe {
    address: u64,
    place: u64,
    length: u64,
}

/// With one device, each stripe has all of its chunk.
#[derive(Debug, Default)]
pub struct Chunks(Vec<Stripe>);

impl Chunks {
    /// Takes a `struct btrfs_chunk`, and returns what follows it.
    pub fn add<'a>(&mut self, address: u64, item: &'a [u8]) -> &'a [u8] {
        let (length, mut rest) = (number(item, 0, 8), item.get(HEAD_BYTES..).unwrap_or_default());
        for _ in 0..number(item, 44, 2) {
            let Some((stripe, after)) = rest.split_at_checked(STRIPE_BYTES) else { return &[] };
            self.0.push(Stripe { address, place: number(stripe, 8, 8), length });
            rest = after;
        }
        rest
    }

    pub fn place_of(&self, address: u64) -> Option<u64> {
        self.0.iter().find_map(|it| Some(it.place + address.checked_sub(it.address).filter(|at| *at < it.length)?))
    }

    pub fn address_of(&self, place: u64) -> Option<u64> {
        self.0.iter().find_map(|it| Some(it.address + place.checked_sub(it.place).filter(|at| *at < it.length)?))
    }
}
