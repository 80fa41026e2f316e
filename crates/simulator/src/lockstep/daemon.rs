//! The rounds of the lockstep daemon.

use lockstep::{Brick, Current, Facts, Heals, Peer, decide};

use super::report::{self, Report};
use super::state::LockstepState;
use crate::fencing::fencer;
use crate::gluster::state::{BrickRef, Volume};
use crate::pacemaker::partition;
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, World, corosync};

/// The most rounds of each daemon in one step of the simulated time. A daemon that has acted starts its next round at
/// once.
const ROUNDS: usize = 16;

/// Updates the clients to the current time, and runs the daemons in turn until all of them wait. An overloaded node
/// manages only one round, so that faults also hit the middle of an exchange.
pub(crate) fn run_daemons(world: &mut World) {
    let nodes = world.nodes.iter().filter(|(_, node)| !node.lockstep.is_empty() && node.is_on());
    let names: Vec<NodeName> = nodes.map(|(name, _)| name.clone()).collect();
    for _ in 0..if world.overloaded { 1 } else { ROUNDS } {
        let mut is_busy = false;
        for name in &names {
            let mut states = std::mem::take(&mut world.node_mut(name).lockstep);
            for state in states.values_mut() {
                is_busy |= run_round(world, state);
            }
            world.node_mut(name).lockstep = states;
        }
        if !is_busy {
            return;
        }
    }
}

/// Returns whether the daemon has acted, or published something new.
fn run_round(world: &mut World, state: &mut LockstepState) -> bool {
    state.run_client(world);
    state.update_request(world);
    state.volatile.runs_healer = false;
    if !state.runs_daemon(&world.nodes[&state.setup.node]) {
        return false;
    }
    if state.record.epoch == 0 && state.has_plain_client(world) {
        return false;
    }
    let Some(seen) = state.observe(world) else { return false };
    let facts = &seen.facts;
    let decision = decide(facts);
    keep_declaration(world, state, facts);
    state.volatile.runs_healer = decision.heals == Heals::Data;
    let report = Report {
        run: state.volatile.run,
        echo: state.volatile.noted_run,
        record: state.record.clone(),
        brick: facts.brick,
        step: facts.step,
        sealed: facts.sealed,
        unclean: facts.unclean,
        asks: decision.asks,
        detached: facts.detached,
        inherited: state.volatile.client.as_ref().is_some_and(|client| client.inherited),
        doubts: report::doubts_peer_is_off(world, &state.setup),
    };
    let has_published = report::publish(world, &state.setup, &report, decision.gate);
    state.forget_failed_start(world, facts, decision.gate);
    state.act(world, decision, &seen) || has_published
}

/// Repeats the user's declaration that the peer is off, until that returns.
fn keep_declaration(world: &mut World, state: &LockstepState, facts: &Facts) {
    let (node, peer) = (&state.setup.node, &state.setup.peer);
    if facts.peer == Peer::Off || facts.peer == Peer::Unknown && state.volatile.noted_run.is_some() {
        return;
    }
    let path = format!("/var/lib/bricklayer/declared-off/{peer}");
    if !world.nodes[node].files.contains_key(&path) {
        return;
    }
    let is_alone = corosync::daemon::running_daemon(world, node).is_some_and(|it| !it.members.contains_key(peer));
    if facts.peer == Peer::Member {
        world.node_mut(node).files.remove(&path);
    } else if (facts.current, facts.brick) == (Current::Me, Brick::Up)
        && is_alone
        && partition::dc_of(world, node).is_some()
    {
        world.node_mut(node).corosync.iter_mut().for_each(|it| it.saw_all = true);
        if corosync::quorum::has_votes(world, node) {
            fencer::confirm_off(world, node, peer);
        }
    }
}

/// Whether a daemon's healer copies from the brick `source` now.
pub fn heals_from(world: &World, volume: &Volume, source: &BrickRef) -> bool {
    let state = world.node_with(&source.uuid).and_then(|node| world.nodes[node].lockstep.get(&volume.name));
    state.is_some_and(|state| state.volatile.runs_healer)
}

impl LockstepState {
    fn runs_daemon(&self, node: &Node) -> bool {
        node.units.get(&self.setup.unit).is_some_and(|unit| unit.active == Active::Active)
    }
}
