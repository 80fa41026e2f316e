//! Finds the I/O errors of this node's disk in the logs of the bricks.
//!
//! GlusterFS reports them nowhere else: a read is served by the other brick, and a write that fails on one brick can leave
//! no mark. So each round reads what the bricks have logged.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::io::Errno;

use crate::error::{DAMAGE, Result};
use crate::notes::{Defect, Note, Notes};

pub const FOLDER: &str = "/var/log/glusterfs/bricks";
/// Direct I/O passes on the disk's own error for a bad sector.
const BAD_SECTOR: &[Errno] = &[Errno::NODATA, Errno::NOLINK, Errno::ILSEQ, Errno::TIMEDOUT, Errno::REMOTEIO];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Finding {
    Defect(Defect),
    /// The brick had no space for a write.
    Refused,
}

/// How far a log was read.
#[derive(Clone, Default, PartialEq)]
struct Position {
    inode: u64,
    size: u64,
    /// The time of its last entry.
    last: String,
    /// It identifies the rotated copy.
    copy: String,
}

fn parse_positions(text: &str) -> BTreeMap<PathBuf, Position> {
    let parse = |line: &str| {
        let [inode, size, last, copy, path] = line.splitn(5, ' ').collect::<Vec<_>>()[..] else { return None };
        Some((
            path.into(),
            Position { inode: inode.parse().ok()?, size: size.parse().ok()?, last: last.into(), copy: copy.into() },
        ))
    };
    text.lines().filter_map(parse).collect()
}

/// Notes the defects that have been logged since the last call. The first call after a boot only notes the positions.
pub fn read(folder: &Path, volume: &str, notes: &Notes) -> Result<()> {
    let (is_first, before) = (!notes.has(Note::LogPositions), parse_positions(&notes.read(Note::LogPositions)));
    let (mut positions, mut findings) = (BTreeMap::new(), BTreeSet::new());
    let paths = folder.read_dir().into_iter().flatten().flatten().map(|it| it.path());
    for log in paths.filter(|it| it.extension().is_some_and(|it| it == "log")) {
        let old = before.get(&log).cloned().unwrap_or_default();
        let mut take = |line: &str| findings.extend(parse_line(line, volume));
        let position = read_news(&log, &old, (!is_first).then_some(&mut take));
        positions.insert(log, position);
    }
    for finding in findings {
        match finding {
            Finding::Defect(defect) => notes.defects().renew(defect)?,
            Finding::Refused => notes.set(Note::Refused)?,
        }
    }
    if is_first || positions != before {
        let mut text = String::new();
        for (path, Position { inode, size, last, copy }) in positions {
            _ = writeln!(text, "{inode} {size} {last} {copy} {}", path.display());
        }
        // After a failure, the next call reads these entries again.
        _ = notes.write(Note::LogPositions, text.trim_end());
    }
    Ok(())
}

/// A rotation renames a log, or copies all or a part of it and then truncates it. No offset survives that, so the times
/// of the entries then show which ones are new.
fn read_news(log: &Path, old: &Position, take: Option<&mut dyn FnMut(&str)>) -> Position {
    let rotated = log.with_extension("log.1");
    let (inode, size) = log.metadata().map(|it| (it.ino(), it.len())).unwrap_or_default();
    let status = rotated.metadata().ok();
    let copy = status.as_ref().map_or_else(|| "-".to_owned(), |it| format!("{}.{}.{}", it.ino(), it.len(), it.mtime()));
    let is_rotated = (inode, &copy) != (old.inode, &old.copy) || size < old.size;
    if !is_rotated && size == old.size {
        return old.clone();
    }
    let both = [(&*rotated, status.map_or(0, |it| it.len())), (log, size)];
    let ends = both.into_iter().flat_map(|(path, size)| lines(path, size.saturating_sub(8192)..size));
    let last = ends.filter_map(|it| time_of(&it)).max().unwrap_or_else(|| "-".to_owned());
    match take {
        Some(take) if is_rotated => {
            let all = both.into_iter().flat_map(|(path, size)| lines(path, 0..size));
            all.filter(|line| time_of(line).is_some_and(|it| it > old.last)).for_each(|it| take(&it));
        }
        // A line that begins in this range counts, even if it ends after it.
        Some(take) => lines(log, old.size..size).for_each(|it| take(&it)),
        None => {}
    }
    Position { inode, size, last, copy }
}

/// The lines that begin in the range. A log can have any bytes.
fn lines(path: &Path, range: Range<u64>) -> impl Iterator<Item = String> + use<> {
    let file = File::open(path).and_then(|mut it| it.seek(SeekFrom::Start(range.start)).map(|_| it));
    let mut position = range.start;
    let all = file.into_iter().flat_map(|it| BufReader::new(it).split(b'\n').map_while(std::result::Result::ok));
    let inside = all.take_while(move |line| {
        let is_inside = position < range.end;
        position += line.len() as u64 + 1;
        is_inside
    });
    inside.map(|it| String::from_utf8_lossy(&it).into_owned())
}

/// `[2027-01-05_04:09:32.603682`, which sorts like the time.
fn time_of(line: &str) -> Option<String> {
    let start =
        line.get(..27).filter(|it| it.starts_with('[') && it[1..].bytes().all(|it| b"0123456789-:. ".contains(&it)))?;
    Some(start.replace(' ', "_"))
}

/// A path in a line can have any text, so the fields after it are read from the end.
fn parse_line(line: &str, volume: &str) -> Option<Finding> {
    let (fields, end) = line.rsplit_once("}, {errno=").filter(|_| line.split(' ').nth(3) == Some("E"))?;
    let number = end.split_once('}')?.0.parse::<i32>().ok()?;
    let is_among = |errnos: &[Errno]| errnos.iter().any(|it| it.raw_os_error() == number);
    let translator = fields.rsplit_once("{error-xlator")?.1.trim_start_matches(['=', ':', ' ']);
    if translator.strip_suffix("-posix") != Some(volume) {
        return None;
    }
    let (operation, fields) = fields.split_once("-server: ")?.1.split_once(' ')?;
    let file = fields.split_once("{uuid_utoa=").and_then(|it| it.1.get(..36)?.parse().ok());
    match (operation, file) {
        ("READ" | "CHKSUM", Some(file)) if is_among(DAMAGE) || is_among(BAD_SECTOR) => {
            Some(Finding::Defect(Defect::Read(file)))
        }
        ("WRITE" | "SYNC", Some(file)) if is_among(DAMAGE) || is_among(BAD_SECTOR) => {
            Some(Finding::Defect(Defect::Write(file)))
        }
        ("WRITE" | "SYNC", Some(_)) if is_among(&[Errno::NOSPC]) => Some(Finding::Refused),
        _ => is_among(DAMAGE).then_some(Finding::Defect(Defect::Other)),
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write;

    use super::*;

    const RECORDINGS: [&str; 2] = [
        include_str!("../../../../../tests/samples/brick-errors/glusterfs-10.3.log"),
        include_str!("../../../../../tests/samples/brick-errors/glusterfs-11.1.log"),
    ];

    /// The recorded line in which the server reports this failure.
    fn line(recording: &'static str, operation: &str, errno: u8) -> &'static str {
        let (start, end) = (format!("-server: {operation} info"), format!("{{errno={errno}}}"));
        recording.lines().find(|line| line.contains(&start) && line.contains(&end)).expect("it was recorded")
    }

    #[test]
    fn each_recorded_error_of_the_disk_is_the_right_defect() {
        for recording in RECORDINGS {
            for (operation, kind) in [("READ", "read"), ("CHKSUM", "read"), ("WRITE", "write"), ("SYNC", "write")] {
                let of = |errno| parse_line(line(recording, operation, errno), "vol");
                for errno in [5, 61] {
                    let id = &line(recording, operation, errno).split_once("uuid_utoa=").unwrap().1[..36];
                    assert_eq!(
                        of(errno),
                        Some(Finding::Defect(format!("{kind}.{id}").parse().unwrap())),
                        "{operation} {errno}"
                    );
                }
                assert_eq!((of(28), of(9)), ((kind == "write").then_some(Finding::Refused), None), "{operation}");
            }
            assert_eq!(parse_line(line(recording, "LOOKUP", 5), "vol"), Some(Finding::Defect(Defect::Other)));
        }
    }

    #[test]
    fn other_volumes_and_other_translators_cause_no_defect() {
        for line in RECORDINGS.iter().flat_map(|it| it.lines()) {
            assert_eq!(parse_line(line, "ol"), None);
            assert!(line.contains("-server: ") || parse_line(line, "vol").is_none(), "{line}");
        }
    }

    #[test]
    fn each_error_since_the_first_round_is_read_once_across_each_kind_of_rotation() {
        let lines = [("SYNC", 5), ("READ", 61), ("WRITE", 61), ("LOOKUP", 5)];
        let [old, seen, unseen, new] = lines.map(|(operation, errno)| line(RECORDINGS[0], operation, errno));
        // logrotate renames a log or copies it, and the supervisor copies only its end.
        for kept in [None, Some(usize::MAX), Some(500)] {
            let folder = tempfile::tempdir().unwrap();
            let (notes, log, copy) =
                (Notes(folder.path().into()), folder.path().join("b.log"), folder.path().join("b.log.1"));
            fs::create_dir(notes.defects().0).unwrap();
            let append = |text: &str| {
                File::options().append(true).create(true).open(&log).unwrap().write_all(text.as_bytes()).unwrap();
            };
            let rotate = || {
                _ = fs::remove_file(&copy);
                let text = fs::read(&log).unwrap();
                let copied = kept.map(|it| fs::write(&copy, &text[text.len().saturating_sub(it)..]));
                copied.map_or_else(|| fs::rename(&log, &copy), |_| fs::write(&log, "")).unwrap();
            };
            let round = || {
                read(folder.path(), "vol", &notes).unwrap();
                let defects = notes.defects().all().into_iter().inspect(|it| notes.defects().remove(*it).unwrap());
                defects.map(|it| it.to_string().split('.').next().unwrap().to_owned()).collect::<Vec<_>>().join(" ")
            };
            append(&format!("{old}\n"));
            assert_eq!(round(), "");
            append(&format!("{seen}\n"));
            assert_eq!([round(), round()], ["read", ""]);
            append(&format!("{unseen}\n"));
            rotate();
            append(&format!("{new}\n"));
            assert_eq!(round(), "write other");
            fs::write(&copy, &new[..new.len() / 2]).unwrap();
            assert_eq!(round(), "");
            rotate();
            append("");
            assert_eq!([round(), round()], ["", ""]);
        }
    }
}
