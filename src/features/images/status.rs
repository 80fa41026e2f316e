//! The size and the free space of each image in `status`, and what needs attention.

use super::program::SyncedShards;
use super::state::ImageMount;
use crate::desired::resources::mount::IMAGE_PROGRAM;
use crate::desired::sections::images::ImageSize;
use crate::features::lockstep::state::MountAgent;
use crate::model::{Fault, ImageStatus, Next, Risk, Status, UnknownReason, human_size};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;

/// An image counts as full with less than this share free, and as nearly full with less than the second.
const FULL_PERCENT: u64 = 1;
const NEARLY_FULL_PERCENT: u64 = 10;

pub(super) fn add(cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
    for image in ImageMount::all(cx) {
        status.notices.extend(unfinished(&image));
        let volume = &image.mount.volume;
        if !image.mount.uses_image() {
            continue;
        }
        degraded.extend(unreadable(&image));
        for damage in image.damage() {
            // It can be there already, as the reason why the service cannot fail over.
            if !degraded.texts().any(|problem| problem.contains(&damage)) {
                degraded.push(damage);
            }
        }
        if image.volume.replica == Some(2) && image.agent() == MountAgent::Plain {
            degraded.push(format!("the image on volume {volume} is on two replicas without lockstep"));
        }
        let Some(header) = image.header() else { continue };
        for shown in status.volumes.iter_mut().filter(|shown| shown.name == *volume) {
            shown.image = Some(ImageStatus {
                path: image.mount.path.clone(),
                size: header.size,
                free: image.free(),
                snapshots: None,
            });
        }
        degraded.extend(header.needs_check.then(|| unchecked(&image)));
        if image.lacks_server() == Some(true) {
            degraded.extend(unsynced_bricks(&image));
            let (restart, apply) = (cx.suggest(Next::Restart(image.service)), cx.suggest(Next::Apply));
            status.notices.push(format!("the image on volume {volume} gets faster with {restart}, and then {apply}"));
        }
        let Some(free) = image.free() else { continue };
        let message = |state| {
            let (free, size, name) = (human_size(free), ImageSize::of_bytes(header.size), image.name);
            match image.size_key() {
                "size" => format!(
                    "the image on volume {volume} is {state} ({free} of {size} free): raise `size` in mount {name}"
                ),
                key => format!("the storage of service {name} is {state} ({free} of {size} free): raise its `{key}`"),
            }
        };
        if free < header.size / 100 * FULL_PERCENT {
            let (key, name) = (image.size_key(), image.name);
            let key = Some(format!("`{key}` of {} {name}", if key == "size" { "mount" } else { "service" }));
            degraded.push(Fault::StorageFull { volume: volume.to_string(), free, key }.because(message("full")));
        } else if free < header.size / 100 * NEARLY_FULL_PERCENT {
            status.notices.push(message("nearly full"));
        }
    }
}

fn unsynced_bricks(image: &ImageMount<'_>) -> Vec<String> {
    let apply = image.cx.suggest(Next::Apply);
    let bricks =
        image.data_bricks().filter(|it| image.report(&it.node).is_some_and(|it| it.synced != SyncedShards::All));
    bricks
        .map(|it| format!("a power cut can undo writes to the image on brick {}:{}: run {apply}", it.node, it.path))
        .collect()
}

/// A start checks the file system, unless that takes too long.
fn unchecked(image: &ImageMount<'_>) -> String {
    let (volume, disable) = (&image.mount.volume, image.cx.suggest(Next::Disable(image.service)));
    let error = format!("the image on volume {volume} has had an I/O error");
    match image.holder() {
        None => format!("{error}; its next mount checks it"),
        Some(node) => format!(
            "{error}, and is too large for a check at its start: when the service can pause, run {disable}, and then \
             `{IMAGE_PROGRAM} check {volume}` on {node}"
        ),
    }
}

/// A running service does not need the header, but its next start does.
fn unreadable(image: &ImageMount<'_>) -> Option<String> {
    let volume = image.in_cib()?.then_some(&image.mount.volume)?;
    match image.missing_report() {
        Some(why @ UnknownReason::Unreadable(..)) => Some(format!("the image on volume {volume} is unknown: {why}")),
        Some(_) => None,
        None => (image.header().is_none() && !image.is_half_converted())
            .then(|| format!("no brick of volume {volume} has the header of its image")),
    }
}

fn unfinished(image: &ImageMount<'_>) -> Option<String> {
    let (volume, suggest) = (&image.mount.volume, |next| image.cx.suggest(next));
    if let Some((node, progress)) = image.job() {
        return Some(format!("a job for the image on volume {volume} runs on {node}: {progress}"));
    }
    if image.converts() {
        let (filesystem, apply) = (image.mount.desired_filesystem(), suggest(Next::ApplyAllowing(&[Risk::Disruptive])));
        return Some(format!("the files of volume {volume} are not yet on {filesystem}: {apply} moves them"));
    }
    if image.mount.awaits_move {
        let (side, apply) = (
            if image.mount.uses_image() { "still" } else { "not yet" },
            suggest(Next::ApplyAllowing(&[Risk::Disruptive])),
        );
        return Some(format!("the files of volume {volume} are {side} in an image: {apply} moves them"));
    }
    let has_old_side = if image.mount.uses_image() { image.header()?.has_copy } else { image.exists() };
    let apply = suggest(Next::Apply);
    has_old_side
        .then(|| format!("volume {volume} has an unused copy of its files: {apply} removes it while the service runs"))
}
