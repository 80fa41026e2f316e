//! Checks in simulation tests that the heal gate, which keeps services off stale replicas, does not cause an outage.
//!
//! Blocking every node would keep all data safe, but also keep the service down. So this calculates when a node must
//! have taken over the service.

use std::collections::{BTreeMap, BTreeSet};

use super::fault_run::{cib_of, has_joined, sees_other};
use super::fixture::{NODES, STORAGE_NETWORK, other};
use crate::simulation::node;
use crate::transport::simulated::World;

/// How long a failover may take, in seconds. This includes the start of the service and the intervals between checks.
const FAILOVER_S: u64 = 30;
/// How often the test checks the simulated cluster, in milliseconds. It expects a failover only if fencing ends at
/// least this long before its deadline.
const CHECK_INTERVAL_MS: u64 = 1000;

/// How long a brick must be unreachable before the simulated heal gate agents notice it, in milliseconds.
const SILENCE_MS: u64 = 2000;
/// How many seconds after a node rejoins its peer has certainly received its reports on the state of the replicas.
const REPORT_S: u64 = 20;

/// Records which nodes could run the service while none does.
pub struct Takeover {
    /// How many milliseconds fencing may take before an isolated node may have written to its own replica only.
    fencing_deadline_ms: u64,
    /// The simulated time since which each node lacks its peer's reports on the replicas, in milliseconds.
    separated_since_ms: BTreeMap<&'static str, u64>,
    /// Since when the other node has been in the same cluster, in seconds.
    together_since: BTreeMap<&'static str, u64>,
    /// When the brick of each node was last silent for the other node, in seconds.
    last_silent: BTreeMap<&'static str, u64>,
    /// The nodes whose heal gate agent has confirmed the local replica as up to date, with Pacemaker's start time.
    up_to_date: BTreeMap<&'static str, u64>,
    /// The simulated time since which each node could have taken over the stopped service, in seconds.
    possible_since: BTreeMap<&'static str, u64>,
}

impl Takeover {
    pub fn new(fencing_deadline_ms: u64) -> Self {
        let (separated_since_ms, together_since, last_silent, up_to_date, possible_since) = Default::default();
        Self { fencing_deadline_ms, separated_since_ms, together_since, last_silent, up_to_date, possible_since }
    }

    /// Updates which nodes could take over the service. Call it every simulated second. `active` nodes run the service.
    /// `confirmed` nodes have had an up-to-date replica long enough for the cluster to detect it.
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

    /// Tracks whether a node's heal gate agent has confirmed the local replica as up to date. The confirmation comes
    /// from the other node, and is lost when Pacemaker stops.
    fn update_replica(&mut self, world: &World, name: &'static str, is_up_to_date: bool) {
        let started_ms = world.nodes[&node(name)].pacemaker.daemon.as_ref().map(|daemon| daemon.started_ms);
        // While this brick does not answer the client on the other node, that client may continue without it at any
        // time.
        let cut = world.cut_on(&node(name), &node(other(name)), Some(STORAGE_NETWORK));
        let is_silent = sees_other(world, name) && cut.is_some_and(|cut| world.clock_ms >= cut.since_ms + SILENCE_MS);
        let now = world.clock_ms / 1000;
        if is_silent {
            self.last_silent.insert(name, now);
        }
        // The silence has closed the gate, and only a later report opens it again.
        let has_new_report = self.last_silent.get(name).is_none_or(|then| now > then + REPORT_S);
        match started_ms.filter(|_| is_up_to_date && !is_silent) {
            Some(started_ms) if is_with_other(world, name) && has_new_report => {
                self.up_to_date.insert(name, started_ms);
            }
            Some(started_ms) if self.up_to_date.get(name) == Some(&started_ms) => {}
            _ => drop(self.up_to_date.remove(name)),
        }
    }

    /// A node that has been able to take over the stopped service for longer than a failover may take.
    pub fn overdue_node(&self, now: u64) -> Option<&'static str> {
        self.possible_since.iter().find(|(_, since)| now > **since + FAILOVER_S).map(|(name, _)| *name)
    }

    fn could_run_service(&self, world: &World, name: &'static str) -> bool {
        self.up_to_date.contains_key(name)
            && has_joined(world, name)
            && (is_with_other(world, name) || self.was_other_fenced_in_time(world, name))
            && has_no_failures(world, name)
    }

    /// Whether the peer of `name` was fenced before its Gluster client could write without the replica on `name`.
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
