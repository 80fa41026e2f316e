//! Simulates the clients of a volume without lockstep, and records which replicas miss acknowledged writes.
//!
//! A client writes one row per second through each node that runs the service. Tests use this record to check the heal
//! gate, which must keep services off stale replicas but sees only the bricks' lists of pending heals.

use std::collections::BTreeMap;

use super::fault_run::Nodes;
use super::fixture::{BRICK, Fixture, NODES, other};
use crate::simulation::node;
use crate::transport::simulated::World;

pub struct SimulatedClient {
    ping_timeout_s: u64,
    /// How many acknowledged writes of the simulated client each stale replica lacks.
    missing_rows: BTreeMap<&'static str, u64>,
    /// Since when the client on one node cannot reach the brick on another, in seconds.
    unreachable_since: BTreeMap<(&'static str, &'static str), u64>,
}

/// The nodes whose bricks answer a client on this node.
pub fn reachable_bricks(world: &World, client: &str) -> Vec<&'static str> {
    let answers = |name: &&&str| {
        let uuid = &world.nodes[&node(name)].glusterd.uuid;
        simulator::brick_answers(world, &node(client), uuid, BRICK)
    };
    NODES.iter().filter(answers).copied().collect()
}

/// Whether the other brick lists entries that are stale on this node. The list is on its disk, so it also counts while
/// its node is off.
pub fn is_blamed(world: &World, name: &str) -> bool {
    let disks = world.nodes[&node(other(name))].devices.values().flatten();
    let mut bricks = disks.filter_map(|disk| disk.directories.get(BRICK));
    bricks.any(|brick| brick.blames.contains_key(&format!("{name}:{BRICK}")))
}

impl SimulatedClient {
    pub fn new(fixture: &Fixture) -> Self {
        Self {
            ping_timeout_s: fixture.ping_timeout_s(),
            missing_rows: BTreeMap::new(),
            unreachable_since: BTreeMap::new(),
        }
    }

    pub fn is_stale(&self, name: &str) -> bool {
        self.missing_rows.contains_key(name)
    }

    /// Whether every replica lacks acknowledged writes of the simulated client.
    pub fn are_all_stale(&self) -> bool {
        self.missing_rows.len() == NODES.len()
    }

    /// Simulates one write from the node `client`, and returns whether it is acknowledged. It is not in a split-brain,
    /// or while the node waits for an unreachable brick.
    pub fn write(&mut self, world: &mut World, client: &'static str) -> bool {
        let reachable = reachable_bricks(world, client);
        // In a split-brain, GlusterFS rejects writes while both bricks are online.
        let is_split = NODES.iter().all(|name| reachable.contains(name) && is_blamed(world, name));
        let writes = !self.must_wait(world, client, &reachable) && !is_split && !reachable.is_empty();
        if writes {
            self.write_row(world, &reachable);
        }
        writes
    }

    /// Ends the clients on all nodes but the `active` ones.
    pub fn forget_all_but(&mut self, active: &Nodes) {
        self.unreachable_since.retain(|(client, _), _| active.contains(client));
    }

    /// Whether a write waits for an unreachable brick. That ends with the ping-timeout, or when the node of the brick
    /// is known to be fenced. There is no wait if only the process of the brick has ended, because then the kernel of
    /// its node closes the connection.
    fn must_wait(&mut self, world: &World, client: &'static str, reachable: &[&'static str]) -> bool {
        let now = world.clock_ms / 1000;
        let mut must_wait = false;
        for brick in NODES {
            if reachable.contains(&brick) || world.reaches(&node(client), &node(brick)) {
                self.unreachable_since.remove(&(client, brick));
                continue;
            }
            let since = *self.unreachable_since.entry((client, brick)).or_insert(now);
            must_wait |= now - since <= self.ping_timeout_s && !is_disconnected_by_gate(world, client, brick, since);
        }
        must_wait
    }

    fn write_row(&mut self, world: &mut World, reachable: &[&'static str]) {
        for brick in reachable {
            let Some(directory) = world.node_mut(&node(brick)).directory_mut(BRICK) else { continue };
            directory.files += 1;
            if !reachable.contains(&other(brick)) {
                *directory.blames.entry(format!("{}:{BRICK}", other(brick))).or_insert(1) += 1;
                *self.missing_rows.entry(other(brick)).or_default() += 1;
            }
        }
    }

    /// Forgets the missed writes of each simulated replica that has been healed.
    pub fn update_healed(&mut self, world: &World) {
        self.missing_rows.retain(|name, _| is_blamed(world, name));
    }
}

/// Whether the `healgate` resource agent has disconnected a client from a brick because the brick's node was fenced.
fn is_disconnected_by_gate(world: &World, client: &str, brick: &str, since: u64) -> bool {
    let client = &world.nodes[&node(client)];
    let has_agent = client.resources.values().any(|resource| resource.agent == "healgate");
    let fencings = client.pacemaker.cib.iter().flat_map(|cib| &cib.fencing);
    let mut successful = fencings.filter(|fencing| fencing.success == Some(true));
    has_agent && successful.any(|fencing| fencing.target.as_str() == brick && fencing.until_ms >= since * 1000)
}
