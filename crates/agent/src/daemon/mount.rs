//! The resource agent `ocf:bricklayer:lockstep`. It is `ocf:heartbeat:Filesystem`, except that it mounts only when the
//! daemon permits it, and starts the client in the daemon's control group.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;

use rustix::fs::OFlags;
use rustix::process::Signal;

use super::cluster::attributes;
use super::setup::{control_group, group_name, mounted_bricks};
use crate::error::{Kind, Result};
use crate::layout::{DIRTY_INDEX, DIRTY_KEY, counters, handle, ids_in};
use crate::notes::{Note, Notes};
use crate::system::commands::{Run, abandon, command, exit_status, user_program, wait_within};
use crate::system::processes::{self, Process};
use crate::system::time::{millis, seconds, within};
use crate::system::{calls, files, log, mounts, say, units};

const ERROR: u8 = 1;
const ATTEMPTS: u64 = 10;

fn parameter(name: &str) -> String {
    env::var(format!("OCF_RESKEY_{name}")).unwrap_or_default()
}

fn reported(status: u8) -> Result<()> {
    if status == 0 { Ok(()) } else { Err(Kind::Reported(status).because(format_args!("exit status {status}"))) }
}

/// Pacemaker shows this reason.
fn fail_because(reason: std::fmt::Arguments<'_>) -> Result<()> {
    log!("ocf-exit-reason:{reason}");
    reported(ERROR)
}

pub fn resource_agent(action: &str) -> Result<()> {
    let volume = parameter("device").rsplit('/').next().unwrap_or_default().to_owned();
    let mount = VolumeMount {
        volume,
        directory: mounts::resolve(Path::new(&parameter("directory"))),
        options: parameter("options"),
    };
    match action {
        "meta-data" => {
            say!("{}", include_str!("meta-data.xml").trim_end());
            Ok(())
        }
        "start" => mount.start(),
        "stop" => mount.stop(),
        "monitor" if mount.is_mounted() && mount.notes().has(Note::Remount) => fail_because(format_args!(
            "the disks of volume {} were full and have room again; the service restarts by itself, so that it sees \
             all its data",
            mount.volume
        )),
        "monitor" => mount.monitor(),
        _ => reported(mount.filesystem(action).call()?),
    }
}

/// The mount of a volume by the service. That of an image is below the image.
pub struct VolumeMount {
    pub volume: String,
    pub directory: PathBuf,
    pub options: String,
}

impl VolumeMount {
    fn filesystem(&self, action: &str) -> Command {
        let root = env::var_os("OCF_ROOT").unwrap_or_else(|| "/usr/lib/ocf".into());
        let mut command = user_program(Path::new(&root).join("resource.d/heartbeat/Filesystem"));
        command.arg(action).env("OCF_RESKEY_directory", &self.directory).env("OCF_RESKEY_options", &self.options);
        command
    }

    fn notes(&self) -> Notes {
        Notes::of(&self.volume)
    }

    fn is_mounted(&self) -> bool {
        mounts::has_volume_at(&self.directory)
    }

    fn members(&self) -> PathBuf {
        control_group(&self.volume).join("cgroup.procs")
    }

    fn clients(&self) -> Vec<Process> {
        Process::listed(&files::read_text(self.members()))
    }

    /// After a lazy unmount, the client runs for as long as a program has a file open.
    fn end_clients(&self) {
        while !self.clients().is_empty() {
            self.clients().iter().for_each(|it| _ = it.signal(Signal::KILL));
            sleep(millis(10));
        }
    }

    fn unmount_lazily(&self) {
        _ = command!("umount", "--lazy", "--no-canonicalize", "--", &self.directory).call();
    }

    /// Gives the daemon the name of the resource, whose failed start it may have to clear.
    fn leave_name(&self, note: Note) -> Result<()> {
        let name = env::var("OCF_RESOURCE_INSTANCE").unwrap_or_default();
        if self.notes().0.is_dir() { self.notes().write(note, name) } else { Ok(()) }
    }

    pub fn start(&self) -> Result<()> {
        if self.is_mounted() {
            if !self.clients().is_empty() {
                return Ok(());
            }
            reported(self.filesystem("stop").call()?)?;
        }
        files::make_folder(self.notes().0)?;
        self.notes().remove(&[Note::Unmounted, Note::Diverged, Note::Remount])?;
        // A mount fails or hangs if a brick or glusterd has failed since the permission. The daemon then decides again.
        let mut status = ERROR;
        for attempt in 1..=ATTEMPTS {
            self.end_clients();
            if self.is_mounted() {
                self.unmount_lazily();
            }
            self.await_permission(&format!("{}.{attempt}", Process::own()))?;
            status = self.mount().unwrap_or(ERROR);
            if status != ERROR {
                break;
            }
            sleep(seconds(attempt));
        }
        self.notes().remove(&[Note::Request])?;
        reported(status)
    }

    /// Pacemaker can try the other node only after this start has ended. So it fails if the gate stays closed.
    fn await_permission(&self, request: &str) -> Result<()> {
        let notes = self.notes();
        let daemon = |name| notes.parse(Note::Pid).map(Process).filter(|it| it.has_name(name));
        // An upgrade has yet to restart the daemon of an earlier release, which would serve a wrong volfile.
        if daemon("lockstep").is_some() {
            units::systemctl(&["restart", &format!("{}.service", group_name(&self.volume))])?;
        }
        notes.write(Note::MountPoint, self.directory.display())?;
        notes.remove(&[Note::Granted])?;
        notes.write(Note::Request, request)?;
        _ = daemon("bricklayer-agent").map(|it| it.signal(Signal::USR1));
        let mut closed = 0;
        while !within(seconds(1), || notes.read(Note::Granted) == request) {
            closed = if attributes::query(&format!("healgate-{}", self.volume), None).as_deref() == Some("0") {
                closed + 1
            } else {
                0
            };
            if closed == 8 {
                notes.set(Note::Disturbed)?;
                return fail_because(format_args!("this node reaches no current replica of volume {}", self.volume));
            }
        }
        Ok(())
    }

    /// With a network address, the client would turn to the other node's glusterd after a restart of this one, and never
    /// come back. The daemon could then no longer change its count.
    fn mount(&self) -> Result<u8> {
        let mut command = self.filesystem("start");
        command.env("OCF_RESKEY_device", format!("/var/run/glusterd.socket:/{}", self.volume));
        command.env("OCF_RESKEY_options", format!("transport=unix,{}", self.options).trim_end_matches(','));
        processes::protect_from_oom_killer();
        let mut child = calls::start_in_group(&mut command, files::open(self.members(), OFlags::WRONLY)?).spawn()?;
        let status = wait_within(&mut child, seconds(20));
        abandon(child);
        Ok(status.map(exit_status).filter(|it| *it < 128).unwrap_or(ERROR))
    }

    pub fn monitor(&self) -> Result<()> {
        // `Filesystem` takes the mount of a client that has crashed for a working one.
        if self.is_mounted() && self.clients().is_empty() {
            return fail_because(format_args!(
                "the lockstep daemon of volume {} controls no client of this mount",
                self.volume
            ));
        }
        _ = self.leave_name(Note::Monitored);
        reported(self.filesystem("monitor").call()?)
    }

    pub fn stop(&self) -> Result<()> {
        _ = self.notes().remove(&[Note::Request]);
        self.end_failed_mount();
        // The client clears the dirty mark of a file a second after its last change, sometimes even if the file was closed.
        // It does not wait for that when it exits. The daemon would take the mark for that of a crash, and begin a resync.
        if !within(seconds(5), || self.clients().is_empty() || !self.has_dirty_files()) {
            log!("files of volume {} are still dirty, so a resync may follow", self.volume);
        }
        reported(self.filesystem("stop").call()?)?;
        self.end_clients();
        _ = self.leave_name(Note::Unmounted);
        Ok(())
    }

    /// If every request fails, `Filesystem` cannot find the programs that use the mount. Its stop would fail, and Pacemaker
    /// would fence this node.
    fn end_failed_mount(&self) {
        if !self.is_mounted() || self.directory.read_dir().is_ok_and(|mut names| names.all(|it| it.is_ok())) {
            return;
        }
        // A client that has crashed may have changed a name on only one brick, and left no mark.
        if self.clients().is_empty() {
            _ = self.notes().set(Note::Suspect);
        }
        processes::signal_users(Signal::KILL, |it| it.path == self.directory && it.kind == mounts::GLUSTERFS);
        self.end_clients();
        self.unmount_lazily();
    }

    /// The index can also list files that are clean again.
    fn has_dirty_files(&self) -> bool {
        mounted_bricks(&self.volume).iter().any(|root| {
            let mut listed = ids_in(root.join(DIRTY_INDEX)).into_iter().flatten().flatten();
            listed.any(|file| counters(&handle(root, file), DIRTY_KEY).is_ok_and(brick::Counters::is_set))
        })
    }
}
