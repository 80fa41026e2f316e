//! Decides which files may be repaired, and lets GlusterFS heal them from this node's brick.

use std::collections::{BTreeSet, HashSet};

use brick::Counters;

use super::checksums::Shard;
use super::evidence::examine;
use super::mismatch::{Kind, Mismatch, Value, Values, groups, ids, shared_id};
use super::names::Names;
use super::request::Authority;
use super::set::ReplicaSet;
use crate::error::Result;

/// So high that no change under way can take a counter to zero.
pub const HIGH: i32 = 0x10000;

/// A file that is not repaired, because the source has no readable version of it.
#[derive(Debug)]
pub struct UnrepairedFile {
    pub difference: Mismatch,
    /// The path of the difference, or a path below it.
    pub path: Names,
    /// The hosts that can read their whole version.
    pub readers: Vec<String>,
}

fn is_outvoted(difference: &Mismatch, source: usize) -> bool {
    let intact = &difference.evidence.intact;
    if difference.evidence.failed_checksums.contains_key(&source) || (!intact.is_empty() && !intact.contains(&source)) {
        return true;
    }
    let values = if difference.kind == Kind::Unreadable { &difference.digests } else { &difference.values };
    groups(values).iter().any(|group| !group.contains(&source) && 2 * group.len() > values.len())
}

/// Leaves out the excluded files, and those for which the evidence is against the source.
///
/// Unless the user has chosen the source, it also leaves out those without evidence for it.
pub fn repairable<'a>(
    differences: &'a [Mismatch],
    source: usize,
    excluded: impl IntoIterator<Item = &'a Mismatch>,
    authority: Authority,
) -> Vec<&'a Mismatch> {
    let is_lost = |it: &&Mismatch| {
        let lacks_evidence = authority == Authority::Evidence && !it.evidence.intact.contains(&source);
        lacks_evidence || (it.kind != Kind::ExtraLink && is_outvoted(it, source))
    };
    let lost: Vec<_> = differences.iter().filter(is_lost).chain(excluded).collect();
    let paths: HashSet<_> = lost.iter().map(|it| &it.path).collect();
    // A heal of a directory covers all of its names.
    let directories: HashSet<_> = lost.iter().filter(|it| it.kind.is_of_names()).map(|it| it.path.parent()).collect();
    let kept = differences.iter().filter(|it| !paths.contains(&it.path));
    kept.filter(|it| !it.kind.is_of_names() || !directories.contains(&it.path.parent())).collect()
}

pub fn unreadable_on_source(set: &ReplicaSet, differences: &[Mismatch], source: usize) -> Vec<UnrepairedFile> {
    let unrepaired = |it: &Mismatch| UnrepairedFile {
        difference: it.clone(),
        path: it.path.clone(),
        readers: set.hosts(it.replicas_with(&Value::HasReadError(false))),
    };
    differences.iter().filter(|it| it.values.get(&source) == Some(&Value::HasReadError(true))).map(unrepaired).collect()
}

/// Repairs single blocks in any direction, which a heal cannot do. Only the differences that remain stay in the list.
pub fn repair_blocks(set: &ReplicaSet, differences: &mut Vec<Mismatch>) -> Result<()> {
    for mut difference in std::mem::take(differences) {
        if !difference.evidence.failed_checksums.is_empty() {
            Shard::at(set, &difference.path)?.map(|it| it.repair()).transpose()?;
            difference.evidence = examine(set, &difference, true)?;
            if difference.kind == Kind::Contents && difference.evidence.ranges.is_empty() {
                continue;
            }
        }
        differences.push(difference);
    }
    Ok(())
}

/// A heal copies from any replica that is not blamed, so this includes those that differ only in a later block.
fn outdated(difference: &Mismatch, source: usize) -> BTreeSet<usize> {
    let unlike_source = |values: &Values| -> BTreeSet<usize> {
        values.iter().filter(|it| Some(it.1) != values.get(&source)).map(|it| *it.0).collect()
    };
    let mut stale = unlike_source(&difference.values);
    if difference.kind.is_of_data() {
        stale.extend(unlike_source(&difference.evidence.versions));
    }
    stale
}

/// The service may have deleted it while the versions were saved.
fn has_shared_name(set: &ReplicaSet, link: &Mismatch) -> Result<bool> {
    let shared = shared_id(&set.entries(&link.shared_path)?);
    Ok(link.entries.iter().flatten().all(|it| Some(it.id) == shared))
}

/// A heal would copy an extra link of the source to all replicas, and never changes the target of a link.
pub fn remove_names(set: &ReplicaSet, differences: &[&Mismatch], source: usize) -> Result<()> {
    for difference in differences {
        let positions = match difference.kind {
            Kind::ExtraLink => difference.replicas_with(&Value::HasName(true)),
            Kind::Target => outdated(difference, source).into_iter().collect(),
            _ => continue,
        };
        let is_unchanged = ids(&set.entries(&difference.path)?) == ids(&difference.entries);
        if is_unchanged && (difference.kind != Kind::ExtraLink || has_shared_name(set, difference)?) {
            positions.into_iter().try_for_each(|at| set.trees[at].unlink(&difference.path))?;
        }
    }
    Ok(())
}

/// Leaves the marks that GlusterFS leaves if a change has reached only the source.
pub fn blame(set: &ReplicaSet, differences: &[&Mismatch], source: usize) -> Result<()> {
    let tree = &set.trees[source];
    for difference in differences.iter().filter(|it| it.kind != Kind::ExtraLink) {
        let (path, least) = match difference.kind {
            // With the counter for data, a directory is compared as a whole.
            kind if kind.is_of_names() => (difference.path.parent(), Counters { data: HIGH, metadata: 0, names: HIGH }),
            kind if kind.is_of_data() => (difference.path.clone(), Counters { data: HIGH, ..Counters::ZERO }),
            _ => (difference.path.clone(), Counters { metadata: HIGH, ..Counters::ZERO }),
        };
        let Some(found) = tree.find(&path)? else { continue };
        let old = |key: &str| found.marks.get(key.as_bytes()).and_then(|it| Counters::decode(it)).unwrap_or_default();
        let keys = outdated(difference, source).into_iter().map(|at| &*set.trees[at].blame_key);
        // With one request for each replica, a heal could copy from an outdated replica that is not blamed yet.
        tree.replica.blame(found.entry.id, &keys.map(|key| (key, shortfall(old(key), least))).collect::<Vec<_>>())?;
    }
    Ok(())
}

/// What raises each counter to `least`. Many differences can blame one directory, and a plain sum could overflow.
fn shortfall(old: Counters, least: Counters) -> Counters {
    let missing = |old: i32, least: i32| least.cast_unsigned().saturating_sub(old.cast_unsigned()).cast_signed();
    Counters {
        data: missing(old.data, least.data),
        metadata: missing(old.metadata, least.metadata),
        names: missing(old.names, least.names),
    }
}
