//! Simulates bricklayer's scripts that start and stop `glusterd.service`, and the retries of the split-brain guard.

use super::address_family;
use super::guard::{ALONE, STOPPED_BRICKS, UNIT};
use crate::program::{Call, failed, silent};
use crate::systemd::jobs::run_job;
use crate::systemd::{activation, systemctl};
use crate::{NodeName, Output, World};

/// Retries the start of glusterd on nodes where the split-brain guard could not reach a replica, once that is due.
pub(crate) fn retry_guards(world: &mut World) {
    let now = world.clock_ms;
    let is_due = |name: &&NodeName| {
        let node = &world.nodes[*name];
        node.is_on() && node.guard_retry_ms.is_some_and(|again_ms| again_ms <= now)
    };
    for name in world.nodes.keys().filter(is_due).cloned().collect::<Vec<_>>() {
        let _ = activation::start_unit(world, &name, UNIT);
    }
}

/// Simulates `go-on-alone`, which lets glusterd start although the other replicas are unreachable.
pub(crate) fn go_on_alone(world: &mut World, at: &NodeName) -> Output {
    world.node_mut(at).put(ALONE, "", "0644");
    let _ = activation::start_unit(world, at, UNIT);
    silent()
}

/// Simulates `start-glusterd`, which lets glusterd start although these bricks of other nodes are stopped.
pub(crate) fn start_glusterd(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    world.node_mut(at).put(STOPPED_BRICKS, &call.args.join("\n"), "0644");
    let output = systemctl::systemctl(world, at, &Call { args: &["enable", "--now", UNIT], ..*call });
    world.node_mut(at).files.remove(STOPPED_BRICKS);
    output
}

/// Simulates `stop-gluster`. Stopping glusterd also ends its bricks. If glusterd was killed, the script ends them.
pub fn stop_gluster(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let output = run_job(world, at, "stop", "glusterd.service");
    if output.success() {
        world.node_mut(at).end_bricks();
    }
    output
}

/// Simulates `listen-on-ipv6`.
pub(crate) fn listen_on_ipv6(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    if !node.packages.contains_key("glusterfs-server") {
        return failed(1, format!("awk: cannot open {} (No such file or directory)\n", address_family::FILE));
    }
    address_family::configure_ipv6(node);
    if node.serves() && !node.glusterd.uses_ipv6 { run_job(world, at, "restart", UNIT) } else { silent() }
}
