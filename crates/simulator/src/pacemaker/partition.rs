//! The members of a node's partition that run Pacemaker, their DC (designated controller), and the CIB that they share.

use std::sync::Arc;

use super::cib::config::Config;
use super::cib::state::CibCopy;
use crate::{NodeName, World, corosync};

/// Whether Pacemaker runs on a node.
#[must_use]
pub fn runs_pacemaker(world: &World, at: &NodeName) -> bool {
    let node = &world.nodes[at];
    node.is_on() && node.pacemaker.daemon.is_some() && node.corosync.is_some()
}

/// The members of a node's partition that run Pacemaker.
#[must_use]
pub fn pacemaker_peers(world: &World, at: &NodeName) -> Vec<NodeName> {
    let members = corosync::daemon::running_daemon(world, at).into_iter().flat_map(|own| own.members.keys());
    members.filter(|member| runs_pacemaker(world, member)).cloned().collect()
}

/// The DC of a node's partition, if it is still there.
#[must_use]
pub fn dc_of(world: &World, at: &NodeName) -> Option<NodeName> {
    let dc = world.nodes[at].pacemaker.daemon.as_ref()?.dc.clone()?;
    let is_dc = world.nodes[&dc].pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.dc.as_ref() == Some(&dc));
    let is_member = corosync::daemon::running_daemon(world, at).is_some_and(|own| own.members.contains_key(&dc));
    (is_dc && is_member && runs_pacemaker(world, &dc)).then_some(dc)
}

/// A node's ID in the node list of `at`, or 0 if it has none.
#[must_use]
pub(crate) fn id_of(world: &World, at: &NodeName, node: &NodeName) -> u32 {
    corosync::daemon::running_daemon(world, at)
        .and_then(|own| corosync::daemon::entry_of(world, at, node, &own.conf))
        .map_or(0, |entry| entry.id)
}

/// Copies the DC's CIB to all nodes that have joined it.
pub(crate) fn replicate(world: &mut World, dc: &NodeName) {
    let Some(version) = world.nodes[dc].pacemaker.cib.as_ref().map(|cib| cib.version) else { return };
    for name in pacemaker_peers(world, dc) {
        let pacemaker = &world.nodes[&name].pacemaker;
        let joined = pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.joined_ms.is_some());
        if joined && pacemaker.cib.as_ref().is_none_or(|own| own.version != version) {
            let cib = world.nodes[dc].pacemaker.cib.clone();
            world.node_mut(&name).pacemaker.cib = cib;
        }
    }
}

/// The CIB that a node uses: the DC's, or its own while it has not joined a DC.
#[must_use]
pub(crate) fn cib<'w>(world: &'w World, at: &NodeName) -> Option<&'w CibCopy> {
    let holder = dc_of(world, at).unwrap_or_else(|| at.clone());
    let joined = world.nodes[at].pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.joined_ms.is_some());
    let holder = if joined { &holder } else { at };
    world.nodes[holder].pacemaker.cib.as_ref().filter(|_| runs_pacemaker(world, at))
}

pub(crate) fn config_of(world: &World, dc: &NodeName) -> Arc<Config> {
    world.nodes[dc].pacemaker.cib.as_ref().map(|cib| cib.configuration.config()).unwrap_or_default()
}
