//! Notices that the CIB has changed, without a program and without a request to Pacemaker.
//!
//! Pacemaker's fencer gets a message for each change, through a ring buffer of libqb in `/dev/shm`. The header of that
//! buffer begins with the position of the next write. If the buffer cannot be found, each round queries the CIB.

use std::fs::File;
use std::os::unix::fs::{FileExt, MetadataExt};

use super::Started;
use crate::system::processes::Process;

#[derive(Default)]
pub struct Changes {
    /// The fencer, the header of its buffer, and the position at the last call of [`Self::take`].
    source: Option<(Started, File, Option<[u8; 4]>)>,
}

fn position(header: &File) -> Option<[u8; 4]> {
    let mut position = [0; 4];
    header.read_exact_at(&mut position, 0).ok().map(|()| position)
}

fn find_source() -> Option<(Started, File, Option<[u8; 4]>)> {
    Process::daemon_named("pacemaker-fenced").find_map(|fencer| {
        let maps = fencer.read("maps");
        let mut paths = maps.lines().filter_map(|line| line.rsplit(' ').next());
        let path =
            paths.find(|it| it.starts_with("/dev/shm/") && it.contains("-event-cib_") && it.ends_with("-header"))?;
        Some((Started::of(fencer)?, File::open(path).ok()?, None))
    })
}

impl Changes {
    /// Whether the CIB may have changed since the last call. `None` if there is no way to know.
    pub fn take(&mut self) -> Option<bool> {
        let is_in_use = |(fencer, header, _): &(Started, File, _)| {
            fencer.runs() && header.metadata().is_ok_and(|it| it.nlink() > 0)
        };
        self.source = self.source.take().filter(is_in_use).or_else(find_source);
        let (_, header, seen) = self.source.as_mut()?;
        let now = position(header)?;
        Some(seen.replace(now) != Some(now))
    }

    /// Like [`Self::take`], but this is only one read, and changes nothing.
    pub fn is_signalled(&self) -> bool {
        self.source.as_ref().is_some_and(|(_, header, seen)| position(header) != *seen)
    }
}
