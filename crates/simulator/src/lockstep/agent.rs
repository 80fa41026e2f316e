//! The resource agent `ocf:bricklayer:lockstep`, as in `mount.sh`. It mounts only with the daemon's permission.

use super::client::{Access, client_access};
use super::state::{LockstepState, Request};
use crate::host::disk::is_below;
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::cib::state::OperationKind;
use crate::pacemaker::state::Job;
use crate::pacemaker::{self, partition};
use crate::{NodeName, World, image};

/// The type of the resource agent.
pub const AGENT: &str = "lockstep";
const ATTEMPTS: u64 = 10;
/// How long the agent waits behind a closed gate. Pacemaker can try the other node only after the start has failed.
const CLOSED_GATE_MS: u64 = 8000;

fn volume_of(primitive: &CibPrimitive) -> Option<&str> {
    let is_below_image = primitive.parameters.get("lockstep").is_some_and(|it| it == "true");
    primitive
        .parameters
        .get("device")?
        .strip_prefix("localhost:/")
        .filter(|_| primitive.kind == AGENT || is_below_image)
}

fn directory_of(primitive: &CibPrimitive) -> String {
    image::agent::of_volume(primitive).parameters.get("directory").cloned().unwrap_or_default()
}

impl LockstepState {
    /// Keeps a request for as long as Pacemaker starts the resource.
    pub(super) fn update_request(&mut self, world: &World) {
        let pacemaker = &world.nodes[&self.setup.node].pacemaker;
        let is_mount = |id: &str| {
            let config = partition::config_of(world, &self.setup.node);
            config.primitives().any(|primitive| primitive.id == id && volume_of(primitive) == Some(&self.setup.volume))
        };
        let mut jobs = pacemaker.daemon.iter().flat_map(|daemon| &daemon.jobs);
        let start = jobs.find(|(id, job)| job.task == OperationKind::Start && is_mount(id));
        let since_ms = start.filter(|_| self.volatile.client.is_none()).map(|(_, job)| job.since_ms);
        if self.volatile.request.as_ref().map(|request| request.since_ms) != since_ms {
            self.volatile.unmounted.take_if(|_| since_ms.is_some());
            self.volatile.request = since_ms.map(|since_ms| Request { since_ms, ..Request::default() });
        }
    }
}

/// Whether an operation that is due goes on, because it waits for the daemon or for the service's client.
pub(crate) fn delays(world: &mut World, at: &NodeName, primitive: &CibPrimitive, job: &Job) -> bool {
    let timeout_ms = primitive.operations.get(job.task.name()).map_or(0, |operation| operation.timeout_ms);
    if world.clock_ms >= job.since_ms + timeout_ms {
        return false;
    }
    match volume_of(primitive) {
        Some(volume) if job.task == OperationKind::Start => {
            !world.nodes[at].mounts.contains_key(&directory_of(primitive)) && awaits_mount(world, at, primitive, volume)
        }
        Some(_) => hangs(world, at, &directory_of(primitive)),
        None => primitive.parameters.get("pgdata").is_some_and(|path| hangs(world, at, path)),
    }
}

pub(crate) fn hangs(world: &World, at: &NodeName, path: &str) -> bool {
    let path = &image::on_volume(&world.nodes[at], path);
    world.nodes[at].lockstep.iter().any(|(volume, state)| {
        state.volatile.client.as_ref().is_some_and(|client| is_below(&client.mount_point, path))
            && client_access(world, at, volume) == Some(Access::Waits)
    })
}

fn awaits_mount(world: &mut World, at: &NodeName, primitive: &CibPrimitive, volume: &str) -> bool {
    let now = world.clock_ms;
    let Some(state) = world.nodes[at].lockstep.get(volume) else { return true };
    let can_mount = state.new_client(world, &directory_of(primitive)).is_some();
    let is_gate_closed = pacemaker::daemon::attribute_of(world, at, &state.setup.gate_attribute) == Some("0");
    let Some(state) = world.node_mut(at).lockstep.get_mut(volume).map(|state| &mut state.volatile) else { return true };
    let Some(request) = &mut state.request else { return true };
    if let Some(retry_ms) = request.retry_ms {
        if now >= retry_ms {
            (request.granted, request.retry_ms, request.gate_closed_since_ms) = (false, None, None);
        }
        return true;
    }
    if !request.granted {
        request.gate_closed_since_ms = is_gate_closed.then(|| request.gate_closed_since_ms.unwrap_or(now));
        let is_refused = request.gate_closed_since_ms.is_some_and(|since_ms| now >= since_ms + CLOSED_GATE_MS);
        state.disturbed |= is_refused;
        return !is_refused;
    }
    if can_mount {
        return false;
    }
    request.failed_attempts += 1;
    request.retry_ms = Some(now + 1000 * request.failed_attempts);
    request.failed_attempts < ATTEMPTS
}

/// Starts the service's client, if the daemon has permitted it. Returns whether it runs. Other agents need no
/// permission.
pub(crate) fn start_client(world: &mut World, at: &NodeName, primitive: &CibPrimitive) -> bool {
    let Some(volume) = volume_of(primitive) else { return true };
    let is_granted = |state: &&LockstepState| state.volatile.request.as_ref().is_some_and(|request| request.granted);
    let state = world.nodes[at].lockstep.get(volume).filter(is_granted);
    let Some(client) = state.and_then(|state| state.new_client(world, &directory_of(primitive))) else { return false };
    if let Some(state) = world.node_mut(at).lockstep.get_mut(volume) {
        (state.volatile.client, state.volatile.request) = (Some(client), None);
    }
    true
}

/// Ends the service's client. Does nothing for other agents.
pub(crate) fn end_client(world: &mut World, at: &NodeName, primitive: &CibPrimitive) {
    if let Some(state) = volume_of(primitive).and_then(|volume| world.node_mut(at).lockstep.get_mut(volume)) {
        (state.volatile.client, state.volatile.unmounted) = (None, Some(primitive.id.clone()));
    }
}
