//! Reproducible randomness: all random choices of a test follow from one seed, which the test prints.

use std::sync::OnceLock;

use super::report;

/// Takes the seed from `BRICKLAYER_LAB_SEED` to repeat a run, or else chooses one for this run.
pub fn seed() -> u64 {
    use std::hash::{BuildHasher, RandomState};
    static CHOSEN: OnceLock<u64> = OnceLock::new();
    let given = std::env::var("BRICKLAYER_LAB_SEED").ok();
    let random = || *CHOSEN.get_or_init(|| RandomState::new().hash_one(0) >> 16);
    let seed = given.map_or_else(random, |seed| seed.parse().expect("a seed is a number"));
    report(&format!("BRICKLAYER_LAB_SEED={seed}"));
    seed
}

/// One step of splitmix64: consecutive seeds give unrelated numbers.
pub fn random_number(seed: u64) -> u64 {
    let mut z = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15);
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}
