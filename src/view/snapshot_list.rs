//! The text output of `snapshot list`.

use jiff::tz::TimeZone;

use super::status::write_table;
use super::text::{Paint, TextStyle, WrappedText, count};
use crate::model::{Snapshot, SnapshotList, SnapshotReason, human_size};

#[must_use]
pub fn text(list: &SnapshotList, zone: &TimeZone, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    let summary = format!("{} of {}", count(list.snapshots.len(), "snapshot"), list.path);
    page.paragraph(0, 2, &[(Paint::Strong, &format!("{}:", list.service)), (Paint::Plain, &summary)]);
    write_table(
        &mut page,
        ["SNAPSHOT", "TAKEN", "REASON", "REPLACED AFTERWARDS"],
        list.snapshots.iter().map(|it| row(it, zone)),
    );
    page.finish()
}

fn row(snapshot: &Snapshot, zone: &TimeZone) -> [(Paint, String); 4] {
    let reason = match snapshot.reason {
        SnapshotReason::Schedule => "schedule",
        SnapshotReason::Manual => "manual",
        SnapshotReason::Update => "before an update",
        SnapshotReason::Rollback => "before a rollback",
        SnapshotReason::Backup => "backup",
        SnapshotReason::Probe => "comparison",
    };
    let replaced = match snapshot.replaced {
        None => "unknown".to_owned(),
        Some(it) if it.files == 0 => "nothing".to_owned(),
        Some(it) => format!("{}, {}", count(it.files.try_into().unwrap_or(usize::MAX), "file"), human_size(it.bytes)),
    };
    let (paint, held) = if snapshot.held { (Paint::Warn, " (held)") } else { (Paint::Plain, "") };
    let taken = snapshot.taken.to_zoned(zone.clone()).strftime("%a %R %Z").to_string();
    [snapshot.name.clone(), taken, format!("{reason}{held}"), replaced].map(|text| (paint, text))
}
