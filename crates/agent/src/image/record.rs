//! Lets a job or a manual mount obey the record of lockstep, and reports whether the image mounts.
//!
//! The lockstep daemon has the other side of this: its guests, and the trial of a start.

use std::fs::{self, OpenOptions};
use std::io::Write;
use std::net::TcpStream;
use std::path::PathBuf;
use std::time::Duration;

use brick::volfile::Graph;
use brick::{GLUSTERD_PORT, addresses_of};
use lockstep::{Holder, Record, ReplicaId};
use rustix::io::Errno;

use crate::error::{Kind, NO_SUCH_PATH, Outcome, Result, fail};
use crate::notes::{Note, Notes};
use crate::system::commands::PROGRAMS;
use crate::system::files;
use crate::system::processes::Process;
use crate::system::time::{seconds, within};

const ANSWER_LIMIT: Duration = seconds(30);

fn stored(volume: &str, name: &str) -> PathBuf {
    format!("/var/lib/bricklayer/lockstep/{volume}/{name}").into()
}

/// `None` only if there is no such file.
fn read_record(volume: &str) -> Result<Option<Record>> {
    let path = stored(volume, "record");
    let Some(text) = fs::read(&path).at(&path).unless(NO_SUCH_PATH)? else { return Ok(None) };
    let Ok(record) = String::from_utf8_lossy(&text).parse() else {
        fail!(Refused: "{} is damaged, or is from a newer bricklayer, so this replica may be stale", path.display());
    };
    Ok(Some(record))
}

/// No resync ends while this process runs.
pub fn add_guest(volume: &str, guest: Process) -> Result<()> {
    let line = guest.identity().ok_or(Errno::NOENT)? + "\n";
    let path = Notes::of(volume).path(Note::Guests);
    OpenOptions::new().append(true).create(true).open(&path).and_then(|mut it| it.write_all(line.as_bytes())).at(path)
}

/// The service writes nothing before its start has ended.
pub fn report_start(volume: &str, start: impl FnOnce() -> Result<()>) -> Result<()> {
    let notes = Notes::of(volume);
    _ = notes.set(Note::Starting);
    let outcome = match start().and_then(|()| forget_failed_mount(volume)) {
        Err(error) if error.kind == Kind::Unmountable => note_failed_mount(volume, &notes).and(Err(error)),
        other => other,
    };
    notes.remove(&[Note::Trial, Note::Starting])?;
    outcome
}

fn note_failed_mount(volume: &str, notes: &Notes) -> Result<()> {
    _ = notes.rename(Note::Trial, Note::Untouched);
    match unmountable_marker(volume)? {
        Some(marker) => files::replace(&marker, "", 0o644),
        None => notes.set(Note::Disturbed),
    }
}

/// `None` if a client on this node reads from the other replica.
fn unmountable_marker(volume: &str) -> Result<Option<PathBuf>> {
    let identity = files::read_text(stored(volume, "identity"));
    let own = identity.split_whitespace().next().and_then(|it| it.parse::<ReplicaId>().ok());
    let is_current = match read_record(volume)?.unwrap_or_default().holder {
        Holder::None => false,
        Holder::Both => true,
        Holder::Only(replica) => Some(replica) == own,
    };
    Ok(is_current.then(|| stored(volume, "unmountable")))
}

pub fn forget_failed_mount(volume: &str) -> Result<()> {
    unmountable_marker(volume)?.filter(|it| it.exists()).map_or(Ok(()), |marker| files::remove(marker).map(drop))
}

fn is_reachable(host: &str) -> bool {
    let answers = |address| TcpStream::connect_timeout(&(address, GLUSTERD_PORT).into(), seconds(2)).is_ok();
    addresses_of("ahosts", host).into_iter().any(answers)
}

/// `None` if the client needs all bricks.
pub fn host_to_leave_out(volume: &str, graph: &Graph) -> Result<Option<String>> {
    let Some(record) = read_record(volume)? else { return Ok(None) };
    let is_undivided = matches!(record.holder, Holder::Both | Holder::None);
    if is_undivided && graph.clients().all(|it| is_reachable(it.host())) {
        return Ok(None);
    }
    let answer = ask_daemon(volume)?;
    let (other, state) = match answer.split_whitespace().collect::<Vec<_>>()[..] {
        ["alone", other] => return Ok(Some(other.to_owned())),
        ["busy", _] => {
            fail!(Busy: "the brick of volume {volume} on this node is down, or a resync is about to end: try again")
        }
        ["peer", other] => (other, "has the only current replica"),
        [_, other] => (other, "may have newer data"),
        _ => fail!("the lockstep daemon of volume {volume} has given the unknown answer `{answer}`"),
    };
    fail!(Refused:
        "{other} {state} of volume {volume}: run this on {other}, or bring it back; if {other} is off and lost for good, \
         run `{PROGRAMS}/lockstep recover {volume}` first"
    )
}

fn ask_daemon(volume: &str) -> Result<String> {
    let notes = Notes::of(volume);
    if notes.0.exists() {
        add_guest(volume, Process::own())?;
        notes.remove(&[Note::Answer])?;
    }
    if !notes.0.exists() || !within(ANSWER_LIMIT, || notes.has(Note::Answer)) {
        fail!(Busy: "the lockstep daemon does not answer: run `systemctl restart bricklayer-lockstep-{volume}`");
    }
    Ok(notes.read(Note::Answer))
}
