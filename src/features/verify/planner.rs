//! Plans the timer for the comparisons of each volume, and removes what is no longer needed.

use std::collections::BTreeSet;

use super::program;
use super::state::{VerifyState, comparing_node};
use crate::desired::{Volume, conditions};
use crate::features::lockstep::program as lockstep;
use crate::model::{
    Command, Difference, NodeName, Place, Sentence, Step, Subject, SubjectKind, SubjectState, UnknownReason, Verb,
    VolumeName,
};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::{gluster, node};

/// The number of a lockstep record until the first outage.
const FIRST_EPOCH: u64 = 3;

/// Runs after the planner of lockstep, because it delays one of its steps.
pub(crate) struct VerifyTimers;

impl Planner for VerifyTimers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let mut with_program = BTreeSet::new();
        for (name, volume) in &cx.spec.volumes {
            for node in cx.spec.nodes.keys() {
                let timer = VolumeTimer { cx, name, volume, node };
                let state = VerifyState::observed(cx, name, node);
                if cx.intent.request.is_none() && timer.assess(state, found) {
                    with_program.insert(node);
                }
            }
        }
        for node in with_program {
            program::INSTALLATION.assess_files(cx, node, found);
        }
    }
}

struct VolumeTimer<'a> {
    cx: &'a PlanContext<'a>,
    name: &'a VolumeName,
    volume: &'a Volume,
    node: &'a NodeName,
}

impl VolumeTimer<'_> {
    /// Returns whether the node needs the program.
    fn assess(&self, state: Result<VerifyState, UnknownReason>, found: &mut Assessment) -> bool {
        let is_comparing = comparing_node(self.volume) == Some(self.node);
        let enabled = self.subject().is(SubjectState::Configured);
        match (state, self.volume.verify.as_ref().filter(|_| is_comparing)) {
            (Err(why), Some(_)) if why != UnknownReason::NotAsked => found.unknown(enabled, &why),
            (Ok(state), Some(verify))
                if state.timer.is_none() || state.schedule != Some(program::settings(Some(verify))) =>
            {
                found.add_step(self.schedule("schedule the comparisons", verify.schedule.clone().into()));
            }
            (Ok(state), None) if !is_comparing && state.is_stored => {
                let step = self.step(Verb::Remove, "forget the comparisons", program::remove(self.name));
                found.add_step(step.because(Difference::ended("verify", "stored")));
            }
            (Ok(state), None) if state.schedule.is_some() && !state.runs_once() => {
                let step = self.step(Verb::Remove, "end the comparisons", program::unschedule(self.name));
                found.add_step(step.because(Difference::ended("verify", "scheduled")));
            }
            (Ok(state), None) if is_comparing && self.has_unchecked_resyncs(&state) => {
                // Only the old daemon shows that this step is left to do.
                let replaced = conditions::file_written(lockstep::SCRIPT_FILE, self.node);
                found.delay(&enabled, |step| step.provides.contains(&replaced));
                found.add_step(self.schedule("schedule a quick comparison", "once".to_owned()).provides(enabled));
                return true;
            }
            _ => {}
        }
        is_comparing && self.volume.verify.is_some()
    }

    /// Whether the daemon of another release has resynced the volume. The first one could leave a renamed file's old name.
    fn has_unchecked_resyncs(&self, state: &VerifyState) -> bool {
        let is_unchecked = state.epoch > Some(FIRST_EPOCH) && state.result.is_none() && state.timer.is_none();
        is_unchecked && self.volume.uses_lockstep() && {
            let daemon = self.cx.query(self.node, &node::text_of(lockstep::SCRIPT_FILE));
            daemon.known().and_then(Option::as_deref).is_some_and(|text| text != lockstep::SCRIPT)
        }
    }

    fn subject(&self) -> Subject {
        Subject::on(SubjectKind::Unit, format!("bricklayer-verify-{}.timer", self.name), self.node)
    }

    fn step(&self, verb: Verb, action: &str, command: Command) -> Step {
        let summary = Sentence::new(action).of_volume(self.name).on(self.node);
        Step::run(&self.subject(), verb, summary, Place::On(self.node.clone()), command)
    }

    fn schedule(&self, action: &str, when: String) -> Step {
        self.step(Verb::Enable, action, program::schedule(self.name, self.volume.verify.as_ref()))
            .because(Difference::new("verify", when))
            .requires(conditions::file_written(program::FILE, self.node))
            // It depends on Python.
            .requires(conditions::package_installed(self.node, gluster::PACKAGE))
    }
}
