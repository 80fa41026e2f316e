//! A fast hash. With the standard one, the search would spend most of its time hashing.

use std::hash::{BuildHasherDefault, Hasher};

pub type FastHash = BuildHasherDefault<Mixer>;

/// Collects fields, which all fit a byte, and mixes eight at a time.
#[derive(Default)]
pub struct Mixer {
    hash: u64,
    word: u64,
    bytes: u8,
}

/// The finalizer of `SplitMix64`.
fn mix(mut word: u64) -> u64 {
    word = (word ^ (word >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    word = (word ^ (word >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    word ^ (word >> 31)
}

impl Hasher for Mixer {
    fn write(&mut self, bytes: &[u8]) {
        for &byte in bytes {
            self.write_u8(byte);
        }
    }

    #[inline]
    fn write_u8(&mut self, byte: u8) {
        self.word = (self.word << 8) | u64::from(byte);
        self.bytes += 1;
        if self.bytes == 8 {
            *self = Self { hash: self.finish(), word: 0, bytes: 0 };
        }
    }

    /// Receives the lengths of arrays and the discriminants of enums.
    #[inline]
    fn write_usize(&mut self, number: usize) {
        self.write_u8(number.to_le_bytes()[0]);
    }

    fn write_u64(&mut self, fingerprint: u64) {
        self.word = fingerprint;
    }

    #[inline]
    fn finish(&self) -> u64 {
        // Without the length, leading zeros in the last word would not count.
        mix(self.hash.wrapping_add(0x9e37_79b9_7f4a_7c15_u64.wrapping_mul(u64::from(self.bytes) + 1)) ^ self.word)
    }
}
