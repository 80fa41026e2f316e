//! Plans the timer for the comparisons of each volume, and removes what is no longer needed.

use std::collections::BTreeSet;

use super::program;
use super::state::{VerifyState, comparing_node};
use crate::desired::sections::verify::VerifySchedule;
use crate::desired::{Volume, conditions};
use crate::model::{
    Command, Difference, NodeName, Place, Sentence, Step, Subject, SubjectKind, SubjectState, UnknownReason, Verb,
    VolumeName,
};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::volumes::has_wrong_shape;
use crate::tools::gluster;

pub(crate) struct VerifyTimers;

impl Planner for VerifyTimers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let mut with_program = BTreeSet::new();
        for (name, volume) in &cx.spec.volumes {
            let is_refused = has_wrong_shape(cx, name, volume);
            for node in cx.spec.nodes.keys() {
                let timer = VolumeTimer { name, volume, node, is_refused };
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
    name: &'a VolumeName,
    volume: &'a Volume,
    node: &'a NodeName,
    /// Whether the volume cannot get the bricks of the spec.
    is_refused: bool,
}

impl VolumeTimer<'_> {
    /// Returns whether the node needs the program.
    fn assess(&self, state: Result<VerifyState, UnknownReason>, found: &mut Assessment) -> bool {
        let is_comparing = comparing_node(self.volume) == Some(self.node);
        let verify = self.volume.verify_schedule().filter(|_| is_comparing);
        match (state, &verify) {
            (Err(why), Some(_)) if why != UnknownReason::NotAsked => {
                found.unknown(self.subject().is(SubjectState::Configured), &why);
            }
            (Ok(state), Some(verify)) if state.timer.is_none() || state.schedule != Some(program::settings(verify)) => {
                found.add_step(self.schedule(verify));
            }
            (Ok(state), None) if !is_comparing && state.is_stored => {
                let mut step = self.step(Verb::Remove, "forget the comparisons", program::remove(self.name));
                step.requires.extend(self.is_refused.then(|| conditions::volume_shaped(self.name)));
                found.add_step(step.because(Difference::ended("verify", "stored")));
            }
            (Ok(state), None) if state.schedule.is_some() => {
                let step = self.step(Verb::Remove, "end the comparisons", program::unschedule(self.name));
                found.add_step(step.because(Difference::ended("verify", "scheduled")));
            }
            _ => {}
        }
        verify.is_some()
    }

    fn subject(&self) -> Subject {
        Subject::on(SubjectKind::Unit, format!("bricklayer-verify-{}.timer", self.name), self.node)
    }

    fn step(&self, verb: Verb, action: &str, command: Command) -> Step {
        let summary = Sentence::new(action).of_volume(self.name).on(self.node);
        Step::run(&self.subject(), verb, summary, Place::On(self.node.clone()), command)
    }

    fn schedule(&self, verify: &VerifySchedule) -> Step {
        self.step(Verb::Enable, "schedule the comparisons", program::schedule(self.name, verify))
            .because(Difference::new("verify", String::from(verify.schedule.clone())))
            .requires(conditions::file_written(program::FILE, self.node))
            .requires(conditions::package_installed(self.node, gluster::PACKAGE))
    }
}
