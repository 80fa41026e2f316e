//! Lets a program beside the service use the volume with one replica, as the record allows: a job or a manual mount of an
//! image. The guest adds its process id and start time to a note. Its own client then reaches only this node's brick.

use lockstep::{Brick, Current, Facts, Peer, Phase};

use super::setup::Setup;
use crate::error::Result;
use crate::notes::{Note, Notes};
use crate::system::processes::Process;

pub fn has_guest(notes: &Notes) -> bool {
    notes.read(Note::Guests).lines().any(|it| Process::with_identity(it).is_some())
}

/// A guest delays the end of a resync. If the peer is off, it counts as a client that waits for permission, until the
/// record names this replica alone.
pub fn count_guest(facts: &mut Facts) {
    facts.cooling = true;
    let needs_record = facts.current == Current::Both || (facts.current == Current::Me && facts.sealed);
    if (facts.client, facts.peer, facts.trusted) == (Phase::None, Peer::Off, true)
        && facts.brick != Brick::Down
        && needs_record
    {
        facts.client = Phase::Waiting;
    }
}

/// Only this node can end the state in which it has the only current replica, so that needs no Pacemaker.
pub fn answer(notes: &Notes, setup: &Setup, facts: &Facts) -> Result<()> {
    let (verdict, other) = match facts.current {
        _ if facts.client == Phase::Waiting => return Ok(()),
        Current::Me if facts.brick != Brick::Down && !facts.sealed && !facts.restored => ("alone", &*setup.peer_host),
        Current::Me => ("busy", "-"),
        Current::Peer => ("peer", &*setup.peer),
        Current::Both | Current::None | Current::Lost => ("unknown", &*setup.peer),
    };
    notes.write(Note::Answer, format_args!("{verdict} {other}"))
}
