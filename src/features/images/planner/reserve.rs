//! Plans the jobs with which the bricks reserve much space by themselves, all at the same time.

use super::jobs::POLL;
use super::nodes::installed;
use crate::desired::sections::images::ImageSize;
use crate::desired::{Brick, conditions};
use crate::features::images::program::{ALLOCATING, ImageTask};
use crate::features::images::state::ImageMount;
use crate::model::{
    Blocked, Cause, Condition, Difference, Next, NodeQuery, Place, Sentence, Step, Subject, SubjectKind, SubjectState,
    Verb, Work,
};
use crate::observed::gluster::GlusterState;

/// A client allocates so much within a few seconds, which is quicker than another job.
const MOST_BYTES_OF_CLIENT: u64 = 4 << 30;

/// XFS keeps the size of its groups, and a mount reads each one.
const MOST_GROUPS: u64 = 256;

/// A large image begins smaller, and grows while its service already runs.
pub(super) fn first_size(size: ImageSize) -> ImageSize {
    size.min(ImageSize::of_bytes(MOST_BYTES_OF_CLIENT.max(size.bytes() / MOST_GROUPS)))
}

/// The bricks that have yet to reserve the space. The shards of an arbiter are empty, so a client creates those.
pub(super) fn lacking<'a>(image: &ImageMount<'a>) -> Vec<&'a Brick> {
    let Some(size) = image.mount.image.map(|it| it.size) else { return Vec::new() };
    let (size, before) = (size.bytes(), image.header().map_or(first_size(size).bytes(), |header| header.size));
    let more = size.saturating_sub(before);
    let is_local = more > MOST_BYTES_OF_CLIENT && image.data_bricks().count() == image.volume.bricks.len();
    // A client must not create the same shards.
    let is_local = is_local && !image.job().is_some_and(|(_, progress)| progress.starts_with(ALLOCATING));
    image.data_bricks().filter(|brick| is_local && image.reserved(&brick.node) < size).collect()
}

fn subject(image: &ImageMount<'_>, brick: &Brick) -> Subject {
    Subject::on(SubjectKind::Image, &image.mount.volume, &brick.node)
}

pub(super) fn reserved(image: &ImageMount<'_>, brick: &Brick) -> Condition {
    subject(image, brick).is(SubjectState::Finished)
}

pub(super) fn steps(image: &ImageMount<'_>, brick: &Brick, size: ImageSize, after: Option<Condition>) -> Vec<Step> {
    let (subject, volume, report) = (subject(image, brick), &image.mount.volume, image.report(&brick.node));
    let wait = |progress: &str| {
        let summary = format!("{} to reserve {size} for volume {volume}{progress}", brick.node);
        Step::wait(&subject, Verb::Fill, summary, POLL).part("done").provides(reserved(image, brick))
    };
    if let Some(progress) = report.and_then(|it| it.job.as_ref()).filter(|_| after.is_none()) {
        let query = NodeQuery { node: brick.node.clone(), command: image.query(&brick.node).command };
        return vec![wait(&format!(": {progress}")).polling(query)];
    }
    let summary = Sentence::new("reserve the space for the image").of_volume(volume).on(&brick.node);
    let command = ImageTask::Reserve { brick: &brick.path, size }.start(volume);
    let start = Step::run(&subject, Verb::Fill, summary, Place::On(brick.node.clone()), command);
    let start = super::moves::with_pause(image, start.because(Difference::new("size", size.to_string())));
    if let Some(failure) = report.and_then(|it| it.failure.as_ref()).filter(|_| image.cx.intent.ran.contains(&start.id))
    {
        let hint = format!("fix the cause, and run {}", image.cx.suggest(Next::Apply));
        let work = Work::Blocked(Blocked::new(Cause::Failed, failure, hint));
        return vec![Step { work, ..start }.provides(reserved(image, brick))];
    }
    // A heal would take the new shards of one brick for a difference.
    let exists = GlusterState::observed(image.cx).volume(volume).is_some();
    let mut required = installed(image, &brick.node);
    required.extend(image.volume.bricks.iter().map(conditions::brick_served));
    required.extend(exists.then(|| conditions::volume_healed(volume)));
    let start = start.provisional_if(after.is_some());
    required.extend(after);
    let begun = subject.is(SubjectState::Begun);
    vec![required.into_iter().fold(start, Step::requires).provides(begun.clone()), wait("").requires(begun)]
}
