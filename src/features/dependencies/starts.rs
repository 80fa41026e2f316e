//! The steps for a service that its dependencies keep from starting.

use super::state;
use crate::desired::subjects;
use crate::model::{Blocked, ServiceName, Step, Subject, SubjectKind, SubjectState, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::tools::pacemaker::relations::DependencyGraph;

pub(super) fn await_needed(cx: &PlanContext<'_>, pacemaker: &PacemakerState, name: &ServiceName) -> Option<Step> {
    let needed = DependencyGraph::of(&pacemaker.cib).needed_by(name.as_str());
    let Some(down) = needed.into_iter().rfind(|it| pacemaker.state.owner(it).is_none()) else {
        return state::on_all_candidates(cx, pacemaker, name, state::missing_mount).map(|it| refusal(name, it));
    };
    Some(
        state::stuck_dependency(cx, pacemaker, name)
            .map_or_else(|| wait(cx, pacemaker, name, down), |it| refusal(name, it)),
    )
}

pub(super) fn without_node(cx: &PlanContext<'_>, pacemaker: &PacemakerState, name: &ServiceName) -> Option<Step> {
    let blocked = state::without_node(cx, pacemaker, name)?;
    let unmounted = state::candidates(cx.spec, pacemaker, name).into_iter().find_map(|node| {
        let mount =
            cx.spec.services[name].needs_mounts.iter().find(|it| state::is_mounted(cx, it, node) == Some(false))?;
        Some(Subject::on(SubjectKind::Mount, mount, node))
    });
    // `apply` mounts it in the same run.
    Some(match unmounted.filter(|_| cx.intent.request.is_none()) {
        Some(mount) => wait(cx, pacemaker, name, name.as_str()).requires(mount.is(SubjectState::Mounted)),
        None => refusal(name, blocked),
    })
}

fn wait(cx: &PlanContext<'_>, pacemaker: &PacemakerState, name: &ServiceName, awaited: &str) -> Step {
    RunningCluster { cx, pacemaker }.wait(&subjects::service(name), Verb::Start, format!("service {awaited} to start"))
}

fn refusal(name: &ServiceName, blocked: Blocked) -> Step {
    blocked.step(&subjects::service(name), Verb::Start, format!("start service {name}"))
}
