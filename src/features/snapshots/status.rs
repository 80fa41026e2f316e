//! What the snapshots take, and what needs attention.

use super::program::SnapshotReport;
use crate::features::images::state::ImageMount;
use crate::model::{Next, ServiceName, Snapshot, SnapshotReason, SnapshotStatus, Status, human_size};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;

pub(super) fn add(cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
    for image in ImageMount::all(cx) {
        let Some(report) = image.snapshots() else { continue };
        let (snapshots, name) = (report.snapshots(), image.name);
        let shown = status.volumes.iter_mut().find(|it| it.name == image.mount.volume).and_then(|it| it.image.as_mut());
        if let Some(shown) = shown {
            let last = snapshots.last().map(|it| it.taken);
            shown.snapshots = Some(SnapshotStatus { count: snapshots.len(), bytes: report.bytes(), last });
        }
        degraded.extend(report.failure.as_ref().map(|why| format!("the snapshots of {name} have failed: {why}")));
        degraded.extend(snapshots.iter().rfind(|it| it.held).map(|held| flood(&image, report, held)));
        if report.evicted_lately {
            let (key, size) = (image.size_key(), human_size(report.size));
            status.notices.push(format!(
                "old snapshots of {name} were removed early to make room in its {size}: to keep them, raise its `{key}`"
            ));
        }
    }
}

fn flood(image: &ImageMount<'_>, report: &SnapshotReport, held: &Snapshot) -> String {
    let (name, suggest) = (image.name.as_str(), |next| image.cx.suggest(next));
    let release = suggest(Next::ReleaseSnapshots(name));
    if held.reason == SnapshotReason::Rollback {
        let bytes = human_size(report.bytes());
        return format!(
            "the files that a rollback of {name} has replaced take {bytes}: to free that space, run {release}"
        );
    }
    format!(
        "a large part of {} was overwritten or deleted after {}, so its snapshot is held: to undo that, run {}; \
         if it was intended, run {release}",
        image.mount.path,
        held.taken,
        suggest(Next::RollBack(name, &held.name))
    )
}

/// The command that undoes the update of an application, unless it has worked until the next snapshot.
pub(crate) fn undo_hint(cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
    ImageMount::all(cx).iter().filter(|it| it.service == service).find_map(|image| {
        let snapshots = image.snapshots()?.snapshots();
        // An update can fail across the full hour.
        let before = snapshots.iter().rev().take(2).find(|it| it.reason == SnapshotReason::Update)?;
        Some(cx.suggest(Next::RollBack(image.name.as_str(), &before.name)))
    })
}
