//! Processes that touch the disks for the daemon, so that it goes on reacting while a disk hangs. Each serves one errand
//! after the other, and so an idle daemon need not start a program for that.

use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::Child;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, poll};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, to_value};

use super::disk::{chores, inspection, logs};
use super::stored::{Stored, overwrite};
use crate::error::{Outcome, Result};
use crate::layout::GENERATION;
use crate::notes::Notes;
use crate::resync::{self, flush::flush, gaps};
use crate::system::commands::{abandon, own_program};
use crate::system::processes::Process;
use crate::system::say;
use crate::system::time::uptime;

#[derive(Serialize, Deserialize)]
pub enum Errand {
    /// Reads the logs of the bricks, and answers with an inspection of each one.
    Inspect,
    /// Answers whether the indices of the bricks outlast a power cut.
    CheckIndices,
    WriteGeneration(String),
    ProbeSystemDisk,
    /// It has the processes of the bricks.
    Flush(Vec<Process>),
    FindGaps {
        is_thorough: bool,
    },
    Chores(chores::Chores),
}

#[derive(Serialize, Deserialize)]
struct Request {
    volume: String,
    bricks: Vec<PathBuf>,
    errand: Errand,
}

impl Request {
    fn run(&self) -> Result<Value> {
        let (notes, mut bricks) = (Notes::of(&self.volume), self.bricks.iter());
        match &self.errand {
            Errand::Inspect => {
                let inspections: Vec<_> = bricks.map(|it| inspection::inspect(it)).collect();
                logs::read(logs::FOLDER.as_ref(), &self.volume, &notes)?;
                return Ok(to_value(inspections)?);
            }
            Errand::CheckIndices => return Ok(bricks.all(|it| inspection::has_durable_index(it)).into()),
            Errand::WriteGeneration(line) => bricks.try_for_each(|it| overwrite(&it.join(GENERATION), line))?,
            Errand::ProbeSystemDisk => Stored::of(&self.volume).probe()?,
            Errand::Flush(processes) => bricks.try_for_each(|it| flush(it, processes, &notes))?,
            Errand::FindGaps { is_thorough } => {
                bricks
                    .try_for_each(|it| gaps::inspect(it, &notes, *is_thorough))
                    .inspect_err(|it| resync::report_failure(&notes, it))?;
            }
            Errand::Chores(chores) => chores.run(&self.volume, &self.bricks, &notes),
        }
        Ok(Value::Null)
    }
}

/// The main function of a helper. It ends with its input.
pub fn serve() -> Result<()> {
    for line in io::stdin().lines() {
        say!("{}", serde_json::to_string(&serde_json::from_str::<Request>(&line?)?.run())?);
    }
    Ok(())
}

pub struct Helper {
    volume: String,
    process: Option<(Child, BufReader<UnixStream>)>,
    /// When it got the errand whose answer has not been taken yet.
    pub busy_since: Option<Duration>,
}

impl Helper {
    pub fn new(volume: &str) -> Self {
        Self { volume: volume.to_owned(), process: None, busy_since: None }
    }

    pub fn is_busy(&self) -> bool {
        self.busy_since.is_some()
    }

    /// It must not be busy. If it cannot be started, the answer is a failure.
    pub fn send(&mut self, bricks: &[PathBuf], errand: Errand) {
        self.busy_since = Some(uptime());
        if self.try_to_send(&Request { volume: self.volume.clone(), bricks: bricks.to_vec(), errand }).is_err() {
            self.end();
        }
    }

    fn try_to_send(&mut self, request: &Request) -> Result<()> {
        if self.process.as_mut().is_none_or(|(child, _)| !matches!(child.try_wait(), Ok(None))) {
            let (own, other) = UnixStream::pair()?;
            let (input, output) = (OwnedFd::from(other.try_clone()?), OwnedFd::from(other));
            let child = own_program().args(["lockstep", "helper"]).stdin(input).stdout(output).spawn()?;
            self.process = Some((child, BufReader::new(own)));
        }
        let line = format!("{}\n", serde_json::to_string(request)?);
        Ok(self.process.as_mut().map_or(Ok(()), |(_, stream)| stream.get_mut().write_all(line.as_bytes()))?)
    }

    fn end(&mut self) {
        if let Some((child, _)) = self.process.take() {
            abandon(child);
        }
    }

    /// It becomes readable when the answer is there.
    pub fn event(&self) -> Option<BorrowedFd<'_>> {
        self.process.as_ref().filter(|_| self.is_busy()).map(|(_, stream)| stream.get_ref().as_fd())
    }

    pub fn answers_within(&self, limit: Duration) -> bool {
        let Some(event) = self.event() else { return self.is_busy() };
        poll(&mut [PollFd::new(&event, PollFlags::IN)], limit.try_into().ok().as_ref()).is_ok_and(|ready| ready > 0)
    }

    /// `None` unless it has an answer.
    pub fn take_answer<T: DeserializeOwned>(&mut self) -> Option<Result<T>> {
        if !self.answers_within(Duration::ZERO) {
            return None;
        }
        self.busy_since = None;
        let mut line = String::new();
        if let Some((_, stream)) = &mut self.process {
            _ = stream.read_line(&mut line);
        }
        Some(serde_json::from_str(&line).at("the daemon's helper has ended").inspect_err(|_| self.end()).flatten())
    }
}
