//! Advances the simulated time, and runs the daemons of all nodes in each step.

use crate::corosync::membership;
use crate::fencing::{fencer, watchdog};
use crate::gluster::glusterd::sync_glusterds;
use crate::gluster::{self, guard, self_heal};
use crate::pacemaker::resources::{operations, probes};
use crate::pacemaker::{election, join_script, partition};
use crate::systemd::activation;
use crate::systemd::state::Active;
use crate::world::node::{Node, Power};
use crate::{NodeName, World, backups, drill, lockstep, postgresql, verify};

/// The longest step in which time advances. The order of events within a step is not simulated.
const STEP_MS: u64 = 500;

impl World {
    pub fn advance(&mut self, ms: u64) {
        let end = self.clock_ms + ms;
        while self.clock_ms < end {
            step(self, (end - self.clock_ms).min(STEP_MS));
        }
    }

    /// Advances the simulated clock by the run time of all programs since the last call.
    pub fn catch_up(&mut self) {
        let owed_ms = std::mem::take(&mut self.owed_ms);
        self.advance(owed_ms);
    }
}

fn step(world: &mut World, ms: u64) {
    let before = world.clock_ms;
    world.clock_ms += ms;
    let now = world.clock_ms;
    world.locks.retain(|_, until| *until > now);
    world.cuts.retain(|cut| cut.until_ms.is_none_or(|until| until > now));
    drill::client::run(world, before);
    boot_and_restart(world);
    let mut asked = std::mem::take(&mut world.asked);
    asked.retain(|(from, to)| !world.reaches(from, to));
    world.asked = asked;
    gluster::service::retry_guards(world);
    sync_glusterds(world);
    run_cluster(world);
    self_heal::run_self_heal(world, before, now);
    postgresql::upgrade::run_units(world);
    backups::run_timers(world, before);
    verify::run_timers(world, before);
}

/// Boots nodes and restarts services that are due.
fn boot_and_restart(world: &mut World) {
    let now = world.clock_ms;
    let boots_now = |power: Power| matches!(power, Power::Off { back_ms: Some(at), .. } if at <= now);
    let restarts_now = |active: Active| matches!(active, Active::Restarting { at_ms } if at_ms <= now);
    let booting: Vec<NodeName> =
        world.nodes.iter().filter(|(_, node)| boots_now(node.power)).map(|(name, _)| name.clone()).collect();
    for node in booting {
        world.boot(&node);
    }
    let restarting: Vec<(NodeName, String)> = world
        .nodes
        .iter()
        .flat_map(|(name, node)| node.units.iter().map(move |(unit, state)| (name, unit, state)))
        .filter(|(_, _, state)| restarts_now(state.active))
        .map(|(name, unit, _)| (name.clone(), unit.clone()))
        .collect();
    for (node, unit) in restarting {
        if unit == guard::UNIT && guard::guard_delays_restart(world, &node) {
            continue;
        }
        // If it fails, the state of the unit shows that.
        let _ = activation::start_unit(world, &node, &unit);
    }
}

/// Updates Corosync and Pacemaker on all nodes to the current time.
fn run_cluster(world: &mut World) {
    let idle = |node: &Node| node.corosync.is_none() && node.sbd.is_none() && node.pacemaker.daemon.is_none();
    if world.nodes.values().all(idle) {
        return lockstep::daemon::run_daemons(world);
    }
    join_script::continue_joining(world);
    membership::update_membership(world);
    watchdog::run(world);
    lockstep::daemon::run_daemons(world);
    for dc in election::elect(world) {
        election::update_members(world, &dc);
        fencer::finish_fencing(world, &dc);
        operations::finish_jobs(world, &dc);
        operations::run_monitors(world, &dc);
        probes::probe_new_resources(world, &dc);
        operations::schedule(world, &dc);
        partition::replicate(world, &dc);
    }
}
