//! Pauses the service's client while it goes from one brick back to two. Programs wait, and see no error.

use std::path::{Path, PathBuf};
use std::thread::sleep;

use rustix::process::Signal;

use super::dump::Dump;
use super::{Client, programs};
use crate::daemon::pace::Pace;
use crate::error::{Result, fail};
use crate::image::places::Places;
use crate::image::server::Server;
use crate::notes::Note;
use crate::system::commands::{leave, own_program};
use crate::system::files;
use crate::system::processes::Process;
use crate::system::time::{millis, seconds};

impl Client {
    /// Freezes the thread that reads requests from the kernel. The other threads finish those that it has read.
    pub fn pause(&self, pace: &Pace) -> Result<()> {
        self.stop_programs(pace)?;
        self.freeze_readers(pace)?;
        let is_idle = |process| pace.within(seconds(3), || Dump::of(process, pace).is_some_and(|it| it.is_idle()));
        if !self.processes.iter().copied().all(is_idle) {
            fail!("the client still has requests on their way");
        }
        Ok(())
    }

    pub fn unpause(&self) -> Result<()> {
        self.thaw_readers()?;
        self.continue_programs()
    }

    pub fn resume(&self, pace: &Pace) -> Result<()> {
        // A connection exists a moment before the client uses it.
        if !self.processes.iter().all(|it| Dump::of(*it, pace).is_some_and(|it| it.bricks_in_use() == 2 * self.sets()))
        {
            fail!(Busy: "the client does not use both bricks yet");
        }
        self.thaw_readers()?;
        // If a brick fails now, this hangs until the daemon has lowered the count.
        if let Ok(mut reopener) = own_program().args(["lockstep", "reopen"]).arg(&self.mount_point).spawn() {
            pace.within(seconds(5), || !matches!(reopener.try_wait(), Ok(None)));
            leave(reopener);
        }
        self.continue_programs()
    }

    /// Lets a healer catch up. The service runs only between two calls.
    pub fn brake(&self, pace: &Pace) {
        let is_frozen = self.freeze_readers(pace).is_ok();
        sleep(millis(if is_frozen { 900 } else { 100 }));
        _ = self.thaw_readers();
    }

    fn readers(&self) -> PathBuf {
        self.group.join("readers")
    }

    fn freeze_readers(&self, pace: &Pace) -> Result<()> {
        files::make_folder(self.readers())?;
        files::write(self.readers().join("cgroup.type"), "threaded")?;
        for process in &self.processes {
            let Some(reader) = process.threads().find(|it| it.has_name("glfs_fuseproc")) else {
                fail!("the client has no reader")
            };
            files::write(self.readers().join("cgroup.threads"), reader.to_string())?;
            if !pace.within(seconds(2), || self.freeze(reader, pace)) {
                fail!("the client does not stop reading");
            }
        }
        Ok(())
    }

    /// Fails unless the thread was waiting for a request. At any other point, it may have a lock.
    fn freeze(&self, reader: Process, pace: &Pace) -> bool {
        let is_frozen = || files::read_text(self.readers().join("cgroup.events")).lines().any(|it| it == "frozen 1");
        let reads_from = || {
            reader.target(i32::from_str_radix(reader.read("syscall").split(' ').nth(1)?.strip_prefix("0x")?, 16).ok()?)
        };
        let is_waiting = files::write(self.readers().join("cgroup.freeze"), "1").is_ok()
            && pace.within(seconds(1), is_frozen)
            && reads_from().as_deref() == Some(Path::new("/dev/fuse"));
        if !is_waiting {
            _ = self.thaw_readers();
        }
        is_waiting
    }

    pub fn thaw_readers(&self) -> Result<()> {
        if self.readers().is_dir() { files::write(self.readers().join("cgroup.freeze"), "0") } else { Ok(()) }
    }

    /// Those with open files wait until these are open on both bricks.
    fn stop_programs(&self, pace: &Pace) -> Result<()> {
        let mut stopped = Process::listed(&self.notes.read(Note::Stopped));
        stopped.extend(programs::open_files(&self.mount_point).into_iter().map(|it| it.0));
        let server = Server::of(&Places::of_service(&self.volume));
        stopped.extend(server.map(|it| it.0));
        stopped.sort();
        stopped.dedup();
        self.notes.write(Note::Stopped, stopped.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))?;
        // The server of an image closes its files instead. Its client would otherwise keep their locks and marks.
        if let Some(server) = server {
            stopped.retain(|it| *it != server.0);
            server.pause()?;
            if !pace.within(seconds(3), || !server.has_open_shards()) {
                fail!("the server of the image still has open shards");
            }
        }
        for program in &stopped {
            _ = program.signal(Signal::STOP);
        }
        pace.within(seconds(1), || stopped.iter().all(|it| matches!(it.state(), None | Some('T' | 'Z'))));
        Ok(())
    }

    fn continue_programs(&self) -> Result<()> {
        for program in Process::listed(&self.notes.read(Note::Stopped)) {
            _ = program.signal(Signal::CONT);
        }
        self.notes.remove(&[Note::Stopped])
    }
}
