//! When a run ends. No default limit suits every size of volume, so any progress restarts it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use crate::model::{NodeName, Plan, StepId, SubjectKind, Verb, VolumeName, Wait, Work};

/// How often a phase may begin again before the resync counts as repeating.
const MAX_RESTARTS: u32 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeLimit {
    /// Counts from the start of the run.
    Fixed(Duration),
    /// Counts from the last completed step, or the last progress of a resync, heal or job that the run waits for.
    SinceProgress(Duration),
}

impl TimeLimit {
    #[must_use]
    pub fn duration(self) -> Duration {
        let (Self::Fixed(time) | Self::SinceProgress(time)) = self;
        time
    }
}

pub(crate) struct Deadline {
    pub(crate) at: Instant,
    limit: TimeLimit,
    phases: BTreeMap<(VolumeName, NodeName, String), PhaseHistory>,
    backlogs: BTreeMap<StepId, BacklogHistory>,
    /// What the jobs of images have last reported.
    jobs: BTreeMap<StepId, String>,
    completed: BTreeSet<StepId>,
}

impl Deadline {
    pub(crate) fn new(limit: TimeLimit, now: Instant) -> Self {
        let (phases, backlogs, jobs, completed) = Default::default();
        Self { at: now + limit.duration(), limit, phases, backlogs, jobs, completed }
    }

    /// A step that is needed again and again counts only once.
    pub(crate) fn complete(&mut self, step: &StepId, now: Instant) {
        if self.completed.insert(step.clone()) {
            self.restart(now);
        }
    }

    fn restart(&mut self, now: Instant) {
        if let TimeLimit::SinceProgress(time) = self.limit {
            self.at = now + time;
        }
    }

    pub(crate) fn time_left(&self, now: Instant) -> Duration {
        self.at.saturating_duration_since(now)
    }

    /// Records the progress of the resyncs, heals and jobs that `plan` waits for. Returns the waits that have advanced.
    pub(crate) fn follow<'p>(&mut self, plan: &'p Plan, now: Instant) -> Vec<&'p StepId> {
        let mut advanced = Vec::new();
        for step in plan.waiting() {
            let Work::Wait(Wait { on, resync, progress, .. }) = &step.work else { continue };
            let has_advanced = if let Some(resync) = resync {
                resync.phase.as_ref().is_some_and(|phase| {
                    let key = (resync.volume.clone(), phase.node.clone(), phase.name.clone());
                    self.phases.entry(key).or_default().advances_to(phase.done)
                })
            } else if step.subject.kind == SubjectKind::Image {
                self.jobs.insert(step.id.clone(), on.clone()).is_some_and(|before| before != *on)
            } else {
                let backlog = progress.as_ref().filter(|_| matches!(step.verb, Verb::Heal | Verb::Filled));
                backlog.is_some_and(|it| self.backlogs.entry(step.id.clone()).or_default().shrinks_to(it.left))
            };
            advanced.extend(has_advanced.then_some(&step.id));
        }
        if !advanced.is_empty() {
            self.restart(now);
        }
        advanced
    }
}

#[derive(Default)]
struct PhaseHistory {
    done: u64,
    furthest: u64,
    restarts: u32,
    /// Work up to this amount only repeats earlier attempts.
    repeated: u64,
}

impl PhaseHistory {
    fn advances_to(&mut self, done: u64) -> bool {
        let before = std::mem::replace(&mut self.done, done);
        self.furthest = self.furthest.max(done);
        if done < before {
            self.restarts += 1;
            if self.restarts > MAX_RESTARTS {
                // On a growing volume, every attempt gets a little further than the last.
                self.repeated = self.furthest.saturating_mul(2);
            }
        }
        done > before.max(self.repeated)
    }
}

/// The entries to heal rise and fall with the service's writes. So only a fall that exceeds all earlier ones counts.
#[derive(Default)]
struct BacklogHistory {
    peak: u64,
    deepest_fall: u64,
}

impl BacklogHistory {
    fn shrinks_to(&mut self, left: u64) -> bool {
        let before = self.deepest_fall;
        self.peak = self.peak.max(left);
        self.deepest_fall = before.max(self.peak - left);
        self.deepest_fall > before
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phase_that_keeps_beginning_again_makes_no_progress() {
        let mut phase = PhaseHistory::default();
        for attempt in 0..20 {
            let counts = attempt <= MAX_RESTARTS;
            let advances = [0, 50, 50, 100 + attempt].map(|done| phase.advances_to(done.into()));
            assert_eq!(advances, [false, counts, false, counts], "attempt {attempt}");
        }
        assert!(phase.advances_to(1000));
    }

    #[test]
    fn each_step_restarts_the_default_limit_once_and_no_step_restarts_a_typed_one() {
        let (start, limit) = (Instant::now(), Duration::from_secs(600));
        let step = crate::model::Subject::new(SubjectKind::Image, "data").step_id(Verb::Create);
        for (limit_of, end) in [(TimeLimit::SinceProgress as fn(_) -> _, 1100), (TimeLimit::Fixed, 600)] {
            let mut deadline = Deadline::new(limit_of(limit), start);
            for seconds in [500, 1000] {
                deadline.complete(&step, start + Duration::from_secs(seconds));
            }
            assert_eq!(deadline.time_left(start).as_secs(), end);
        }
    }

    #[test]
    fn a_backlog_that_only_fluctuates_makes_no_progress() {
        let mut backlog = BacklogHistory::default();
        assert_eq!([1, 900, 800, 700].map(|left| backlog.shrinks_to(left)), [false, false, true, true]);
        assert_eq!([700, 900, 700, 1000, 900].map(|left| backlog.shrinks_to(left)), [false; 5]);
    }
}
