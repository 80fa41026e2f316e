//! Plans the image of each mount: the programs, its creation and its growth.

mod bricks;
mod jobs;
mod moves;
mod nodes;
mod reserve;

use super::obstacles;
use super::program::{self, ImageHeader, ImageShape, ImageTask};
use super::state::ImageMount;
use crate::desired::sections::images::ImageSize;
use crate::desired::{conditions, lockstep};
use crate::features::lockstep::state::MountAgent;
use crate::model::{Condition, Difference, Risk, ServiceName, Step, SubjectState, UnknownReason, Verb};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use jobs::{ImageJob, POLL, subject};
use nodes::{mountable, worker};

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let images = ImageMount::all(cx);
    for node in cx.spec.nodes.keys().filter(|_| !images.is_empty()) {
        program::INSTALLATION.assess_files(cx, node, found);
    }
    for image in &images {
        bricks::assess(image, found);
        assess_image(image, &images, found);
    }
}

fn assess_image(image: &ImageMount<'_>, images: &[ImageMount<'_>], found: &mut Assessment) {
    let ready = conditions::image_ready(&image.mount.volume);
    let outline = image.outline();
    let is_current = |header: &ImageHeader| header.outline == outline || image.mount.image.is_none();
    // A job that only reserves space leaves the image to others.
    let running = image.job().filter(|_| image.header().is_none() || reserve::lacking(image).is_empty());
    let is_ready = image.header().is_some_and(is_current) && running.is_none();
    if is_ready {
        found.met(ready.clone());
    }
    if image.cx.intent.request.is_some() {
        return;
    }
    if let Some(why) = image.missing_report() {
        let has_work = image.moves() || image.header().is_none() || image.needs_growth();
        if has_work && why != UnknownReason::NotAsked {
            let answered = subject(image).is(SubjectState::Answering);
            let summary = format!("the bricks of volume {} to report its image", image.mount.volume);
            found.add_step(
                Step::wait(&subject(image), Verb::Observe, summary, POLL).requires(answered.clone()).provides(ready),
            );
            found.unknown(answered, &why);
        }
        return;
    }
    if let Some(blocked) = obstacles::find(image) {
        return found.add_step(obstacles::step(&image.mount.volume, blocked).provides(ready));
    }
    let creation = create(image, &outline);
    let created = creation.as_ref().map(|job| job.is(SubjectState::Finished));
    let lacking = reserve::lacking(image);
    let adjustment = adjust(image, &outline).map(|job| {
        job.with(|step| lacking.iter().map(|brick| reserve::reserved(image, brick)).fold(step, Step::requires))
    });
    let mut all: Vec<ImageJob> = creation.into_iter().chain(adjustment).collect();
    if let (Some(first), false) = (all.first_mut(), is_ready) {
        first.start.provides.push(ready);
    }
    all.extend(if image.moves() { moves::copy(image, images) } else { moves::clean_up(image) });
    if let Some(wait) = moves::await_mount(image) {
        for job in &mut all {
            job.start.requires.extend(wait.provides.iter().cloned());
        }
        found.add_step(wait);
    }
    if let Some(desired) = image.mount.image {
        let steps = lacking.iter().flat_map(|brick| reserve::steps(image, brick, desired.size, created.clone()));
        found.steps.extend(steps);
    }
    found.steps.extend(jobs::steps(image, all, running));
}

fn create(image: &ImageMount<'_>, outline: &[String]) -> Option<ImageJob> {
    let (desired, volume) =
        (image.mount.image.filter(|_| image.header().is_none() && !image.converts())?, &image.mount.volume);
    let size = reserve::first_size(desired.size);
    let snapshots = image.snapshot_counts();
    let task = ImageTask::Create { is_live: image.mount.uses_image(), shape: ImageShape { size, snapshots, outline } };
    let (summary, outcome) = (format!("create an image on volume {volume}"), "the image to be created".to_owned());
    let job = ImageJob::new(image, (Verb::Create, worker(image)?), &task, summary, outcome);
    // Pacemaker may have a configuration that mounts the volume itself.
    let answers = (image.agent() == MountAgent::Unknown).then(|| conditions::has_dc(image.cx.spec));
    let options = image.volume.uses_lockstep().then(|| lockstep::options_set(volume));
    let job = job.with(|step| answers.into_iter().chain(options).fold(step, Step::requires));
    let differences = [
        Some(Difference::new("size", size.to_string())),
        snapshots.map(|it| Difference::new("snapshots", it.to_string())),
    ];
    Some(job.with(|step| moves::with_pause(image, differences.into_iter().flatten().fold(step, Step::because))))
}

/// The job that grows the image, or brings its snapshots or its outline up to date.
fn adjust(image: &ImageMount<'_>, outline: &[String]) -> Option<ImageJob> {
    let (size, volume, header) = (image.mount.image?.size, &image.mount.volume, image.header());
    if image.is_half_converted() {
        return None;
    }
    let before = header.map_or(reserve::first_size(size), |header| ImageSize::of_bytes(header.size));
    let is_outlined = header.is_none_or(|header| header.outline == outline);
    let snapshots = image.snapshot_counts();
    let counts = header.and_then(|it| it.snapshots).zip(snapshots).filter(|(old, new)| old != new);
    let changes = [
        (before < size).then(|| ("grow", Difference::changed("size", before.to_string(), size.to_string()))),
        counts.map(|(old, new)| {
            ("set the snapshots of", Difference::changed("snapshots", old.to_string(), new.to_string()))
        }),
        (!is_outlined).then(|| ("record the database of", Difference::new("outline", outline.join(" ")))),
    ];
    let action = changes.iter().flatten().next()?.0;
    let (summary, outcome) =
        (format!("{action} the image on volume {volume}"), "the image to be up to date".to_owned());
    let task = ImageTask::Adjust(ImageShape { size, snapshots, outline });
    let mut job = ImageJob::new(image, (Verb::Grow, worker(image)?), &task, summary, outcome);
    job = job.with(|step| changes.into_iter().flatten().map(|(_, it)| it).fold(step, Step::because));
    if counts.is_some_and(|(old, new)| new.keeps_fewer_than(old)) {
        job = job.with(|step| step.at_risk(Risk::Destructive, "the snapshots beyond these numbers are removed"));
    }
    // Only one program can have the image, so a new service goes first.
    let is_new = is_outlined && image.mount.uses_image() && image.in_cib() != Some(true);
    let started = is_new.then(|| conditions::pacemaker_configured(image.cx.spec));
    Some(job.with(|step| started.into_iter().fold(step, Step::requires)))
}

/// What must hold before Pacemaker begins to mount the images of `service`.
pub(super) fn requirements(cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
    let is_new =
        |image: &ImageMount<'_>| image.service == service && image.mount.uses_image() && image.in_cib() != Some(true);
    let of_image =
        |image: ImageMount<'_>| mountable(&image).into_iter().chain([conditions::image_ready(&image.mount.volume)]);
    ImageMount::all(cx).into_iter().filter(is_new).flat_map(of_image).collect()
}
