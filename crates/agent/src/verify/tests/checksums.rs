//! An image of which only the superblock exists. The tests against real bricks have the trees.

use brick::Counters;
use crc::{CRC_32_ISCSI, Crc};
use serde_json::json;

use super::memory::Memory;
use super::{NONE, Replicas};
use crate::layout::{DISK, SHARDS};
use crate::system::files::{PAGE, length};
use crate::verify::checksums::Shard;
use crate::verify::names::Names;

const PLACE: u64 = 64 << 10;
const ZEROS: [u8; PAGE] = [0; PAGE];

fn superblock(generation: u64) -> Vec<u8> {
    let mut block = ZEROS.to_vec();
    let magic = u64::from_le_bytes(*b"_BHRfS_M");
    for (at, value) in [(48, PLACE), (64, magic), (72, generation), (144, 4096), (148, 16384)] {
        block[at..at + 8].copy_from_slice(&value.to_le_bytes());
    }
    let checksum = Crc::<u32>::new(&CRC_32_ISCSI).checksum(&block[32..]);
    block[..4].copy_from_slice(&checksum.to_le_bytes());
    block
}

/// Also returns the path of the shard.
fn with_versions(versions: [&[u8]; 3]) -> (Replicas, String) {
    let all = Replicas::new();
    all.write(DISK, b"header");
    let shard = format!("{SHARDS}/{}.1", all.on('a').file(DISK).entry.id);
    all.write(&shard, &super::blocks(0, 1));
    for (host, version) in "abc".chars().zip(versions) {
        all.on(host).file(&shard).write_at(PLACE, version);
    }
    (all, shard)
}

fn versions(all: &Replicas, shard: &str) -> [Vec<u8>; 3] {
    ['a', 'b', 'c'].map(|host| all.on(host).file(shard).data[length(PLACE)..][..PAGE].to_vec())
}

#[test]
fn a_checksum_outweighs_the_majority_and_the_chosen_node() {
    let (old, new) = (superblock(1), superblock(2));
    let (all, shard) = with_versions([&old, &old, &new]);
    let difference = all.verify()["differences"][0].take();
    assert_eq!((&difference["intact"], &difference["failedChecksums"]), (&json!(["c"]), &json!({"a": 1, "b": 1})));
    assert_eq!(all.blamed("overwrite", "a"), NONE);
    assert_eq!(versions(&all, &shard), [&new[..]; 3]);
    assert_eq!(['a', 'b', 'c'].map(|it| all.on(it).has_noted_damage), [true, true, false]);
}

/// The repair has chosen its version when it waits for the lock.
fn before_lock(all: &Replicas, change: impl Fn(&Memory) + Send + 'static) {
    let replicas = all.clock.replicas.clone();
    all.on('a').before_lock = Some(Box::new(move || replicas.iter().for_each(&change)));
}

#[test]
fn a_repair_never_undoes_a_write_even_if_that_equals_the_damage() {
    for written in [superblock(2), ZEROS.to_vec()] {
        let (all, shard) = with_versions([&superblock(1), &ZEROS, &superblock(1)]);
        let (path, data) = (shard.clone(), written.clone());
        before_lock(&all, move |it| it.disk().file(&path).write_at(PLACE, &data));
        assert_eq!(all.blamed("repair", "a"), NONE);
        assert_eq!(versions(&all, &shard), [&written[..]; 3]);
    }
}

#[test]
fn a_chosen_node_is_no_source_while_one_of_its_blocks_still_fails() {
    let (mut all, shard) = with_versions([&ZEROS, &superblock(1), &superblock(1)]);
    all.trees.pop();
    let (path, replica) = (shard.clone(), all.clock.replicas[0].clone());
    all.on('a').before_lock = Some(Box::new(move || replica.disk().file(&path).write_at(PLACE, b"other damage")));
    all.spoil('b', &shard, 0);
    assert_eq!(all.blamed("overwrite", "a"), NONE);
    assert_eq!(versions(&all, &shard)[1], superblock(1));
}

#[test]
fn no_block_is_repaired_while_a_replica_is_stale() {
    let (all, shard) = with_versions([&superblock(1), &ZEROS, &superblock(1)]);
    all.on('a').file(&shard).marks.insert("b".to_owned(), Counters { data: 1, ..Counters::ZERO });
    let set = all.set();
    let error = Shard::at(&set, &Names::parse(&shard)).unwrap().unwrap().repair().unwrap_err();
    assert!(error.to_string().starts_with("a heal of"), "{error}");
    assert_eq!(versions(&all, &shard)[1], ZEROS);
}
