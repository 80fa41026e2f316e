//! Checks the layout of a volume and its bricks. `path_conflicts` compares the paths of bricks with each other and with
//! mounts.

use std::collections::BTreeMap;

use super::nodes;
use super::volume_options::{check_options, check_pool_options, check_quota};
use crate::desired::{Brick, Profile, Spec, Volume, VolumeState};
use crate::model::{Findings, NodeName, SpecPath, VolumeName};
use crate::tools::gluster::names::RESERVED_VOLUMES;

/// The maximum length of a file name (`NAME_MAX` in Linux).
const NAME_MAX: usize = 255;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    check_pool_options(spec, findings);
    for (name, volume) in &spec.volumes {
        let path = SpecPath::of(["volumes"]).at(name);
        // The entry of a deleted volume may contain its old configuration, or nothing else.
        if volume.state == VolumeState::Absent {
            continue;
        }
        check_names(spec, name, volume, &path, findings);
        check_bricks(spec, volume, &path, findings);
        if let Some(sets) = check_shape(volume, &path, findings) {
            check_sets(volume, sets, &path, findings);
        }
        check_options(spec, volume, &path, findings);
        check_quota(volume, &path, findings);
        warn_about_risks(spec, volume, &path, findings);
    }
}

/// Checks that `gluster` accepts the name of the volume and the paths of its bricks.
fn check_names(spec: &Spec, name: &VolumeName, volume: &Volume, path: &SpecPath, findings: &mut Findings) {
    if RESERVED_VOLUMES.contains(&name.as_str()) {
        let message = format!("`gluster` reserves the word `{name}`");
        findings.error(path.clone(), "reserved-name", message, "choose another name for the volume");
    }
    for (index, brick) in volume.bricks.iter().enumerate() {
        let at = path.at("bricks").at(index);
        let length = format!("{name}.{}.{}.vol", spec.storage_of(&brick.node), &brick.path.as_str()[1..]).len();
        if brick.path.as_str().contains(':') {
            let message = format!("`gluster` would take the colon in `{}` for the end of the host", brick.path);
            findings.error(at, "bad-value", message, "use a path without a colon");
        } else if length > NAME_MAX {
            let message = format!("the name of glusterd's file for this brick would have {length} characters");
            let hint = format!("Linux accepts at most {NAME_MAX}; shorten the path or the name of the volume");
            findings.error(at, "path-too-long", message, hint);
        }
    }
}

fn check_bricks(spec: &Spec, volume: &Volume, path: &SpecPath, findings: &mut Findings) {
    let bricks = path.at("bricks");
    if volume.bricks.is_empty() {
        let position = if volume == &Volume::default() { path.clone() } else { bricks.clone() };
        findings.error(
            position,
            "no-bricks",
            "the volume has no bricks",
            "add `bricks: [node01:/bricks/data00/brick]`",
        );
    }
    for (index, brick) in volume.bricks.iter().enumerate() {
        let at = bricks.at(index);
        let nodes = volume.bricks.iter().map(|brick| &brick.node);
        nodes::require(spec, &brick.node, nodes, at.clone(), findings);
        if brick.path.parent().is_none() {
            report_brick_at_root(volume, brick, at, findings);
        }
    }
}

/// Reports a brick directly below `/`. It is on the root file system or is a mount point itself. glusterd rejects both.
fn report_brick_at_root(volume: &Volume, brick: &Brick, at: SpecPath, findings: &mut Findings) {
    let hint = format!("write a directory below the mount point: `{}:{}/brick`", brick.node, brick.path);
    if brick.device.is_some() {
        let message = format!("the device would be mounted on `/`, the parent directory of `{}`", brick.path);
        findings.error(at, "brick-at-root", message, hint);
    } else if !volume.allow_root_partition {
        let message = format!(
            "`{}` is directly below `/`, so it is on the root file system or is itself a mount point",
            brick.path
        );
        findings.error(at, "brick-at-root", message, hint);
    }
}

/// The type and the size of the sets that the bricks of a volume form.
#[derive(Clone, Copy, PartialEq, Eq)]
enum BrickSets {
    Replica(u32),
    Disperse(u32),
}

impl BrickSets {
    fn size(self) -> usize {
        let (Self::Replica(size) | Self::Disperse(size)) = self;
        usize::try_from(size).unwrap_or(usize::MAX)
    }
}

/// Checks `replica`, `arbiter`, `disperse` and `redundancy`. Returns `None` if they are invalid, or if the volume has
/// no sets.
fn check_shape(volume: &Volume, path: &SpecPath, findings: &mut Findings) -> Option<BrickSets> {
    if let (Some(1), replica) = (volume.arbiter, volume.replica) {
        if replica != Some(3) {
            let message = "`arbiter: 1` requires `replica: 3`";
            findings.error(path.at("arbiter"), "arbiter-arity", message, "write `replica: 3` and `arbiter: 1`");
            return None;
        }
    } else if let Some(count) = volume.arbiter {
        let message = format!("`arbiter: {count}` is not possible; each replica set has one arbiter or none");
        findings.error(path.at("arbiter"), "arbiter-arity", message, "write `replica: 3` and `arbiter: 1`");
        return None;
    }
    if volume.redundancy.is_some() && volume.disperse.is_none() {
        let hint = "add `disperse` with the number of bricks in a set";
        findings.error(path.at("redundancy"), "redundancy-alone", "`redundancy` requires `disperse`", hint);
    }
    match (volume.replica, volume.disperse) {
        (Some(_), Some(_)) => {
            let message = "a volume is either replicated or dispersed, not both";
            findings.error(path.at("disperse"), "replica-and-disperse", message, "remove `replica` or `disperse`");
            None
        }
        (Some(count @ 0..=1), None) => {
            let message = format!("a replica set needs at least 2 bricks, not {count}");
            findings.error(path.at("replica"), "replica-of-one", message, "write 2 or 3, or remove `replica`");
            None
        }
        (Some(count), None) => Some(BrickSets::Replica(count)),
        (None, Some(count)) => check_disperse(count, volume, path, findings),
        (None, None) => None,
    }
}

fn check_disperse(count: u32, volume: &Volume, path: &SpecPath, findings: &mut Findings) -> Option<BrickSets> {
    let redundancy = volume.redundancy.unwrap_or(1);
    let hint = "redundancy must be less than half of the set: 1 of 3 bricks, or 2 of 6";
    if redundancy == 0 {
        let message = "with `redundancy: 0`, the loss of a single brick would lose files";
        findings.error(path.at("redundancy"), "redundancy-range", message, hint);
        return None;
    }
    if u64::from(redundancy) * 2 >= u64::from(count) {
        let at = if volume.redundancy.is_some() { "redundancy" } else { "disperse" };
        let message = format!("redundancy {redundancy} is too high for sets of {count} bricks");
        findings.error(path.at(at), "redundancy-range", message, hint);
        return None;
    }
    Some(BrickSets::Disperse(count))
}

/// Checks that each replica or disperse set is complete and on different nodes. Bricks form sets in list order.
fn check_sets(volume: &Volume, sets: BrickSets, path: &SpecPath, findings: &mut Findings) {
    let bricks = path.at("bricks");
    let size = sets.size();
    let remainder = volume.bricks.len() % size;
    if remainder != 0 {
        let missing = size - remainder;
        let message = format!("{} bricks do not form complete sets of {size}", volume.bricks.len());
        let hint = format!("add {missing} more, or remove {remainder}");
        findings.error(bricks.clone(), "unfilled-set", message, hint);
    }
    for (number, set) in volume.bricks.chunks(size).enumerate() {
        let mut by_node: BTreeMap<&NodeName, usize> = BTreeMap::new();
        for (within, brick) in set.iter().enumerate() {
            let index = number * size + within;
            if let Some(first) = by_node.insert(&brick.node, index) {
                let message =
                    format!("bricks {} and {} are in the same set, but both on {}", first + 1, index + 1, brick.node);
                let hint = "bricks form sets in the order of the list; put the bricks of each set on different nodes";
                findings.error(bricks.at(index), "set-on-one-node", message, hint);
            }
        }
    }
}

/// Warns about configurations that work, but cause problems later.
fn warn_about_risks(spec: &Spec, volume: &Volume, path: &SpecPath, findings: &mut Findings) {
    if volume.replica == Some(2) && volume.lockstep == Some(false) && !volume.may_diverge() {
        let message = "with two replicas and client quorum, writes fail after the loss of the first brick of a set, and no \
                       service can fail over";
        let hint = "add an arbiter to each set: a third brick that stores no data, with `replica: 3` and `arbiter: 1`";
        findings.warn(path.at("replica"), "replica-2", message, hint);
    }
    if volume.replica.is_none() && volume.disperse.is_none() && !volume.bricks.is_empty() {
        let message = "each file is on a single brick, and is lost with it";
        findings.warn(
            path.at("bricks"),
            "no-redundancy",
            message,
            "write `replica: 3` and `arbiter: 1`, or `disperse: 3`",
        );
    }
    if volume.allow_root_partition {
        let message = "a full brick on the root file system also fills up the node";
        let hint = "put each brick on its own file system: `{node: …, path: …, device: /dev/vdb}`";
        findings.warn(path.at("allowRootPartition"), "root-partition", message, hint);
    }
    let nodes = spec.nodes.len();
    if nodes > 0 && nodes.is_multiple_of(2) && has_server_quorum(volume) {
        let position = if volume.options.contains_key(SERVER_QUORUM) {
            path.at("options").at(SERVER_QUORUM)
        } else {
            path.at("profile")
        };
        let message = format!("if half of the {nodes} nodes fail, server quorum stops the bricks of the other half");
        findings.warn(position, "even-pool", message, "add another node; it does not need bricks");
    }
}

const SERVER_QUORUM: &str = "cluster.server-quorum-type";

fn has_server_quorum(volume: &Volume) -> bool {
    match volume.options.get(SERVER_QUORUM) {
        Some(kind) => kind == "server",
        None => volume.profile == Some(Profile::Virt),
    }
}
