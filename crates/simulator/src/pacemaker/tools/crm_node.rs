//! Simulates `crm_node`.

use super::errors::{DISCONNECTED, NOT_CONNECTED};
use crate::pacemaker::partition;
use crate::program::{Call, failed, silent};
use crate::{NodeName, Output, World};

/// Simulates `crm_node --force --remove NODE`.
pub fn crm_node(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["--force", "--remove", name] = call.args else {
        return failed(64, "crm_node: the simulator supports only --force --remove\n");
    };
    let Some(dc) = partition::dc_of(world, at) else { return failed(DISCONNECTED, NOT_CONNECTED) };
    let now_ms = world.clock_ms;
    if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
        cib.configuration.child_mut("nodes").children.retain(|node| node.get("uname") != Some(name));
        cib.status.remove(&NodeName::from(*name));
        cib.record_config_change(now_ms, at, "crm_node", "root");
    }
    partition::replicate(world, &dc);
    silent()
}
