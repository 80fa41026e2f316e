//! The lockstep daemon, as in `daemon.sh`: its start, its rounds, and its commands.

use super::report::{self, Report};
use super::rules::{self, Brick, Step};
use super::state::{Holder, LockstepState, Record, Setup, Volatile};
use crate::call_and_output::{Call, failed, silent};
use crate::node_state::{BrickRef, Volume};
use crate::world::World;
use crate::{NodeName, Output};

pub const PROGRAM: &str = "/usr/local/lib/bricklayer/lockstep";
const UNIT_PREFIX: &str = "bricklayer-lockstep-";
/// How far `recover` raises the epoch, so that its record wins over any that the lost node has.
const RECOVERY_EPOCHS: u64 = 1_000_000;
/// The most rounds of each daemon in one step of the simulated time. A daemon that has acted starts its next round at
/// once.
const ROUNDS: usize = 16;

/// Starts the daemon of a unit. Returns whether the unit starts; other units always do.
pub fn start_daemon(world: &mut World, at: &NodeName, unit: &str, text: &str) -> bool {
    if !unit.starts_with(UNIT_PREFIX) {
        return true;
    }
    let echo = text.lines().find_map(|line| line.strip_prefix("ExecStartPre=-/bin/sh -c 'echo ")?.strip_suffix('\''));
    if let Some((version, path)) = echo.and_then(|echo| echo.split_once(" >")) {
        world.node_mut(at).put(path, &format!("{version}\n"), "644");
    }
    let setup = parse_unit(unit, text).filter(|setup| setup.node == *at && world.nodes.contains_key(&setup.peer));
    let node = world.node_mut(at);
    let is_installed =
        node.files.get(PROGRAM).is_some_and(|file| file.mode.ends_with("755")) && node.version_of("nftables").is_some();
    let Some(setup) = setup.filter(|_| is_installed) else { return false };
    if let Some(state) = node.lockstep.get_mut(&setup.volume) {
        state.setup = setup;
    } else {
        let state = LockstepState { setup, identity: None, record: Record::default(), volatile: Volatile::default() };
        node.lockstep.insert(state.setup.volume.clone(), state);
    }
    true
}

fn parse_unit(unit: &str, text: &str) -> Option<Setup> {
    let words: Vec<&str> = text.lines().find_map(|line| line.strip_prefix("ExecStart="))?.split(' ').collect();
    let [PROGRAM, "run", volume, node, host, peer, peer_host, first, ref mount_point @ ..] = words[..] else {
        return None;
    };
    Some(Setup {
        unit: unit.to_owned(),
        volume: volume.to_owned(),
        node: node.into(),
        host: host.to_owned(),
        peer: peer.into(),
        peer_host: peer_host.to_owned(),
        first: first == "true",
        mount_point: mount_point.join(" ").trim_matches(['"', '\'']).to_owned(),
        report_attribute: format!("lockstep-{volume}"),
        gate_attribute: format!("healgate-{volume}"),
    })
}

/// Updates the clients to the current time, and runs the daemons in turn until all of them wait. An overloaded node
/// manages only one round, so that faults also hit the middle of an exchange.
pub(in crate::cluster) fn run_daemons(world: &mut World) {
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
    state.inherit_client(world);
    let Some(seen) = state.observe(world) else { return false };
    let facts = &seen.facts;
    let decision = rules::decide(facts);
    state.volatile.runs_healer = facts.step == Step::Healing && facts.is_source() && facts.brick != Brick::Down;
    let report = Report {
        run: state.volatile.run,
        echo: state.volatile.noted_run,
        record: state.record.clone(),
        brick: facts.brick,
        step: facts.step,
        sealed: facts.sealed,
        unclean: facts.unclean,
        asks: decision.asks,
        detached: seen.detached,
        inherited: state.volatile.client.as_ref().is_some_and(|client| client.inherited),
        doubts: report::doubts_peer_is_off(world, &state.setup),
    };
    let has_published = report::publish(world, &state.setup, &report, decision.gate);
    state.forget_failed_start(world, facts, decision.gate);
    decision.action.is_some_and(|action| state.act(world, action, &seen)) || has_published
}

/// Whether a daemon's healer copies from the brick `source` now.
pub fn heals_from(world: &World, volume: &Volume, source: &BrickRef) -> bool {
    let state = world.node_with(&source.uuid).and_then(|node| world.nodes[node].lockstep.get(&volume.name));
    state.is_some_and(|state| state.volatile.runs_healer)
}

/// Simulates `lockstep recover VOLUME` and `lockstep remove VOLUME`.
pub fn run_command(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    match call.args {
        ["recover", volume] => recover(world, at, volume),
        ["remove", volume] => {
            let node = world.node_mut(at);
            node.lockstep.remove(*volume);
            node.files.remove(&format!("/etc/systemd/system/{UNIT_PREFIX}{volume}.service"));
            let dc = crate::cluster::dc_of(world, at);
            if let Some(cib) = dc.and_then(|dc| world.node_mut(&dc).pacemaker.cib.as_mut()) {
                cib.status.entry(at.clone()).or_default().attributes.remove(&format!("lockstep-{volume}"));
                cib.record_status_change();
            }
            silent()
        }
        _ => failed(2, "usage: lockstep recover VOLUME | remove VOLUME\n"),
    }
}

fn recover(world: &mut World, at: &NodeName, volume: &str) -> Output {
    let state = world.nodes[at].lockstep.get(volume).filter(|state| state.identity.is_some());
    let Some(mut state) = state.cloned() else {
        return failed(1, format!("the bricks of volume {volume} have never run on this node\n"));
    };
    (state.volatile.blamed_run, state.volatile.clean, state.record.holder) = (None, false, Holder::None);
    state.write_record(world, state.record.epoch / 2 * 2 + RECOVERY_EPOCHS, state.own_replica());
    let unit = state.setup.unit.clone();
    world.node_mut(at).lockstep.insert(volume.to_owned(), state);
    match crate::systemd::start_unit(world, at, &unit) {
        Ok(()) => silent(),
        Err(_) => failed(1, format!("Failed to start {unit}\n")),
    }
}
