//! Plans the image of each mount: the programs, its creation and growth, and the bricks' flag for synced writes.

mod bricks;
mod jobs;
mod moves;
mod nodes;

use super::obstacles;
use super::program::{self, ImageHeader, ImageTask};
use super::state::ImageMount;
use crate::desired::sections::images::ImageSize;
use crate::desired::{conditions, lockstep};
use crate::features::lockstep::state::MountAgent;
use crate::model::{Condition, Difference, ServiceName, Step, SubjectState, UnknownReason, Verb};
use crate::observed::PlanContext;
use crate::plan::files;
use crate::plan::planner::Assessment;
use crate::tools::node;
use jobs::{ImageJob, POLL, subject};
use nodes::{mountable, worker};

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let images = ImageMount::all(cx);
    for node in cx.spec.nodes.keys().filter(|_| !images.is_empty()) {
        for (path, text) in program::files() {
            files::ensure_text(cx, (path, node), text, node::write_program, found);
        }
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
    if image.header().is_some_and(is_current) && image.job().is_none() {
        found.met(ready.clone());
    }
    if image.cx.intent.request.is_some() {
        return;
    }
    if let Some(why) = image.missing_report() {
        let has_work = image.mount.awaits_move || image.header().is_none_or(|it| needs_growth(image, it.size));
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
    let mut all = Vec::from_iter(prepare(image, &outline).map(|job| job.with(|step| step.provides(ready))));
    all.extend(if image.mount.awaits_move { moves::copy(image, images) } else { moves::clean_up(image) });
    if let Some(wait) = moves::await_mount(image) {
        for job in &mut all {
            job.start.requires.extend(wait.provides.iter().cloned());
        }
        found.add_step(wait);
    }
    found.steps.extend(jobs::steps(image, all));
}

fn needs_growth(image: &ImageMount<'_>, size: u64) -> bool {
    image.mount.image.is_some_and(|desired| desired.size.bytes() > size)
}

/// The job that creates the image, or brings it up to date.
fn prepare(image: &ImageMount<'_>, outline: &[String]) -> Option<ImageJob> {
    let (size, volume, node) = (image.mount.image?.size, &image.mount.volume, worker(image)?);
    let Some(header) = image.header() else {
        let task = ImageTask::Create { is_live: image.mount.uses_image(), size, outline };
        let (summary, outcome) = (format!("create an image on volume {volume}"), "the image to be created".to_owned());
        let job = ImageJob::new(image, (Verb::Create, node), &task, summary, outcome);
        // Pacemaker may have a configuration that mounts the volume itself.
        let answers = (image.agent() == MountAgent::Unknown).then(|| conditions::has_dc(image.cx.spec));
        let options = image.volume.uses_lockstep().then(|| lockstep::options_set(volume));
        let job = job.with(|step| answers.into_iter().chain(options).fold(step, Step::requires));
        return Some(moves::as_part(image, job.with(|step| step.because(Difference::new("size", size.to_string())))));
    };
    let (action, difference) = if needs_growth(image, header.size) {
        ("grow", Difference::changed("size", ImageSize::of_bytes(header.size).to_string(), size.to_string()))
    } else if header.outline != outline {
        ("record the database of", Difference::new("outline", outline.join(" ")))
    } else {
        return None;
    };
    let (summary, outcome) =
        (format!("{action} the image on volume {volume}"), "the image to be up to date".to_owned());
    let job = ImageJob::new(image, (Verb::Grow, node), &ImageTask::Adjust { size, outline }, summary, outcome);
    Some(job.with(|step| step.because(difference)))
}

/// What must hold before Pacemaker begins to mount the images of `service`.
pub(super) fn requirements(cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
    let is_new =
        |image: &ImageMount<'_>| image.service == service && image.mount.uses_image() && image.in_cib() != Some(true);
    let of_image =
        |image: ImageMount<'_>| mountable(&image).into_iter().chain([conditions::image_ready(&image.mount.volume)]);
    ImageMount::all(cx).into_iter().filter(is_new).flat_map(of_image).collect()
}
