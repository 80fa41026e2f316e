//! Plans `node drain`: services move away, volumes heal, and then the node leaves the cluster and stops its bricks.
//!
//! In this order no user notices. A member that leaves is not fenced, and a brick that stops disconnects its clients at
//! once, so that none waits for it. Progress is observed and not stored, so an interrupted drain continues.
//!
//! A drained node has a marker file, and is in standby in Pacemaker. The marker also works without Pacemaker, and the
//! standby is visible while the node is off. Both survive a reboot. `apply` treats a marked node as unreachable (see
//! `observed/context.rs`), so it does not restart the daemons there.

mod obstacles;

use std::time::Duration;

use super::request::RequestPlanner;
use crate::desired::roles::Lockstep;
use crate::desired::{Spec, conditions};
use crate::model::{
    Command, Condition, Difference, Hazard, Lane, Next, NodeName, Place, Risk, Sentence, Step, Subject, SubjectKind,
    SubjectState, Verb,
};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::LockstepState;
use crate::observed::{PlanContext, systemd_units};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::wait_for_services;
use crate::plan::planner::Assessment;
use crate::plan::volumes::heal_now;
use crate::tools::pacemaker::{self, ResourceState};
use crate::tools::{gluster, node as files, systemd};
use obstacles::DrainCandidate;

/// The polling interval while a drain waits for services to move or volumes to heal.
const POLL: Duration = Duration::from_secs(1);

/// The timeout for stopping Pacemaker and Corosync on a drained node, which runs no resources any more.
const STOP_DEADLINE: Duration = Duration::from_secs(180);

pub(super) struct DrainNode<'a>(pub(super) &'a NodeName);

impl RequestPlanner for DrainNode<'_> {
    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        assess(cx, self.0, found);
    }

    fn goal(&self, _: &Spec) -> Condition {
        conditions::node_drained(self.0)
    }
}

struct Drain<'a> {
    state: &'a DrainCandidate<'a>,
    node: &'a NodeName,
    subject: Subject,
}

pub(super) fn assess(cx: &PlanContext<'_>, node: &NodeName, found: &mut Assessment) {
    let state = DrainCandidate::observed(cx, node);
    let subject = Subject::new(SubjectKind::Drain, node);
    if let Some(mut blocked) = state.obstacle() {
        if state.marked == Some(true) {
            let hint = blocked.hint.unwrap_or_default();
            blocked.hint =
                Some(format!("{hint}; to cancel the drain, run {}", cx.suggest(Next::Resume(node.as_str()))));
        }
        return found.add_step(blocked.step(&subject, Verb::Begin, format!("drain {node}")));
    }
    let drain = Drain { state: &state, node, subject };
    drain.mark(found);
    drain.move_services(found);
    drain.heal(found);
    drain.leave(found);
    drain.stop(found);
    if state.marked == Some(true) && state.is_standby() && state.is_stopped() {
        found.met(conditions::node_drained(node));
    }
}

impl Drain<'_> {
    fn is(&self, state: SubjectState) -> Condition {
        self.subject.is(state)
    }

    fn run(&self, verb: Verb, summary: impl Into<Sentence>, command: Command) -> Step {
        Step::run(&self.subject, verb, summary, Place::On(self.node.clone()), command)
    }

    /// Marks the node as drained, so that later runs do not start its daemons again.
    fn mark(&self, found: &mut Assessment) {
        if self.state.marked == Some(true) {
            return found.met(self.is(SubjectState::Marked));
        }
        let step =
            self.run(Verb::Mark, Sentence::new("mark").node(self.node).words("as drained"), files::mark_drained());
        found.add_step(
            step.because(Difference::new(files::DRAINED, "marker file")).provides(self.is(SubjectState::Marked)),
        );
    }

    /// Puts the node into standby, and waits until its services run elsewhere.
    fn move_services(&self, found: &mut Assessment) {
        let Some(pacemaker) = self.state.pacemaker() else { return found.met(self.is(SubjectState::FreeOfResources)) };
        let here = |resource: &&ResourceState| resource.on.iter().any(|on| on == self.node.as_str());
        let runs = pacemaker.state.resources.iter().filter(here);
        let count = runs.count() as u64;
        if self.state.is_standby() {
            found.met(self.is(SubjectState::Standby));
        } else {
            found.add_step(self.standby(pacemaker));
        }
        let before = found.steps.len();
        if self.state.is_standby() {
            wait_for_services(self.state.cx, pacemaker, found);
            found.steps[before..]
                .iter_mut()
                .for_each(|step| step.provides.push(self.is(SubjectState::FreeOfResources)));
        }
        if count > 0 || !self.state.is_standby() {
            let wait = Step::wait(&self.subject, Verb::Move, format!("services to move away from {}", self.node), POLL);
            let wait = wait.polling(pacemaker.state_query()).remaining(count, "resources");
            let wait = wait.requires(self.is(SubjectState::Standby));
            found.add_step(wait.provides(self.is(SubjectState::FreeOfResources)));
        } else if found.steps.len() == before {
            found.met(self.is(SubjectState::FreeOfResources));
        }
    }

    fn standby(&self, pacemaker: &PacemakerState) -> Step {
        let summary = Sentence::new("put").node(self.node).words("into standby");
        let place = Place::On(pacemaker.node.clone());
        let command = pacemaker::standby(self.node.as_str(), true);
        let step = Step::run(&self.subject, Verb::Standby, summary, place, command)
            .because(Difference::state("standby", "off", "on"))
            .in_lane(Lane::Cib)
            .endangers(Hazard::Cluster)
            .requires(self.is(SubjectState::Marked))
            .provides(self.is(SubjectState::Standby));
        let cluster = RunningCluster { cx: self.state.cx, pacemaker };
        self.state.services_here().fold(step, |step, name| {
            let step = cluster.interrupting_dependents(name, step);
            step.at_risk(Risk::Disruptive, Sentence::about(name).words(format!("moves away from {}", self.node)))
        })
    }

    /// Waits until the replica sets with bricks on this node are healed. No brick is stopped before.
    fn heal(&self, found: &mut Assessment) {
        let pending = self.state.entries_to_heal();
        let resync = |volume: &str| Lockstep.running_resync(self.state.cx, volume);
        let mut met = true;
        for (name, entries) in pending.iter().filter(|(_, entries)| **entries > 0) {
            met = false;
            let summary = format!("volume {name} to heal");
            let wait = Step::wait(&self.subject, Verb::Heal, summary, POLL).part(name).remaining(*entries, "entries");
            if self.state.cx.intent.stalled.contains(&wait.id) {
                found.steps.extend(heal_now(self.state.cx, &self.state.gluster, name));
            }
            found.add_step(
                wait.requires(self.is(SubjectState::FreeOfResources))
                    .provides(self.is(SubjectState::Healed))
                    .during(resync(name)),
            );
        }
        for name in self.state.volumes_to_resync() {
            met = false;
            let wait = Step::wait(&self.subject, Verb::Heal, format!("volume {name} to resync"), POLL).part(name);
            found.add_step(wait.provides(self.is(SubjectState::Healed)).during(resync(name.as_str())));
        }
        if met {
            found.met(self.is(SubjectState::Healed));
        }
    }

    /// Adds the step that stops Pacemaker and Corosync cleanly, so that the drained node is not fenced.
    fn leave(&self, found: &mut Assessment) {
        let units = systemd_units::running_cluster_units(&self.state.units);
        if units.is_empty() {
            return found.met(self.is(SubjectState::OutOfTheCluster));
        }
        let summary = Sentence::new("stop Pacemaker and Corosync").on(self.node);
        let step = self.run(Verb::Leave, summary, systemd::stop(&units).within(STOP_DEADLINE));
        let stops = |step: Step, unit: &&str| step.because(Difference::state(*unit, "active", "inactive"));
        let mut step = units.iter().fold(step, stops);
        for state in [SubjectState::Marked, SubjectState::FreeOfResources, SubjectState::Healed] {
            step = step.requires(self.is(state));
        }
        found.add_step(step.provides(self.is(SubjectState::OutOfTheCluster)));
    }

    /// Adds the last step of a drain: stopping glusterd and the brick processes, which disconnects their clients.
    fn stop(&self, found: &mut Assessment) {
        if !self.state.has_gluster_running() {
            return;
        }
        let summary = Sentence::new("stop glusterd and its bricks").on(self.node);
        let mut step = self
            .run(Verb::Stop, summary, gluster::stop_all())
            .because(Difference::state(gluster::UNIT, "active", "inactive"))
            .at_risk(
                Risk::Safe,
                format!("files that are written from now on are healed to {} once it is resumed", self.node),
            );
        for state in
            [SubjectState::Marked, SubjectState::FreeOfResources, SubjectState::Healed, SubjectState::OutOfTheCluster]
        {
            step = step.requires(self.is(state));
        }
        found.add_step(step);
    }
}
