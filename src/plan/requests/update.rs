//! Plans the turn of one node in `node update` and `node reboot`: the drain, the update and the reboot.
//!
//! The node records its progress under the ID of the turn, so an interrupted run repeats neither the update nor the
//! reboot. The drain is checked again before the reboot, because an update of their packages starts the daemons.

use std::time::Duration;

use super::drain;
use super::needs::{self, Need};
use super::request::{RequestPlanner, unknown};
use crate::desired::{Spec, conditions};
use crate::model::{Blocked, Cause, Command, Condition, Next, NodeTurn, Observed, Place, Sentence, Step, Subject};
use crate::model::{SubjectKind, SubjectState, UnknownReason, Verb, Work};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::update::{self, UpdateState};

const POLL: Duration = Duration::from_secs(2);

pub(super) struct UpdateNode<'a>(pub(super) &'a NodeTurn);

impl RequestPlanner for UpdateNode<'_> {
    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let NodeTurn { node, id, command, .. } = self.0;
        let state = match cx.query(node, &update::state(id)) {
            Observed::Known(state) => state,
            // A node that shuts down may also answer with errors.
            Observed::Unknown(why) if matches!(why, UnknownReason::NoAnswer(..)) || self.has_requested_reboot(cx) => {
                return found.add_step(self.wait(Verb::Return, format!("{node} to boot and answer")));
            }
            Observed::Unknown(why) => return found.add_step(self.blocked(unknown(cx, why.to_string()))),
            Observed::Pending(_) => return found.add_step(self.blocked(unknown(cx, format!("{node} lacks systemd")))),
        };
        let step = match (&*state, command) {
            (UpdateState::Rebooted, _) => return found.met(self.goal(cx.spec)),
            (UpdateState::Rebooting, _) => self.wait(Verb::Return, format!("{node} to boot and answer")),
            (UpdateState::Running, _) => self.wait(Verb::Settle, format!("the update to end on {node}")),
            (UpdateState::Interrupted, _) => self.failed(cx, "the command was interrupted"),
            (UpdateState::Failed(status, line), _) => {
                let line = line.as_ref().map(|line| format!(": {line}")).unwrap_or_default();
                self.failed(cx, &format!("the command exited with status {status}{line}"))
            }
            _ if self.has_requested_reboot(cx) => {
                let hint = format!("run `journalctl -u bricklayer-reboot` on {node} to see why");
                self.blocked(Blocked::new(Cause::Refused, format!("{node} has not rebooted"), hint))
            }
            _ if !self.is_drained(cx, &state, found) => return,
            (UpdateState::New, Some(command)) => self.run(Verb::Start, "start the update", update::run(id, command)),
            (UpdateState::New | UpdateState::Succeeded, _) => self.run(Verb::Restart, "reboot", update::reboot(id)),
        };
        found.add_step(step);
    }

    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        let is_draining = own.iter().any(|step| step.subject.kind == SubjectKind::Drain);
        if is_draining { needs::pacemaker(cx.spec) } else { Vec::new() }
    }

    fn goal(&self, _: &Spec) -> Condition {
        self.subject().is(SubjectState::Restarted)
    }
}

impl UpdateNode<'_> {
    fn subject(&self) -> Subject {
        Subject::new(SubjectKind::Update, &self.0.node)
    }

    fn has_requested_reboot(&self, cx: &PlanContext<'_>) -> bool {
        cx.intent.ran.contains(&self.subject().step_id(Verb::Restart))
    }

    /// Adds the steps of the drain that are left.
    fn is_drained(&self, cx: &PlanContext<'_>, state: &UpdateState, found: &mut Assessment) -> bool {
        let earlier = found.steps.len();
        drain::assess(cx, &self.0.node, found);
        // While the daemons that the update has started join the others, the nodes disagree about the members.
        let wait = self.wait(Verb::Join, format!("the daemons on {} to settle", self.0.node)).remaining(1, "node");
        if let [step @ Step { work: Work::Blocked(_), .. }] = &mut found.steps[earlier..]
            && matches!(state, UpdateState::Succeeded)
            && !cx.intent.stalled.contains(&wait.id)
        {
            *step = wait;
        }
        found.met.contains(&conditions::node_drained(&self.0.node))
    }

    fn run(&self, verb: Verb, summary: &str, command: Command) -> Step {
        let node = &self.0.node;
        Step::run(&self.subject(), verb, Sentence::new(summary).on(node), Place::On(node.clone()), command)
    }

    fn wait(&self, verb: Verb, summary: String) -> Step {
        Step::wait(&self.subject(), verb, summary, POLL)
    }

    fn blocked(&self, blocked: Blocked) -> Step {
        let action = if self.0.command.is_some() { "update" } else { "reboot" };
        blocked.step(&self.subject(), Verb::Check, format!("{action} {}", self.0.node))
    }

    fn failed(&self, cx: &PlanContext<'_>, because: &str) -> Step {
        let node = &self.0.node;
        let hint = format!(
            "read {} on {node}, fix the cause, and try again; to give up, run {}",
            update::LOG,
            cx.suggest(Next::Resume(node.as_str()))
        );
        self.blocked(Blocked::new(Cause::Failed, because, hint))
    }
}
