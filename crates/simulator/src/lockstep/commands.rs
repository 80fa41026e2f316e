//! The commands of the lockstep program.

use super::state::Holder;
use super::unit::UNIT_PREFIX;
use crate::pacemaker::partition;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::activation;
use crate::systemd::state::Active;
use crate::{NodeName, Output, World};

/// How far `recover` raises the epoch, so that its record wins over any that the lost node has.
const RECOVERY_EPOCHS: u64 = 1_000_000;

/// Simulates `lockstep recover VOLUME` and `lockstep remove VOLUME`.
pub fn run_command(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    match call.args {
        ["recover", volume] => recover(world, at, volume),
        ["remove", volume] => {
            let node = world.node_mut(at);
            node.lockstep.remove(*volume);
            node.files.remove(&format!("/etc/systemd/system/{UNIT_PREFIX}{volume}.service"));
            let dc = partition::dc_of(world, at);
            if let Some(cib) = dc.and_then(|dc| world.node_mut(&dc).pacemaker.cib.as_mut()) {
                cib.status.entry(at.clone()).or_default().attributes.remove(&format!("lockstep-{volume}"));
                cib.record_status_change();
            }
            silent()
        }
        _ => failed(2, "usage: lockstep recover VOLUME | remove VOLUME\n"),
    }
}

/// Simulates `query-lockstep-start VOLUME`.
pub fn query_start(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [volume] = call.args else { return failed(2, "query-lockstep-start: VOLUME\n") };
    let node = &world.nodes[at];
    let unit = node.lockstep.get(*volume).and_then(|state| node.units.get(&state.setup.unit));
    if unit.is_some_and(|unit| unit.active == Active::Active) { printed("settled\n") } else { silent() }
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
    match activation::start_unit(world, at, &unit) {
        Ok(()) => silent(),
        Err(_) => failed(1, format!("Failed to start {unit}\n")),
    }
}
