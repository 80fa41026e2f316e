//! Simulates how glusterd checks and creates new bricks on all members.

use std::collections::BTreeSet;

use crate::gluster::bricks;
use crate::gluster::state::{BrickRef, Volume};
use crate::host::disk::{Directory, is_below};
use crate::world::state::PeerConnection;
use crate::{NodeName, World};

/// The last words of each glusterd error message that `force` overrides.
const FORCE: &str = "use 'force' at the end of the command if you want to override this behavior.";
/// How long after a new brick was added to an existing set its full self-heal crawl starts.
const CRAWL_DELAY_MS: u64 = 500;

/// The error if two bricks of a set are on the same node.
pub const SAME_SERVER: &str = "Multiple bricks of a replicate volume are present on the same server. This setup is not \
    optimal. Bricks should be on different nodes to have best fault tolerant configuration. Use 'force' at the end of \
    the command if you want to override this behavior. ";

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
    let ip = host.parse::<std::net::Ipv6Addr>().ok();
    let is_host = |name: &String| name == host || (ip.is_some() && name.parse().ok() == ip);
    let peer = world.nodes[at].glusterd.peers.iter().find(|peer| peer.names.iter().any(is_host));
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

/// Marks new bricks of existing sets as stale and schedules their full self-heal crawl.
///
/// Until the crawl, a replica set lists only the root directory of a new brick as pending. A dispersed set lists
/// nothing, although the brick is empty.
pub fn mark_stale(world: &mut World, volume: &Volume, new: &[BrickRef]) {
    let crawl_ms = Some(world.clock_ms + CRAWL_DELAY_MS);
    for set in volume.bricks.chunks(volume.set_size()) {
        for new_brick in set.iter().filter(|brick| new.contains(brick)) {
            let Some(key) = world.brick_key(&new_brick.uuid, &new_brick.path) else { continue };
            bricks::on_brick(world, new_brick, |directory| directory.crawl_ms = crawl_ms);
            for old in set.iter().filter(|brick| !new.contains(brick) && volume.disperse == 0) {
                bricks::on_brick(world, old, |directory| {
                    directory.blames.insert(key.clone(), 1);
                });
            }
        }
    }
}
