//! Simulates the watchdog with which sbd resets a node that has lost its cluster.

use super::sbd::{timeout_ms, wait_ms};
use crate::corosync::quorum;
use crate::pacemaker::{self, partition};
use crate::systemd::names::PACEMAKER;
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, World};

/// How long sbd takes to notice that its node has lost quorum. Measured: 3 s.
const NOTICE_MS: u64 = 3000;
/// How long a node takes to boot.
const BOOT_MS: u64 = 15_000;

/// Resets the nodes whose watchdog has expired, and shuts Pacemaker down where sbd cannot keep its promise.
pub(crate) fn run(world: &mut World) {
    let relies = |node: &Node| node.pacemaker.cib.as_ref().and_then(|cib| wait_ms(&cib.configuration.config()));
    let is_affected = |node: &Node| node.sbd.is_some() || (node.pacemaker.daemon.is_some() && relies(node).is_some());
    let names: Vec<NodeName> =
        world.nodes.iter().filter(|(_, it)| is_affected(it)).map(|(name, _)| name.clone()).collect();
    for name in names {
        let node = &world.nodes[&name];
        let is_too_slow = |wait| node.sbd.as_ref().is_none_or(|sbd| timeout_ms(&sbd.settings) > wait);
        if node.pacemaker.daemon.is_some() && relies(node).is_some_and(is_too_slow) {
            pacemaker::daemon::exit_pacemaker(world, &name);
        }
        watch(world, &name);
    }
}

fn watch(world: &mut World, name: &NodeName) {
    let now = world.clock_ms;
    let is_healthy = partition::runs_pacemaker(world, name) && quorum::has_votes(world, name);
    let was_stopped = world.nodes[name].units.get(PACEMAKER).is_some_and(|it| it.active == Active::Inactive)
        && world.nodes[name].corosync.is_some();
    let Some(sbd) = &mut world.node_mut(name).sbd else { return };
    sbd.had_quorum |= is_healthy;
    if is_healthy || was_stopped || !sbd.had_quorum {
        sbd.expiry_ms = None;
    } else if *sbd.expiry_ms.get_or_insert(now + NOTICE_MS + timeout_ms(&sbd.settings)) <= now {
        world.cut_power(name, Some(BOOT_MS));
    }
}
