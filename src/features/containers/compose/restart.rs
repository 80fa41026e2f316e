//! Plans `service restart --container`.

use std::time::Duration;

use super::settings;
use crate::desired::resources::container::PROGRAM;
use crate::desired::{Resource, Spec};
use crate::model::{
    Blocked, Cause, Command, Condition, Next, Place, Program, Risk, Sentence, ServiceName, Step, Subject, SubjectKind,
    SubjectState, Verb,
};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, programs};
use crate::plan::planner::Assessment;
use crate::plan::requests::needs::Need;
use crate::plan::requests::request::RequestPlanner;

/// A stop takes up to 80 s, and the program on the node then waits up to a minute for the start.
const LONGEST_RESTART: Duration = Duration::from_secs(300);

pub(crate) struct RestartContainer<'a>(pub(crate) &'a ServiceName, pub(crate) &'a str);

impl RestartContainer<'_> {
    fn subject(&self) -> Subject {
        Subject::new(SubjectKind::Service, self.0)
    }
}

impl RequestPlanner for RestartContainer<'_> {
    fn is_self_contained(&self, _: &PlanContext<'_>) -> bool {
        true
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let (Self(service, name), subject) = (self, self.subject());
        if cx.intent.ran.contains(&subject.step_id(Verb::Restart)) {
            return found.met(self.goal(cx.spec));
        }
        let has_it = |it: &Resource| matches!(it, Resource::Compose(it) if !it.keeps_old_unit && it.application.0.containers.contains_key(*name));
        let entry = programs::of_service(cx.spec, service).find(|it| has_it(it.resource));
        let node = entry.as_ref().and_then(|it| PacemakerState::observed(cx).known()?.node_running(cx.spec, &it.id()));
        let summary = format!("restart container {name}");
        let refusal =
            |because, hint| Blocked::new(Cause::Refused, because, hint).step(&subject, Verb::Restart, summary.clone());
        found.add_step(match (entry, node.filter(|it| cx.answers(it))) {
            (None, _) => refusal(
                "the container still has the unit of an earlier release",
                format!(
                    "leave out `--container`, or run {} first",
                    cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]))
                ),
            ),
            (_, None) => refusal(
                "the application runs on no node that answers",
                format!("run {} to see why", cx.suggest(Next::Status)),
            ),
            (Some(entry), Some(node)) => {
                let command = Command::changes(Program::Tool(PROGRAM), ["restart", &settings::name(&entry), *name])
                    .within(LONGEST_RESTART);
                Step::run(
                    &subject,
                    Verb::Restart,
                    Sentence::new(summary.clone()).on(node),
                    Place::On(node.clone()),
                    command,
                )
            }
        });
    }

    fn needs(&self, _: &PlanContext<'_>, _: &[&Step]) -> Vec<Need> {
        Vec::new()
    }

    fn goal(&self, _: &Spec) -> Condition {
        self.subject().is(SubjectState::Finished)
    }
}
