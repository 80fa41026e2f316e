//! Checks every second what the heal gate's agent promises. The parent module lists those promises.

use std::collections::{BTreeMap, BTreeSet};

use super::fault_run::{Checks, FencingMode, Nodes, cib_of, has_joined, sees_other};
use super::fixture::{Fixture, GATE, MOUNT_POINT, NODES, other};
use super::simulated_clients::{SimulatedClient, is_blamed, reachable_bricks};
use super::takeover_deadline::Takeover;
use crate::simulation::node;
use crate::transport::simulated::{Simulated, World};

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

/// The history that the checks need.
pub struct GateChecks {
    fencing: FencingMode,
    client: SimulatedClient,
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
    /// Whether a replica has become stale while the agent on the service's node could not observe that. The agent later
    /// finds a split-brain, in which it lets the service continue.
    is_unobserved: bool,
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

impl Checks for GateChecks {
    fn write(&mut self, world: &mut World, active: &Nodes) -> Result<(), String> {
        for name in active {
            self.client.write(world, name);
        }
        self.client.forget_all_but(active);
        Ok(())
    }

    fn check(&mut self, world: &World, before: &Nodes, active: &Nodes) -> Result<(), String> {
        self.client.update_healed(world);
        self.blamed_since = blamed_since(world, &self.blamed_since);
        let now = world.clock_ms / 1000;
        let is_in_contact = |name: &&str| has_joined(world, name) && sees_other(world, name);
        let has_agent = |name: &&str| has_joined(world, name) && world.nodes[&node(name)].resources.contains_key(GATE);
        let is_any_stale = NODES.iter().any(|name| self.client.is_stale(name));
        self.is_unobserved =
            is_any_stale && (self.is_unobserved || (!self.were_all_stale && !active.iter().all(has_agent)));
        self.were_all_stale |= self.client.are_all_stale();
        let must_stop = self.were_all_stale && !self.is_unobserved && active.iter().any(is_in_contact);
        self.must_stop_since = must_stop.then(|| self.must_stop_since.unwrap_or(now));
        for name in NODES {
            if reachable_bricks(world, name).iter().any(|brick| !self.is_stale(world, brick)) {
                self.last_up_to_date.insert(name, now);
            }
            let is_up_to_date = reachable_bricks(world, name).contains(&name) && !self.is_stale(world, name);
            self.replicas.update(world, name, is_up_to_date);
        }
        self.takeover.update(world, active, &self.replicas.confirmed);
        self.find_violation(world, before, active)?;
        self.still_mounted.extend(active);
        self.still_mounted.retain(|name| world.nodes[&node(name)].mounts.contains_key(MOUNT_POINT));
        Ok(())
    }

    /// The service must run on its preferred node again, unless each replica misses rows that the other has.
    fn has_recovered(&self, sim: &Simulated, active: &Nodes, second: u64) -> bool {
        // If a start has failed because the data was unreachable, Pacemaker tries again only after a cleanup by a user.
        if second.is_multiple_of(60) {
            let _ = sim.by_hand(&node(NODES[0]), "crm_resource", &["--cleanup", "--resource", "db"]);
        }
        let blamed = NODES.map(|name| is_blamed(&sim.world(), name));
        (blamed == [true; 2] && active.len() < 2) || (blamed == [false; 2] && active.iter().eq([&NODES[0]]))
    }

    /// The service is stopped, and each replica misses rows that the other has.
    fn needs_decision(&self, active: &Nodes) -> bool {
        self.were_all_stale && active.is_empty()
    }
}

impl GateChecks {
    pub fn new(fixture: &Fixture, world: &World, fencing: FencingMode) -> Self {
        let detection_error_ms = if world.overloaded { MONITOR_INTERVAL_MS } else { 0 };
        Self {
            fencing,
            client: SimulatedClient::new(fixture),
            still_mounted: BTreeSet::new(),
            blamed_since: BTreeMap::new(),
            last_up_to_date: BTreeMap::new(),
            replicas: UpToDateReplicas::default(),
            takeover: Takeover::new(fixture.fencing_deadline_ms().saturating_sub(detection_error_ms)),
            were_all_stale: false,
            is_unobserved: false,
            must_stop_since: None,
        }
    }

    fn find_violation(&self, world: &World, before: &Nodes, active: &Nodes) -> Result<(), String> {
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
        if let Some(name) = before.difference(active).find(|name| self.is_stopped_by_gate(world, name)) {
            return Err(format!("the heal gate stops the service on {name}, although the replica is up to date"));
        }
        for name in active.difference(before) {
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
}

/// Since when each node could detect that its replica is stale: the other node is in its cluster and has pending heals
/// for it. `before` is the result from one second earlier.
fn blamed_since(world: &World, before: &BTreeMap<&'static str, u64>) -> BTreeMap<&'static str, u64> {
    let now = world.clock_ms / 1000;
    let knows_blame = |name: &&&str| sees_other(world, name) && is_blamed(world, name);
    NODES.iter().filter(knows_blame).map(|name| (*name, before.get(name).copied().unwrap_or(now))).collect()
}

fn is_gate_open(world: &World, name: &str) -> bool {
    let state = cib_of(world, name).and_then(|cib| cib.status.get(&node(name)));
    state.and_then(|state| state.attributes.get(GATE)).is_some_and(|value| value == "1")
}
