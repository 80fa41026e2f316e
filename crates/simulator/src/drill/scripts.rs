//! Simulates `drill`, `query-drill`, `drill-rows`, `drill-files` and `switch-off`.

use std::fmt::Write;

use super::client::has_service;
use super::state::{DrillData, INTERVAL_MS, UNIT_FILE, UNTIL_FILE, WriteRange};
use crate::events::faults::{kill_corosync, kill_resource};
use crate::fencing::devices::check_fence_device;
use crate::fencing::state::FenceMode;
use crate::pacemaker::state::StartedResource;
use crate::program::{Call, failed, printed, silent};
use crate::world::state::GLUSTER_PORTS;
use crate::{NodeName, Output, World};

const SERVICE_FILE: &str = "/var/lib/bricklayer/drill/service";

pub(crate) fn drill(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ms = call.args.get(1).and_then(|seconds| seconds.parse::<u64>().ok()).unwrap_or(0).saturating_mul(1000);
    match call.args {
        ["extend", _, service] => {
            world.node_mut(at).put(SERVICE_FILE, service, "600");
            let until = world.clock_ms.saturating_add(ms);
            world.node_mut(at).put(UNTIL_FILE, &until.to_string(), "600");
        }
        ["kill-corosync"] => kill_corosync(world, at),
        ["cut-storage", _] if world.nodes[at].version_of("nftables").is_none() => {
            return failed(127, "nft: not found\n");
        }
        ["cut-storage", _] => {
            for other in world.nodes.keys().filter(|node| *node != at).cloned().collect::<Vec<_>>() {
                world.cut_network(at, &other, GLUSTER_PORTS, Some(ms));
            }
        }
        ["stop"] => {
            world.cuts.retain(|cut| cut.network != Some(GLUSTER_PORTS) || cut.from != *at);
            world.node_mut(at).files.remove(UNIT_FILE);
        }
        ["end"] => world.node_mut(at).files.retain(|path, _| ![SERVICE_FILE, UNTIL_FILE].contains(&path.as_str())),
        _ => return failed(2, "drill: ACTION [SECONDS [SERVICE]]\n"),
    }
    silent()
}

pub(crate) fn query(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let mut text = format!("clock\t{}\n", world.clock_of(node));
    text.extend(node.version_of("nftables").map(|_| "nft\n"));
    if node.files.contains_key(SERVICE_FILE) {
        text.push_str("begun\n");
        let time = |number: u64| World::since_1970(number * INTERVAL_MS).saturating_add_signed(node.clock_offset_ms);
        for WriteRange { first, last, .. } in world.drill.iter().flat_map(|data| &data.writes).filter(|it| it.by == *at)
        {
            let _ = writeln!(text, "writes\ts1\t{first}\t{last}\t{}\t{}", time(*first), time(*last));
        }
    }
    printed(text)
}

/// Simulates both clients. Their last argument is the data directory or the unit.
pub(crate) fn client(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [action, mount, .., server] = call.args else { return failed(2, "client: ACTION MOUNT ADDRESS ...\n") };
    let is_server = |resource: &StartedResource| {
        resource.parameters.get("pgdata").is_some_and(|data| data == server)
            || server.strip_suffix(".service") == Some(&resource.agent)
    };
    let resource = world.nodes[at].resources.iter().find(|(_, it)| is_server(it)).map(|(id, _)| id.clone());
    let new = DrillData { mount: (*mount).to_owned(), resource, writes: Vec::new(), unflushed: 0 };
    let runs = has_service(&world.nodes[at], &new) && (new.resource.is_some() || *server == "-");
    match (*action, &new.resource, &world.drill) {
        ("start", ..) => world.node_mut(at).put(UNIT_FILE, "# bricklayer: the client of a drill\n", "644"),
        _ if !runs => return failed(75, "the service does not run on this node\n"),
        ("prepare", ..) => world.drill = Some(new),
        ("remove", ..) => world.drill = None,
        ("crash", Some(id), _) => kill_resource(world, at, id),
        ("list", _, data) => {
            let kept = data.iter().flat_map(|data| &data.writes).filter(|range| !range.on.is_empty());
            return printed(kept.map(|it| format!("s1\t{}\t{}\n", it.first, it.last)).collect::<Vec<_>>().concat());
        }
        _ => return failed(1, "No such file or directory\n"),
    }
    silent()
}

pub(crate) fn switch_off(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [device, _, _, target, _] = call.args else { return failed(2, "switch-off: DEVICE AGENT SECONDS NODE PLUG\n") };
    if let Some((_, message)) = check_fence_device(world, at, call).stdout.split_once("\tfailed\t") {
        return failed(1, message);
    }
    if world.fence_modes.get(*device) != Some(&FenceMode::FalseSuccess) {
        world.cut_power(&NodeName::from(*target), None);
    }
    silent()
}
