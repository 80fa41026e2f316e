//! Plans the flag with which the bricks sync each write to an image.

use super::nodes::{installed, synced};
use crate::desired::conditions;
use crate::features::images::program::{self, SyncedFiles};
use crate::features::images::state::ImageMount;
use crate::model::{Difference, Place, Sentence, Step, Verb};
use crate::observed::gluster::GlusterState;
use crate::plan::planner::Assessment;

/// A new brick gets the flag before it joins the volume, so that all its shards inherit it.
pub(super) fn assess(image: &ImageMount<'_>, found: &mut Assessment) {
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
