//! The context for all planning that needs a running Pacemaker.

use std::time::Duration;

use crate::desired::{Spec, conditions, subjects, timing};
use crate::model::{Place, Risk, Sentence, ServiceName, Step, Subject, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker::relations::DependencyGraph;

/// The polling interval of steps that wait for Pacemaker.
pub(crate) const POLL: Duration = Duration::from_secs(1);

pub(crate) struct RunningCluster<'a> {
    pub(crate) cx: &'a PlanContext<'a>,
    pub(crate) pacemaker: &'a PacemakerState,
}

impl RunningCluster<'_> {
    /// Where Pacemaker commands run: on the node that reported the cluster state.
    pub(crate) fn place(&self) -> Place {
        Place::On(self.pacemaker.node.clone())
    }

    /// A wait for a change of Pacemaker's members or resources.
    pub(crate) fn wait(&self, subject: &Subject, verb: Verb, summary: String) -> Step {
        Step::wait(subject, verb, summary, POLL).polling(self.pacemaker.state_query())
    }

    /// The services that do not run without `name`, except the frozen ones, which Pacemaker leaves alone.
    pub(crate) fn dependents(&self, name: &ServiceName) -> impl Iterator<Item = &ServiceName> {
        let cib = &self.pacemaker.cib;
        let ids = DependencyGraph::of(cib).dependents(name.as_str()).into_iter().filter(|id| !cib.is_frozen(id));
        ids.filter_map(|id| self.cx.spec.services.get_key_value(id)).map(|(name, _)| name)
    }

    /// Adds the running dependents of `name` to the impact of a step that interrupts that service.
    pub(crate) fn interrupting_dependents(&self, name: &ServiceName, step: Step) -> Step {
        let running = self.dependents(name).filter(|it| !self.pacemaker.state.is_group_stopped(it.as_str()));
        running.fold(step, |step, it| {
            step.at_risk(
                Risk::Disruptive,
                Sentence::about(it).words(format!("is interrupted, because it needs {name}")),
            )
        })
    }

    /// The longest time for a restart of the resources of a service from the index `first`, and of its dependents.
    pub(crate) fn restart_time(&self, name: &ServiceName, first: usize) -> Duration {
        let of_service = |name: &ServiceName, first: usize| {
            let service = &self.cx.spec.services[name];
            let longest = timing::longest_operation(self.cx.spec, service, &self.pacemaker.fence_times());
            longest.saturating_mul(2 * u32::try_from(service.resources.len() - first).unwrap_or(1).max(1))
        };
        let of_dependents = self.dependents(name).map(|it| of_service(it, 0));
        of_dependents.fold(of_service(name, first), Duration::saturating_add).min(Duration::from_secs(3600))
    }

    /// Adds a step to the plan, unless it already succeeded in this run of the reconcile loop.
    pub(crate) fn add_once(&self, step: Step, found: &mut Assessment) {
        if !self.cx.intent.ran.contains(&step.id) {
            found.add_step(step);
        }
    }
}

/// The step that waits until the members have elected a DC.
pub(crate) fn wait_for_election(spec: &Spec) -> Step {
    let summary = "the members to elect a DC";
    Step::wait(&subjects::cluster(spec), Verb::ElectDc, summary, POLL).provides(conditions::has_dc(spec))
}
