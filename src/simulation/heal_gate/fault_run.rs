//! Runs a cluster with random faults, and checks it every second.

use std::collections::BTreeSet;

use super::fault_injector;
use super::fixture::{Fixture, MOUNT_POINT, NODES, VOLUME, other};
use crate::simulation::node;
use crate::simulation::seeds::Rng;
use crate::transport::simulated::{CibCopy, Simulated, World};

/// How often faults are injected in a run.
const FAULT_ROUNDS: usize = 14;
/// The largest number of faults that are injected at the same moment.
const SIMULTANEOUS_FAULTS: usize = 3;
/// How long a complete recovery may take after the last fault: the boot, the heal and the failback. In seconds.
const RECOVERY_S: u64 = 240;

pub type Nodes = BTreeSet<&'static str>;

/// How the fence device behaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FencingMode {
    /// A node is off when the fence device reports success.
    Reliable,
    /// The fence device may report success although the node still runs.
    FalseSuccess,
}

/// What a run expects of the cluster. `active` are the nodes that run the service.
pub trait Checks: Send {
    /// Lets the service write one row on each of its nodes.
    fn write(&mut self, world: &mut World, active: &Nodes) -> Result<(), String>;

    /// Checks the cluster after a second has passed. `before` were the active nodes at the last check.
    fn check(&mut self, world: &World, before: &Nodes, active: &Nodes) -> Result<(), String>;

    /// Whether the cluster is healthy again. It is called each second after the repair, counted by `second`.
    fn has_recovered(&self, sim: &Simulated, active: &Nodes, second: u64) -> bool;

    /// Whether the run ends early, because only a user can choose a replica.
    fn needs_decision(&self, _active: &Nodes) -> bool {
        false
    }
}

/// One simulation test with random faults.
pub struct FaultRun<'a> {
    pub sim: Simulated,
    pub fixture: &'a Fixture,
    pub fencing: FencingMode,
    /// Whether Corosync may fail just after the storage network. The heal gate's agent does not protect against that.
    pub has_double_cuts: bool,
    /// If set, no files heal until this time of the simulated clock.
    pub heals_stalled_until_ms: Option<u64>,
    /// The faults and failovers so far, for messages.
    pub history: Vec<String>,
    active: Nodes,
    checks: Box<dyn Checks>,
}

impl<'a> FaultRun<'a> {
    /// A run with reliable fencing, and without double cuts.
    pub fn new(fixture: &'a Fixture, world: World, checks: impl Checks + 'static) -> Self {
        Self {
            sim: Simulated::new(world),
            fixture,
            fencing: FencingMode::Reliable,
            has_double_cuts: false,
            heals_stalled_until_ms: None,
            history: Vec::new(),
            active: Nodes::new(),
            checks: Box::new(checks),
        }
    }

    /// Injects random faults, then repairs all of them and expects the service to recover. A failure has the history of
    /// the run.
    pub fn execute(mut self, seed: u64) -> Result<(), String> {
        self.inject_and_repair(seed).map_err(|message| {
            let (history, end) = (self.history.join("\n"), self.sim.clock().as_secs());
            let attributes = NODES.map(|name| attributes(&self.sim.world(), name)).join("\n");
            format!("{message}\n{history}\n{end} s: the run ends, with these node attributes\n{attributes}")
        })
    }

    fn inject_and_repair(&mut self, seed: u64) -> Result<(), String> {
        let mut rng = Rng::new(seed);
        for _ in 0..FAULT_ROUNDS {
            for _ in 0..=rng.below(SIMULTANEOUS_FAULTS) {
                fault_injector::inject(self, &mut rng)?;
            }
            for _ in 0..=rng.below(40) {
                self.advance_second()?;
                if self.checks.needs_decision(&self.active) {
                    return Ok(());
                }
            }
        }
        self.repair()
    }

    /// Repairs all faults, and waits until the cluster has recovered.
    pub fn repair(&mut self) -> Result<(), String> {
        fault_injector::repair(self);
        self.history.push(format!("{} s: all faults are repaired", self.sim.clock().as_secs()));
        for second in 1..=RECOVERY_S {
            self.advance_second()?;
            if self.checks.has_recovered(&self.sim, &self.active, second) || self.checks.needs_decision(&self.active) {
                return Ok(());
            }
        }
        Err(format!("the cluster does not recover: at the end, the service runs on {:?}", self.active))
    }

    /// Lets a second pass in which clients write, and checks the cluster.
    pub fn advance_second(&mut self) -> Result<(), String> {
        let mut world = self.sim.world();
        let writing = active_nodes(&world);
        self.checks.write(&mut world, &writing)?;
        if self.heals_stalled_until_ms.is_some_and(|until| until <= world.clock_ms) {
            world.left_behind.remove(VOLUME);
            self.heals_stalled_until_ms = None;
        }
        world.advance(1000);
        let active = active_nodes(&world);
        self.checks.check(&world, &self.active, &active)?;
        if active != self.active {
            self.history.push(format!("    {} s: the service runs on {active:?}", world.clock_ms / 1000));
            self.active = active;
        }
        Ok(())
    }
}

/// The nodes that run the service: the volume is mounted and the database runs.
pub fn active_nodes(world: &World) -> Nodes {
    let is_active = |name: &&&str| {
        let node = &world.nodes[&node(name)];
        node.mounts.contains_key(MOUNT_POINT) && node.resources.contains_key("db-postgresql")
    };
    NODES.iter().filter(is_active).copied().collect()
}

/// Whether Pacemaker on this node has the other node in its cluster.
pub(super) fn sees_other(world: &World, name: &str) -> bool {
    simulator::pacemaker_peers(world, &node(name)).contains(&node(other(name)))
}

/// The CIB of the cluster that a node belongs to.
pub(super) fn cib_of<'a>(world: &'a World, name: &str) -> Option<&'a CibCopy> {
    simulator::dc_of(world, &node(name)).and_then(|dc| world.nodes[&dc].pacemaker.cib.as_ref())
}

fn attributes(world: &World, name: &str) -> String {
    let state = cib_of(world, name).and_then(|cib| cib.status.get(&node(name)));
    format!("    {name}: {:?}", state.map(|state| &state.attributes))
}

/// Whether a node has quorum and has joined the Pacemaker cluster.
pub(super) fn has_joined(world: &World, name: &str) -> bool {
    let daemon = &world.nodes[&node(name)].pacemaker.daemon;
    simulator::has_votes(world, &node(name)) && daemon.as_ref().is_some_and(|daemon| daemon.joined_ms.is_some())
}
