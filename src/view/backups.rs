//! The text output about backups.

use jiff::Timestamp;

use super::status::write_table;
use super::text::{Paint, TextStyle, WrappedText};
use crate::model::{
    BackupCheck, BackupFiles, BackupList, RepositoryContents, StoredBackup, StoredFile, StoredFileKind, StoredPath,
    human_size,
};

#[must_use]
pub fn list(list: &BackupList, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    for (index, RepositoryContents { name, source, repository, error, stored }) in list.backups.iter().enumerate() {
        if index > 0 {
            page.blank_line();
        }
        page.paragraph(
            0,
            2,
            &[(Paint::Strong, &format!("{name}:")), (Paint::Plain, &format!("{source}, in {repository}"))],
        );
        match error {
            Some(error) => page.paragraph(2, 4, &[(Paint::Bad, error)]),
            None if stored.is_empty() => page.paragraph(2, 4, &[(Paint::Warn, "there is no backup yet")]),
            None if stored.iter().any(|it| it.changes.is_some()) => {
                let head = ["BACKUP", "TYPE", "COMPLETE AT", "SIZE", "CHECK", "FILES"];
                write_table(&mut page, head, stored.iter().map(row_with_changes));
            }
            None => write_table(&mut page, ["BACKUP", "TYPE", "COMPLETE AT", "SIZE", "CHECK"], stored.iter().map(row)),
        }
        for gap in gaps(stored) {
            page.paragraph(2, 4, &[(Paint::Warn, &gap)]);
        }
    }
    page.finish()
}

/// Gaps that only a backup separates are one, because `keep` can retain many backups without their archive.
fn gaps(stored: &[StoredBackup]) -> Vec<String> {
    let (mut gaps, mut since) = (Vec::new(), None);
    for (index, backup) in stored.iter().enumerate() {
        let Some(from) = since.take().or(backup.gap_after) else { continue };
        match stored.get(index + 1) {
            Some(next) if next.gap_after == Some(next.ended) => since = Some(from),
            Some(next) => {
                gaps.push(format!("from {from} to {}, only the times of backups can be restored", next.ended));
            }
            None => gaps.push(format!("after {from}, only the times of backups can be restored")),
        }
    }
    gaps
}

fn row_with_changes(backup: &StoredBackup) -> [(Paint, String); 6] {
    let changes = backup.changes.map_or("-".to_owned(), |it| {
        let counts = [(it.new, "new"), (it.changed, "changed"), (it.deleted, "deleted")];
        let parts: Vec<_> = counts.iter().filter(|it| it.0 > 0).map(|(count, how)| format!("{count} {how}")).collect();
        if parts.is_empty() { "no changes".to_owned() } else { parts.join(", ") }
    });
    let [label, kind, ended, size, check] = row(backup);
    let paint = label.0;
    [label, kind, ended, size, check, (paint, changes)]
}

fn row(StoredBackup { label, kind, ended, size, check, .. }: &StoredBackup) -> [(Paint, String); 5] {
    let size = size.map_or_else(|| "-".to_owned(), human_size);
    let (paint, check) = match check {
        None => (Paint::Plain, "-"),
        Some(BackupCheck::Passed) => (Paint::Plain, "passed"),
        Some(BackupCheck::Damaged) => (Paint::Bad, "damaged"),
        Some(BackupCheck::Live) => (Paint::Warn, "live"),
    };
    [label, kind, &Timestamp::to_string(ended), &size, check].map(|text| (paint, super::clean(text)))
}

#[must_use]
pub fn files(files: &BackupFiles, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    for (index, StoredPath { backup, stored, path, files }) in files.paths.iter().enumerate() {
        if index > 0 {
            page.blank_line();
        }
        let place = format!("`{path}` in backup {}, complete at {}", stored.label, stored.ended);
        page.paragraph(0, 2, &[(Paint::Strong, &format!("{backup}:")), (Paint::Plain, &place)]);
        page.blank_line();
        if files.is_empty() {
            page.paragraph(0, 2, &[(Paint::Plain, "the folder is empty")]);
        } else {
            page.line(0, &[(Paint::Strong, &format!("{:22}{:>10}  NAME", "MODIFIED", "SIZE"))]);
        }
        // A table would wrap a long name, which then cannot be pasted.
        for StoredFile { name, kind, size, modified } in files {
            let size = size.map_or_else(|| if *kind == StoredFileKind::Link { "link" } else { "-" }.into(), human_size);
            let slash = if *kind == StoredFileKind::Folder { "/" } else { "" };
            let line = format!("{:22}{size:>10}  {}{slash}", modified.to_string(), super::clean(name));
            page.line(0, &[(Paint::Plain, &line)]);
        }
    }
    page.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_gap_in_the_archive_ends_with_a_backup() {
        let time = |seconds| Timestamp::from_second(seconds).unwrap();
        let backup = |(ended, gap): (i64, Option<i64>)| StoredBackup {
            label: String::new(),
            kind: String::new(),
            began: time(ended),
            ended: time(ended),
            size: None,
            check: None,
            gap_after: gap.map(time),
            changes: None,
        };
        let stored = [(10, Some(10)), (20, Some(20)), (30, None), (40, Some(45))].map(backup);
        let expected = [
            "from 1970-01-01T00:00:10Z to 1970-01-01T00:00:30Z, only the times of backups can be restored",
            "after 1970-01-01T00:00:45Z, only the times of backups can be restored",
        ];
        assert_eq!(gaps(&stored), expected);
    }
}
