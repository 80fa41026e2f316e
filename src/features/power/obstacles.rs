//! Why a cluster cannot be stopped now: a service would keep running, or the replicas would not end up in sync.

use super::{PoweredNode, started_volumes};
use crate::desired::conditions;
use crate::model::{Blocked, Cause, Next, Observed, ServiceName, VolumeName, Work};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::holds;
use crate::plan::planner::Assessment;
use crate::plan::requests::request::unknown;
use crate::plan::safety::Rule;
use crate::tools::pacemaker::{Hold, HoldReason};

/// What keeps Pacemaker from stopping all services.
pub(super) fn of_services(cx: &PlanContext<'_>, nodes: &[PoweredNode<'_>], degraded: bool) -> Option<Blocked> {
    if !cx.spec.has_manager() {
        return None;
    }
    match PacemakerState::observed(cx) {
        Observed::Known(pacemaker) => unmanaged(cx, &pacemaker)
            .or_else(|| absent_member(cx, nodes, &pacemaker))
            .or_else(|| conversion(cx, &pacemaker).filter(|_| !degraded)),
        Observed::Pending(_) if degraded => None,
        Observed::Pending(_) => Some(Blocked::new(Cause::Refused, "Pacemaker is not running", repair_hint(cx))),
        Observed::Unknown(why) => Some(unknown(cx, format!("the state of Pacemaker is unknown: {why}"))),
    }
}

fn conversion(cx: &PlanContext<'_>, pacemaker: &PacemakerState) -> Option<Blocked> {
    let held = |name| Some(holds::explain(cx, name, Hold::find(&pacemaker.cib, name, HoldReason::Conversion)?));
    cx.spec.services.keys().map(ServiceName::as_str).find_map(held)
}

fn unmanaged(cx: &PlanContext<'_>, PacemakerState { state, cib, .. }: &PacemakerState) -> Option<Blocked> {
    let resource = state.resources.iter().find(|it| it.active && (!it.managed || it.blocked || state.maintenance))?;
    let service = cx.spec.services.keys().find(|name| resource.group.as_deref() == Some(name.as_str()));
    let (because, hint) = match service.filter(|name| cib.is_frozen(name.as_str())) {
        _ if state.maintenance => (
            "Pacemaker is in maintenance mode and stops no service".to_owned(),
            "run `crm_attribute --name maintenance-mode --delete` on a node to end it".to_owned(),
        ),
        Some(name) => (format!("service {name} is frozen"), format!("run {} first", cx.suggest(Next::Unfreeze(name)))),
        None => (
            format!("resource {} runs, and Pacemaker cannot stop it", resource.id),
            "run `crm_mon -1` on a node to see why".to_owned(),
        ),
    };
    Rule::StopUnmanaged.block(because, hint)
}

/// A node that bricklayer cannot stop, and that is not known to be off.
fn absent_member(cx: &PlanContext<'_>, nodes: &[PoweredNode<'_>], pacemaker: &PacemakerState) -> Option<Blocked> {
    let mut silent = cx.spec.nodes.keys().filter(|name| nodes.iter().all(|node| node.name != *name));
    silent.find_map(|name| {
        let member = pacemaker.state.member(name.as_str())?;
        let (because, hint) = if member.unclean && pacemaker.state.quorate {
            let hint = format!("if you have checked that it is off, run {}", cx.suggest(Next::ConfirmOff(name)));
            (format!("{name} does not answer, and is not fenced yet"), hint)
        } else if member.online && !member.unclean {
            (format!("{name} does not answer, but is a member"), format!("make {name} reachable, or shut it down"))
        } else {
            return None;
        };
        Some(Blocked::new(Cause::Unknown, because, hint))
    })
}

/// Why the wait for a heal would not end. The planners of volumes have already added that wait to `found`.
pub(super) fn of_replicas(cx: &PlanContext<'_>, found: &Assessment) -> Option<Blocked> {
    let why_not_healed = |name: &VolumeName| {
        let healed = conditions::volume_healed(name);
        if found.met.contains(&healed) {
            return None;
        }
        let gluster = GlusterState::observed(cx);
        let mut bricks = gluster.bricks(name, &cx.spec.volumes[name]).iter();
        let is_offline = |node, path| gluster.brick_dir(node, path).is_some_and(|dir| dir.process.is_none());
        if let Some(brick) = bricks.find(|it| gluster.has_brick(name, it) && is_offline(&it.node, it.path.as_str())) {
            return Some(format!("brick {}:{} is offline", brick.node, brick.path));
        }
        let Some(heal) = found.steps.iter().find(|step| step.provides.contains(&healed)) else {
            return Some(found.unknown.get(&healed).map_or("its state is unknown".to_owned(), ToString::to_string));
        };
        if let Work::Blocked(blocked) = &heal.work {
            return Some(blocked.because.clone());
        }
        heal.requires.iter().find(|it| !found.met.contains(it)).map(|it| format!("that requires that {it}"))
    };
    let (name, why) = started_volumes(cx).into_iter().find_map(|name| Some((name, why_not_healed(name)?)))?;
    Rule::StopUnhealable.block(format!("volume {name} cannot be brought in sync: {why}"), repair_hint(cx))
}

fn repair_hint(cx: &PlanContext<'_>) -> String {
    format!(
        "{} shows what to repair; to stop the cluster as it is, run {}",
        cx.suggest(Next::Status),
        cx.suggest(Next::StopDegraded)
    )
}
