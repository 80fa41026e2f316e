//! Simulates the scripts that move a running service to lockstep.

use crate::gluster::client::brick_answers;
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::partition;
use crate::pacemaker::resources::probes;
use crate::pacemaker::tools::errors;
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// Simulates `hand-over GROUP RESOURCE`, with the new resource on standard input. Each node probes it again.
pub fn hand_over(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ([group, id], Ok(new)) = (call.args, Element::parse(call.stdin)) else {
        return failed(2, "hand-over: GROUP RESOURCE\n");
    };
    let Some(dc) = partition::dc_of(world, at) else {
        return failed(errors::DISCONNECTED, errors::NOT_CONNECTED);
    };
    let now_ms = world.clock_ms;
    let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib else { return silent() };
    let mut configuration = Element::clone(&cib.configuration);
    let Some(members) = configuration.child_mut("resources").children.iter_mut().find(|it| it.id() == *group) else {
        return failed(105, "Call cib_modify failed (-6): No such device or address\n");
    };
    members.children.retain(|child| child.id() != format!("bricklayer-hand-over-{id}"));
    members.children.iter_mut().filter(|member| member.id() == *id).for_each(|member| member.clone_from(&new));
    cib.configuration = configuration.into();
    cib.record_patch(now_ms, at);
    let config = cib.configuration.config();
    let Some(primitive) = config.primitives().find(|primitive| primitive.id == *id) else { return silent() };
    for name in partition::pacemaker_peers(world, &dc) {
        if let Some(started) = world.node_mut(&name).resources.get_mut(*id) {
            (started.agent, started.parameters) = (primitive.kind.clone(), primitive.parameters.clone());
        }
        let history = probes::probe(world, &name, primitive, None);
        if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
            cib.status.entry(name).or_default().history.insert(primitive.id.clone(), history);
        }
    }
    partition::replicate(world, &dc);
    silent()
}

/// Simulates `query-lockstep-clients VOLUME MOUNT_POINT HOST...`. A simulated volume has no clients on other machines.
pub fn query_clients(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [volume, own, ..] = call.args else { return failed(2, "query-lockstep-clients: VOLUME MOUNT_POINT HOST...\n") };
    let node = &world.nodes[at];
    let bricks = node.volume(volume).map_or(&[][..], |volume| &volume.bricks);
    let is_connected = bricks.iter().all(|brick| brick_answers(world, at, &brick.uuid, &brick.path));
    let clients = node.mounts.iter().filter(|(_, mount)| mount.fstype == "fuse.glusterfs");
    let mounts = clients.filter(|(_, mount)| mount.source.rsplit([':', '/']).next() == Some(volume));
    let line = |(path, _): (&String, _)| match (path == own, is_connected) {
        (false, _) => format!("mount {path}\n"),
        (true, false) => "disconnected\n".to_owned(),
        (true, true) => String::new(),
    };
    printed(mounts.map(line).collect::<String>())
}
