//! Plans the agent of the heal gate: a service starts only where the replica of its data is up to date.
//!
//! The agent runs on every node, even while bricklayer does not. It sets a node attribute to whether a volume may be
//! used there, and a rule of the service reads the attribute. This file installs the agent and sets its parameters. The
//! rules are in `pacemaker`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::planner::{Assessment, Planner};
use super::volumes::has_wrong_shape;
use crate::desired::timing::{self, FenceTimes, Seconds};
use crate::desired::{Brick, Spec, Volume, heal_gates, pacemaker_ids};
use crate::model::{Agent, Next, NodeName, Observed, Operation, Primitive, Query, ServiceName, SpecPath, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::heal_gate::{self, HealGateConfig};
use crate::tools::mount::clients;

/// The monitor interval of the heal gate agent. The agent treats older results as outdated.
pub(super) const INTERVAL: Duration = Duration::from_secs(5);

/// The operation timeout of the heal gate agent. Each program that the agent runs has 10 s.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct HealGates;

impl Planner for HealGates {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if !cx.spec.has_manager() || heal_gates::volumes(cx.spec).is_empty() {
            return;
        }
        for node in cx.spec.nodes.keys() {
            heal_gate::INSTALLATION.assess_files(cx, node, found);
        }
        let times = PacemakerState::observed(cx).known().map(PacemakerState::fence_times).unwrap_or_default();
        for (name, service) in cx.spec.present_services() {
            for (volume_name, volume) in heal_gates::strict_volumes(cx.spec, service)
                .filter(|(name, it)| !it.uses_lockstep() && !has_wrong_shape(cx, name, it))
            {
                check_mounted(cx, &times, name, (volume_name, volume), found);
            }
        }
    }
}

/// Warns if a service still uses a shorter ping-timeout, because it mounted its volume before the option changed.
fn check_mounted(
    cx: &PlanContext<'_>,
    times: &FenceTimes,
    service: &ServiceName,
    (name, volume): (&VolumeName, &Volume),
    found: &mut Assessment,
) {
    let Some(mounted) = MountedClients::observed(cx, name).shortest_timeout else { return };
    if timing::needs_remount(cx.spec, volume, times, mounted) {
        let message = format!(
            "service {service} has volume {name} still mounted with the old ping-timeout of {}: if fencing takes \
             longer than usual, no other node takes over",
            Seconds(mounted)
        );
        let hint = format!(
            "{} mounts it with the new one of {}",
            cx.suggest(Next::Restart(service)),
            Seconds(timing::ping_timeout(cx.spec, volume, times))
        );
        found.findings.warn(SpecPath::of(["services"]).at(service), "old-ping-timeout", message, hint);
    }
}

/// The Pacemaker resources that run the heal gate agent, one for each gated volume.
pub(crate) fn agents(cx: &PlanContext<'_>, times: &FenceTimes) -> Vec<Primitive> {
    let watched = heal_gates::volumes(cx.spec);
    // Without a gate, no node is queried for volumes.
    if watched.is_empty() {
        return Vec::new();
    }
    let gluster = GlusterState::observed(cx);
    watched.into_iter().map(|(name, volume)| agent(cx, &gluster, times, (name, volume))).collect()
}

fn agent(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    times: &FenceTimes,
    (name, volume): (&VolumeName, &Volume),
) -> Primitive {
    let spec = cx.spec;
    let with_bricks: BTreeSet<&NodeName> = volume.bricks.iter().map(|brick| &brick.node).collect();
    let mounts: Vec<_> = heal_gates::mounts(spec, name).collect();
    let watch = HealGateConfig {
        volume: name.as_str(),
        sets: sets(cx, gluster, name, volume),
        hosts: with_bricks.into_iter().map(|node| (node.as_str(), spec.storage_of(node))).collect(),
        mounts: mounts.iter().map(|(id, path)| (id.clone(), path.as_str())).collect(),
        quorum: volume.client_quorum(),
        fencing_deadline: fencing_deadline(cx, gluster, times, (name, volume)),
    };
    let (provider, agent) = heal_gate::AGENT;
    Primitive {
        id: pacemaker_ids::gate(name),
        agent: Agent::Ocf(provider.to_owned(), agent.to_owned()),
        parameters: watch.parameters(),
        meta: BTreeMap::new(),
        operations: Operation::for_monitor(INTERVAL, TIMEOUT).into_iter().chain([Operation::notify(TIMEOUT)]).collect(),
    }
}

/// The replica sets for the heal gate agent, as (node, path) pairs. Uses actual paths, because only real bricks have a
/// heal index. A brick that is in the spec but not in the existing volume is included only while its node answers.
fn sets<'a>(
    cx: &PlanContext<'_>,
    gluster: &'a GlusterState,
    name: &VolumeName,
    volume: &'a Volume,
) -> Vec<Vec<(&'a str, &'a str)>> {
    let exists = gluster.volumes.known().is_some_and(|volumes| volumes.contains_key(name.as_str()));
    let counts = |brick: &&Brick| !exists || gluster.has_brick(name, brick) || cx.answers(&brick.node);
    let set = |set: &'a [Brick]| set.iter().filter(counts).map(heal_gates::brick_parameter).collect();
    gluster.bricks(name, volume).chunks(volume.set_size()).map(set).collect()
}

/// How long fencing a lost node may take without an outage: it must end before the ping-timeout of any current or new
/// Gluster client expires. While a node's clients are unknown, the deadline already in the CIB is an upper limit.
fn fencing_deadline(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    times: &FenceTimes,
    (name, volume): (&VolumeName, &Volume),
) -> Option<Duration> {
    timing::time_to_fence(cx.spec, volume, times)?;
    let clients = MountedClients::observed(cx, name);
    let gives_up = clients.shortest_timeout.into_iter().chain(current_timeout(gluster, name)).min();
    let deadline = timing::fencing_deadline(cx.spec, volume, times, gives_up)?;
    let pacemaker = PacemakerState::observed(cx);
    let configured = || {
        let milliseconds = pacemaker.known()?.cib.parameter(&pacemaker_ids::gate(name), "patience")?.parse().ok()?;
        Some(Duration::from_millis(milliseconds))
    };
    let configured = if clients.are_all_known { None } else { configured() };
    Some(configured.map_or(deadline, |configured| configured.min(deadline)))
}

/// How long a client that mounts the volume now will wait for an unresponsive brick.
fn current_timeout(gluster: &GlusterState, name: &VolumeName) -> Option<Duration> {
    let options = &gluster.volume(name)?.options;
    let set = [timing::PING_TIMEOUT, timing::TCP_TIMEOUT].into_iter().filter_map(|option| options.get(option));
    set.filter_map(|value| timing::duration(value)).filter(|time| !time.is_zero()).min()
}

/// The observed ping-timeouts of the FUSE clients through which services have mounted a volume.
struct MountedClients {
    /// The shortest ping-timeout among the mounted clients. `None` if no service has the volume mounted.
    shortest_timeout: Option<Duration>,
    /// Whether every node has reported its mounted clients.
    are_all_known: bool,
}

impl MountedClients {
    fn queries(spec: &Spec) -> BTreeMap<VolumeName, Query<BTreeMap<String, Option<Duration>>>> {
        let query = |volume| {
            let mounts: Vec<_> = heal_gates::mounts(spec, volume).collect();
            clients(mounts.iter().map(|(_, path)| (volume, path)))
        };
        spec.volumes.keys().map(|volume| (volume.clone(), query(volume))).collect()
    }

    fn observed(cx: &PlanContext<'_>, volume: &VolumeName) -> Self {
        let queries = cx.of_spec(Self::queries);
        let observed: Vec<_> = cx.spec.nodes.keys().map(|node| cx.query(node, &queries[volume])).collect();
        let known = observed.iter().filter_map(Observed::known).flat_map(|clients| clients.values().flatten());
        let are_all_known = !observed.iter().any(|seen| matches!(seen, Observed::Unknown(_)));
        Self { shortest_timeout: known.min().copied(), are_all_known }
    }
}
