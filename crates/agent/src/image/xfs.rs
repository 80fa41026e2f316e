//! XFS in an image.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::places::Places;
use crate::error::Result;
use crate::system::commands::{Run, command};
use crate::system::files;

/// XFS needs two groups of at least this size.
const LEAST_GROUP_BYTES: u64 = 16 << 20;

pub fn format(places: &Places, size: u64, owner: &fs::Metadata) -> Result<()> {
    let layout = places.run.join("root.proto");
    files::write(&layout, format!("-\n0 0\nd--{:03o} {} {}\n$\n", owner.mode() & 0o777, owner.uid(), owner.gid()))?;
    // XFS keeps the size of its groups when it grows, and a mount reads each one. So the first is as large as it can be.
    let geometry = format!("size={size},agsize={}", size.saturating_sub(LEAST_GROUP_BYTES).min(1 << 39));
    let mut mkfs = command!("mkfs.xfs", "-q", "-f", "-K", "-d", geometry, "-l", "agnum=0", "-p", layout);
    // Newer features would keep an older node from mounting it.
    mkfs.args(common_features(places)).arg(&places.device).run().map(drop)
}

/// xfsprogs has a file with the features of each long-term kernel. Debian 12 cannot read its own, and needs none.
fn common_features(places: &Places) -> &'static [&'static str] {
    let options = &["-c", "options=/usr/share/xfsprogs/mkfs/lts_5.15.conf"];
    if command!("mkfs.xfs", "-N", "-f").args(options).arg(&places.device).run().is_ok() { options } else { &[] }
}

pub fn mount(places: &Places, root: &Path, wsync: bool) -> Result<()> {
    // The kernel may still have the file system from before a failed unmount.
    places.mount("xfs", if wsync { "nouuid,discard,wsync" } else { "nouuid,discard" }, root)
}
