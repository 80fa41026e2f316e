//! Plans the next operation for each volume that still has old bricks. It runs after the other planners, because the
//! operation must follow some of their steps.

use std::collections::BTreeSet;

use super::route::{name, names};
use super::volume::{ChangingVolume, add, unused};
use super::{evacuation, obstacles};
use crate::desired::migration::{BrickOperation, Migration};
use crate::desired::{Brick, conditions, volume_shape};
use crate::features::lockstep::state::has_options;
use crate::model::{
    Blocked, Cause, Condition, Difference, Hazard, Risk, Sentence, Step, StepId, SubjectKind, SubjectState, Verb, Work,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::Assessment;
use crate::plan::volumes::needs_all_bricks;
use crate::tools::gluster;

pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    if cx.spec.volumes.is_empty() {
        return;
    }
    let gluster = GlusterState::observed(cx);
    let mut own = BTreeSet::new();
    for (name, volume) in cx.spec.present_volumes() {
        let Some(there) = gluster.volume(name) else { continue };
        let (changing, earlier) = (ChangingVolume { cx, gluster: &gluster, name, volume, there }, found.steps.len());
        evacuation::end_obsolete(&changing, found);
        if let Some(migration) = &volume.migration {
            changing.plan(migration, found);
            // The safety rules make growth wait for the heal only later.
            let heals = |step: &Step| step.verb == Verb::Heal && step.subject == changing.subject();
            let is_needed = |step: &&Step| changing.grows(step) || (migration.lost.is_empty() && heals(step));
            own.extend(
                found.steps[..earlier]
                    .iter()
                    .filter(is_needed)
                    .chain(&found.steps[earlier..])
                    .map(|step| step.id.clone()),
            );
        }
    }
    if cx.spec.volumes.values().flat_map(|volume| &volume.migration).any(|it| !it.retired.is_empty()) {
        keep_only(own, found);
    }
}

/// Keeps these steps and those that they need. The others would configure a cluster that still has the retired node,
/// although the spec no longer says how to fence it.
fn keep_only(mut kept: BTreeSet<StepId>, found: &mut Assessment) {
    loop {
        let steps = found.steps.iter().filter(|step| kept.contains(&step.id));
        let needed: BTreeSet<&Condition> = steps.flat_map(|step| &step.requires).collect();
        let is_needed = |step: &&Step| {
            step.provides.iter().any(|condition| needed.contains(condition) && !found.met.contains(condition))
                || step.part_of.as_ref().is_some_and(|wait| kept.contains(wait))
        };
        let more = found.steps.iter().filter(is_needed).filter(|step| step.subject.kind != SubjectKind::Cib);
        let more: Vec<StepId> = more.map(|step| step.id.clone()).filter(|id| !kept.contains(id)).collect();
        if more.is_empty() {
            return found.steps.retain(|step| kept.contains(&step.id));
        }
        kept.extend(more);
    }
}

impl ChangingVolume<'_> {
    fn grows(&self, step: &Step) -> bool {
        step.verb == Verb::Grow && step.subject == self.subject()
    }

    fn plan(&self, migration: &Migration, found: &mut Assessment) {
        let (next, later) = match migration.route.as_deref().map(<[_]>::split_first) {
            Ok(Some(route)) => route,
            Ok(None) => return,
            Err(refusal) => return self.block(Blocked::new(Cause::Refused, &refusal.because, refusal.hint), found),
        };
        // Once files move, only the end of that task may end the pause of a database.
        if let BrickOperation::Evacuate(bricks) = next
            && evacuation::is_marked(self, bricks)
        {
            return evacuation::continue_task(self, bricks, found);
        }
        if let Some(blocked) = obstacles::of(self, migration, next, later) {
            return self.block(blocked, found);
        }
        let mut required: Vec<Condition> = migration.incoming.iter().map(conditions::brick_ready).collect();
        required.push(self.subject().is(SubjectState::Started));
        if self.cx.intent.allow.permits(Risk::Destructive) {
            self.stay_in_lockstep_until(&required, found);
            required.extend(self.out_of_lockstep(found));
        } else {
            self.stay_in_lockstep_until(&[conditions::volume_shaped(self.name)], found);
        }
        let first = match next {
            BrickOperation::Grow(_) => found.steps.iter().position(|step| self.grows(step)),
            BrickOperation::Evacuate(bricks) => Some(evacuation::begin(self, bricks, found)),
            BrickOperation::Lower { bricks, replica } => {
                Some(self.take_out(migration, next, self.lower(bricks, *replica), found))
            }
            BrickOperation::Replace { old, new } => Some(self.take_out(migration, next, self.replace(old, new), found)),
        };
        let Some(step) = first.map(|index| &mut found.steps[index]) else { return };
        step.requires.extend(required);
        step.provides.push(conditions::volume_shaped(self.name));
        // A route that has begun must be allowed to end.
        if let Work::Run(run) = &mut step.work {
            run.risk = Risk::Destructive;
            run.impact.extend(later.iter().map(|operation| format!("afterwards: {}", operation.summary()).into()));
        }
    }

    fn block(&self, blocked: Blocked, found: &mut Assessment) {
        let shaped = conditions::volume_shaped(self.name);
        if let Some(grow) = found.steps.iter_mut().find(|step| self.grows(step)) {
            grow.work = Work::Blocked(blocked);
            // A refused retirement changes nothing, so `keep_only` must not keep the preparations.
            grow.requires.clear();
            grow.provides.push(shaped.clone());
        } else {
            let summary = Sentence::new("remove the old bricks").of_volume(self.name);
            found.add_step(blocked.step(&self.subject(), Verb::Shape, summary).provides(shaped.clone()));
        }
        self.stay_in_lockstep_until(&[shaped], found);
    }

    fn leaves_lockstep(&self) -> bool {
        has_options(self.gluster, self.name.as_str()) && !self.volume.uses_lockstep()
    }

    /// The transaction is the first step that ends lockstep. It must not run for a change that cannot be made.
    fn stay_in_lockstep_until(&self, conditions: &[Condition], found: &mut Assessment) {
        let configured = conditions::pacemaker_configured(self.cx.spec);
        for step in found.steps.iter_mut().filter(|step| self.leaves_lockstep() && step.provides.contains(&configured))
        {
            step.requires.extend_from_slice(conditions);
        }
    }

    /// The condition that the volume no longer has the options of lockstep, which turn self-heal off.
    fn out_of_lockstep(&self, found: &mut Assessment) -> Option<Condition> {
        let is_out = self.leaves_lockstep().then(|| self.subject().is(SubjectState::Released))?;
        let changes_options = |step: &&mut Step| matches!(step.verb, Verb::Set | Verb::Reset);
        for step in found.steps.iter_mut().filter(changes_options).filter(|step| step.subject == self.subject()) {
            step.provides.push(is_out.clone());
        }
        Some(is_out)
    }

    fn lower(&self, bricks: &[Brick], replica: u32) -> Step {
        let now = self.layout();
        let then = now.after(&BrickOperation::Lower { bricks: bricks.to_vec(), replica });
        let [now, then] = [now, then].map(|layout| volume_shape::describe(layout.shape, layout.bricks.len()));
        let replicas = usize::try_from(replica).unwrap_or(usize::MAX);
        let command = gluster::remove_bricks(self.name.as_str(), replicas, &self.gluster_names(bricks));
        let step =
            self.step(Verb::Remove, format!("shrink volume {} to {then}", self.name), command).part(name(&bricks[0]));
        let step = step.because(Difference::changed("shape", now, then));
        bricks.iter().map(|brick| Difference::removed("brick", name(brick))).fold(step, Step::because)
    }

    fn replace(&self, old: &Brick, new: &Brick) -> Step {
        let (spec, bricks) = (self.cx.spec, std::slice::from_ref(old));
        let command =
            gluster::replace_brick(self.name.as_str(), &self.gluster_names(bricks)[0], &new.gluster_name(spec));
        let summary = Sentence::new(format!("move brick {}", name(old))).of_volume(self.name);
        let step = self.step(Verb::Move, summary.words(format!("to {}", name(new))), command).part(name(old));
        let step = conditions::can_hold_bricks(spec, &new.node).into_iter().fold(step, Step::requires);
        step.because(Difference::changed("brick", name(old), name(new)))
            .at_risk(Risk::Destructive, "its set has one copy less until self-heal has filled the new brick")
    }

    /// Adds the step of an operation that takes bricks out, and returns its index.
    fn take_out(&self, migration: &Migration, operation: &BrickOperation, step: Step, found: &mut Assessment) -> usize {
        let step = step.endangers(Hazard::Clients(self.name.clone()));
        let step = step.at_risk(Risk::Destructive, unused(operation.leaving()));
        if migration.lost.is_empty() {
            return add(needs_all_bricks(step, (self.name, self.volume), found), found);
        }
        // A lost brick never heals, so the others only have to run. `obstacles` has checked that they are enough.
        let others = self.volume.bricks.iter().filter(|brick| !migration.lost.contains(brick));
        let step = others.map(conditions::brick_served).fold(step, Step::requires);
        add(
            step.at_risk(Risk::Destructive, format!("changes that only {} has are lost", names(&migration.lost))),
            found,
        )
    }
}
