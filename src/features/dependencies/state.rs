//! Why the dependencies of a service keep it stopped, or off a node.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::desired::{Spec, pacemaker_ids};
use crate::model::{Blocked, Cause, MountName, Next, NodeName, ServiceName};
use crate::observed::failover::has_failed_on;
use crate::observed::failures::{describe_failure, final_failure};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, database, gates};
use crate::plan::holds;
use crate::tools::pacemaker::relations::DependencyGraph;
use crate::tools::pacemaker::{Hold, HoldReason};
use crate::tools::{mount, systemd};

/// The value with which `mounted.sh` reports a mount whose client has ended.
const DEAD: i64 = -1;

pub(super) fn service<'a>(spec: &'a Spec, id: &str) -> Option<&'a ServiceName> {
    spec.services.get_key_value(id).map(|(name, _)| name)
}

pub(super) fn gateways(spec: &Spec) -> BTreeSet<IpAddr> {
    spec.present_services().filter_map(|(_, service)| service.gateway).collect()
}

/// The nodes that Pacemaker can choose for a service now.
pub(super) fn candidates<'a>(spec: &'a Spec, pacemaker: &PacemakerState, name: &ServiceName) -> Vec<&'a NodeName> {
    let leader = DependencyGraph::of(&pacemaker.cib).leaders(name.as_str()).pop();
    let is_with_leader = |node: &NodeName| leader.is_none_or(|it| pacemaker.state.owner(it) == Some(node.as_str()));
    let mut nodes = spec.services.get(name).map(|it| spec.eligible_nodes(it)).unwrap_or_default();
    nodes.retain(|node| gates::takes_services(pacemaker, node) && is_with_leader(node));
    nodes
}

/// Why a service that `name` needs does not start by itself.
pub(super) fn stuck_dependency(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    name: &ServiceName,
) -> Option<Blocked> {
    let graph = DependencyGraph::of(&pacemaker.cib);
    let mut down = graph.needed_by(name.as_str());
    down.retain(|it| pacemaker.state.owner(it).is_none());
    // The hint must be for a service that can start.
    down.sort_by_cached_key(|it| graph.needed_by(it).len());
    down.into_iter().find_map(|other| {
        let blocked = why_down(cx, pacemaker, service(cx.spec, other)?)?;
        Some(Blocked { because: format!("it needs service {other}, but {}", blocked.because), ..blocked })
    })
}

fn why_down(cx: &PlanContext<'_>, pacemaker: &PacemakerState, name: &ServiceName) -> Option<Blocked> {
    let (cib, id) = (&pacemaker.cib, name.as_str());
    let refused = |state, next| {
        Blocked::new(Cause::Refused, format!("{name} is {state}"), format!("run {} first", cx.suggest(next)))
    };
    if cib.is_frozen(id) {
        Some(refused("frozen", Next::Unfreeze(name)))
    } else if let Some(hold) = Hold::all(cib, id).find(|hold| hold.reason != HoldReason::Backup) {
        Some(holds::explain(cx, id, hold))
    } else if cib.is_disabled(id) {
        Some(refused("disabled", Next::Enable(name)))
    } else if let Some(failure) = final_failure(pacemaker, cx.spec, name) {
        Some(failed(cx, name, describe_failure(cx, pacemaker, failure)))
    } else if let Some(closed) = gates::why_closed(cx, pacemaker, name) {
        Some(Blocked::new(Cause::Refused, closed.because, closed.hint?))
    } else {
        on_all_candidates(cx, pacemaker, name, why_not_on)
    }
}

fn failed(cx: &PlanContext<'_>, name: &ServiceName, because: String) -> Blocked {
    Blocked::new(Cause::Failed, because, format!("fix the cause, then run {}", cx.suggest(Next::Enable(name))))
}

/// Why a service can start on none of the nodes that `with` and `needsMounts` leave it.
pub(super) fn without_node(cx: &PlanContext<'_>, pacemaker: &PacemakerState, name: &ServiceName) -> Option<Blocked> {
    let service = &cx.spec.services[name];
    (service.with.is_some() || !service.needs_mounts.is_empty())
        .then(|| on_all_candidates(cx, pacemaker, name, why_not_on))?
}

/// The first `obstacle`, if each candidate has one.
pub(super) fn on_all_candidates(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    name: &ServiceName,
    obstacle: fn(&PlanContext<'_>, &PacemakerState, &ServiceName, &NodeName) -> Option<Blocked>,
) -> Option<Blocked> {
    let reasons = candidates(cx.spec, pacemaker, name).into_iter().map(|node| obstacle(cx, pacemaker, name, node));
    reasons.collect::<Option<Vec<_>>>()?.into_iter().next()
}

/// Why a service cannot start on `node` until a user acts.
pub(super) fn why_not_on(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    name: &ServiceName,
    node: &NodeName,
) -> Option<Blocked> {
    let mut failures = pacemaker.state.failures_of(name.as_str()).filter(|it| it.node == node.as_str());
    if let Some(failure) = failures.find(|it| has_failed_on(&pacemaker.cib, name, &it.resource, node)) {
        return Some(failed(cx, name, describe_failure(cx, pacemaker, failure)));
    }
    let misfit = database::misfit(cx, name, node).map(|because| Blocked::new(Cause::Refused, because, ""));
    misfit.or_else(|| missing_mount(cx, pacemaker, name, node))
}

pub(super) fn missing_mount(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    name: &ServiceName,
    node: &NodeName,
) -> Option<Blocked> {
    cx.spec.services[name].needs_mounts.iter().find_map(|mount| {
        if is_mounted(cx, mount, node) == Some(false) {
            let because = format!("{} is not mounted on {node}", cx.spec.mounts[mount].path);
            return Some(Blocked::new(Cause::Refused, because, format!("run {}", cx.suggest(Next::Apply))));
        }
        dead_mount(cx.spec, pacemaker, mount, node)
    })
}

pub(super) fn is_mounted(cx: &PlanContext<'_>, name: &MountName, node: &NodeName) -> Option<bool> {
    Some(cx.query(node, &mount::gluster_mounts()).known()?.contains_key(cx.spec.mounts[name].path.as_str()))
}

pub(super) fn dead_mount(
    spec: &Spec,
    pacemaker: &PacemakerState,
    name: &MountName,
    node: &NodeName,
) -> Option<Blocked> {
    (pacemaker.cib.number(node.as_str(), &pacemaker_ids::mounted(name)) == Some(DEAD)).then(|| {
        let path = &spec.mounts[name].path;
        let hint = format!("run `systemctl restart '{}'` on {node}", systemd::mount_unit_name(path));
        Blocked::new(Cause::Failed, format!("the GlusterFS client of {path} has ended on {node}"), hint)
    })
}

/// The sentence for a node whose pings get no answer.
pub(super) fn lost_gateway(pacemaker: &PacemakerState, address: IpAddr, node: &NodeName) -> Option<String> {
    let is_lost = pacemaker.cib.number(node.as_str(), &pacemaker_ids::gateway(address)) == Some(0);
    is_lost.then(|| format!("{node} does not reach the gateway {address}"))
}

pub(super) fn lost_gateways(cx: &PlanContext<'_>) -> Vec<String> {
    let seen = PacemakerState::observed(cx);
    let mut lost = BTreeSet::new();
    for (name, service) in cx.spec.present_services() {
        let Some((pacemaker, address)) = seen.known().zip(service.gateway) else { continue };
        lost.extend(
            candidates(cx.spec, pacemaker, name).into_iter().filter_map(|it| lost_gateway(pacemaker, address, it)),
        );
    }
    lost.into_iter().collect()
}
