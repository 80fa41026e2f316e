//! Derives the first lines of `status` from its details.

use crate::model::{Health, Impact, Next, Remedy, RemedyCommand, ServicePhase, Situation, Status};
use crate::observed::PlanContext;

pub(super) fn of(cx: &PlanContext<'_>, status: &Status) -> Situation {
    let names = |states: &[Option<ServicePhase>]| {
        let services = status.manager.iter().flat_map(|it| &it.services).filter(|it| states.contains(&it.state));
        services.map(|it| it.name.as_str()).collect::<Vec<_>>().join(" and ")
    };
    let down = names(&[ServicePhase::Failed, ServicePhase::Waiting, ServicePhase::Starting].map(Some));
    let (severity, effect) = if status.nodes.iter().any(|it| it.stopped == Some(true)) {
        (Impact::Stopped, "all services are stopped".to_owned())
    } else if !down.is_empty() {
        (Impact::Down, format!("{down} are down"))
    } else if !names(&[None]).is_empty() {
        (Impact::Unknown, "it is not known whether the services work".to_owned())
    } else if !names(&[Some(ServicePhase::Stopped)]).is_empty() {
        (Impact::Stopped, "a service is stopped".to_owned())
    } else {
        (
            if status.health == Health::Healthy { Impact::Healthy } else { Impact::AtRisk },
            "all services work".to_owned(),
        )
    };
    let cause = status.because.first().cloned();
    let command = Some(RemedyCommand { line: cx.intent.arguments.command(Next::Plan), node: None });
    let action = cause.as_ref().map(|_| Remedy { advice: "see what can be repaired".to_owned(), command });
    Situation { severity, effect, cause, action, other_problems: status.separate_problems.clone() }
}
