//! Checks every second what lockstep promises, without any tolerance for a stale replica.
//!
//! The checks never read the daemons' records. They count the acknowledged rows, and compare that with the files on each
//! brick. So they also work for a volume without lockstep, where they must fail.

use simulator::{Access, CibNodeState, client_access};

use super::fault_run::{Checks, Nodes, cib_of, has_joined, sees_other};
use super::fixture::{BRICK, CLUSTER_NETWORK, Fixture, MOUNT_POINT, NODES, STORAGE_NETWORK, VOLUME, other};
use super::simulated_clients::{SimulatedClient, is_blamed, reachable_bricks};
use crate::features::lockstep::program::{self as lockstep, DaemonReport, Holder};
use crate::simulation::node;
use crate::transport::simulated::{Simulated, World};

/// How long the service may acknowledge nothing while a node could run it, in seconds. That can include a start that the
/// daemon refuses, a stop, and a start on the other node.
const FAILOVER_S: u64 = 45;
/// For how many seconds a cluster must have no fault until any resync has ended. It may wait 38 s for its next pause.
const CALM_S: u64 = 50;

pub struct LockstepChecks {
    /// The client, if the volume does not run in lockstep. Otherwise the simulator has it.
    plain_client: Option<SimulatedClient>,
    /// The number of files on a replica that has every acknowledged row.
    acknowledged: u64,
    /// When the last row was acknowledged, in seconds.
    acknowledged_at: u64,
    /// Since when the cluster has had no fault, in seconds.
    calm_since: Option<u64>,
    nodes: [NodeHistory; 2],
}

#[derive(Clone, Copy)]
struct NodeHistory {
    /// When the node's Pacemaker started, if the node has had no reason to doubt its replica since the last calm.
    confirmed_in: Option<u64>,
    /// Since when the node could run the service, in seconds.
    able_since: Option<u64>,
}

impl Checks for LockstepChecks {
    fn write(&mut self, world: &mut World, active: &Nodes) -> Result<(), String> {
        self.check_replicas(world)?;
        for name in active {
            let is_acknowledged = match &mut self.plain_client {
                Some(client) => client.write(world, name),
                None => world.write_in_lockstep(&node(name), VOLUME, 1).is_ok(),
            };
            if is_acknowledged {
                (self.acknowledged, self.acknowledged_at) = (self.acknowledged + 1, world.clock_ms / 1000);
            }
        }
        if let Some(client) = &mut self.plain_client {
            client.forget_all_but(active);
        }
        Ok(())
    }

    fn check(&mut self, world: &World, _: &Nodes, _: &Nodes) -> Result<(), String> {
        self.check_replicas(world)?;
        if world.nodes.values().all(|node| node.mounts.contains_key(MOUNT_POINT)) {
            return Err("the service has mounted its volume on both nodes".to_owned());
        }
        self.check_takeover(world)
    }

    /// No user helps. The service must write on its preferred node, and both replicas must be current.
    fn has_recovered(&self, sim: &Simulated, active: &Nodes, _: u64) -> bool {
        let world = sim.world();
        let is_current = |name: &&str| {
            rows(&world, name) == self.acknowledged
                && !is_blamed(&world, name)
                && (self.plain_client.is_some() || reports_both(&world, name))
        };
        active.iter().eq([&NODES[0]])
            && self.acknowledged_at + 1 == world.clock_ms / 1000
            && NODES.iter().all(is_current)
    }
}

impl LockstepChecks {
    pub fn new(fixture: &Fixture) -> Self {
        let world = &fixture.world;
        let has_lockstep = world.nodes.values().any(|node| !node.lockstep.is_empty());
        Self {
            plain_client: (!has_lockstep).then(|| SimulatedClient::new(fixture)),
            acknowledged: rows(world, NODES[0]),
            acknowledged_at: world.clock_ms / 1000,
            calm_since: None,
            nodes: NODES.map(|name| NodeHistory { confirmed_in: pacemaker_start(world, name), able_since: None }),
        }
    }

    /// Each brick from which the service can read must have every acknowledged row. A client writes to a replica during
    /// its resync, but does not read from it while another of its bricks blames it.
    fn check_replicas(&self, world: &World) -> Result<(), String> {
        let rows_of = NODES.map(|name| rows(world, name));
        if rows_of.iter().max() != Some(&self.acknowledged) {
            return Err(format!("{} rows were acknowledged, but the replicas have {rows_of:?}", self.acknowledged));
        }
        for (stale, _) in NODES.iter().zip(rows_of).filter(|(_, rows)| *rows < self.acknowledged) {
            for client in NODES {
                let bricks = Self::bricks_of_client(world, client);
                let is_avoided = bricks.len() == 2 && is_blamed(world, stale) && !is_blamed(world, other(stale));
                if bricks.contains(stale) && !is_avoided {
                    return Err(format!("the service on {client} uses a stale replica, that of {stale}"));
                }
            }
        }
        Ok(())
    }

    /// The nodes whose bricks serve the requests of the service's client on `name` now.
    fn bricks_of_client(world: &World, name: &str) -> Vec<&'static str> {
        let at = node(name);
        match client_access(world, &at, VOLUME) {
            Some(Access::Reaches(bricks)) => {
                let has_brick = |name: &&str| bricks.iter().any(|it| it.uuid == world.nodes[&node(name)].glusterd.uuid);
                NODES.into_iter().filter(has_brick).collect()
            }
            None if world.nodes[&at].mounts.contains_key(MOUNT_POINT) => reachable_bricks(world, name),
            Some(Access::Fails | Access::Waits) | None => Vec::new(),
        }
    }

    /// A node can prove that its replica is current if no other replica is. It also can if both were current, and only
    /// the other node has had faults since. It must then keep the service going, unless it has to wait for fencing.
    fn check_takeover(&mut self, world: &World) -> Result<(), String> {
        let now = world.clock_ms / 1000;
        let (has_joined, has_brick) =
            (NODES.map(|name| has_joined(world, name)), NODES.map(|name| serves(world, name)));
        let has_rows = NODES.map(|name| rows(world, name) == self.acknowledged);
        let is_cut = |network| world.cut_on(&node(NODES[0]), &node(NODES[1]), Some(network)).is_some();
        let are_together = has_joined == [true; 2] && sees_other(world, NODES[0]) && !is_cut(CLUSTER_NETWORK);
        let is_calm = are_together
            && [has_brick, has_rows] == [[true; 2]; 2]
            && world.cuts.is_empty()
            && world.left_behind.is_empty();
        self.calm_since = is_calm.then(|| self.calm_since.unwrap_or(now));
        for (index, (name, history)) in NODES.into_iter().zip(&mut self.nodes).enumerate() {
            let started_ms = pacemaker_start(world, name);
            let is_confirmed =
                history.confirmed_in == started_ms || self.calm_since.is_some_and(|it| now > it + CALM_S);
            let may_yield = !has_brick[index] || (are_together && is_cut(STORAGE_NETWORK));
            history.confirmed_in = started_ms.filter(|_| is_confirmed && !may_yield);
            let has_proof = has_rows[index] && (history.confirmed_in.is_some() || !has_rows[1 - index]);
            let is_able =
                has_proof && has_brick[index] && has_joined[index] && (are_together || has_fenced_other(world, name));
            history.able_since = is_able.then(|| history.able_since.unwrap_or(now));
            if history.able_since.is_some_and(|since| now > since.max(self.acknowledged_at) + FAILOVER_S) {
                return Err(format!(
                    "the service does not work, although {name} can prove that its replica is current"
                ));
            }
        }
        Ok(())
    }
}

/// The number of files on the brick of a node. They are on its disk, so they also count while it is off.
fn rows(world: &World, name: &str) -> u64 {
    let disks = world.nodes[&node(name)].devices.values().flatten();
    disks.filter_map(|disk| disk.directories.get(BRICK)).map(|brick| brick.files).sum()
}

/// Whether a new client could connect to the node's brick.
fn serves(world: &World, name: &str) -> bool {
    let node = &world.nodes[&node(name)];
    node.serves() && node.directory(BRICK).is_some_and(|brick| brick.process.is_some())
}

fn pacemaker_start(world: &World, name: &str) -> Option<u64> {
    world.nodes[&node(name)].pacemaker.daemon.as_ref().map(|daemon| daemon.started_ms)
}

fn has_fenced_other(world: &World, name: &str) -> bool {
    let state = cib_of(world, name).and_then(|cib| cib.status.get(&node(other(name))));
    state.is_some_and(CibNodeState::is_down)
}

/// Whether the node's daemon reports both replicas as current.
fn reports_both(world: &World, name: &str) -> bool {
    let state = cib_of(world, name).and_then(|cib| cib.status.get(&node(name)));
    let report =
        state.and_then(|state| state.attributes.get(&lockstep::attribute(VOLUME))?.parse::<DaemonReport>().ok());
    report.is_some_and(|report| report.record.holder == Holder::Both)
}
