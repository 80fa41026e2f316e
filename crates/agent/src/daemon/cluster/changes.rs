//! Notices that the CIB has changed, without a program and without a request to Pacemaker.
//!
//! Pacemaker's fencer gets a message for each change, through a ring buffer of libqb in `/dev/shm`. The header of that
//! buffer begins with the positions of the next write and of the next read. If the buffer cannot be found, each round queries the CIB.

use std::fs::File;
use std::os::unix::fs::{FileExt, MetadataExt};

use super::Started;
use crate::system::processes::Process;

#[derive(Default)]
pub struct Changes(Option<Buffer>);

struct Buffer {
    fencer: Started,
    header: File,
    /// The position of the next write, at the last call of [`Changes::is_quiet`].
    seen: Option<[u8; 4]>,
}

impl Buffer {
    fn find() -> Option<Self> {
        Process::daemon_named("pacemaker-fenced").find_map(|fencer| {
            let maps = fencer.read("maps");
            let mut paths = maps.lines().filter_map(|line| line.rsplit(' ').next());
            let path = paths
                .find(|it| it.starts_with("/dev/shm/") && it.contains("-event-cib_") && it.ends_with("-header"))?;
            Some(Self { fencer: Started::of(fencer)?, header: File::open(path).ok()?, seen: None })
        })
    }

    fn is_in_use(&self) -> bool {
        self.fencer.runs() && self.header.metadata().is_ok_and(|it| it.nlink() > 0)
    }

    fn positions(&self) -> [[u8; 4]; 2] {
        let mut positions = [[0; 4], [1; 4]];
        _ = self.header.read_exact_at(positions.as_flattened_mut(), 0);
        positions
    }
}

impl Changes {
    /// Whether the CIB is known not to have changed since the last call. A fencer that hangs leaves messages unread.
    pub fn is_quiet(&mut self) -> bool {
        self.0 = self.0.take().filter(Buffer::is_in_use).or_else(Buffer::find);
        self.0.as_mut().is_some_and(|buffer| {
            let [write, read] = buffer.positions();
            buffer.seen.replace(write) == Some(write) && read == write
        })
    }

    /// Whether a message has arrived since. This is only one read.
    pub fn is_signalled(&self) -> bool {
        self.0.as_ref().is_some_and(|it| it.seen != Some(it.positions()[0]))
    }
}
