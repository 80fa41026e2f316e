//! The process that offers the shards of an image to its loop device, as one file. `../README.md` says why that is safe.
//!
//! The file is on a FUSE mount that has no mount point. So the kernel ends the mount, and with it the server, when the
//! loop device lets go of the file.

mod blocks;
mod changes;
mod closing;
mod commits;
mod discards;
mod file;
mod shards;
pub mod socket;

use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::thread;

use brick::volfile;
use fuser::{Config, Session, SessionACL};
use rustix::fs::{Mode, OFlags, openat};
use rustix::io::Errno;
use rustix::mount::{FsMountFlags, FsOpenFlags, MountAttrFlags, fsconfig_create, fsconfig_set_string, fsmount, fsopen};
use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use signal_hook::consts::{SIGCONT, SIGTSTP, SIGUSR1};
use signal_hook::flag::register_usize;
use signal_hook::iterator::Signals;

use self::changes::Changes;
use self::commits::Commits;
use self::file::{FileSize, ImageFile};
use self::shards::{Settings, Shards};
use super::client;
use super::places::Places;
use crate::error::{Outcome, Result};
use crate::layout::SHARDS;
use crate::notes::{Note, Notes};
use crate::system::commands::{leave, own_program};
use crate::system::processes::Process;
use crate::system::time::{seconds, within};
use crate::system::{calls, files, log};

/// The hidden command that runs [`serve`].
pub const COMMAND: &str = "serve";
/// The name of the file begins with this.
pub const FILE_PREFIX: &str = "bricklayer-image";
/// Each one waits for the bricks with one request.
const THREADS: usize = 16;

/// Who keeps the client from taking a brick back that may have lost unsynced writes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Guard {
    /// The firewall of the lockstep daemon does.
    Daemon,
    /// The server does, with a lock on each open shard.
    Locks,
}
lockstep::words!(Guard: Daemon "daemon", Locks "locks");

/// A server that has started.
#[derive(Clone, Copy)]
pub struct Server(pub Process);

impl Server {
    /// Returns the file. The server keeps `lock` for as long as it runs.
    pub fn start(places: &Places, lock: File, guard: Guard, size: u64) -> Result<File> {
        files::write(size_note(places), size.to_string())?;
        let fuse = files::open("/dev/fuse", OFlags::RDWR)?;
        let mount = mount(&fuse).at("/dev/fuse")?;
        let mut command = own_program();
        command.args(["image", COMMAND, &places.volume, &client::image_id(places)?.to_string(), &guard.to_string()]);
        command.arg(&places.run).current_dir(places.sharded().join(SHARDS)).process_group(0);
        // Pacemaker reads the output of an agent to its end.
        command.stdin(fuse).stdout(lock).stderr(Stdio::null());
        let child = calls::start_protected(&mut command).spawn().at(places.sharded().join(SHARDS))?;
        // The mount must fail if the server ends, so no other process may keep its device.
        drop(command);
        let process = Process(child.id());
        leave(child);
        files::write(note(places), process.identity().unwrap_or_default())?;
        let (name, flags) = (format!("{FILE_PREFIX}-{}", places.volume), OFlags::RDWR | OFlags::CLOEXEC);
        Ok(openat(mount, &name, flags | OFlags::DIRECT, Mode::empty()).at(name)?.into())
    }

    pub fn grow(places: &Places, size: u64) -> Result<()> {
        files::replace(&size_note(places), &size.to_string(), 0o644)?;
        Self::of(places).ok_or(Errno::SRCH).at("the server of the image")?.0.signal(Signal::USR1)
    }

    /// `None` if it has ended.
    pub fn of(places: &Places) -> Option<Self> {
        let process = Process::with_identity(&files::read_text(note(places)))?;
        process.state().is_some_and(|it| it != 'Z').then_some(Self(process))
    }

    /// Makes it hold back new requests and close its shards, until it gets `SIGCONT`.
    pub fn pause(self) -> Result<()> {
        self.0.signal(Signal::TSTP)
    }

    pub fn has_open_shards(self) -> bool {
        let mut paths = self.0.descriptors().filter_map(|it| self.0.target(it));
        paths.any(|path| path.parent().is_some_and(|it| it.ends_with(SHARDS)))
    }

    /// Its last work is to close the shards, which clears their dirty marks and frees the volume.
    pub fn await_end(places: &Places) {
        within(seconds(20), || Self::of(places).is_none());
    }

    /// Programs that wait for a hung server cannot be stopped. Its end makes their requests fail.
    pub fn kill_if_hung(places: &Places) {
        let Some(server) = Self::of(places) else { return };
        if socket::ask(&places.run, "").is_err_and(|it| it.kind() == io::ErrorKind::WouldBlock) {
            log!("the server of the image on volume {} hangs, and is killed", places.volume);
            _ = files::write(places.failure_note(), "the server hangs");
            _ = server.0.signal(Signal::KILL);
        }
    }

    /// A file system that the kernel still has can then no longer write.
    pub fn kill(places: &Places) {
        _ = Self::of(places).map(|it| it.0.signal(Signal::KILL));
    }
}

fn note(places: &Places) -> PathBuf {
    places.run.join("server")
}

fn size_note(places: &Places) -> PathBuf {
    places.run.join("size")
}

fn mount(fuse: &File) -> rustix::io::Result<OwnedFd> {
    let context = fsopen("fuse", FsOpenFlags::FSOPEN_CLOEXEC)?;
    let (descriptor, most) = (fuse.as_raw_fd().to_string(), file::MOST_REQUEST_BYTES.to_string());
    let options =
        [("fd", &*descriptor), ("max_read", &most), ("rootmode", "40000"), ("user_id", "0"), ("group_id", "0")];
    for (key, value) in options {
        fsconfig_set_string(&context, key, value)?;
    }
    fsconfig_create(&context)?;
    fsmount(context, FsMountFlags::FSMOUNT_CLOEXEC, MountAttrFlags::empty())
}

/// Runs in the folder of the shards, with the FUSE device as its input.
pub fn serve(volume: &str, image: &str, guard: Guard, run: &str) -> Result<()> {
    let is_paused = Arc::new(AtomicUsize::new(0));
    register_usize(SIGTSTP, Arc::clone(&is_paused), 1)?;
    register_usize(SIGCONT, Arc::clone(&is_paused), 0)?;
    let mut growths = Signals::new([SIGUSR1])?;
    let most = getrlimit(Resource::Nofile).maximum;
    setrlimit(Resource::Nofile, Rlimit { current: most, maximum: most })?;

    let places = Places { run: run.into(), ..Places::of_service(volume) };
    let (prefix, failure_note) = (format!("{image}."), places.failure_note());
    let changes = Changes::new(Notes::of(volume).path(Note::Together));
    let shards = Arc::new(Shards::new(Settings { prefix, guard, failure_note, is_paused }, changes));
    let ([closer, releaser, lister], listener) = ([(); 3].map(|()| Arc::clone(&shards)), socket::listen(&places.run)?);
    thread::spawn(move || closer.keep_closing());
    thread::spawn(move || releaser.keep_releasing());
    let answer = move |it: &str| if it == socket::READS { Some(lister.take_reads()) } else { lister.changes_of(it) };
    thread::spawn(move || socket::keep_answering(&listener, answer));

    let commits = Commits::for_volume(&files::read_text(volfile::path_of(volume).with_file_name("info")));
    let mut config = Config::default();
    config.n_threads = Some(THREADS);
    let fuse = io::stdin().as_fd().try_clone_to_owned()?;
    let wanted = move || files::read_text(size_note(&places)).parse().unwrap_or_default();
    let size = FileSize::new(wanted());
    let file = ImageFile::new(Arc::clone(&shards), commits, size.clone(), THREADS)?;
    let session = Session::from_fd(file, fuse, SessionACL::All, config)?;
    let kernel = session.notifier();
    thread::spawn(move || growths.forever().for_each(|_| size.raise(wanted(), &kernel)));
    session.run()?;
    shards.close_all()
}
