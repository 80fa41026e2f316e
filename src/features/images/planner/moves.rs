//! Moves the files of a service into its image or out of it.
//!
//! One job copies while the service runs, and a second one while it is paused. The transaction then switches the mount,
//! and a last job removes the old side once the service runs on the new one.

use super::jobs::{ImageJob, subject};
use crate::desired::{conditions, subjects};
use crate::features::images::program::{ImagePhase, ImageTask};
use crate::features::images::state::ImageMount;
use crate::model::{Difference, Hazard, Risk, Sentence, Step, SubjectState, Verb};

/// No part of a move begins unless its pause is allowed.
pub(super) fn as_part(image: &ImageMount<'_>, job: ImageJob) -> ImageJob {
    let is_disabled = image.pacemaker().is_some_and(|it| it.cib.is_disabled(image.service.as_str()));
    if !image.mount.awaits_move || is_disabled {
        return job;
    }
    job.with(|step| {
        step.at_risk(Risk::Disruptive, Sentence::about(image.service).words("stops at the end of the move"))
    })
}

pub(super) fn copy(image: &ImageMount<'_>) -> Vec<ImageJob> {
    let Some(node) = super::nodes::worker(image) else { return Vec::new() };
    let (volume, into_image, held) = (&image.mount.volume, image.mount.image.is_some(), image.held_version());
    let (place, sides) =
        if into_image { ("into its image", ("volume", "image")) } else { ("out of its image", ("image", "volume")) };
    let job = |verb, what: &str, cib_version| {
        let (summary, outcome) = (format!("copy {what} of volume {volume} {place}"), format!("{what} to be copied"));
        let job = ImageJob::new(image, (verb, node), &ImageTask::Copy { into_image, cib_version }, summary, outcome);
        job.with(|step| step.because(Difference::changed(image.mount.path.as_str(), sides.0, sides.1)))
    };
    let configured = conditions::pacemaker_configured(image.cx.spec);
    // Another transaction would interrupt the service a second time, or void the last copy.
    let mut required = vec![configured, conditions::has_dc(image.cx.spec)];
    required.extend(super::nodes::mountable(image));
    let first = as_part(image, job(Verb::Copy, "the files", None));
    let first = first.with(|step| required.iter().cloned().fold(step, Step::requires));
    let last = job(Verb::Move, "the last changes", Some(held.as_deref().unwrap_or("?")));
    let last = last.with(|step| {
        required.into_iter().fold(step, Step::requires).endangers(Hazard::Clients(volume.clone())).provisional_if(true)
    });
    let last =
        last.with(|step| step.because(Difference::changed("old copy", "kept", "removed once the service runs again")));
    let last = last.with(|step| step.provides(subjects::service(image.service).is(SubjectState::Finished)));
    let ran = &image.cx.intent.ran;
    let is_copied = ran.contains(&first.start.id) && image.job().is_none() && first.failure(image).is_none();
    if held.is_some() || is_copied || ran.contains(&last.start.id) { vec![last] } else { vec![first, last] }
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
