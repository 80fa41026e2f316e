//! The text output of `file history`.

use std::collections::BTreeMap;

use jiff::tz::TimeZone;

use super::status::write_table;
use super::text::{Paint, TextStyle, WrappedText, count};
use crate::model::{FileHistory, FileVersion, StoredFileKind, human_size};

#[must_use]
pub fn text(history: &FileHistory, zone: &TimeZone, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    let at_least = if history.warnings.is_empty() { "" } else { "at least " };
    let deleted = if history.exists == Some(false) { ", and is deleted now" } else { "" };
    let summary = format!("`{}` has {at_least}{}{deleted}", history.path, count(history.versions.len(), "version"));
    page.paragraph(0, 2, &[(Paint::Plain, &summary)]);
    let rows = history.versions.iter().map(|it| row(it, zone));
    write_table(&mut page, ["VERSION", "MODIFIED", "SIZE", "FOUND IN"], rows);
    page.finish()
}

fn row(version: &FileVersion, zone: &TimeZone) -> [(Paint, String); 4] {
    let size = match (version.kind, version.size.map(human_size), version.files) {
        (_, Some(size), Some(files)) => format!("{size} in {}", count(files.try_into().unwrap_or(usize::MAX), "file")),
        (_, Some(size), None) => size,
        (StoredFileKind::Link, ..) => "link".to_owned(),
        (StoredFileKind::Other, ..) => "-".to_owned(),
        (StoredFileKind::File | StoredFileKind::Folder, ..) => "unknown".to_owned(),
    };
    let mut counts = BTreeMap::new();
    for copy in &version.copies {
        *counts.entry(&copy.backup).or_insert(0) += 1;
    }
    let saved = counts.into_iter().map(|(backup, number)| match backup {
        None => count(number, "snapshot"),
        Some(name) => format!("{} of {name}", count(number, "backup")),
    });
    let places: Vec<_> = version.current.then(|| "current".to_owned()).into_iter().chain(saved).collect();
    let modified = version.modified.to_zoned(zone.clone()).strftime("%F %R %Z").to_string();
    let to = version.to.as_deref().map_or_else(|| "-".to_owned(), super::clean);
    [to, modified, size, places.join(", ")].map(|text| (Paint::Plain, text))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::model::{BackupName, ClusterName, FileCopy};

    pub(in crate::view) fn deleted_folder() -> FileHistory {
        let taken = "2030-01-31T14:00:00Z".parse().unwrap();
        let copy =
            |name: &str, backup: &str| FileCopy { name: name.into(), backup: BackupName::new(backup).ok(), taken };
        let version = FileVersion {
            to: Some("2030-01-31T14.00.00Z".into()),
            current: false,
            kind: StoredFileKind::Folder,
            modified: "2030-01-31T13:12:05Z".parse().unwrap(),
            size: Some(2048),
            files: Some(3),
            copies: vec![copy("c67cc176", "nightly"), copy("2030-01-31T14.00.00Z", "")],
        };
        FileHistory {
            cluster: ClusterName::new("office").unwrap(),
            path: "/srv/files/office/Projects".into(),
            exists: Some(false),
            versions: vec![version],
            warnings: vec!["backup offsite was not searched: the repository does not answer".into()],
        }
    }

    #[test]
    fn an_incomplete_history_says_so() {
        let expected = "\
`/srv/files/office/Projects` has at least 1 version, and is deleted now

VERSION               MODIFIED              SIZE                FOUND IN
2030-01-31T14.00.00Z  2030-01-31 13:12 UTC  2.0 KiB in 3 files  1 snapshot, 1 backup of nightly
";
        assert_eq!(text(&deleted_folder(), &TimeZone::UTC, TextStyle { width: 100, ..TextStyle::plain() }), expected);
    }
}
