//! Plans the flag with which the bricks sync each write to an image. A service that release 0.3 has started needs it,
//! and any other is only slowed down by it.

use super::nodes::{installed, mountable};
use crate::desired::{Brick, conditions};
use crate::features::images::program::{self, SyncedShards};
use crate::features::images::state::ImageMount;
use crate::model::{Difference, Place, Sentence, Step, Subject, SubjectKind, Verb};
use crate::observed::gluster::GlusterState;
use crate::plan::planner::Assessment;

pub(super) fn assess(image: &ImageMount<'_>, found: &mut Assessment) {
    let Some(is_needed) = image.lacks_server() else { return };
    let is_served = image.holder().is_some();
    for brick in image.data_bricks() {
        match (is_needed, image.report(&brick.node).map(|it| it.synced)) {
            (true, Some(SyncedShards::None | SyncedShards::Some)) => add_flag(image, brick, found),
            // While a server has the image, nothing else can. With the new program on all nodes, no later start needs it.
            (false, Some(SyncedShards::All | SyncedShards::Some)) if is_served && image.cx.intent.request.is_none() => {
                found.add_step(mountable(image).into_iter().fold(step(image, brick, false), Step::requires));
            }
            _ => {}
        }
    }
}

fn step(image: &ImageMount<'_>, brick: &Brick, is_synced: bool) -> Step {
    let (action, from, to) =
        if is_synced { ("sync", "cached", "synced") } else { ("stop syncing", "synced", "cached") };
    let summary = Sentence::new(format!("make brick {} {action} each write to the image", brick.path)).on(&brick.node);
    let subject = Subject::on(SubjectKind::Image, &image.mount.volume, &brick.node);
    Step::run(&subject, Verb::Mark, summary, Place::On(brick.node.clone()), program::set_synced(&brick.path, is_synced))
        .because(Difference::state("writes", from, to))
}

/// A new brick gets the flag before it joins the volume, so that all its shards inherit it.
fn add_flag(image: &ImageMount<'_>, brick: &Brick, found: &mut Assessment) {
    let step = installed(image, &brick.node).into_iter().fold(step(image, brick, true), Step::requires);
    let (gluster, ready) = (GlusterState::observed(image.cx), conditions::brick_ready(brick));
    let is_blank = gluster.brick_dir(&brick.node, brick.path.as_str()).is_some_and(|dir| dir.volume_id.is_none());
    let step = if is_blank && found.met.remove(&ready) { step.provides(ready) } else { step.requires(ready) };
    found.add_step(step);
}
