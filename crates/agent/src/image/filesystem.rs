//! Mounts and unmounts the file system in an image, on a volume that is mounted already.

use std::fs::{self, File};
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::claim::{self, Holder};
use super::client::require_own_graph;
use super::crash::{has_announced_failure, settle_replicas};
use super::header;
use super::loop_device::{self, is_attached};
use super::moves::Direction;
use super::places::Places;
use super::server::{Guard, Server};
use super::{btrfs, xfs};
use crate::error::{Error, Kind, Outcome, Result, fail};
use crate::layout::header::{Claim, Filesystem};
use crate::system::commands::{Run, command};
use crate::system::time::{seconds, within};
use crate::system::{files, processes};

/// Pacemaker limits the wait of the service. A crashed node keeps its lock until the bricks notice the loss.
fn lock_limit(holder: Holder<'_>) -> Duration {
    match holder {
        Holder::Service => seconds(86400),
        Holder::Job(_) => seconds(5),
        Holder::Hand => seconds(0),
    }
}

/// Attaches the image, and returns a descriptor of the device.
pub fn take_image(places: &Places, holder: Holder<'_>, guard: Guard) -> Result<File> {
    let (volume, is_job) = (&places.volume, matches!(holder, Holder::Job(_)));
    require_own_graph(places)?;
    if is_job && is_attached(&Places::of_service(volume))? {
        fail!(Busy: "the image on volume {volume} is mounted on this node");
    }
    let lock = claim::lock_disk(places, lock_limit(holder))?;
    // A job has lost its lock if all bricks have restarted.
    if !is_job && is_attached(&Places::of_job(volume))? {
        fail!(Busy: "a job on this node has the image on volume {volume}");
    }
    let began = Instant::now();
    while claim::is_job_running(places, header::read(places)?.claim.as_ref())? && began.elapsed() < lock_limit(holder) {
        sleep(seconds(1));
    }
    let (leftover, own, size) = header::try_change(places, |header| {
        let leftover = header.claim.clone();
        let own = claim::take(places, header, holder)?;
        if let Some(leftover) = &leftover {
            header.needs_check |= has_announced_failure(places, leftover)?;
        }
        Ok((leftover, own, header.size))
    })?;
    fs::write(places.claim_note(), own.to_string()).at(places.claim_note())?;
    if leftover.is_some() {
        settle_replicas(places)?;
        // A copy into the image can have left files with the right size and time, but without their contents.
        files::remove(places.beside_disk(Direction::In.listing()))?;
    }
    let file = Server::start(places, lock, guard, size.max(header::allocated(places)?))?;
    loop_device::attach(places, &file, is_job)
}

/// btrfs has nothing like `wsync`.
pub fn mount_files(places: &Places, root: &Path, wsync: bool) -> Result<()> {
    let kind = header::read(places)?.filesystem();
    let mount = || match kind {
        Filesystem::Xfs => xfs::mount(places, root, wsync),
        Filesystem::Btrfs => btrfs::mount(places, root),
    };
    if mount().is_ok() {
        return Ok(());
    }
    // A brick may have been away during the first attempt.
    require_volume(places)?;
    let is_known = || files::read_text("/proc/filesystems").split_whitespace().any(|it| it.parse() == Ok(kind));
    // Before Linux 6.7, btrfs refuses a file system that the kernel still has from before a failed unmount.
    let is_duplicate = |error: &Error| error.to_string().contains("File exists");
    match mount() {
        // Any other kind means that `mount` has not started.
        Err(error) if error.kind == Kind::Other && root.is_dir() && is_known() && !is_duplicate(&error) => {
            Err(unmountable(places, &error))
        }
        other => other,
    }
}

/// After some damage, XFS shuts down during the mount, and still reports success.
pub fn require_root(places: &Places, root: &Path) -> Result<()> {
    let Err(error) = fs::read_dir(root).and_then(|mut names| names.next().transpose()) else { return Ok(()) };
    require_volume(places)?;
    Err(unmountable(places, &error.into()))
}

fn unmountable(places: &Places, reason: &Error) -> Error {
    Kind::Unmountable.because(format_args!("the image on volume {} does not mount: {reason}", places.volume))
}

/// The image is not to blame for a failure while the bricks take no reads or writes.
fn require_volume(places: &Places) -> Result<()> {
    header::change(places, |_| ())
}

/// Spares this process. Sends no request to the file system, which may have shut down.
pub fn signal_users(places: &Places, signal: Signal) {
    processes::signal_users(signal, places.is_own());
}

fn try_to_unmount(places: &Places, options: &[&str]) -> bool {
    for path in places.mount_points().iter().rev() {
        _ = command!("umount", "--quiet", "--recursive", "--no-canonicalize").args(options).arg(path).call();
    }
    places.mount_points().is_empty() && !loop_device::is_in_use(places)
}

/// Ends the programs that use the files. Returns false if the kernel keeps the file system nevertheless.
pub fn unmount_files(places: &Places) -> Result<bool> {
    if !is_attached(places)? || try_to_unmount(places, &[]) {
        return Ok(true);
    }
    for (signal, limit) in [(Signal::TERM, 3), (Signal::KILL, 3), (Signal::KILL, 20)] {
        signal_users(places, signal);
        if within(seconds(limit), || try_to_unmount(places, &[])) {
            return Ok(true);
        }
    }
    Ok(try_to_unmount(places, &["--lazy"]))
}

/// The file system must be unmounted. The claim ends while the server still has the lock.
///
/// After a failure, writes may be missing on some bricks or on all. The next user then acts as after a crash.
pub fn end_claim(places: &Places, has_failed: bool) -> Result<()> {
    if !places.claim_note().exists() {
        return Ok(());
    }
    header::try_change(places, |header| {
        header.needs_check |= has_failed;
        let noted = fs::read_to_string(places.claim_note()).at(places.claim_note())?.parse::<Claim>();
        // The kind of the claim may have changed meanwhile.
        let is_own = |claim: &mut Claim| noted.is_ok_and(|it| (&it.node, &it.token) == (&claim.node, &claim.token));
        if let Some(own) = header.claim.take_if(is_own)
            && (has_failed || !is_attached(places)?)
        {
            header.claim = Some(claim::abandoned(own));
        }
        Ok(())
    })?;
    files::remove(places.claim_note()).map(drop)
}
