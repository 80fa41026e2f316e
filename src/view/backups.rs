//! The text output about backups.

use jiff::Timestamp;

use super::status::write_table;
use super::text::{Paint, TextStyle, WrappedText};
use crate::model::{BackupCheck, BackupList, RepositoryContents, StoredBackup, human_size};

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
            None => write_table(&mut page, ["BACKUP", "TYPE", "COMPLETE AT", "SIZE", "CHECK"], stored.iter().map(row)),
        }
    }
    page.finish()
}

fn row(StoredBackup { label, kind, began: _, ended, size, check }: &StoredBackup) -> [(Paint, String); 5] {
    let size = size.map_or_else(|| "-".to_owned(), human_size);
    let (paint, check) = match check {
        None => (Paint::Plain, "-"),
        Some(BackupCheck::Passed) => (Paint::Plain, "passed"),
        Some(BackupCheck::Damaged) => (Paint::Bad, "damaged"),
        Some(BackupCheck::Live) => (Paint::Warn, "live"),
    };
    [label, kind, &Timestamp::to_string(ended), &size, check].map(|text| (paint, super::clean(text)))
}
