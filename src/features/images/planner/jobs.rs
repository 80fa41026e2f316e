//! The steps for a row of jobs: for each one, its start and the wait for its end.

use std::time::Duration;

use crate::desired::conditions;
use crate::features::images::program::ImageTask;
use crate::features::images::state::ImageMount;
use crate::model::{
    Blocked, Cause, Condition, Next, NodeName, NodeQuery, Place, Step, Subject, SubjectKind, SubjectState, Verb, Work,
};
use crate::observed::gluster::GlusterState;

pub(super) const POLL: Duration = Duration::from_millis(500);

pub(super) fn subject(image: &ImageMount<'_>) -> Subject {
    Subject::new(SubjectKind::Image, &image.mount.volume)
}

/// A job that is still to run or to end.
pub(super) struct ImageJob {
    pub(super) start: Step,
    /// Completes "wait for".
    pub(super) outcome: String,
}

impl ImageJob {
    pub(super) fn new(
        image: &ImageMount<'_>,
        (verb, node): (Verb, &NodeName),
        task: &ImageTask<'_>,
        summary: String,
        outcome: String,
    ) -> Self {
        let (command, place) = (task.start(&image.mount.volume), Place::On(node.clone()));
        let start = Step::run(&subject(image), verb, summary, place, command);
        let mut required = super::nodes::installed(image, node);
        // The client of a job needs all bricks.
        required.extend(image.volume.bricks.iter().map(conditions::brick_served));
        // A new volume has no heal state yet. The step is planned again once its bricks run.
        let exists = GlusterState::observed(image.cx).volume(&image.mount.volume).is_some();
        required.extend(exists.then(|| conditions::volume_healed(&image.mount.volume)));
        Self { start: required.into_iter().fold(start, Step::requires), outcome }
    }

    pub(super) fn with(self, change: impl FnOnce(Step) -> Step) -> Self {
        Self { start: change(self.start), ..self }
    }

    pub(super) fn is(&self, state: SubjectState) -> Condition {
        Subject::new(SubjectKind::Image, format!("{} ({})", self.start.subject.name, self.start.verb)).is(state)
    }

    /// Why the job has failed in this run.
    pub(super) fn failure<'i>(&self, image: &'i ImageMount<'_>) -> Option<&'i str> {
        let Work::Run(run) = &self.start.work else { return None };
        let report = image.report(run.place.first()?).filter(|_| image.cx.intent.ran.contains(&self.start.id))?;
        report.failure.as_deref()
    }

    fn wait(&self, progress: &str) -> Step {
        let Step { subject, verb, provides, .. } = &self.start;
        let wait = Step::wait(subject, *verb, format!("{}{progress}", self.outcome), POLL).part("done");
        Step { provides: provides.clone(), ..wait }.provides(self.is(SubjectState::Finished))
    }
}

/// A running job counts as the first one, because only its end shows what is left.
pub(super) fn steps(image: &ImageMount<'_>, jobs: Vec<ImageJob>, running: Option<(&NodeName, &str)>) -> Vec<Step> {
    let running = running.map(|(node, progress)| {
        (NodeQuery { node: node.clone(), command: image.query(node).command }, format!(": {progress}"))
    });
    let mut steps = Vec::new();
    if let (Some((query, progress)), true) = (&running, jobs.is_empty()) {
        let summary = format!("the job for the image on volume {}{progress}", image.mount.volume);
        steps.push(Step::wait(&subject(image), Verb::End, summary, POLL).polling(query.clone()));
    }
    let mut earlier: Option<Condition> = None;
    for job in jobs {
        let (begun, finished) = (job.is(SubjectState::Begun), job.is(SubjectState::Finished));
        match (&earlier, &running, job.failure(image)) {
            // A service stays stopped for as long as a step has its hazard.
            (None, Some((query, progress)), _) => {
                steps.push(Step { hazards: job.start.hazards.clone(), ..job.wait(progress).polling(query.clone()) });
            }
            (None, None, Some(failure)) => {
                let hint = format!("fix the cause, and run {}", image.cx.suggest(Next::Apply));
                let work = Work::Blocked(Blocked::new(Cause::Failed, failure, hint));
                steps.push(Step { work, hazards: Vec::new(), ..job.start }.provides(finished.clone()));
            }
            _ => {
                let wait = job.wait("").requires(begun.clone());
                let start = Step { provides: vec![begun], ..job.start }.provisional_if(earlier.is_some());
                steps.extend([earlier.iter().cloned().fold(start, Step::requires), wait]);
            }
        }
        earlier = Some(finished);
    }
    steps
}
