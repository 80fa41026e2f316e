//! The commands for people, and for bricklayer.

use std::path::Path;

use lockstep::{Holder, Phase};

use super::disk::{chores, inspection};
use super::node::Node;
use super::setup::{Setup, group_name, mounted_bricks};
use super::stored::Stored;
use super::{checkpoint, clean_stop, client};
use crate::error::{Result, fail};
use crate::layout::GENERATION;
use crate::notes::{Defect, Note, Notes};
use crate::system::commands::{Run, command};
use crate::system::{files, say, units};

/// Declares this node's replica the only current one. This can discard acknowledged writes.
///
/// The new record must be newer than any that the other node can have. Nothing is known about the differences between the
/// replicas, so the resync compares all files. The replica gets a new id, because the other node would reject one that
/// comes from a snapshot.
pub fn recover(volume: &str) -> Result<()> {
    let Some(identity) = Stored::of(volume).identity()? else {
        fail!("the bricks of volume {volume} have never run on this node");
    };
    let unit = format!("{}.service", group_name(volume));
    units::systemctl(&["stop", &unit])?;
    let mut node = Node::load(Setup { volume: volume.to_owned(), node: identity.replica.node, ..Setup::default() })?;
    let epoch = node.record.epoch / 2 * 2 + 1_000_000;
    (node.state.blamed_run, node.state.run) = (None, None);
    if node.notes.defects().all().contains(&Defect::Gaps) {
        node.notes.set(Note::AcceptGaps)?;
    }
    node.checkpoints.drop("its recovery")?;
    node.renew_identity(identity.stamps)?;
    node.write_record(epoch, node.replica().cloned().map(Holder::Only).unwrap_or_default(), None, Phase::None)?;
    units::systemctl(&["start", &unit]).map(drop)
}

/// Fills the blocks that this node has lost with the older data of the stale replica. That applies only to the defects
/// that `status` has shown.
pub fn accept_older(notes: &Notes) -> Result<()> {
    let line = notes.read(Note::Undecided);
    let Some((defects, _)) = line.split_once(' ') else {
        fail!("no block of that volume on this node waits for a decision")
    };
    notes.rename(Note::Undecided, Note::Accepted)?;
    defects.split(',').flat_map(str::parse).try_for_each(|it| notes.defects().renew(it))?;
    say!("the daemon takes those blocks from the stale replica now; `bricklayer status` then names the place");
    Ok(())
}

/// Removes the unit of a stopped daemon, and all that the daemon has left.
pub fn remove(volume: &str) -> Result<()> {
    // A later daemon must not take the old report for that of a running peer.
    if units::is_active(units::PACEMAKER) {
        command!("attrd_updater", "--name", format!("lockstep-{volume}"), "--delete").run()?;
    }
    for root in mounted_bricks(volume) {
        inspection::restore_deferred(&root)?;
        files::remove(root.join(GENERATION))?;
        files::remove(root.join(chores::BALLAST))?;
    }
    clean_stop::remove_markers(volume)?;
    checkpoint::stop_watcher(volume);
    _ = command!("nft", "delete", "table", "inet", group_name(volume)).run();
    // The unit goes last, because it shows that something is left.
    let unit = Path::new(units::FOLDER).join(format!("{}.service", group_name(volume)));
    [Stored::of(volume).0, Notes::of(volume).0, client::served_volfile(volume), unit]
        .iter()
        .try_for_each(|it| files::remove_tree(it))
}
