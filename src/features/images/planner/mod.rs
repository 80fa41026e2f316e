//! Plans the image of each mount: the programs, its creation and growth, and the bricks' flag for synced writes.

mod jobs;
mod moves;

use super::obstacles;
use super::program::{self, ImageHeader, ImageTask, SyncedFiles};
use super::state::ImageMount;
use crate::desired::sections::images::ImageSize;
use crate::desired::{conditions, lockstep};
use crate::features::lockstep::state::MountAgent;
use crate::model::{
    Condition, Difference, NodeName, Place, Sentence, ServiceName, Step, Subject, SubjectKind, SubjectState,
    UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::files;
use crate::plan::planner::Assessment;
use crate::tools::node;
use jobs::{ImageJob, POLL, subject};

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let images = ImageMount::all(cx);
    for node in cx.spec.nodes.keys().filter(|_| !images.is_empty()) {
        for (path, text) in program::files() {
            files::ensure_text(cx, (path, node), text, node::write_program, found);
        }
    }
    for image in &images {
        sync_bricks(image, found);
        assess_image(image, found);
    }
}

fn assess_image(image: &ImageMount<'_>, found: &mut Assessment) {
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
        return found.add_step(obstacles::step(image, blocked).provides(ready));
    }
    let mut all = Vec::from_iter(prepare(image, &outline).map(|job| job.with(|step| step.provides(ready))));
    all.extend(if image.mount.awaits_move { moves::copy(image) } else { moves::clean_up(image) });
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

/// The node for a job. Without a mount of the service, it is always the same, so that it reads the same replica.
fn worker<'a>(image: &ImageMount<'a>) -> Option<&'a NodeName> {
    image.holder().or_else(|| image.data_bricks().map(|brick| &brick.node).next())
}

/// The conditions that `node` can run the program.
fn installed(image: &ImageMount<'_>, node: &NodeName) -> Vec<Condition> {
    let facts = image.cx.node_facts(node);
    let packages = facts.known().into_iter().flat_map(|facts| super::packages(image.cx.spec, facts));
    let files = program::files().map(|(path, _)| conditions::file_written(path, node));
    packages.map(|package| conditions::package_installed(node, package)).chain(files).collect()
}

fn synced(image: &ImageMount<'_>, node: &NodeName) -> Condition {
    Subject::on(SubjectKind::Image, &image.mount.volume, node).is(SubjectState::Marked)
}

/// Sets the flag on each brick. A new brick gets it before it joins the volume, so that all its shards inherit it.
fn sync_bricks(image: &ImageMount<'_>, found: &mut Assessment) {
    let (is_leaving, is_created) = (image.mount.image.is_none(), image.header().is_some());
    if is_leaving && !image.mount.uses_image() {
        return;
    }
    let gluster = GlusterState::observed(image.cx);
    for brick in image.data_bricks() {
        let (node, condition) = (&brick.node, synced(image, &brick.node));
        let Some(report) = image.report(node) else { continue };
        let (action, from) = match report.synced {
            SyncedFiles::None => ("sync each write to the image", "buffered"),
            SyncedFiles::All if is_leaving && report.header.is_some() => ("sync only the image", "all files"),
            SyncedFiles::All | SyncedFiles::Shards => {
                found.met(condition);
                continue;
            }
        };
        let summary = Sentence::new(format!("make brick {} {action}", brick.path)).on(node);
        let step = Step::run(
            &condition.subject,
            Verb::Mark,
            summary,
            Place::On(node.clone()),
            program::sync_shards(&brick.path),
        );
        let step = step.because(Difference::state("writes", from, "synced")).provides(condition.clone());
        let (step, ready) =
            (installed(image, node).into_iter().fold(step, Step::requires), conditions::brick_ready(brick));
        let is_blank = gluster.brick_dir(node, brick.path.as_str()).is_some_and(|dir| dir.volume_id.is_none());
        let step = if !is_created {
            step.requires(conditions::image_ready(&image.mount.volume)).provisional_if(true)
        } else if is_blank && found.met.remove(&ready) {
            step.provides(ready)
        } else {
            step.requires(ready)
        };
        found.add_step(step);
    }
}

/// The conditions that Pacemaker can mount the image on every node.
fn mountable(image: &ImageMount<'_>) -> Vec<Condition> {
    let programs = image.cx.spec.nodes.keys().flat_map(|node| installed(image, node));
    let flags = image.data_bricks().filter(|_| image.mount.image.is_some()).map(|brick| synced(image, &brick.node));
    programs.chain(flags).collect()
}

/// What must hold before Pacemaker begins to mount the images of `service`.
pub(super) fn requirements(cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
    let is_new =
        |image: &ImageMount<'_>| image.service == service && image.mount.uses_image() && image.in_cib() != Some(true);
    let of_image =
        |image: ImageMount<'_>| mountable(&image).into_iter().chain([conditions::image_ready(&image.mount.volume)]);
    ImageMount::all(cx).into_iter().filter(is_new).flat_map(of_image).collect()
}
