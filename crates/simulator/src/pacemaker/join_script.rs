//! Simulates `bricklayer-join`, bricklayer's unit that starts Pacemaker on a node only after its volumes are healed.

use super::partition;
use crate::systemd::activation;
use crate::systemd::names::{JOIN, PACEMAKER};
use crate::systemd::state::Active;
use crate::{NodeName, World, corosync, gluster};

const UNIT_FILE: &str = "/etc/systemd/system/bricklayer-join.service";
/// How long the script waits for an offline brick that the volume can do without.
const BRICKS_START_MS: u64 = 30_000;

/// Starts Pacemaker on the nodes whose join script has waited long enough.
pub(crate) fn continue_joining(world: &mut World) {
    let now = world.clock_ms;
    let names: Vec<NodeName> = world.nodes.keys().cloned().collect();
    for name in names {
        let unit = world.nodes[&name].units.get(JOIN);
        let Some(since_ms) = unit.filter(|unit| unit.active == Active::Active).map(|unit| unit.since_ms) else {
            continue;
        };
        let Some((settle, heal_timeout, volumes)) = join_arguments(world, &name) else { continue };
        let waited_ms = now.saturating_sub(since_ms);
        let has_peer = corosync::daemon::running_daemon(world, &name)
            .is_some_and(|own| own.members.keys().any(|member| partition::runs_pacemaker(world, member)));
        let is_ready = |volume: &String| {
            is_volume_healed(world, &name, volume)
                || (waited_ms >= BRICKS_START_MS && lacks_spare_brick(world, &name, volume))
        };
        let all_healed = || volumes.iter().all(is_ready);
        let is_due =
            if has_peer { all_healed() || waited_ms >= heal_timeout * 1000 } else { waited_ms >= settle * 1000 };
        if is_due {
            // The script ends with this start, whether it succeeds or not.
            let _ = activation::start_unit(world, &name, PACEMAKER);
            if let Some(unit) = world.node_mut(&name).units.get_mut(JOIN) {
                unit.active = Active::Inactive;
            }
        }
    }
}

/// Parses the arguments of `bricklayer-join.service`: how many seconds to wait if no other node runs Pacemaker, how
/// many to wait for self-heal, and for which volumes.
fn join_arguments(world: &World, at: &NodeName) -> Option<(u64, u64, Vec<String>)> {
    let text = &world.nodes[at].files.get(UNIT_FILE)?.text;
    let line = text.lines().find_map(|line| line.strip_prefix("ExecStart="))?;
    let mut words = line.split_whitespace().skip(2);
    let (settle, heal_timeout) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
    Some((settle, heal_timeout, words.map(str::to_owned).collect()))
}

/// Whether all bricks of a volume answer and have nothing to heal.
fn is_volume_healed(world: &World, at: &NodeName, volume: &str) -> bool {
    world.volume(volume).is_some_and(|volume| {
        volume.bricks.iter().all(|brick| {
            let pending = world.brick(&brick.uuid, &brick.path).map(|(_, directory)| directory.pending());
            gluster::client::brick_answers(world, at, &brick.uuid, &brick.path) && pending == Some(0)
        })
    })
}

/// Whether a brick does not answer, in a volume with more than two bricks in a set.
fn lacks_spare_brick(world: &World, at: &NodeName, volume: &str) -> bool {
    world.volume(volume).filter(|volume| volume.set_size() > 2).is_some_and(|volume| {
        volume.bricks.iter().any(|brick| !gluster::client::brick_answers(world, at, &brick.uuid, &brick.path))
    })
}
