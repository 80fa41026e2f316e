//! Simulates the transactions with which glusterd changes a volume on all connected members of the pool.

use super::xml::{Xml, answer, refused_operation};
use crate::gluster::state::Volume;
use crate::program::failed;
use crate::world::node::Node;
use crate::world::state::PeerConnection;
use crate::{NodeName, Output, World};

/// How long the command `gluster` waits for glusterd.
const CLI_TIMEOUT_MS: u64 = 120_000;
/// When glusterd releases the lock of a hanging transaction.
const LOCK_TIMEOUT_MS: u64 = 180_000;
/// The `opErrno` if another transaction has locked the volume.
const LOCKED: i32 = 30802;

/// Why the simulated glusterd could not begin a transaction on a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BeginError {
    /// Another transaction is in progress.
    Busy,
    /// A member did not answer. glusterd had not noticed yet that it is unreachable.
    TimedOut,
}

/// Begins a transaction on a volume. Returns the members that take part, first of them the node itself.
pub(crate) fn begin(world: &mut World, at: &NodeName, volume: &str) -> Result<Vec<NodeName>, BeginError> {
    if std::mem::take(&mut world.busy) || world.locks.contains_key(volume) {
        return Err(BeginError::Busy);
    }
    let members = world.members(at);
    let silent = members.iter().filter(|(_, _, connection)| *connection == PeerConnection::Silent);
    let unanswered: Vec<_> = silent.map(|(name, _, _)| (at.clone(), name.clone())).collect();
    if !unanswered.is_empty() {
        world.asked.extend(unanswered);
        world.hang_ms = world.hang_ms.max(CLI_TIMEOUT_MS);
        world.locks.insert(volume.to_owned(), world.clock_ms + LOCK_TIMEOUT_MS);
        return Err(BeginError::TimedOut);
    }
    let connected = members.into_iter().filter(|(_, peer, connection)| {
        *connection == PeerConnection::Connected && !peer.rejected && peer.settles_ms <= world.clock_ms
    });
    Ok(std::iter::once(at.clone()).chain(connected.map(|(name, _, _)| name)).collect())
}

/// Changes a volume in the configuration of each member that takes part in the transaction.
pub(crate) fn commit(world: &mut World, members: &[NodeName], volume: &str, mut change: impl FnMut(&mut Volume)) {
    let mut has_other_bricks = false;
    for member in members {
        let volumes = world.nodes.get_mut(member).map(|node| &mut node.glusterd.volumes);
        if let Some(copy) = volumes.and_then(|volumes| volumes.iter_mut().find(|copy| copy.name == volume)) {
            let bricks = copy.bricks.clone();
            change(copy);
            copy.version += 1;
            has_other_bricks |= copy.bricks != bricks;
        }
    }
    let runs_database = |node: &Node| {
        node.mounts.values().any(|mount| mount.source.rsplit_once('/').is_some_and(|(_, name)| name == volume))
            && node.resources.values().any(|resource| resource.agent == "pgsql")
    };
    if has_other_bricks && world.nodes.values().any(runs_database) {
        world.changed_under_database.insert(volume.to_owned());
    }
}

/// The output of a `gluster` command for which glusterd could not begin a transaction.
///
/// Pass `volume` if the real command names it in the error. Pass `operation` if it also prints an operation name and a
/// message; an empty message is replaced by the error.
pub fn begin_failed(error: BeginError, volume: Option<&str>, operation: Option<(&str, &str)>) -> Output {
    if error == BeginError::TimedOut {
        return Output { status: 1, stdout: "Error : Request timed out\n".to_owned(), stderr: String::new() };
    }
    let for_volume = volume.map(|volume| format!(" for {volume}")).unwrap_or_default();
    let error = format!("Another transaction is in progress{for_volume}. Please try again after some time.");
    match operation {
        Some((name, "")) => refused_operation(LOCKED, &error, name, &error),
        Some((name, message)) => refused_operation(LOCKED, &error, name, message),
        None => answer(-1, LOCKED, &error, |_: &mut Xml| {}),
    }
}

/// The error of all commands for a volume that does not exist.
pub fn no_such_volume(volume: &str) -> String {
    format!("Volume {volume} does not exist")
}

/// Like [`begin_failed`], for the commands that print no XML. Their errors start with `prefix`.
pub fn begin_failed_without_xml(error: BeginError, volume: &str, prefix: &str) -> Output {
    if error == BeginError::TimedOut {
        return begin_failed(error, None, None);
    }
    failed(1, format!("{prefix}Another transaction is in progress for {volume}. Please try again after some time.\n"))
}
