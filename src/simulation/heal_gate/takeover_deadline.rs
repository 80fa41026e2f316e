//! Checks that the heal gate does not cause an outage.
//!
//! A gate that is always closed would keep all data safe, but also keep the service down. So this calculates when a
//! node must have taken over the service.

use std::collections::{BTreeMap, BTreeSet};

use super::fixture::{NODES, STORAGE_NETWORK, other};
use super::run::{cib_of, has_joined, sees_other};
use crate::simulation::node;
use crate::transport::simulated::World;

/// How long a failover may take, in seconds. This includes the start of the service and the intervals between checks.
const FAILOVER_S: u64 = 30;
/// The interval at which the test checks the cluster, in milliseconds. A fencing counts as in time only if it ends this
/// long before its deadline.
const CHECK_INTERVAL_MS: u64 = 1000;

/// How long a brick must be silent before the agents notice it, in milliseconds.
const SILENCE_MS: u64 = 2000;
/// How long the other node must be back in the cluster before its reports have certainly arrived, in seconds.
const REPORT_S: u64 = 20;

/// Records which nodes could run the service while none does.
pub struct Takeover {
    /// How long fencing may take before a lost node can have written alone, in milliseconds.
    fencing_deadline_ms: u64,
    /// Since when each node has not had reports from the other node, in milliseconds.
    separated_since_ms: BTreeMap<&'static str, u64>,
    /// Since when the other node has been in the same cluster, in seconds.
    together_since: BTreeMap<&'static str, u64>,
    /// The nodes whose agent knows that their replica is up to date, with the start time of their Pacemaker.
    up_to_date: BTreeMap<&'static str, u64>,
    /// Since when each node could run the service, in seconds.
    possible_since: BTreeMap<&'static str, u64>,
}

impl Takeover {
    pub fn new(fencing_deadline_ms: u64) -> Self {
        let (separated_since_ms, together_since, up_to_date, possible_since) = Default::default();
        Self { fencing_deadline_ms, separated_since_ms, together_since, up_to_date, possible_since }
    }

    /// Updates which nodes could take over the service. Call it every simulated second. The replicas in `confirmed`
    /// have been up to date long enough for the heal gate agents to detect it.
    pub fn update(&mut self, world: &World, active: &BTreeSet<&'static str>, confirmed: &BTreeSet<&'static str>) {
        for name in NODES {
            self.update_separation(world, name);
            self.update_replica(world, name, confirmed.contains(name));
            if active.is_empty() && self.could_run_service(world, name) {
                self.possible_since.entry(name).or_insert(world.clock_ms / 1000);
            } else {
                self.possible_since.remove(name);
            }
        }
    }

    fn update_separation(&mut self, world: &World, name: &'static str) {
        let now = world.clock_ms / 1000;
        if !is_with_other(world, name) {
            self.together_since.remove(name);
            self.separated_since_ms.entry(name).or_insert(world.clock_ms);
        } else if now > *self.together_since.entry(name).or_insert(now) + REPORT_S {
            self.separated_since_ms.remove(name);
        }
    }

    /// Updates whether the agent of a node knows that its replica is up to date. It learns this from the other node,
    /// and forgets it when Pacemaker ends.
    fn update_replica(&mut self, world: &World, name: &'static str, is_up_to_date: bool) {
        let started_ms = world.nodes[&node(name)].pacemaker.daemon.as_ref().map(|daemon| daemon.started_ms);
        // While this brick does not answer the client on the other node, that client may continue without it at any
        // time.
        let cut = world.cut_on(&node(name), &node(other(name)), Some(STORAGE_NETWORK));
        let is_silent = sees_other(world, name) && cut.is_some_and(|cut| world.clock_ms >= cut.since_ms + SILENCE_MS);
        match started_ms.filter(|_| is_up_to_date && !is_silent) {
            Some(started_ms) if is_with_other(world, name) => drop(self.up_to_date.insert(name, started_ms)),
            Some(started_ms) if self.up_to_date.get(name) == Some(&started_ms) => {}
            _ => drop(self.up_to_date.remove(name)),
        }
    }

    /// A node that should run the service by now.
    pub fn overdue_node(&self, now: u64) -> Option<&'static str> {
        self.possible_since.iter().find(|(_, since)| now > **since + FAILOVER_S).map(|(name, _)| *name)
    }

    fn could_run_service(&self, world: &World, name: &'static str) -> bool {
        self.up_to_date.contains_key(name)
            && has_joined(world, name)
            && (is_with_other(world, name) || self.was_other_fenced_in_time(world, name))
            && has_no_failures(world, name)
    }

    /// Whether the other node was fenced before its client can have written alone.
    fn was_other_fenced_in_time(&self, world: &World, name: &'static str) -> bool {
        let Some(&separated_ms) = self.separated_since_ms.get(name) else { return false };
        let Some(cib) = cib_of(world, name) else { return false };
        let in_time = separated_ms..separated_ms + self.fencing_deadline_ms.saturating_sub(CHECK_INTERVAL_MS);
        // Only the last fencing counts. A node that came back and was lost again must be fenced again.
        let last = cib.fencing.iter().rev().find(|fencing| fencing.target == node(other(name)));
        last.is_some_and(|fencing| fencing.success == Some(true) && in_time.contains(&fencing.until_ms))
    }
}

/// Whether the other node has joined the same cluster, so that it does not have to be fenced.
fn is_with_other(world: &World, name: &str) -> bool {
    sees_other(world, name) && has_joined(world, other(name))
}

/// Whether Pacemaker has no failure recorded that prevents the service from starting on this node.
fn has_no_failures(world: &World, name: &str) -> bool {
    let state = cib_of(world, name).and_then(|cib| cib.status.get(&node(name)));
    state.is_some_and(|state| {
        !state.history.iter().any(|(resource, history)| resource.starts_with("db-") && history.failure.is_some())
    })
}
