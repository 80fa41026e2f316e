//! Simulates the clean shutdown of Pacemaker on a node.

use super::cib::config::Config;
use super::cib::state::{CibNodeState, OperationKind};
use super::daemon::end_pacemaker;
use super::partition::replicate;
use super::resources::agents;
use crate::host::logs;
use crate::{NodeName, World};

/// Stops Pacemaker as systemd does: the node's resources stop first, and the other nodes are informed.
pub(crate) fn stop_pacemaker(world: &mut World, at: &NodeName) {
    let Some(daemon) = &world.nodes[at].pacemaker.daemon else { return };
    let dc = daemon.dc.clone();
    logs::log(world, at, logs::CONTROLLER, "Initiating controller shutdown sequence".to_owned());
    // A node whose DC has just left elects a new one first.
    if let Some(cib) = world.nodes[at].pacemaker.cib.clone() {
        let config = cib.configuration.config();
        stop_resources(world, at, &config);
    }
    if let Some(dc) = dc.filter(|dc| world.nodes[dc].pacemaker.daemon.is_some()) {
        if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
            cib.status.insert(at.clone(), CibNodeState { in_ccm: true, ..CibNodeState::default() });
            cib.record_status_change();
        }
        replicate(world, &dc);
    }
    end_pacemaker(world, at);
}

/// Stops the managed resources of a node, the last member of each group first.
fn stop_resources(world: &mut World, at: &NodeName, config: &Config) {
    let all_managed = !config.is_on("maintenance-mode", false);
    for primitive in config.resources.iter().rev().flat_map(|resource| resource.members.iter().rev()) {
        if world.nodes[at].resources.contains_key(&primitive.id) && primitive.is_managed() && all_managed {
            let took_ms = agents::operation_ms(&primitive.kind, OperationKind::Stop);
            world.hang_ms += took_ms;
            agents::stop(world, at, primitive);
        }
    }
}
