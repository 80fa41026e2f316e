//! Looks at other processes. None of this sends a request to a file system that they use.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fmt, process, thread};

use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, Signal, kill_process, pidfd_getfd, pidfd_open};
use serde::{Deserialize, Serialize};
use signal_hook::iterator::Signals;

use super::files::read_text;
use super::mounts::{self, Mount};
use crate::error::Result;

/// Its id. It may have ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Process(pub u32);

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The names in a folder of `/proc` that are numbers.
fn numbers<T: std::str::FromStr>(folder: &Path) -> impl Iterator<Item = T> + use<T> {
    fs::read_dir(folder).into_iter().flatten().filter_map(|it| it.ok()?.file_name().to_str()?.parse().ok())
}

impl Process {
    pub fn own() -> Self {
        Self(process::id())
    }

    pub fn others() -> impl Iterator<Item = Self> {
        numbers(Path::new("/proc")).map(Self).filter(|it| *it != Self::own())
    }

    /// The ids in a text, such as that of a pid file.
    pub fn listed(text: &str) -> Vec<Self> {
        text.split_whitespace().filter_map(|it| it.parse().ok()).filter(|it| *it > 0).map(Self).collect()
    }

    /// Any user can give a program any name, so only those of root and of Pacemaker's user count.
    pub fn daemon_named(name: &str) -> impl Iterator<Item = Self> {
        let owner = |path: &Path| fs::metadata(path).ok().map(|it| it.uid());
        let trusted = [Some(0), owner(Path::new("/var/lib/pacemaker/cib"))];
        Self::others()
            .filter(move |it| it.has_name(name) && owner(&it.path("")).is_some_and(|it| trusted.contains(&Some(it))))
    }

    pub fn path(self, name: impl fmt::Display) -> PathBuf {
        format!("/proc/{self}/{name}").into()
    }

    pub fn read(self, name: impl fmt::Display) -> String {
        read_text(self.path(name))
    }

    pub fn exists(self) -> bool {
        self.path("").exists()
    }

    /// The kernel keeps the first 15 bytes of a name.
    pub fn has_name(self, name: &str) -> bool {
        self.read("comm").trim_end() == name.get(..15).unwrap_or(name)
    }

    /// A field of `stat`, counted from the one after the name.
    fn field(self, number: usize) -> Option<String> {
        self.read("stat").rsplit_once(") ")?.1.split(' ').nth(number).map(str::to_owned)
    }

    /// Such as `S`, or `T` if it is stopped.
    pub fn state(self) -> Option<char> {
        self.field(0)?.chars().next()
    }

    /// In hundredths of a second since the boot. With the id, it identifies the process.
    pub fn started_at(self) -> Option<u64> {
        self.field(19)?.parse().ok()
    }

    /// `ID START`, which no later process has.
    pub fn identity(self) -> Option<String> {
        Some(format!("{self} {}", self.started_at()?))
    }

    /// `None` if that process is gone.
    pub fn with_identity(text: &str) -> Option<Self> {
        let process = Self(text.split_once(' ')?.0.parse().ok()?);
        (process.identity()? == text).then_some(process)
    }

    pub fn pid(self) -> Result<Pid> {
        Ok(self.0.try_into().ok().and_then(Pid::from_raw).ok_or(rustix::io::Errno::SRCH)?)
    }

    pub fn signal(self, signal: Signal) -> Result<()> {
        Ok(kill_process(self.pid()?, signal)?)
    }

    pub fn threads(self) -> impl Iterator<Item = Self> {
        numbers(&self.path("task")).map(Self)
    }

    pub fn descriptors(self) -> impl Iterator<Item = i32> {
        numbers(&self.path("fd"))
    }

    /// What a descriptor is open on.
    pub fn target(self, descriptor: i32) -> Option<PathBuf> {
        fs::read_link(self.path(format_args!("fd/{descriptor}"))).ok()
    }

    /// The same open file that the process has.
    pub fn borrow(self, descriptor: i32) -> Result<File> {
        Ok(pidfd_getfd(pidfd_open(self.pid()?, PidfdFlags::empty())?, descriptor, PidfdGetfdFlags::empty())?.into())
    }

    /// The descriptors that are open on one of these mounts.
    pub fn files_on(self, mounts: &[u64]) -> impl Iterator<Item = i32> {
        self.descriptors().filter(move |descriptor| {
            let text = self.read(format_args!("fdinfo/{descriptor}"));
            text.lines()
                .find_map(|it| it.strip_prefix("mnt_id:\t")?.parse().ok())
                .is_some_and(|it| mounts.contains(&it))
        })
    }

    /// The inode of each file of this device that it has mapped, and a path to that file.
    pub fn mapped_files(self, (major, minor): (u32, u32)) -> Vec<(u64, PathBuf)> {
        let wanted = format!("{major:02x}:{minor:02x}");
        let parse = |line: &str| {
            let [range, _, _, device, inode] = line.split(' ').take(5).collect::<Vec<_>>()[..] else { return None };
            let (start, end) = range.split_once('-').filter(|_| device == wanted)?;
            let [start, end] = [start, end].map(|it| it.trim_start_matches('0'));
            Some((inode.parse().ok()?, self.path(format_args!("map_files/{start}-{end}"))))
        };
        self.read("maps").lines().filter_map(parse).collect()
    }

    /// Whether it keeps such a mount busy. It can have other mounts than this process.
    pub fn uses(self, is_meant: impl Fn(&Mount) -> bool) -> bool {
        let mounts: Vec<Mount> = mounts::of_process(self).into_iter().filter(is_meant).collect();
        let Some(first) = mounts.first() else { return false };
        let is_inside =
            |link| fs::read_link(self.path(link)).is_ok_and(|path| mounts.iter().any(|it| path.starts_with(&it.path)));
        let ids: Vec<u64> = mounts.iter().map(|it| it.id).collect();
        is_inside("cwd")
            || is_inside("root")
            || !self.mapped_files(first.device).is_empty()
            || self.files_on(&ids).next().is_some()
    }
}

/// Signals all that use such a mount.
pub fn signal_users(signal: Signal, is_meant: impl Fn(&Mount) -> bool) {
    for process in Process::others().filter(|it| it.0 != 1 && it.uses(&is_meant)) {
        _ = process.signal(signal);
    }
}

/// On `SIGTERM`, waits for `prepare`, and exits while it has the result.
pub fn exit_on_termination<T>(status: i32, prepare: impl FnOnce() -> T + Send + 'static) -> Result<()> {
    let mut signals = Signals::new([signal_hook::consts::SIGTERM])?;
    thread::spawn(move || {
        signals.forever().next();
        let _prepared = prepare();
        process::exit(status);
    });
    Ok(())
}

/// Asks the kernel to end other programs first if memory runs out. Children inherit it. A container may not allow it.
pub fn protect_from_oom_killer() {
    _ = fs::write("/proc/self/oom_score_adj", "-900");
}
