//! The process that takes the scheduled snapshots, and removes old ones, for as long as the service has its image.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Stdio;
use std::thread::sleep;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use rustix::fs::OFlags;

use super::store::{EVICTED, Reason, Store};
use super::{policy, report, upkeep};
use crate::VERSION;
use crate::error::{Outcome, Result};
use crate::image::places::Places;
use crate::layout::header::{Header, SnapshotCounts};
use crate::system::commands::{leave, own_program};
use crate::system::files;
use crate::system::time::seconds;

/// The hidden command that runs [`run`].
pub const COMMAND: &str = "keep";
/// A round also begins when a hundredth of the storage has been used up, or a snapshot has come or gone.
const ROUND: Duration = seconds(60);
/// Deleting a file frees no space while a snapshot has it, so only a probe shows that.
const PROBES_WHILE_SCARCE: Duration = seconds(300);

fn version_note(places: &Places) -> PathBuf {
    places.run.join("keeper")
}

fn try_lock(places: &Places) -> Result<Option<File>> {
    let lock = files::open(places.run.join("keeper.lock"), OFlags::RDWR | OFlags::CREATE)?;
    Ok(lock.try_lock().is_ok().then_some(lock))
}

/// A keeper of another version ends, and the next call replaces it.
pub fn start_unless_running(places: &Places) -> Result<()> {
    files::replace(&version_note(places), VERSION, 0o644)?;
    let Some(lock) = try_lock(places)? else { return Ok(()) };
    let mut keeper = own_program();
    keeper.args(["image", super::COMMAND, &places.volume, COMMAND]).current_dir("/").process_group(0);
    // Pacemaker reads the output of an agent to its end.
    leave(keeper.stdin(lock).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?);
    Ok(())
}

/// Ends it with its next check. The unmount ends it earlier if it uses the image.
pub fn dismiss(places: &Places) -> Result<()> {
    [version_note(places), report::path(places), report::failure_note(places)]
        .iter()
        .try_for_each(|it| files::remove(it).map(drop))
}

/// What decides whether a round is due.
#[derive(PartialEq)]
struct Inputs {
    names: Vec<Vec<u8>>,
    counts: SnapshotCounts,
}

struct Keeper<'a> {
    store: Store<'a>,
    last_round: Option<(Instant, Inputs)>,
    last_probe: Option<Instant>,
    /// The most that was free since the last probe.
    most_free: u64,
}

/// It ends after a failure, and the next monitor starts another one.
pub fn run(volume: &str) -> Result<()> {
    let places = Places::of_service(volume);
    let mut keeper = Keeper { store: Store::of(&places), last_round: None, last_probe: None, most_free: 0 };
    while files::read_text(version_note(&places)) == VERSION {
        keeper.check()?;
        sleep(seconds(1));
    }
    Ok(())
}

impl Keeper<'_> {
    /// `None` while the header is being written. Its copy spares the bricks a request each second.
    fn inputs(&self) -> Result<Option<Inputs>> {
        let header = fs::read(self.store.places.header_copy()).ok().and_then(|it| Header::parse(&it));
        let Some(counts) = header.and_then(|it| it.snapshots) else { return Ok(None) };
        Ok(Some(Inputs { names: files::names(self.store.folder())?, counts }))
    }

    fn check(&mut self) -> Result<()> {
        let (room, Some(inputs)) = (self.store.room()?, self.inputs()?) else { return Ok(()) };
        self.most_free = self.most_free.max(room.free);
        let is_probe_due = policy::is_scarce(room)
            && !inputs.names.is_empty()
            && (self.most_free - room.free >= room.size / 100
                || self.last_probe.is_none_or(|it| it.elapsed() >= PROBES_WHILE_SCARCE));
        if !is_probe_due && self.last_round.as_ref().is_some_and(|(at, seen)| at.elapsed() < ROUND && *seen == inputs) {
            return Ok(());
        }
        if is_probe_due {
            (self.last_probe, self.most_free) = (Some(Instant::now()), room.free);
        }
        let note = report::failure_note(self.store.places);
        let outcome = self.round(inputs.counts, is_probe_due);
        match &outcome {
            Ok(()) => _ = files::remove(note)?,
            Err(error) => fs::write(&note, error.to_string()).at(note)?,
        }
        self.last_round = Some((Instant::now(), inputs));
        report::publish(&self.store).and(outcome)
    }

    /// Each part runs although an earlier one has failed, which a lack of room may have caused.
    fn round(&self, counts: SnapshotCounts, is_probe_due: bool) -> Result<()> {
        let store = &self.store;
        let is_due = policy::is_due(&store.all()?, counts, store.read_note(EVICTED)?, Timestamp::now().as_second());
        let reason = is_due.then_some(Reason::Schedule).or(is_probe_due.then_some(Reason::Probe));
        let taken = reason.map_or(Ok(()), |it| store.take(it).map(drop));
        let prepared = upkeep::prepare_rollback(store);
        let reviewed = upkeep::review(store, counts);
        let relieved = if policy::is_scarce(store.room()?) { upkeep::make_room(store) } else { Ok(()) };
        taken.and(reviewed).and(relieved).and(prepared)
    }
}
