//! Runs a cluster with random faults, and checks every second that the heal gate prevents data loss without outages.

use std::collections::{BTreeMap, BTreeSet};

use super::fault_injector;
use super::fixture::{Fixture, GATE, MOUNT_POINT, NODES, VOLUME, other};
use super::simulated_clients::{SimulatedClient, is_blamed, reachable_bricks};
use super::takeover_deadline::Takeover;
use crate::simulation::node;
use crate::simulation::seeds::Rng;
use crate::transport::simulated::{CibCopy, Simulated, World};

/// How often faults are injected in a run.
const FAULT_ROUNDS: usize = 14;
/// The largest number of faults that are injected at the same moment.
const SIMULTANEOUS_FAULTS: usize = 3;
/// How long a complete recovery may take after the last fault: the boot, the heal and the failback. In seconds.
const RECOVERY_S: u64 = 240;
/// How many seconds the test gives the heal gate to stop a service that runs on a stale replica.
const STOP_S: u64 = 30;
/// How long the start of the service takes, in seconds. If the last up-to-date replica becomes unreachable during the
/// start, that counts as a fault of a running service.
const START_S: u64 = 10;
/// Like [`START_S`], for a database that Pacemaker restarts while its volume stays mounted. The heal gate treats that as
/// a running service, and closes only at the second monitor that finds no up-to-date replica.
const RESTART_S: u64 = START_S + 2 * MONITOR_INTERVAL_MS / 1000;
/// The heal gate's agents need up to this time, in seconds, to detect that the replica of a node is up to date. During
/// this time, both nodes must be in the cluster.
const CONFIRMATION_S: u64 = 30;
/// The monitor interval of the agents, in milliseconds. On an overloaded node, only the monitor detects that a node is
/// lost, and assumes that this happened up to one interval before.
const MONITOR_INTERVAL_MS: u64 = 5000;

/// How the fence device behaves. This determines what the heal gate guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FencingMode {
    /// A node is off when the fence device reports success.
    Reliable,
    /// The fence device may report success although the node still runs.
    FalseSuccess,
}

/// One simulation test of the heal gate under random faults: the cluster, and the history that its checks need.
pub struct FaultRun<'a> {
    pub sim: Simulated,
    pub fixture: &'a Fixture,
    pub fencing: FencingMode,
    /// If set, no files heal until this time of the simulated clock.
    pub heals_stalled_until_ms: Option<u64>,
    /// The faults and failovers so far, for messages.
    pub history: Vec<String>,
    ping_timeout_s: u64,
    client: SimulatedClient,
    /// The nodes that run the service.
    active: BTreeSet<&'static str>,
    /// The nodes that have run the service, and have not unmounted its volume since.
    still_mounted: BTreeSet<&'static str>,
    /// Since when each node could detect that its replica is stale, in seconds: the other node is in its cluster and
    /// has pending heals for it.
    blamed_since: BTreeMap<&'static str, u64>,
    /// When each node could last reach an up-to-date replica, in seconds.
    last_up_to_date: BTreeMap<&'static str, u64>,
    replicas: UpToDateReplicas,
    takeover: Takeover,
    /// Whether there was a moment without an up-to-date replica. If the last one goes offline before the other has
    /// healed, clients write to the stale one until the gate stops the service.
    were_all_stale: bool,
    /// Since when the heal gate must stop the service because all replicas were stale, in seconds. It can only do so
    /// while its node is in contact with the other.
    must_stop_since: Option<u64>,
}

#[derive(Default)]
struct UpToDateReplicas {
    /// Since when the replica of each node has been online and up to date with both nodes in the cluster, in seconds.
    since: BTreeMap<&'static str, u64>,
    /// The nodes whose replica has been up to date for at least [`CONFIRMATION_S`].
    confirmed: BTreeSet<&'static str>,
}

impl UpToDateReplicas {
    fn update(&mut self, world: &World, name: &'static str, is_up_to_date: bool) {
        let now = world.clock_ms / 1000;
        // A node runs its agent only after it has joined Pacemaker. Being a member of Corosync is not enough.
        let has_reports = sees_other(world, name) && has_joined(world, other(name));
        if !is_up_to_date || (!has_reports && !self.confirmed.contains(name)) {
            self.since.remove(name);
            self.confirmed.remove(name);
        } else if now > *self.since.entry(name).or_insert(now) + CONFIRMATION_S {
            self.confirmed.insert(name);
        }
    }
}

impl<'a> FaultRun<'a> {
    pub fn new(fixture: &'a Fixture, world: World, fencing: FencingMode) -> Self {
        let detection_error_ms = if world.overloaded { MONITOR_INTERVAL_MS } else { 0 };
        Self {
            sim: Simulated::new(world),
            fixture,
            fencing,
            heals_stalled_until_ms: None,
            history: Vec::new(),
            ping_timeout_s: fixture.ping_timeout_s(),
            client: SimulatedClient::default(),
            active: BTreeSet::new(),
            still_mounted: BTreeSet::new(),
            blamed_since: BTreeMap::new(),
            last_up_to_date: BTreeMap::new(),
            replicas: UpToDateReplicas::default(),
            takeover: Takeover::new(fixture.fencing_deadline_ms().saturating_sub(detection_error_ms)),
            were_all_stale: false,
            must_stop_since: None,
        }
    }

    /// Injects random faults, then repairs all of them and expects the service to recover.
    pub fn execute(&mut self, seed: u64) -> Result<(), String> {
        let mut rng = Rng::new(seed);
        for _ in 0..FAULT_ROUNDS {
            for _ in 0..=rng.below(SIMULTANEOUS_FAULTS) {
                fault_injector::inject(self, &mut rng)?;
            }
            for _ in 0..=rng.below(40) {
                self.advance_second()?;
                if self.needs_decision() {
                    return Ok(());
                }
            }
        }
        fault_injector::repair(self);
        self.check_recovery()
    }

    /// Lets a second pass in which clients write, and checks the cluster.
    pub fn advance_second(&mut self) -> Result<(), String> {
        let mut world = self.sim.world();
        let writing = active_nodes(&world);
        self.client.write(&mut world, &writing, self.ping_timeout_s);
        if self.heals_stalled_until_ms.is_some_and(|until| until <= world.clock_ms) {
            world.left_behind.remove(VOLUME);
            self.heals_stalled_until_ms = None;
        }
        world.advance(1000);
        self.client.update_healed(&world);
        self.blamed_since = blamed_since(&world, &self.blamed_since);
        let now = world.clock_ms / 1000;
        self.were_all_stale |= self.client.are_all_stale();
        let active = active_nodes(&world);
        let is_in_contact = |name: &&str| has_joined(&world, name) && sees_other(&world, name);
        self.must_stop_since =
            (self.were_all_stale && active.iter().any(is_in_contact)).then(|| self.must_stop_since.unwrap_or(now));
        for name in NODES {
            if reachable_bricks(&world, name).iter().any(|brick| !self.is_stale(&world, brick)) {
                self.last_up_to_date.insert(name, now);
            }
            let is_up_to_date = reachable_bricks(&world, name).contains(&name) && !self.is_stale(&world, name);
            self.replicas.update(&world, name, is_up_to_date);
        }
        self.takeover.update(&world, &active, &self.replicas.confirmed);
        self.check(&world, &active)?;
        self.still_mounted.extend(&active);
        self.still_mounted.retain(|name| world.nodes[&node(name)].mounts.contains_key(MOUNT_POINT));
        drop(world);
        self.record_active(active);
        Ok(())
    }

    /// Checks what the heal gate guarantees. `active` are the nodes that run the service now, `self.active` those that
    /// ran it a second ago.
    fn check(&self, world: &World, active: &BTreeSet<&'static str>) -> Result<(), String> {
        let now = world.clock_ms / 1000;
        if self.fencing == FencingMode::Reliable {
            if active.len() > 1 {
                return Err("the service runs on both nodes".to_owned());
            }
            if self.must_stop_since.is_some_and(|since| now > since + STOP_S) {
                return Err("the service continues on a stale replica".to_owned());
            }
            if let Some(name) = self.takeover.overdue_node(now) {
                return Err(format!("no node runs the service, although the replica on {name} is up to date"));
            }
        }
        if let Some(name) = self.active.difference(active).find(|name| self.is_stopped_by_gate(world, name)) {
            return Err(format!("the heal gate stops the service on {name}, although the replica is up to date"));
        }
        for name in active.difference(&self.active) {
            let reachable = reachable_bricks(world, name);
            let limit = if self.still_mounted.contains(name) { RESTART_S } else { START_S };
            let was_starting = self.last_up_to_date.get(name).is_some_and(|then| now <= then + limit);
            if !reachable.is_empty() && !was_starting && reachable.iter().all(|brick| self.is_stale(world, brick)) {
                return Err(format!("the service starts on {name} from a stale replica: {reachable:?}"));
            }
        }
        Ok(())
    }

    fn is_stopped_by_gate(&self, world: &World, name: &str) -> bool {
        self.fencing == FencingMode::Reliable
            && self.replicas.confirmed.contains(name)
            && has_joined(world, name)
            && !is_gate_open(world, name)
    }

    /// Whether the service is stopped and a user must choose a replica, because each misses rows that the other has.
    fn needs_decision(&self) -> bool {
        self.were_all_stale && self.active.is_empty()
    }

    /// Whether a replica misses rows, so that the service must not start from it. If fencing can falsely succeed, a
    /// replica counts as stale only once the agents have had time to detect its pending heals.
    fn is_stale(&self, world: &World, brick: &str) -> bool {
        match self.fencing {
            FencingMode::Reliable => self.client.is_stale(brick),
            FencingMode::FalseSuccess => {
                self.blamed_since.get(brick).is_some_and(|since| world.clock_ms / 1000 > since + STOP_S)
            }
        }
    }

    fn record_active(&mut self, active: BTreeSet<&'static str>) {
        if active != self.active {
            self.history.push(format!("    the service runs on {active:?}"));
            self.active = active;
        }
    }

    /// Checks that the service runs on its preferred node again without a decision by a user, unless each replica
    /// misses rows that the other has.
    fn check_recovery(&mut self) -> Result<(), String> {
        self.history.push("all faults are repaired".to_owned());
        for second in 1..=RECOVERY_S {
            self.advance_second()?;
            // If a start has failed because the data was unreachable, Pacemaker tries again only after a cleanup by a
            // user.
            if second % 60 == 0 {
                let _ = self.sim.by_hand(&node(NODES[0]), "crm_resource", &["--cleanup", "--resource", "db"]);
            }
            let blamed = NODES.map(|name| is_blamed(&self.sim.world(), name));
            if self.needs_decision() {
                return Ok(());
            }
            let is_home = self.active.iter().eq([&NODES[0]]);
            if (blamed == [true; 2] && self.active.len() < 2) || (blamed == [false; 2] && is_home) {
                return Ok(());
            }
        }
        Err(format!("at the end, the service runs on {:?} instead of node01", self.active))
    }

    /// A failure message with the history of the run.
    pub fn failure(&self, message: &str) -> String {
        format!("{message}\n{}", self.history.join("\n"))
    }
}

/// The nodes that run the service: the volume is mounted and the database runs.
fn active_nodes(world: &World) -> BTreeSet<&'static str> {
    let is_active = |name: &&&str| {
        let node = &world.nodes[&node(name)];
        node.mounts.contains_key(MOUNT_POINT) && node.resources.contains_key("db-postgresql")
    };
    NODES.iter().filter(is_active).copied().collect()
}

/// Since when each node could detect that its replica is stale: the other node is in its cluster and has pending heals
/// for it. `before` is the result from one second earlier.
fn blamed_since(world: &World, before: &BTreeMap<&'static str, u64>) -> BTreeMap<&'static str, u64> {
    let now = world.clock_ms / 1000;
    let knows_blame = |name: &&&str| sees_other(world, name) && is_blamed(world, name);
    NODES.iter().filter(knows_blame).map(|name| (*name, before.get(name).copied().unwrap_or(now))).collect()
}

/// Whether Pacemaker on this node has the other node in its cluster.
pub(super) fn sees_other(world: &World, name: &str) -> bool {
    simulator::pacemaker_peers(world, &node(name)).contains(&node(other(name)))
}

/// The CIB of the cluster that a node belongs to.
pub(super) fn cib_of<'a>(world: &'a World, name: &str) -> Option<&'a CibCopy> {
    simulator::dc_of(world, &node(name)).and_then(|dc| world.nodes[&dc].pacemaker.cib.as_ref())
}

fn is_gate_open(world: &World, name: &str) -> bool {
    let state = cib_of(world, name).and_then(|cib| cib.status.get(&node(name)));
    state.and_then(|state| state.attributes.get(GATE)).is_some_and(|value| value == "1")
}

/// Whether a node has quorum and has joined the Pacemaker cluster.
pub(super) fn has_joined(world: &World, name: &str) -> bool {
    let daemon = &world.nodes[&node(name)].pacemaker.daemon;
    simulator::has_votes(world, &node(name)) && daemon.as_ref().is_some_and(|daemon| daemon.joined_ms.is_some())
}
