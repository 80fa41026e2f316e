//! Finds out which replicas of a file are right, and where the others differ.
//!
//! A heal copies a whole file, so a replica must be right in every property and in every block. It is if most replicas
//! agree with it, or if the others cannot read the block. In an image with btrfs, a checksum outweighs both. Without
//! one, two readable versions that differ prove nothing.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest, Sha256};
use uuid::Uuid;

use super::checksums::Shard;
use super::contents::page_of;
use super::mismatch::{Evidence, IDENTITY, METADATA, Mismatch, Value, differ};
use super::names::Names;
use super::pace::BLOCK;
use super::replica::Entry;
use super::set::ReplicaSet;
use super::tree::unless_changed;
use crate::error::Result;
use crate::system::files::{self, PAGE};

const MOST_RANGES: usize = 16;

fn majority<T: PartialEq>(votes: impl Iterator<Item = (usize, T)>) -> BTreeSet<usize> {
    let votes: Vec<_> = votes.collect();
    let wins = |value: &T| 2 * votes.iter().filter(|it| it.1 == *value).count() > votes.len();
    votes.iter().filter(|it| wins(&it.1)).map(|it| it.0).collect()
}

pub fn examine(set: &ReplicaSet, difference: &Mismatch, reads_contents: bool) -> Result<Evidence> {
    let identity = |entry: &Entry| IDENTITY.map(|(_, value_of)| value_of(entry));
    let mut intact = majority(difference.entries.iter().map(|it| it.as_ref().map(identity)).enumerate());
    let same: Vec<_> = intact.iter().filter_map(|&at| Some((at, difference.entries[at].as_ref()?))).collect();
    for (kind, value_of) in METADATA.into_iter().filter(|_| !same.is_empty()) {
        let voters = same.iter().filter(|it| set.has_property(it.0, kind));
        intact = &intact & &majority(voters.map(|&(at, entry)| (at, value_of(entry))));
    }
    intact.retain(|&at| set.trees[at].has_data);
    let with_data: Vec<_> = same.into_iter().filter(|it| set.trees[it.0].has_data).collect();
    let Some((_, file)) = with_data.first().filter(|it| reads_contents && it.1.kind.is_file()) else {
        return Ok(Evidence { intact, ..Evidence::default() });
    };
    let sizes = with_data.iter().map(|(at, entry)| (*at, entry.size)).collect();
    // No replica of a file that has changed is known to be right.
    Ok(unless_changed(&difference.path, examine_contents(set, &difference.path, file.id, &sizes, intact))?
        .unwrap_or_default())
}

fn examine_contents(
    set: &ReplicaSet,
    path: &Names,
    file: Uuid,
    sizes: &BTreeMap<usize, u64>,
    mut intact: BTreeSet<usize>,
) -> Result<Evidence> {
    let (versions, size) =
        (set.versions(file, |at| sizes.contains_key(&at)), sizes.values().copied().max().unwrap_or(0));
    let mut digests: BTreeMap<_, _> =
        sizes.iter().map(|(&at, it)| (at, Sha256::new_with_prefix(it.to_be_bytes()))).collect();
    let (mut ranges, mut failed_checksums, shard) = (Vec::new(), BTreeMap::new(), Shard::at(set, path)?);
    for offset in versions.data_blocks(0, size) {
        let length = BLOCK.min(size - offset);
        let Some(blocks) = versions.unequal_blocks(offset, length)? else { continue };
        let verdicts = shard.as_ref().map(|it| it.judge(offset)).transpose()?.unwrap_or_default();
        for at in verdicts.iter().flat_map(|it| &it.failing) {
            *failed_checksums.entry(*at).or_default() += 1;
            intact.remove(at);
        }
        for (digest, block) in digests.values_mut().zip(blocks.values()) {
            digest.update(block.as_deref().unwrap_or(b"unreadable"));
        }
        let has_failed = blocks.values().any(Option::is_none);
        let mut needs_vote = false;
        for start in (0..files::length(length)).step_by(PAGE) {
            if has_failed || differ(blocks.values().flatten().map(|it| page_of(it, start))) {
                let page = offset + start as u64;
                add_page(&mut ranges, page);
                needs_vote |= has_failed || !verdicts.iter().any(|it| it.bytes.contains(&page));
            }
        }
        // Versions that differ only in their length have no page that differs.
        if needs_vote || verdicts.is_empty() {
            intact = &intact & &majority(blocks.iter().filter_map(|(&at, block)| Some((at, block.as_ref()?))));
        }
    }
    let versions = digests.into_iter().map(|(at, it)| (at, Value::Digest(it.finalize().into()))).collect();
    Ok(Evidence { intact, ranges, versions, failed_checksums })
}

fn add_page(ranges: &mut Vec<(u64, u64)>, start: u64) {
    let (end, is_full) = (start + PAGE as u64, ranges.len() == MOST_RANGES);
    match ranges.last_mut() {
        Some(last) if last.1 == start || is_full => last.1 = end,
        _ => ranges.push((start, end)),
    }
}
