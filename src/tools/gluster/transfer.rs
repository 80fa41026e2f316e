//! The tasks that move files between the sets of a volume: `rebalance` and `remove-brick`.

use std::time::Duration;

use super::{NOTHING_OWNED, VolumeInfo, changes, each, number, reads, reply, text};
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{field, rows, succeeded};

const QUERY_CONTENTS: Script = script!("query-contents", "query-contents.sh");

/// The volume option with the bricks whose files are being moved away, separated by `;`.
pub const REMOVING: &str = "user.bricklayer.removing";

/// The value of [`REMOVING`], while a removal has not ended.
#[must_use]
pub fn removing(volume: &VolumeInfo) -> Option<&String> {
    volume.options.get(REMOVING).filter(|list| *list != NOTHING_OWNED)
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TransferPhase {
    #[default]
    NotBegun,
    Underway,
    /// The task is complete on each node that reports it.
    Complete,
    /// The task was stopped or has failed on a node.
    Aborted,
}

/// The progress of the last task of a volume.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Transfer {
    pub phase: TransferPhase,
    /// Whether the task only extends the directories to new bricks (fix-layout).
    pub is_layout_only: bool,
    /// How many nodes report the task. glusterd leaves out those that are down.
    pub nodes: usize,
    pub moved: u64,
    /// For `remove-brick`, this includes the files that were skipped.
    pub failed: u64,
}

/// This needs a transaction of the whole pool, which a node that does not answer delays.
#[must_use]
pub fn rebalance_status(volume: &str) -> Query<Transfer> {
    Query { command: reads(["volume", "rebalance", volume, "status"]), read: |output| read(output, "volRebalance") }
}

/// Like [`rebalance_status`], for `remove-brick`.
#[must_use]
pub fn removal_status(volume: &str, bricks: &[String]) -> Query<Transfer> {
    Query { command: reads(removal(volume, bricks, "status")), read: |output| read(output, "volRemoveBrick") }
}

fn read(output: &Output, operation: &'static str) -> Result<Transfer, ReadError> {
    let transfer = reply(output, |root| {
        let (mut transfer, mut states) = (Transfer::default(), Vec::new());
        for node in each(root, operation, "node") {
            let count = |tag| Ok::<u64, ReadError>(field(&text(node, tag)?)?.unwrap_or(0));
            transfer.moved = transfer.moved.saturating_add(count("files")?);
            transfer.failed = transfer.failed.saturating_add(count("failures")?);
            states.push(number(node, "status")?);
        }
        // In `gf_defrag_status` in rpc/xdr, 1 means started and 3 complete. For fix-layout, 4 is added to each.
        let phase = match states[..] {
            [] => TransferPhase::NotBegun,
            _ if states.iter().any(|state| matches!(state, 1 | 5)) => TransferPhase::Underway,
            _ if states.iter().all(|state| matches!(state, 3 | 7)) => TransferPhase::Complete,
            _ => TransferPhase::Aborted,
        };
        Ok(Transfer { phase, is_layout_only: states.iter().any(|state| *state > 4), nodes: states.len(), ..transfer })
    });
    match transfer {
        Err(ReadError::Refused(error)) if error.contains("not started") => Ok(Transfer::default()),
        other => other,
    }
}

/// Extends the directories to new bricks. Existing files are not moved.
#[must_use]
pub fn fix_layout(volume: &str) -> Command {
    changes(["volume", "rebalance", volume, "fix-layout", "start"])
}

/// Starts to spread the files evenly over the sets.
#[must_use]
pub fn rebalance(volume: &str) -> Command {
    changes(["volume", "rebalance", volume, "start"])
}

/// `action` is `start`, `stop` or `commit`.
#[must_use]
pub fn remove(volume: &str, bricks: &[String], action: &str) -> Command {
    changes(removal(volume, bricks, action))
}

fn removal<'a>(volume: &'a str, bricks: &'a [String], action: &'a str) -> impl Iterator<Item = &'a str> {
    ["volume", "remove-brick", volume].into_iter().chain(bricks.iter().map(String::as_str)).chain([action])
}

/// The files of the volume that a brick stores.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrickContents {
    pub files: u64,
    pub kib: u64,
}

/// This reads all directories of the brick.
#[must_use]
pub fn contents(brick: &AbsPath) -> Query<BrickContents> {
    let command = Command::reads(Program::Script(QUERY_CONTENTS), [brick.as_str()]).within(Duration::from_secs(3600));
    Query { command, read: read_contents }
}

fn read_contents(output: &Output) -> Result<BrickContents, ReadError> {
    succeeded(output, "findutils")?;
    let garbled = || ReadError::Garbled("expected the number of files and their size".to_owned());
    let [[files, kib]] = rows(&output.stdout)?[..] else { return Err(garbled()) };
    Ok(BrickContents { files: field(files)?.ok_or_else(garbled)?, kib: field(kib)?.ok_or_else(garbled)? })
}
