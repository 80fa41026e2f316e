//! Moves the files of a service into its image or out of it.
//!
//! One job copies while the service runs, and a second one while it is paused. The transaction then switches the mount,
//! and a last job removes the old side once the service runs on the new one.

use super::jobs::{ImageJob, POLL, subject};
use crate::desired::{conditions, subjects};
use crate::features::images::program::{ImagePhase, ImageShape, ImageTask};
use crate::features::images::state::ImageMount;
use crate::model::{Difference, Hazard, Risk, Sentence, Step, SubjectState, Verb};

/// No part of a move begins unless its pause is allowed.
pub(super) fn with_pause(image: &ImageMount<'_>, step: Step) -> Step {
    let is_disabled = image.pacemaker().is_some_and(|it| it.cib.is_disabled(image.service.as_str()));
    if !image.moves() || is_disabled {
        return step;
    }
    let pause =
        if image.converts() { "stops until all its files are copied back" } else { "stops at the end of the move" };
    step.at_risk(Risk::Disruptive, Sentence::about(image.service).words(pause))
}

pub(super) fn copy(image: &ImageMount<'_>, all: &[ImageMount<'_>]) -> Vec<ImageJob> {
    let Some(last) = last_copy(image) else { return Vec::new() };
    // The service must not stay stopped for the first copy of another one of its mounts.
    let others = all.iter().filter(|it| it.service == image.service && it.name != image.name && it.moves());
    let copied = others.filter_map(first_copy).map(|job| job.is(SubjectState::Finished));
    first_copy(image).into_iter().chain([last.with(|step| copied.fold(step, Step::requires))]).collect()
}

fn copy_job(image: &ImageMount<'_>, verb: Verb, what: &str, cib_version: Option<&str>) -> Option<ImageJob> {
    let (node, volume, outline) = (super::nodes::worker(image)?, &image.mount.volume, image.outline());
    let into_image = image.mount.image.is_some() && !image.converts();
    let (place, sides) =
        if into_image { ("into its image", ("volume", "image")) } else { ("out of its image", ("image", "volume")) };
    let (summary, outcome) = (format!("copy {what} of volume {volume} {place}"), format!("{what} to be copied"));
    let mut job = ImageJob::new(image, (verb, node), &ImageTask::Copy { into_image, cib_version }, summary, outcome);
    let mut difference = Difference::changed(image.mount.path.as_str(), sides.0, sides.1);
    if let Some((cib_version, desired)) = cib_version.zip(image.mount.image).filter(|_| image.converts()) {
        let shape = ImageShape { size: desired.size, snapshots: image.snapshot_counts(), outline: &outline };
        let summary = format!("format the image on volume {volume} again, and copy the files back");
        let outcome = "the files to be copied back".to_owned();
        job = ImageJob::new(image, (verb, node), &ImageTask::Convert { cib_version, shape }, summary, outcome);
        difference = Difference::new("filesystem", image.mount.desired_filesystem().to_string());
    }
    if image.converts() && !image.is_half_converted() && image.mount.has_snapshots() {
        job = job.with(|step| step.at_risk(Risk::Destructive, "XFS has no snapshots, so all are lost"));
    }
    // Another transaction would interrupt the service a second time, or void the last copy.
    let mut required = vec![conditions::pacemaker_configured(image.cx.spec), conditions::has_dc(image.cx.spec)];
    required.extend(super::nodes::mountable(image));
    Some(job.with(|step| required.into_iter().fold(step.because(difference), Step::requires)))
}

/// `None` once it has ended, or the service has been stopped.
fn first_copy(image: &ImageMount<'_>) -> Option<ImageJob> {
    let (job, ran) =
        (copy_job(image, Verb::Copy, "the files", None)?.with(|step| with_pause(image, step)), &image.cx.intent.ran);
    let is_copied = ran.contains(&job.start.id) && image.job().is_none() && job.failure(image).is_none();
    let is_past = image.held_version().is_some()
        || image.is_half_converted()
        || ran.contains(&subject(image).step_id(Verb::Move));
    (!is_copied && !is_past).then_some(job)
}

fn last_copy(image: &ImageMount<'_>) -> Option<ImageJob> {
    let job = copy_job(image, Verb::Move, "the last changes", Some(image.held_version().as_deref().unwrap_or("?")))?;
    Some(job.with(|step| {
        step.endangers(Hazard::Clients(image.mount.volume.clone()))
            .provisional_if(true)
            .because(Difference::changed("old copy", "kept", "removed once the service runs again"))
            .provides(subjects::service(image.service).is(SubjectState::Finished))
    }))
}

/// A job that takes the image while the service is about to start would keep it stopped until its end.
pub(super) fn await_mount(image: &ImageMount<'_>) -> Option<Step> {
    let (pacemaker, service) = (image.pacemaker()?, image.service.as_str());
    let is_starting = !pacemaker.cib.is_disabled(service) && pacemaker.state.failures_of(service).next().is_none();
    let is_unmounted = image.in_cib() == Some(true) && image.holder().is_none() && image.job().is_none();
    let has_job = if image.moves() { first_copy(image).is_some() } else { image.needs_growth() };
    if !(has_job && is_starting && is_unmounted) {
        return None;
    }
    let wait = Step::wait(&subject(image), Verb::Start, format!("service {service} to mount its image"), POLL);
    Some(wait.provides(subject(image).is(SubjectState::Running)))
}

/// The job that removes the side that the service no longer uses, or never did.
pub(super) fn clean_up(image: &ImageMount<'_>) -> Vec<ImageJob> {
    let (volume, header) = (&image.mount.volume, image.header());
    let (task, what) = match image.mount.image {
        Some(_) if header.is_some_and(|it| it.has_copy) => (ImageTask::RemoveFiles, "the old files"),
        None if image.exists() && header.is_none_or(|it| it.state == ImagePhase::Spare) => {
            (ImageTask::RemoveImage, "the image")
        }
        _ => return Vec::new(),
    };
    let is_switched = image.in_cib() == Some(image.mount.image.is_some()) && image.held_version().is_none();
    let is_working =
        |_: &_| image.pacemaker().is_some_and(|it| it.state.failures_of(image.service.as_str()).next().is_none());
    let Some(node) = image.owner().filter(|_| is_switched).filter(is_working) else { return Vec::new() };
    let (summary, outcome) = (format!("remove {what} from volume {volume}"), format!("{what} to be removed"));
    let job = ImageJob::new(image, (Verb::Remove, node), &task, summary, outcome);
    let moved = subject(image).step_id(Verb::Move);
    vec![job.with(|step| Step { part_of: Some(moved), ..step.because(Difference::ended(what, "unused")) })]
}
