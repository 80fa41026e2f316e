//! The steps that change Pacemaker's configuration, each in one transaction after a dry run.

use super::context::RunningCluster;
use super::stages::Stage;
use super::{desired_services, impact};
use crate::desired::fence_choices;
use crate::desired::{Spec, conditions, pacemaker_ids, subjects};
use crate::model::{
    Cause, CibField, CibPart, Command, Difference, FieldKind, Hazard, Lane, NodeName, Observed, PacemakerConfig, Place,
    Request, Risk, ServiceName, Step, UnknownReason,
};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::fencing;
use crate::tools::pacemaker::{self, ObjectChange};
use crate::tools::xml::Element;

/// The step that pushes one transaction to the CIB with `command`.
pub(super) fn push(cx: &PlanContext<'_>, place: Place, stage: &Stage, command: Command) -> Step {
    let objects: Vec<&ObjectChange> = stage.changes.iter().filter(|change| !is_bookkeeping(change)).collect();
    let adopts = adopted_objects(&stage.changes);
    let summary = match objects[..] {
        [] if !adopts.is_empty() => format!("adopt {} in Pacemaker", adopts.join(", ")),
        [] => "save the spec in Pacemaker".to_owned(),
        [one] if one.object == pacemaker::PROPERTIES => "set the properties of Pacemaker".to_owned(),
        [one] if one.presence == (false, true) => match relocation(cx, one) {
            Some((service, node)) => format!("bind service {service} to {node} while it moves"),
            None => format!("add {} to Pacemaker", one.object),
        },
        [one] if one.presence == (true, false) => match relocation(cx, one) {
            Some((service, _)) => format!("let service {service} fail over as before"),
            None => format!("remove {} from Pacemaker", one.object),
        },
        [one] => format!("configure {} in Pacemaker", one.object),
        _ => format!("configure {} objects in Pacemaker", objects.len()),
    };
    let step = Step::run(&subjects::cib(cx.spec), stage.verb(), summary, place, command)
        .replacing(Some(stage.before.clone()))
        .in_lane(Lane::Cib)
        .endangers(if configures_only_fencing(stage) { Hazard::Fencing } else { Hazard::Cluster });
    let step = stage.awaited.iter().cloned().fold(step, Step::requires);
    let step = if stage.is_last { step.provides(conditions::pacemaker_configured(cx.spec)) } else { step };
    Step { why: stage.changes.iter().flat_map(|change| differences(cx.spec, change)).collect(), adopts, ..step }
}

/// The service and its new node, if `change` is about the temporary constraint of `service relocate`.
fn relocation<'a>(cx: &PlanContext<'a>, change: &ObjectChange) -> Option<(&'a ServiceName, &'a NodeName)> {
    let Some(Request::Relocate(service, node)) = &cx.intent.request else { return None };
    (change.object == pacemaker::location_id(service.as_str(), node)).then_some((service, node))
}

/// The existing objects that bricklayer manages after the transaction, and did not before.
fn adopted_objects(changes: &[ObjectChange]) -> Vec<String> {
    let tag = changes.iter().filter(|change| change.object == pacemaker::ADOPTED).flat_map(|change| &change.fields);
    tag.filter(|field| field.from.is_none()).map(|field| field.field.clone()).collect()
}

/// Whether a CIB change affects only bricklayer's own metadata: the ownership tags or the saved spec.
fn is_bookkeeping(change: &ObjectChange) -> bool {
    let notes = || change.fields.iter().all(|field| field.field == PacemakerConfig::SAVED_SERVICES);
    [pacemaker::OWNED, pacemaker::ADOPTED].contains(&&*change.object)
        || (change.object == pacemaker::MEASURED && notes())
}

/// Whether a CIB transaction only adds or changes fence devices and levels, apart from bricklayer's own metadata.
fn configures_only_fencing(stage: &Stage) -> bool {
    let primitives = stage.candidate.child("resources").into_iter().flat_map(|resources| resources.each("primitive"));
    let levels = stage.candidate.child("fencing-topology").into_iter().flat_map(|all| &all.children);
    let devices: Vec<&Element> =
        primitives.filter(|primitive| pacemaker::is_fence_device(primitive)).chain(levels).collect();
    let is_device = |change: &ObjectChange| devices.iter().any(|device| device.id() == change.object);
    stage.changes.iter().all(|change| is_bookkeeping(change) || is_device(change))
        && stage.changes.iter().any(is_device)
}

/// One difference for an object that is added or removed, and one for each field of an object that changes.
fn differences(spec: &Spec, change: &ObjectChange) -> Vec<Difference> {
    let object = &change.object;
    if is_bookkeeping(change) {
        return Vec::new();
    }
    let whole = || {
        let what = ["type", "members", "score"].iter().find_map(|name| {
            let field = change.fields.iter().find(|field| field.field == *name)?;
            field.to.clone().or_else(|| field.from.clone())
        });
        what.unwrap_or_else(|| "configured".to_owned())
    };
    let service = pacemaker_ids::service_of(spec, object);
    let kind = |part| FieldKind::Cib(Box::new(CibField { object: object.clone(), service: service.cloned(), part }));
    let of_field = |field: &Difference| {
        let part = if let FieldKind::Cib(field) = &field.kind { field.part.clone() } else { CibPart::Whole };
        Difference { field: format!("{object} {}", field.field), ..field.clone() }.of_kind(kind(part))
    };
    match change.presence {
        (false, true) => vec![Difference::new(object, whole()).of_kind(kind(CibPart::Whole))],
        (true, false) => vec![Difference::removed(object, whole()).of_kind(kind(CibPart::Whole))],
        _ => change.fields.iter().map(of_field).collect(),
    }
}

/// Marks a step whose dry run is not possible yet. It is planned again before it runs.
fn before_dry_run(step: Step) -> Step {
    step.at_risk(Risk::Safe, "a dry run comes first").provisional_if(true)
}

impl RunningCluster<'_> {
    /// Adds a step for each CIB transaction. The first gets a dry run now; later ones are re-planned before they run.
    pub(crate) fn apply(&self, stages: &[Stage], found: &mut Assessment) {
        let Some((next, others)) = stages.split_first() else {
            return found.met(conditions::pacemaker_configured(self.cx.spec));
        };
        self.apply_next(next, found);
        // They change a configuration that does not exist yet.
        found.steps.extend(others.iter().map(|stage| self.step(stage).provisional_if(true)));
    }

    fn step(&self, stage: &Stage) -> Step {
        let command = self.pacemaker.cib.push(&stage.candidate);
        let step = push(self.cx, self.place(), stage, command).requires(conditions::has_dc(self.cx.spec));
        if self.cx.intent.request.is_some() {
            step
        } else if step.hazards.contains(&Hazard::Fencing) {
            desired_services::add_fencing_requirements(self.cx, step)
        } else {
            desired_services::add_requirements(self.cx, &stage.postponed, step)
        }
    }

    fn apply_next(&self, stage: &Stage, found: &mut Assessment) {
        let step = self.step(stage);
        if !self.cx.is_complete() {
            // The missing answers may still change the configuration, so it is too early for a dry run.
            return found.add_step(step);
        }
        if self.pacemaker.state.dc.is_none() {
            // The step waits for the election, which changes the state that a dry run would start from.
            return found.add_step(before_dry_run(step));
        }
        match self.cx.query(&self.pacemaker.node, &pacemaker::dry_run(&stage.after)) {
            Observed::Known(trial) if trial.errors.is_empty() => {
                let (risk, impact) = impact::predict(self, &stage.candidate, &trial.actions);
                found.add_step(impact.into_iter().fold(step, |step, sentence| step.at_risk(risk, sentence)));
            }
            Observed::Known(trial) => {
                let because = format!("Pacemaker rejects the configuration: {}", trial.errors.join("; "));
                let hint = self.rejection_hint();
                found.add_step(Step { why: step.why, ..self.blocked(stage, Cause::Refused, because, hint) });
            }
            // Nothing is pushed without a dry run. The cluster will answer soon, and is observed again.
            Observed::Pending(_) => found.add_step(before_dry_run(step)),
            Observed::Unknown(UnknownReason::NotAsked) => found.add_step(step),
            Observed::Unknown(why) => {
                found.add_step(self.blocked(stage, Cause::Unknown, format!("the dry run has no result: {why}"), ""));
            }
        }
    }

    fn rejection_hint(&self) -> &'static str {
        let (spec, cib) = (self.cx.spec, &self.pacemaker.cib);
        let expects_fencing = cib.property("stonith-enabled").and_then(pacemaker::boolean) != Some(false);
        let has_no_device = fencing::devices(cib).is_empty() || !spec.absent.fence_devices.is_empty();
        if expects_fencing && !spec.has_fencing() && spec.fencing.is_none() && has_no_device {
            return fence_choices::IN_ONE_LINE;
        }
        "the cause is probably an object that bricklayer does not manage: see `cibadmin -Q`"
    }

    fn blocked(&self, stage: &Stage, cause: Cause, because: String, hint: &str) -> Step {
        let spec = self.cx.spec;
        let summary = "configure Pacemaker";
        let step = Step::blocked(&subjects::cib(spec), stage.verb(), summary, cause, because, hint);
        if stage.is_last { step.provides(conditions::pacemaker_configured(spec)) } else { step }
    }
}
