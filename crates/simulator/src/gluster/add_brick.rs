//! Simulates how glusterd checks and creates new bricks on all members, and `gluster volume add-brick`.

use std::collections::BTreeSet;

use super::create::{BrickArguments, SAME_SERVER, parse};
use super::transaction::{self, begin_failed};
use super::xml::{accepted_operation, refused_operation};
use crate::call_and_output::failed;
use crate::disk_state::{Directory, is_below};
use crate::node_state::{BrickRef, Volume};
use crate::world::{PeerConnection, World};
use crate::{NodeName, Output, advance_time};

const USAGE: &str =
    "\nUsage:\nvolume add-brick <VOLNAME> [<replica> <COUNT> [arbiter <COUNT>]] <NEW-BRICK> ... [force]\n\n";
/// The last words of each glusterd error message that `force` overrides.
const FORCE: &str = "use 'force' at the end of the command if you want to override this behavior.";
/// How long after a new brick was added to an existing set its full self-heal crawl starts.
const CRAWL_DELAY_MS: u64 = 500;

/// The simulated glusterd transaction in which new bricks are validated and created.
pub struct Staging<'a> {
    /// The node on which the command runs.
    pub at: &'a NodeName,
    /// The members of the trusted pool that take part in the transaction.
    pub members: &'a [NodeName],
    pub volume_id: &'a str,
    pub force: bool,
}

/// Whether a set would have two bricks on one node.
pub fn shares_a_node(world: &World, at: &NodeName, bricks: &[(&str, &str)], size: usize) -> bool {
    bricks.chunks(size).any(|set| {
        let mut seen = BTreeSet::new();
        set.iter().filter_map(|(host, _)| member(world, at, host)).any(|node| !seen.insert(node))
    })
}

/// The member of the pool to which a brick's host name refers on the node `at`.
///
/// glusterd compares the name with the known names of its peers, without resolving it. Only the node itself can also be
/// given by any other name that resolves to one of its addresses.
pub fn member(world: &World, at: &NodeName, host: &str) -> Option<NodeName> {
    let peer = world.nodes[at].glusterd.peers.iter().find(|peer| peer.names.iter().any(|name| name == host));
    match peer {
        Some(peer) => world.node_with(&peer.uuid).cloned(),
        None => world.node_called(at, host).filter(|node| *node == at).cloned(),
    }
}

/// Checks new bricks and creates their directories, first on the node of the command, then on the others.
///
/// An error does not undo the changes up to that point. Errors from other nodes start with `remote_error`, in which `%`
/// stands for the name of the node. Also returns the warnings that glusterd prints if `force` overrides errors.
pub fn stage(
    world: &mut World,
    staging: &Staging<'_>,
    bricks: &[(&str, &str)],
    remote_error: &str,
) -> Result<(Vec<BrickRef>, String), String> {
    let mut checked = Vec::new();
    let mut warning = String::new();
    for (host, path) in bricks {
        let node = reachable_member(world, staging.at, host)?;
        let uuid = world.nodes[&node].glusterd.uuid.clone();
        let brick = BrickRef { host: (*host).to_owned(), path: (*path).to_owned(), uuid };
        check_overlap(world, staging.at, &brick)?;
        if node == *staging.at {
            warning += &create_brick(world, &node, &brick, staging)?;
        }
        checked.push((node, brick));
    }
    let others = staging.members.iter().filter(|member| *member != staging.at);
    let mut errors = Vec::new();
    for other in others {
        if let Err(error) = stage_on(world, other, &checked, staging) {
            errors.push(remote_error.replace('%', &shown_name(world, staging.at, other)) + &error);
        }
    }
    if errors.is_empty() {
        Ok((checked.into_iter().map(|(_, brick)| brick).collect(), warning))
    } else {
        Err(errors.join("\n"))
    }
}

fn stage_on(
    world: &mut World,
    other: &NodeName,
    bricks: &[(NodeName, BrickRef)],
    staging: &Staging<'_>,
) -> Result<(), String> {
    for (node, brick) in bricks {
        reachable_member(world, other, &brick.host)?;
        if node == other {
            create_brick(world, node, brick, staging)?;
        }
    }
    Ok(())
}

/// The host name by which `gluster` on the node `at` shows a member.
pub fn shown_name(world: &World, at: &NodeName, other: &NodeName) -> String {
    let uuid = &world.nodes[other].glusterd.uuid;
    let peer = world.nodes[at].glusterd.peers.iter().find(|peer| peer.uuid == *uuid);
    peer.map_or_else(|| other.to_string(), |peer| peer.names[0].clone())
}

fn reachable_member(world: &World, at: &NodeName, host: &str) -> Result<NodeName, String> {
    let not_in_pool = || format!("Host {host} is not in 'Peer in Cluster' state");
    let node = member(world, at, host).ok_or_else(not_in_pool)?;
    let peer = world.members(at).into_iter().find(|(name, _, _)| *name == node);
    match peer {
        Some((_, peer, _)) if peer.rejected || peer.settles_ms > world.clock_ms => Err(not_in_pool()),
        Some((_, _, PeerConnection::Disconnected)) => Err(format!("Host {host} not connected")),
        _ => Ok(node),
    }
}

/// Returns an error if a brick that `at` knows of contains the new brick or is inside it.
pub fn check_overlap(world: &World, at: &NodeName, new: &BrickRef) -> Result<(), String> {
    let known = world.nodes[at].glusterd.volumes.iter().flat_map(|volume| &volume.bricks);
    let overlaps =
        |old: &BrickRef| old.uuid == new.uuid && (is_below(&old.path, &new.path) || is_below(&new.path, &old.path));
    if known.into_iter().any(overlaps) {
        return Err(format!(
            "Brick: {}:{} not available. Brick may be containing or be contained by an existing brick.",
            new.host, new.path
        ));
    }
    Ok(())
}

/// Creates a brick's directory and sets its volume ID. Returns a warning if `force` overrides an error.
///
/// If glusterd refuses the brick, it removes a directory that it has created, so the simulation does not create it.
fn create_brick(world: &mut World, at: &NodeName, brick: &BrickRef, staging: &Staging<'_>) -> Result<String, String> {
    let node = world.node_mut(at);
    let name = format!("{}:{}", brick.host, brick.path);
    let parent = brick.path.rsplit_once('/').map_or("/", |(parent, _)| if parent.is_empty() { "/" } else { parent });
    if !node.is_directory(parent) {
        return Err(format!("Failed to create brick directory for brick {name}. Reason : No such file or directory "));
    }
    if !staging.force && node.mounts.contains_key(&brick.path) {
        return Err(format!(
            "The brick {name} is a mount point. Please create a sub-directory under the mount point and use that as \
             the brick directory. Or {FORCE}"
        ));
    }
    if !staging.force && node.is_on_root(&brick.path) {
        return Err(format!(
            "The brick {name} is being created in the root partition. It is recommended that you don't use the \
             system's root partition for storage backend. Or {FORCE}"
        ));
    }
    let has_volume_id = |path: &str| node.directory(path).is_some_and(|directory| directory.volume_id.is_some());
    let mut warning = String::new();
    if has_volume_id(&brick.path) {
        warning = format!("{} is already part of a volume", brick.path);
    } else if has_volume_id(parent) {
        warning = format!("parent directory {parent} is already part of a volume");
    }
    if !warning.is_empty() && !staging.force {
        return Err(warning);
    }
    let Some(filesystem) = node.filesystem_mut(&brick.path) else {
        return Err(format!(
            "Failed to create brick directory for brick {name}. Reason : Transport endpoint is not connected "
        ));
    };
    let directory: &mut Directory = filesystem.directories.entry(brick.path.clone()).or_default();
    directory.volume_id = Some(staging.volume_id.to_owned());
    Ok(warning)
}

/// Simulates `volume add-brick VOLUME [replica N [arbiter M]] BRICK... [force]`.
pub fn add_brick(world: &mut World, at: &NodeName, words: &[&str]) -> Output {
    let Some((name, rest)) = words.split_first() else { return failed(1, USAGE) };
    let arguments = match parse(rest) {
        Ok(arguments) => arguments,
        Err(error) => return failed(1, error + USAGE),
    };
    let refused = |errno, error: &str| refused_operation(errno, error, "volAddBrick", error);
    let Some(volume) = world.nodes[at].volume(name).cloned() else {
        return refused(0, &format!("Unable to get volinfo for volume name {name}"));
    };
    if let Err(error) = check_brick_count(&volume, &arguments) {
        return refused(0, &error);
    }
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, Some(name), Some(("volAddBrick", ""))),
    };
    if arguments.bricks.iter().any(|(host, _)| member(world, at, host).is_none()) {
        return refused(30800, "Pre-validation failed on localhost. Please check log file for details");
    }
    if !arguments.force && set_would_share_a_node(world, at, &volume, &arguments) {
        return refused(30800, SAME_SERVER);
    }
    let staging = Staging { at, members: &members, volume_id: &volume.id, force: arguments.force };
    match stage(world, &staging, &arguments.bricks, "Pre Validation failed on %. ") {
        Err(error) => refused(30800, &error),
        Ok((bricks, _)) => {
            extend_volume(world, &members, &volume, &arguments, &bricks);
            accepted_operation("volAddBrick", "Add Brick successful")
        }
    }
}

/// Checks that the new bricks form complete sets, or increase the replica count of every set.
fn check_brick_count(volume: &Volume, arguments: &BrickArguments<'_>) -> Result<(), String> {
    let sets = volume.bricks.len() / volume.set_size();
    let count = arguments.bricks.len();
    match arguments.replica {
        Some(replica) if replica != volume.replica => {
            let extends_every_set = replica > volume.replica && count == sets * (replica - volume.replica);
            if extends_every_set && volume.disperse == 0 { Ok(()) } else { Err("Operation failed".to_owned()) }
        }
        Some(_) if !count.is_multiple_of(volume.set_size()) => Err("Operation failed".to_owned()),
        _ if !count.is_multiple_of(volume.set_size()) => {
            Err(format!("Incorrect number of bricks supplied {count} with count {}", volume.set_size()))
        }
        _ => Ok(()),
    }
}

/// The brick order after `add-brick`. New bricks go last, or at the end of each replica set if the replica count rises.
fn combine_bricks<T: Clone>(old: &[T], new: &[T], volume: &Volume, replica: Option<usize>) -> Vec<T> {
    let added_to_each_set = replica.map_or(0, |replica| replica - volume.replica);
    if added_to_each_set == 0 {
        return [old, new].concat();
    }
    let sets = old.chunks(volume.set_size()).zip(new.chunks(added_to_each_set));
    sets.flat_map(|(set, added)| [set, added].concat()).collect()
}

fn set_would_share_a_node(world: &World, at: &NodeName, volume: &Volume, arguments: &BrickArguments<'_>) -> bool {
    let size = volume.disperse.max(arguments.replica.unwrap_or(volume.replica));
    let node_of = |uuid: &str| world.node_with(uuid).cloned();
    let old: Vec<_> = volume.bricks.iter().map(|brick| node_of(&brick.uuid)).collect();
    let new: Vec<_> = arguments.bricks.iter().map(|(host, _)| member(world, at, host)).collect();
    let has_shared_node = |bricks: &[Option<NodeName>]| {
        bricks.chunks(size).any(|set| set.iter().flatten().collect::<BTreeSet<_>>().len() < set.len())
    };
    // When the replica count increases, glusterd also refuses two new bricks on one node, although their sets differ.
    let new_share_a_node = arguments.replica.is_some_and(|replica| replica > volume.replica)
        && new.iter().collect::<BTreeSet<_>>().len() < new.len();
    size > 1 && (new_share_a_node || has_shared_node(&combine_bricks(&old, &new, volume, arguments.replica)))
}

fn extend_volume(
    world: &mut World,
    members: &[NodeName],
    volume: &Volume,
    arguments: &BrickArguments<'_>,
    new: &[BrickRef],
) {
    let bricks = combine_bricks(&volume.bricks, new, volume, arguments.replica);
    let replica = arguments.replica.unwrap_or(volume.replica);
    let arbiter = if arguments.arbiter > 0 { arguments.arbiter } else { volume.arbiter };
    transaction::commit(world, members, &volume.name, |copy| {
        copy.bricks.clone_from(&bricks);
        (copy.replica, copy.arbiter) = (replica, arbiter);
        copy.rebalance = None;
    });
    if replica > volume.replica {
        mark_stale(world, &Volume { replica, bricks, ..volume.clone() }, new);
    }
    for member in members {
        advance_time::start_bricks(world, member);
    }
}

/// Marks new bricks of existing sets as stale and schedules their full self-heal crawl.
///
/// Until the crawl, a replica set lists only the root directory of a new brick as pending. A dispersed set lists
/// nothing, although the brick is empty.
pub fn mark_stale(world: &mut World, volume: &Volume, new: &[BrickRef]) {
    let crawl_ms = Some(world.clock_ms + CRAWL_DELAY_MS);
    for set in volume.bricks.chunks(volume.set_size()) {
        for new_brick in set.iter().filter(|brick| new.contains(brick)) {
            let Some(key) = world.brick_key(&new_brick.uuid, &new_brick.path) else { continue };
            advance_time::on_brick(world, new_brick, |directory| directory.crawl_ms = crawl_ms);
            for old in set.iter().filter(|brick| !new.contains(brick) && volume.disperse == 0) {
                advance_time::on_brick(world, old, |directory| {
                    directory.blames.insert(key.clone(), 1);
                });
            }
        }
    }
}
