//! Stops services while a step changes the graph of their volume's clients, or moves files between bricks.
//!
//! After a graph switch, the kernel has two caches for each open file, and a database loses rows. A pause is a hold.
//! It begins only when such a step needs nothing else, and it ends as soon as no such step can run: a step that fails
//! or is blocked never keeps a service stopped.

pub(crate) mod rebalance;

use super::pacemaker::context::RunningCluster;
use super::planner::{Assessment, POLL};
use super::{gate_agent, holds};
use crate::desired::{Service, conditions, pacemaker_ids, subjects};
use crate::model::{
    Blocked, Cause, Condition, Difference, Hazard, Lane, Next, Observed, Place, Request, Risk, Sentence, ServiceName,
    Step, SubjectKind, SubjectState, Verb, VolumeName, Work,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::gluster::transfer;
use crate::tools::pacemaker::{self, Hold, HoldReason};
use crate::tools::xml::Element;

fn hold<'a>(pacemaker: &'a PacemakerState, service: &ServiceName) -> Option<Hold<'a>> {
    Hold::find(&pacemaker.cib, service.as_str(), HoldReason::VolumeChange)
}

fn running_pacemaker(cx: &PlanContext<'_>) -> Option<PacemakerState> {
    let is_needed = !cx.spec.services.is_empty() && !cx.spec.volumes.is_empty();
    is_needed.then(|| PacemakerState::observed(cx).known().cloned())?
}

pub(crate) fn problems(cx: &PlanContext<'_>) -> Vec<String> {
    let Some(pacemaker) = running_pacemaker(cx) else { return Vec::new() };
    let problem = |(name, _): (&ServiceName, &Service)| {
        let message = format!("service {name} is stopped for a change of volume {}", hold(&pacemaker, name)?.detail);
        Some(format!("{message}; unless a run is in progress, {} starts it again", cx.suggest(Next::Apply)))
    };
    cx.spec.present_services().filter_map(problem).collect()
}

/// Needs to know everything else that a step waits for.
pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    if cx.spec.services.is_empty() || cx.spec.volumes.is_empty() {
        return;
    }
    let seen = PacemakerState::observed(cx);
    let with_hazards = |(index, step): (usize, &Step)| (!step.hazards.is_empty()).then_some(index);
    let candidates: Vec<usize> = found.steps.iter().enumerate().filter_map(with_hazards).collect();
    let mut pauses = Vec::new();
    for (name, service) in cx.spec.present_services() {
        let disturb = |index: &usize| disturbed_volume(cx, service, &found.steps[*index]).is_some();
        let causes = candidates.iter().copied().filter(|_| plans_pauses(cx)).filter(disturb).collect();
        let required = match &seen {
            Observed::Known(pacemaker) => {
                pauses.push(ServicePause { cx, pacemaker, name, service, causes });
                continue;
            }
            // Pacemaker could start the service during the step.
            Observed::Pending(_) => conditions::has_dc(cx.spec),
            Observed::Unknown(why) => {
                found.unknown(subjects::service(name).is(SubjectState::Paused), why);
                subjects::service(name).is(SubjectState::Paused)
            }
        };
        for index in causes {
            found.steps[index].requires.push(required.clone());
        }
    }
    // No service may stop for a step that another service blocks.
    for pause in &pauses {
        pause.block_if_impossible(found);
    }
    for pause in &pauses {
        pause.plan(found);
    }
}

/// `node replace` can give a brick another path.
fn plans_pauses(cx: &PlanContext<'_>) -> bool {
    matches!(cx.intent.request, None | Some(Request::Replace(_)))
}

/// The volume of `service` that `step` must not change while the service runs.
fn disturbed_volume<'a>(cx: &PlanContext<'_>, service: &Service, step: &'a Step) -> Option<&'a VolumeName> {
    // The client of an image keeps the bricks with which it has started.
    let has_image =
        |volume: &VolumeName| service.mounts(&cx.spec.mounts).any(|(_, it)| it.volume == *volume && it.uses_image());
    let mut volumes = step.hazards.iter().filter_map(|hazard| match hazard {
        Hazard::Clients(volume) => Some(volume),
        Hazard::OpenFiles(volume) if service.has_database() || has_image(volume) => Some(volume),
        _ => None,
    });
    volumes.find(|volume| service.used_mounts(&cx.spec.mounts).any(|(_, used)| used.volume == **volume))
}

struct ServicePause<'a> {
    cx: &'a PlanContext<'a>,
    pacemaker: &'a PacemakerState,
    name: &'a ServiceName,
    service: &'a Service,
    /// The indices of the steps for which the service must be stopped.
    causes: Vec<usize>,
}

impl ServicePause<'_> {
    fn is(&self, state: SubjectState) -> Condition {
        subjects::service(self.name).is(state)
    }

    fn is_configured(&self) -> bool {
        self.pacemaker.cib.resource(self.name.as_str()).is_some()
    }

    /// Such a service gets the hold too, so that it cannot be enabled while the step runs.
    fn is_disabled(&self) -> bool {
        let (name, PacemakerState { cib, state, .. }) = (self.name.as_str(), self.pacemaker);
        cib.is_disabled(name) && state.is_group_stopped(name)
    }

    /// Meanwhile, the dry run of a transaction shows the stop as its own effect, which nobody has approved.
    fn is_stopping(&self) -> bool {
        hold(self.pacemaker, self.name).is_some() && !self.pacemaker.state.is_group_stopped(self.name.as_str())
    }

    fn block_if_impossible(&self, found: &mut Assessment) {
        let must_begin = !self.causes.is_empty() && self.is_configured() && hold(self.pacemaker, self.name).is_none();
        let Some(blocked) = must_begin.then(|| self.obstacle(found)).flatten() else { return };
        for index in &self.causes {
            if let work @ Work::Run(_) = &mut found.steps[*index].work {
                *work = Work::Blocked(blocked.clone());
            }
        }
    }

    fn plan(&self, found: &mut Assessment) {
        match hold(self.pacemaker, self.name) {
            Some(hold) => self.continue_or_end(hold, found),
            None if self.causes.is_empty() && self.is_disabled() => {
                rebalance::block_start(self.cx, (self.name, self.service), found);
            }
            None if self.causes.is_empty() => {}
            None if self.is_configured() => self.begin(found),
            // A new service is added only afterwards.
            None if self.causes.iter().any(|index| self.is_permitted(&found.steps[*index])) => {
                let changed = self.after_causes(found);
                self.delay_transaction(&changed, Risk::Safe, found);
            }
            None => {}
        }
    }

    /// Whether the step may run in this run at all.
    fn is_permitted(&self, step: &Step) -> bool {
        let intent = self.cx.intent;
        match &step.work {
            Work::Run(run) => {
                intent.allow.permits(run.risk)
                    && !intent.retries_exhausted.contains_key(&step.id)
                    && intent.approval.as_ref().is_none_or(|it| it.objection(step, run).is_none() || self.is_stopping())
            }
            Work::Wait(_) => true,
            Work::Blocked(_) => false,
        }
    }

    /// The first permitted step that waits for nothing but pauses.
    fn ready<'f>(&self, found: &'f Assessment) -> Option<&'f Step> {
        let is_ready = |step: &&Step| prerequisites(step).all(|condition| found.met.contains(condition));
        self.causes.iter().map(|index| &found.steps[*index]).filter(|step| self.is_permitted(step)).find(is_ready)
    }

    fn begin(&self, found: &mut Assessment) {
        let permitted = || self.causes.iter().map(|index| &found.steps[*index]).find(|step| self.is_permitted(step));
        let Some(cause) = self.ready(found).or_else(permitted) else { return };
        let members = self.pacemaker.cib.top_level(self.name.as_str()).into_iter().flat_map(|it| it.each("primitive"));
        let (Some(first), Some(volume)) = (members.into_iter().next(), disturbed_volume(self.cx, self.service, cause))
        else {
            return;
        };
        let (name, volume) = (self.name, volume.clone());
        let risk = if self.is_disabled() { Risk::Safe } else { Risk::Disruptive };
        let hold = Hold { member: first.id(), reason: HoldReason::VolumeChange, detail: volume.as_str() };
        let paused = hold.set(&self.pacemaker.cib.configuration);
        let mut step = self
            .push(Verb::Pause, format!("stop service {name} for the change of volume {volume}"), &paused)
            .part(&cause.id)
            .because(Difference::state("state", "started", "stopped"))
            .at_risk(risk, Sentence::about(name).words("stays stopped until the change is made"))
            .provides(self.is(SubjectState::Marked));
        step.requires.extend(prerequisites(cause).cloned());
        if self.cx.intent.ran.contains(&step.id) {
            let because = "the change could not be made while the service was stopped, so it was started again";
            step.work = Work::Blocked(Blocked::new(Cause::Failed, because, ""));
        }
        found.add_step(RunningCluster { cx: self.cx, pacemaker: self.pacemaker }.interrupting_dependents(name, step));
        self.await_stop_after(Some(self.is(SubjectState::Marked)), found);
        self.end_later(hold, found);
        // A new brick can change the options of the mount. If that happens during the pause, it interrupts nothing.
        self.delay_transaction(&self.is(SubjectState::Paused), Risk::Disruptive, found);
    }

    /// Makes a transaction with at least this risk wait, unless the change itself waits for it.
    fn delay_transaction(&self, until: &Condition, risk: Risk, found: &mut Assessment) {
        let configured = conditions::pacemaker_configured(self.cx.spec);
        let required: Vec<Condition> = self.causes.iter().flat_map(|it| &found.steps[*it].requires).cloned().collect();
        // Leaving lockstep begins with the transaction.
        if required.iter().any(|it| matches!(it.state, SubjectState::Gone | SubjectState::Released)) {
            return;
        }
        let earlier = found.providers(required);
        for step in found.steps.iter_mut().filter(|step| step.provides.contains(&configured)) {
            if matches!(&step.work, Work::Run(run) if run.risk >= risk) && !earlier.contains(&step.id) {
                step.requires.push(until.clone());
            }
        }
    }

    fn obstacle(&self, found: &Assessment) -> Option<Blocked> {
        let Self { cx, pacemaker, name, .. } = *self;
        let risks = self.causes.iter().filter_map(|index| match &found.steps[*index].work {
            Work::Run(run) => Some(run.risk),
            Work::Wait(_) | Work::Blocked(_) => None,
        });
        let mut needed: Vec<Risk> = risks.chain([Risk::Disruptive]).chain(cx.intent.allow.0.iter().copied()).collect();
        needed.retain(|risk| *risk != Risk::Safe);
        needed.sort();
        needed.dedup();
        let because = |problem: &str| format!("service {name} must stop for it, {problem}");
        if !cx.intent.allow.permits(Risk::Disruptive) && !self.is_disabled() {
            let hint = format!("to allow it, run {}", cx.suggest(Next::ApplyAllowing(&needed)));
            return Some(Blocked::new(Cause::NotAllowed, because("which is disruptive"), hint));
        }
        if pacemaker.cib.is_frozen(name.as_str()) {
            let hint = format!("run {} first", cx.suggest(Next::Unfreeze(name)));
            return Some(Blocked::new(Cause::Refused, because("but is frozen"), hint));
        }
        if let Some(held) = holds::other_than(cx, &pacemaker.cib, name.as_str(), HoldReason::VolumeChange) {
            return Some(held);
        }
        if pacemaker.state.maintenance {
            let hint = "run `crm_attribute --name maintenance-mode --delete` on a node to end it";
            return Some(Blocked::new(Cause::Refused, because("but Pacemaker is in maintenance mode"), hint));
        }
        let unclean = pacemaker.state.members.iter().find(|member| member.unclean)?;
        Some(Blocked::new(Cause::Unknown, because(&format!("but {} is not fenced yet", unclean.name)), ""))
    }

    fn continue_or_end(&self, hold: Hold<'_>, found: &mut Assessment) {
        let may_end = plans_pauses(self.cx) && !self.may_move_files(hold.detail, found);
        let (started, resumed) = (subjects::service(self.name).step_id(Verb::Start), self.is(SubjectState::Released));
        if self.ready(found).is_some() {
            self.await_stop(found);
            self.end_later(hold, found);
        } else if may_end {
            // The other steps need a pause of their own, which a later plan begins.
            self.require(&resumed, found);
            // Stopping the daemons of a node is slow, and the next batch of steps would wait for it.
            for step in found.steps.iter_mut().filter(|step| step.subject.kind == SubjectKind::Retirement) {
                step.requires.push(resumed.clone());
            }
            self.include_transaction(found);
            found.add_step(self.end(hold));
        } else {
            let blocked = Blocked { cause: Cause::Unknown, ..holds::explain(self.cx, self.name.as_str(), hold) };
            for step in found.steps.iter_mut().filter(|step| step.id == started) {
                step.work = Work::Blocked(blocked.clone());
            }
            return;
        }
        found.steps.iter_mut().filter(|step| step.id == started).for_each(|step| step.requires.push(resumed.clone()));
    }

    /// The new bricks change the options of the mount. That is safe only during the pause, so it cannot wait for a user.
    fn include_transaction(&self, found: &mut Assessment) {
        let configured = conditions::pacemaker_configured(self.cx.spec);
        for step in found.steps.iter_mut().filter(|step| step.provides.contains(&configured)) {
            if matches!(&step.work, Work::Run(run) if run.risk == Risk::Safe) {
                step.part_of = Some(subjects::service(self.name).step_id(Verb::Pause));
            }
        }
    }

    /// A request or a refusal of the whole plan hides the steps of a task, but does not stop it.
    fn may_move_files(&self, volume: &str, found: &Assessment) -> bool {
        let gluster = GlusterState::observed(self.cx);
        let Some(volumes) = gluster.volumes.known() else { return true };
        let is_hidden = self.cx.intent.request.is_some()
            || !found.steps.iter().any(|it| it.subject.kind == SubjectKind::Volume && it.subject.name == volume);
        let is_unknown = |step: &Step| matches!(&step.work, Work::Blocked(it) if it.cause == Cause::Unknown);
        volumes.get(volume).is_some_and(|there| transfer::removing(there).is_some())
            && (is_hidden || self.causes.iter().any(|index| is_unknown(&found.steps[*index])))
    }

    fn require(&self, condition: &Condition, found: &mut Assessment) {
        self.causes.iter().for_each(|index| found.steps[*index].requires.push(condition.clone()));
    }

    fn await_stop(&self, found: &mut Assessment) {
        if self.pacemaker.has_dc_with_quorum() && self.pacemaker.state.is_group_stopped(self.name.as_str()) {
            found.met(self.is(SubjectState::Paused));
        } else {
            self.await_stop_after(None, found);
        }
    }

    fn await_stop_after(&self, earlier: Option<Condition>, found: &mut Assessment) {
        let (subject, paused) = (subjects::service(self.name), self.is(SubjectState::Paused));
        self.require(&paused, found);
        let wait = Step::wait(&subject, Verb::Pause, format!("service {} to stop", self.name), POLL);
        found.add_step(
            earlier.into_iter().fold(wait.polling(self.pacemaker.state_query()).provides(paused), Step::requires),
        );
    }

    /// Returns the condition that the permitted steps are done.
    fn after_causes(&self, found: &mut Assessment) -> Condition {
        let changed = self.is(SubjectState::Finished);
        for index in &self.causes {
            if self.is_permitted(&found.steps[*index]) {
                found.steps[*index].provides.push(changed.clone());
            }
        }
        changed
    }

    /// Shows the end of the pause in the plan.
    fn end_later(&self, hold: Hold<'_>, found: &mut Assessment) {
        let changed = self.after_causes(found);
        found.add_step(self.end(hold).requires(changed).provisional_if(true));
    }

    /// The heal gate learns the new bricks in the same transaction. With the old ones, it could stay closed.
    fn end(&self, hold: Hold<'_>) -> Step {
        let mut gates = gate_agent::agents(self.cx, &self.pacemaker.fence_times());
        gates.retain(|gate| VolumeName::new(hold.detail).is_ok_and(|volume| gate.id == pacemaker_ids::gate(&volume)));
        let resumed = pacemaker::with_monitors(&hold.release(&self.pacemaker.cib.configuration), &gates);
        self.push(Verb::Resume, format!("let service {} start again", self.name), &resumed)
            .because(Difference::state("state", "stopped", "started"))
            .provides(self.is(SubjectState::Released))
    }

    fn push(&self, verb: Verb, summary: String, configuration: &Element) -> Step {
        let PacemakerState { node, cib, .. } = self.pacemaker;
        let command = cib.push(configuration);
        let step = Step::run(&subjects::service(self.name), verb, summary, Place::On(node.clone()), command);
        step.replacing(Some(cib.configuration.to_string()))
            .in_lane(Lane::Cib)
            .requires(conditions::has_dc(self.cx.spec))
    }
}

/// What a step requires apart from the pauses of services.
fn prerequisites(step: &Step) -> impl Iterator<Item = &Condition> {
    step.requires.iter().filter(|condition| condition.state != SubjectState::Paused)
}
