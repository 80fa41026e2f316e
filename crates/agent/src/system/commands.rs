//! Runs other programs.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{Read, Seek, Write};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::fs::{MemfdFlags, memfd_create};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, PidfdFlags, pidfd_open};

use crate::error::{Kind, Outcome, Result, fail};

/// Units, other programs and users start the agent by the launchers in this folder.
pub const PROGRAMS: &str = "/usr/local/lib/bricklayer";

/// A program with its arguments. Its messages are in English and its times in UTC, so that the caller can parse them.
macro_rules! command {
    ($program:expr $(, $argument:expr)* $(,)?) => {{
        #[allow(unused_mut)]
        let mut command = $crate::system::commands::program($program);
        $(command.arg($argument);)*
        command
    }};
}
pub(crate) use command;

pub fn program(name: impl AsRef<OsStr>) -> Command {
    let mut command = user_program(name);
    command.env("LC_ALL", "C").env("TZ", "UTC").stdin(Stdio::null());
    command
}

/// It inherits the input and the environment.
#[expect(clippy::disallowed_methods, reason = "this starts all programs of the agent")]
pub fn user_program(name: impl AsRef<OsStr>) -> Command {
    Command::new(name)
}

/// This version of the agent, also if `apply` has installed another one meanwhile.
pub fn own_program() -> Command {
    use std::os::unix::process::CommandExt;

    let mut command = program(std::env::current_exe().ok().filter(|it| it.exists()).unwrap_or("/proc/self/exe".into()));
    command.arg0("bricklayer-agent");
    command
}

pub struct Output {
    pub status: ExitStatus,
    pub stdout: String,
    pub stderr: String,
}

/// Unlike a pipe, it never fills up, and needs no reader.
pub fn memory_file(text: &str) -> Result<File> {
    let mut file = File::from(memfd_create("text", MemfdFlags::CLOEXEC)?);
    file.write_all(text.as_bytes())?;
    file.rewind()?;
    Ok(file)
}

pub fn text_of(mut file: &File) -> Result<String> {
    let mut bytes = Vec::new();
    file.rewind()?;
    file.read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

pub trait Run {
    /// Fails only if the program does not start, or does not end within the limit.
    fn finish(&mut self, limit: Option<Duration>) -> Result<Output>;

    /// Returns the standard output.
    fn run_within(&mut self, limit: impl Into<Option<Duration>>) -> Result<String>;

    fn run(&mut self) -> Result<String> {
        self.run_within(None)
    }

    /// The program prints where this one does. Returns its exit status, as a shell would.
    fn call(&mut self) -> Result<u8>;
}

impl Run for Command {
    fn finish(&mut self, limit: Option<Duration>) -> Result<Output> {
        let (stdout, stderr) = (memory_file("")?, memory_file("")?);
        let mut child = self.stdout(stdout.try_clone()?).stderr(stderr.try_clone()?).spawn().at(self.get_program())?;
        let status = match limit {
            Some(limit) => wait_within(&mut child, limit),
            None => Some(child.wait()?),
        };
        let Some(status) = status else {
            abandon(child);
            fail!("{} does not answer", self.get_program().display());
        };
        Ok(Output { status, stdout: text_of(&stdout)?, stderr: text_of(&stderr)? })
    }

    fn run_within(&mut self, limit: impl Into<Option<Duration>>) -> Result<String> {
        let Output { status, stdout, stderr } = self.finish(limit.into())?;
        if status.success() {
            return Ok(stdout);
        }
        let line = stderr.lines().chain(stdout.lines()).find(|it| !it.trim().is_empty());
        let reason = line.map_or_else(|| status.to_string(), str::to_owned);
        Err(Kind::Other.because(format_args!("{} has failed: {reason}", self.get_program().display())))
    }

    fn call(&mut self) -> Result<u8> {
        Ok(exit_status(self.status().at(self.get_program())?))
    }
}

pub fn exit_status(status: ExitStatus) -> u8 {
    use std::os::unix::process::ExitStatusExt;

    status.code().or(status.signal().map(|it| it + 128)).and_then(|it| it.try_into().ok()).unwrap_or(1)
}

/// `None` if it still runs.
pub fn wait_within(child: &mut Child, limit: Duration) -> Option<ExitStatus> {
    if let Ok(Some(status)) = child.try_wait() {
        return Some(status);
    }
    if let (Ok(process), Ok(limit)) = (pidfd_open(Pid::from_child(child), PidfdFlags::empty()), limit.try_into()) {
        _ = retry_on_intr(|| poll(&mut [PollFd::new(&process, PollFlags::IN)], Some(&limit)));
    } else {
        // Linux before 5.3 has no descriptors for processes.
        super::time::within(limit, || !matches!(child.try_wait(), Ok(None)));
    }
    child.try_wait().ok().flatten()
}

/// Kills a program. One that waits for a disk ends only afterwards, so this does not wait for it.
pub fn abandon(mut child: Child) {
    _ = child.kill();
    leave(child);
}

/// Lets a program run, without an interest in its result.
pub fn leave(mut child: Child) {
    std::thread::spawn(move || child.wait());
}
