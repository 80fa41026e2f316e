//! Checks the file system after an I/O error. A repair can discard files, so that is left to a person.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep::words;
use rustix::io::Errno;

use super::filesystem::mount_files;
use super::places::Places;
use super::{PROGRAM, client, header, loop_device};
use crate::error::{Outcome, Result, fail};
use crate::layout::header::Filesystem;
use crate::system::commands::{command, wait_within};
use crate::system::files;
use crate::system::time::{seconds, within};

/// The check of a large file system can take hours. The service waits only so long, and then starts as after a crash.
const URGENT_CHECK: Duration = seconds(20);

/// It is stored until a check has passed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum LastCheck {
    Damaged,
    Unfinished,
}
words!(LastCheck: Damaged "damaged", Unfinished "unfinished");

impl LastCheck {
    fn path(places: &Places) -> PathBuf {
        places.beside_disk("last-check")
    }

    fn read(places: &Places) -> Result<Option<Self>> {
        let text = fs::read(Self::path(places)).at(Self::path(places)).unless(&[Errno::NOENT])?;
        Ok(text.and_then(|it| String::from_utf8_lossy(&it).parse().ok()))
    }

    fn write(self, places: &Places) -> Result<()> {
        let mut file = File::create(Self::path(places)).at(Self::path(places))?;
        write!(file, "{self}").and_then(|()| client::sync(&file)).at(Self::path(places))
    }
}

pub fn record_check(places: &Places, has_passed: bool) -> Result<()> {
    if has_passed {
        files::remove(LastCheck::path(places))?;
    } else {
        LastCheck::Damaged.write(places)?;
    }
    header::change(places, |header| header.needs_check = !has_passed)
}

/// The program and its options. It exits with 1 if it finds damage that it is not to repair.
pub fn checker(kind: Filesystem, repairs: bool) -> (&'static str, &'static [&'static str]) {
    match kind {
        Filesystem::Xfs => ("xfs_repair", if repairs { &[] } else { &["-n"] }),
        Filesystem::Btrfs => ("btrfs", if repairs { &["check", "--repair"] } else { &["check", "--readonly"] }),
    }
}

/// Only a mount can do that.
pub fn replay_log(places: &Places, root: &Path) -> Result<()> {
    let mounted = mount_files(places, root, false);
    places.unmount().and(mounted)?;
    within(seconds(5), || !loop_device::is_in_use(places));
    Ok(())
}

pub fn check_before_use(places: &Places, root: &Path, is_urgent: bool) -> Result<()> {
    let last = LastCheck::read(places)?;
    if is_urgent && last == Some(LastCheck::Unfinished) {
        return Ok(());
    }
    replay_log(places, root)?;
    let path = places.run.join("check.log");
    let log = File::create(&path).at(&path)?;
    let (name, options) = checker(header::read(places)?.filesystem(), false);
    let mut check = command!(name);
    let mut check = check.args(options).arg(&places.device).stdout(log.try_clone()?).stderr(log).spawn().at(name)?;
    if is_urgent && last != Some(LastCheck::Damaged) && wait_within(&mut check, URGENT_CHECK).is_none() {
        // The mount needs the device, so the check must have ended.
        check.kill()?;
        check.wait()?;
        return LastCheck::Unfinished.write(places);
    }
    let has_passed = check.wait()?.success();
    record_check(places, has_passed)?;
    if !has_passed {
        let (log, volume) = (path.display(), &places.volume);
        fail!(Unmountable:
            "the file system in the image is damaged ({log}): disable the service, and run `{PROGRAM} repair {volume}`"
        );
    }
    Ok(())
}
