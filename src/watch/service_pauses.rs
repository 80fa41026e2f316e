//! Keeps `watch` from stopping a service again and again for a change that keeps failing.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::{RunEvent, StepId, SubjectKind, Verb};

const REASON: &str = "the service was already stopped once for this change, which then failed; `watch` tries again \
                      after a restart or a change of the spec";

/// The steps that have paused a service since the cluster was last up to date. Their IDs name the change.
#[derive(Default)]
pub(crate) struct PastPauses {
    planned: BTreeSet<StepId>,
    ran: BTreeSet<StepId>,
}

impl PastPauses {
    pub(crate) fn note(&mut self, event: &RunEvent) {
        match event {
            RunEvent::Planned(plan) if plan.is_empty() => self.ran.clear(),
            RunEvent::Planned(plan) => {
                let pauses =
                    plan.ready().filter(|it| it.subject.kind == SubjectKind::Service && it.verb == Verb::Pause);
                self.planned = pauses.map(|step| step.id.clone()).collect();
            }
            RunEvent::Ran { id, .. } => self.ran.extend(self.planned.take(id)),
            _ => {}
        }
    }

    pub(crate) fn exhausted(&self) -> BTreeMap<StepId, String> {
        self.ran.iter().map(|id| (id.clone(), REASON.to_owned())).collect()
    }
}
