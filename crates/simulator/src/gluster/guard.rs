//! Simulates the script `guard`, which keeps glusterd from serving bricks that are in split-brain.
//!
//! On real nodes, the unit `glusterd.service` runs it as an `ExecCondition`.

use super::client;
use crate::host::disk::Directory;
use crate::systemd::state::Active;
use crate::{NodeName, World};

pub const UNIT: &str = "glusterd.service";
/// The glusterd drop-in that runs the split-brain guard.
pub const UNIT_FILE: &str = "/etc/systemd/system/glusterd.service.d/bricklayer.conf";
const SCRIPT_FILE: &str = "/usr/local/lib/bricklayer/guard";
/// This file overrides the split-brain guard: a user has confirmed that the other replicas are lost.
pub(super) const ALONE: &str = "/run/bricklayer/alone";
/// This file lists the bricks of other nodes for which the split-brain guard does not wait.
pub(super) const STOPPED_BRICKS: &str = "/run/bricklayer/stopped-bricks";
/// How long the split-brain guard delays glusterd after a brick was down.
const NOTICE_DELAY_MS: u64 = 15_000;
/// This file records that the split-brain guard has already delayed glusterd's restart. Real nodes do not have it.
const WAITED: &str = "/run/bricklayer/guard-waited";
/// How long until the split-brain guard retries a replica that it could not reach.
const RETRY_MS: u64 = 5000;

/// The split-brain guard's decision on whether a brick may start. The strictest one applies to the whole node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Decision {
    Serve,
    Retry,
    SplitBrain,
}

/// A brick of this node and one of its other replicas: volume, path, host of the other replica, and its path.
type ReplicaPair = [String; 4];

/// Whether glusterd may start. If a replica could not be reached, schedules another attempt.
pub(crate) fn may_serve_bricks(world: &mut World, at: &NodeName) -> bool {
    let files = &world.nodes[at].files;
    if files.contains_key(UNIT_FILE) && !files.contains_key(SCRIPT_FILE) {
        return false;
    }
    let decisions = replica_pairs(world, at).into_iter().map(|pair| decide(world, at, &pair));
    let decision = decisions.max().unwrap_or(Decision::Serve);
    let again_ms = (decision == Decision::Retry).then_some(world.clock_ms + RETRY_MS);
    world.node_mut(at).guard_retry_ms = again_ms;
    decision == Decision::Serve
}

/// Delays glusterd's restart if a brick is down, so that the agent that keeps services off stale replicas (the heal
/// gate) notices the outage. Returns whether the restart was delayed.
pub(crate) fn guard_delays_restart(world: &mut World, at: &NodeName) -> bool {
    let node = &world.nodes[at];
    let has_heal_gate = |volume: &str| node.resources.contains_key(&format!("healgate-{volume}"));
    let is_down = |path: &str| node.directory(path).is_some_and(|brick| brick.process.is_none());
    let must_wait = replica_pairs(world, at).iter().any(|[volume, path, ..]| has_heal_gate(volume) && is_down(path));
    let at_ms = world.clock_ms + NOTICE_DELAY_MS;
    let node = world.node_mut(at);
    let has_waited = node.files.remove(WAITED).is_some();
    if !must_wait || has_waited {
        return false;
    }
    node.put(WAITED, "", "0644");
    if let Some(unit) = node.units.get_mut(UNIT) {
        unit.active = Active::Restarting { at_ms };
    }
    true
}

/// Reads the split-brain guard's arguments from glusterd's drop-in: `[VOLUME BRICK HOST BRICK]...`.
fn replica_pairs(world: &World, at: &NodeName) -> Vec<ReplicaPair> {
    let text = world.nodes[at].files.get(UNIT_FILE).map_or("", |file| file.text.as_str());
    let line = text.lines().find_map(|line| line.strip_prefix("ExecCondition=")).unwrap_or_default();
    let words: Vec<String> = line.split_whitespace().skip(2).map(str::to_owned).collect();
    words.chunks(4).filter_map(|pair| pair.to_vec().try_into().ok()).collect()
}

fn decide(world: &World, at: &NodeName, [volume, path, other_host, other_path]: &ReplicaPair) -> Decision {
    let node = &world.nodes[at];
    let is_mounted = node.mounts.values().any(|mount| mount.source.ends_with(&format!(":/{volume}")));
    // A replica that has nothing to heal on others cannot be part of a split-brain.
    let must_compare = |brick: &Directory| brick.pending() > 0 && brick.process.is_none();
    if is_mounted || !node.directory(path).is_some_and(must_compare) {
        return Decision::Serve;
    }
    let other_node = world.node_called(at, other_host).map(|name| &world.nodes[name]);
    let reachable = other_node.filter(|other| client::brick_answers(world, at, &other.glusterd.uuid, other_path));
    let name = format!("{other_host}:{other_path}");
    let is_stopped = node.files.get(STOPPED_BRICKS).is_some_and(|file| file.text.lines().any(|line| line == name));
    match reachable.and_then(|other| other.directory(other_path)) {
        Some(other) if other.pending() > 0 => Decision::SplitBrain,
        None if !node.files.contains_key(ALONE) && !is_stopped => Decision::Retry,
        _ => Decision::Serve,
    }
}
