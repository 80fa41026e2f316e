//! The steps of a removal, in their order: record the storage, delete the volume, the leftovers, and last the bricks.

use super::commands;
use super::record::StorageRecord;
use super::state::{BrickRemains, RemainsOnNode, RemovedService, is_deleted, kept};
use super::storage::recorded;
use crate::desired::{conditions, subjects};
use crate::model::{
    AbsPath, Cause, Condition, Difference, NodeName, Place, Risk, Sentence, ServiceName, SpecPath, Step, Subject,
    SubjectKind, SubjectState, Verb, VolumeName, Work, human_size,
};
use crate::observed::PlanContext;
use crate::observed::omitted::existing_volumes;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::{disks, node};

pub(in crate::features) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    if cx.spec.services.is_empty() || cx.intent.request.is_some() {
        return;
    }
    for (name, _) in
        cx.spec.present_services().filter(|(name, it)| !it.is_omitted && cx.spec.volumes.contains_key(name.as_str()))
    {
        cx.spec.nodes.keys().for_each(|node| reuse_name(cx, name, node, found));
    }
    for service in RemovedService::all(cx) {
        let first = found.steps.len();
        let recorded = record_storage(cx, &service, found);
        if cx.intent.allow.permits(Risk::Destructive) {
            let mut ready = stopped(cx, &service);
            ready.extend(service.storage.as_ref().map(|it| delete_volume(&service, &it.volume, &recorded, found)));
            service.nodes.iter().for_each(|node| clean(&service, node, &ready, found));
        } else if let Some((message, hint)) = kept(cx, &service) {
            found.findings.warn(SpecPath::of(["services"]).at(service.name), "kept-data", message, hint);
        }
        found.steps[first..].iter_mut().for_each(|step| step.service = Some(service.name.clone()));
    }
}

/// The CIB forgets the service, and glusterd its bricks. Returns the conditions that the nodes have their records.
fn record_storage(cx: &PlanContext<'_>, service: &RemovedService<'_>, found: &mut Assessment) -> Vec<Condition> {
    let (path, mut all) = (StorageRecord::path(service.name), Vec::new());
    for RemainsOnNode { name: node, record, .. } in service.nodes.iter().filter(|_| service.storage.is_some()) {
        let Some(record) = record else { continue };
        let written = conditions::file_written(&path, node);
        if recorded(cx, node, service.name).as_ref() == Some(record) {
            found.met(written.clone());
        } else {
            let summary = Sentence::new("record the storage").of_service(service.name).on(node);
            let (place, command) = (Place::On((*node).clone()), node::write(&path, &record.text()));
            let step = Step::run(&subjects::file(&path, node), Verb::Mark, summary, place, command);
            found.add_step(step.because(Difference::file(&path, false)).provides(written.clone()));
            found.delay(&written, |step| step.subject.kind == SubjectKind::Cib && matches!(step.work, Work::Run(_)));
        }
        all.push(written);
    }
    all
}

/// The conditions that the service no longer runs.
fn stopped(cx: &PlanContext<'_>, service: &RemovedService<'_>) -> Vec<Condition> {
    let is_stopping = PacemakerState::observed(cx).known().is_some_and(PacemakerState::is_stopping_removed);
    let configured = service.is_configured.then(|| conditions::pacemaker_configured(cx.spec));
    configured.into_iter().chain(is_stopping.then(|| conditions::removed_stopped(cx.spec))).collect()
}

/// Completes the steps that the stage has caused. Returns the condition that the volume is deleted.
fn delete_volume(
    service: &RemovedService<'_>,
    volume: &VolumeName,
    recorded: &[Condition],
    found: &mut Assessment,
) -> Condition {
    let (subject, timer) = (subjects::volume(volume), format!("bricklayer-verify-{volume}.timer"));
    let mut first = recorded.to_vec();
    // Nothing would look for the comparisons later.
    for step in found.steps.iter_mut().filter(|step| step.subject.name == timer) {
        step.provides.push(step.subject.is(SubjectState::Gone));
        first.push(step.subject.is(SubjectState::Gone));
    }
    for step in found.steps.iter_mut().filter(|step| step.subject == subject) {
        let impact = match step.verb {
            Verb::Stop => Sentence::about(service.name).words("loses its storage"),
            Verb::Delete => Sentence::about(service.name).words("cannot come back with its data"),
            _ => continue,
        };
        if let Work::Run(run) = &mut step.work {
            (run.risk, run.impact) = (Risk::Destructive, vec![impact]);
        }
        if step.verb == Verb::Delete {
            step.requires.extend(first.iter().cloned());
            step.provides.push(subject.is(SubjectState::Gone));
        }
    }
    subject.is(SubjectState::Gone)
}

fn clean(service: &RemovedService<'_>, remains: &RemainsOnNode<'_>, ready: &[Condition], found: &mut Assessment) {
    let (name, node, mut ready) = (service.name, remains.name, ready.to_vec());
    let subject = Subject::on(SubjectKind::Service, name, node);
    if !remains.left.is_empty() {
        let summary = Sentence::new("delete the leftovers").of_service(name).on(node);
        let step = Step::run(&subject, Verb::Cleanup, summary, Place::On(node.clone()), remains.left.remove())
            .at_risk(Risk::Destructive, "they cannot be restored")
            // A program that stops can leave further files.
            .provisional_if(service.is_configured || service.storage.is_some())
            .provides(subject.is(SubjectState::Gone));
        let step = remains.left.differences().into_iter().fold(step, Step::because);
        found.add_step(ready.iter().cloned().fold(step, Step::requires));
        ready.push(subject.is(SubjectState::Gone));
    }
    let Some(record) = &remains.record else { return };
    let step = match &remains.brick {
        BrickRemains::Present(path) => delete_brick((name, node), record, path, remains.data_bytes),
        BrickRemains::Gone => forget(name, node),
        BrickRemains::Unmounted(path) => {
            let because = format!("{path} is missing on {node}, and its disk is not mounted");
            let hint = format!("mount the disk; if it is gone, run `rm {}` on {node}", StorageRecord::path(name));
            Step::blocked(&subject, Verb::Delete, format!("delete {path} on {node}"), Cause::Refused, because, hint)
        }
        BrickRemains::Unknown => {
            let (summary, because) = (format!("query what {node} has of service {name}"), "its files cannot be read");
            Step::blocked(&subject, Verb::Observe, summary, Cause::Unknown, because, "")
        }
    };
    found.add_step(ready.into_iter().fold(step, Step::requires));
}

/// The size is in the summary, because an approval must stay valid while the files shrink.
fn delete_brick(
    (service, node): (&ServiceName, &NodeName),
    record: &StorageRecord,
    path: &AbsPath,
    bytes: Option<u64>,
) -> Step {
    let size = bytes.map_or_else(|| "size unknown".to_owned(), human_size);
    let summary = Sentence::new(format!("delete {path} ({size})")).on(node);
    let (subject, command) =
        (Subject::on(SubjectKind::Brick, path, node), commands::delete_brick(service, path, &record.volume_id));
    Step::run(&subject, Verb::Delete, summary, Place::On(node.clone()), command)
        .because(Difference::ended(path.as_str(), "present"))
        .at_risk(Risk::Destructive, format!("all data and snapshots of the removed service {service} are lost"))
        .provides(subject.is(SubjectState::Gone))
}

fn forget(service: &ServiceName, node: &NodeName) -> Step {
    let path = StorageRecord::path(service);
    let summary = Sentence::new("forget the removal").of_service(service).on(node);
    Step::run(&subjects::file(&path, node), Verb::Remove, summary, Place::On(node.clone()), node::remove(&path))
        .because(Difference::ended(&path, "unused"))
}

/// A service with a record has come back: with its volume, or as a new one before this node has deleted the old brick.
fn reuse_name(cx: &PlanContext<'_>, service: &ServiceName, node: &NodeName, found: &mut Assessment) {
    let Some(record) = recorded(cx, node, service) else { return };
    if existing_volumes(cx).known().is_none() {
        return;
    }
    let brick = if is_deleted(cx, &record) { BrickRemains::observed(cx, node, &record) } else { BrickRemains::Gone };
    let step = match &brick {
        BrickRemains::Gone => forget(service, node),
        BrickRemains::Present(path) => {
            let step = delete_brick((service, node), &record, path, brick.bytes(cx, node));
            create_after(&step.subject, (path, node), found);
            step
        }
        BrickRemains::Unmounted(_) | BrickRemains::Unknown => return,
    };
    found.add_step(Step { service: Some(service.clone()), ..step });
}

/// Replaces the refusal to use the old brick for a new volume. The step is planned again once the folder is gone.
fn create_after(brick: &Subject, (path, node): (&AbsPath, &NodeName), found: &mut Assessment) {
    let is_refusal = |step: &&mut Step| step.subject == *brick && matches!(step.verb, Verb::Identity | Verb::Release);
    for step in found.steps.iter_mut().filter(is_refusal) {
        let summary = Sentence::new(format!("create brick directory {path}")).on(node);
        *step = Step::run(brick, Verb::Make, summary, Place::On(node.clone()), disks::make_brick(path, None))
            .because(Difference::new("directory", path.as_str()))
            .requires(brick.is(SubjectState::Gone))
            .provides(brick.is(SubjectState::Ready))
            .provisional_if(true);
    }
}
