//! A marker on each brick says that its process has ended and its disk was synced, so that a reboot loses nothing.
//!
//! glusterd's unit runs `lockstep stopped` after it has ended the bricks, and `lockstep starting` before it starts them.

use std::os::fd::AsRawFd;
use std::path::Path;

use rustix::fs::OFlags;

use super::disk::{inspection, logs, process_of_brick};
use super::node::Node;
use super::setup::{Setup, mounted_bricks};
use super::stored::{Identity, overwrite};
use crate::error::Result;
use crate::notes::{Note, Notes};
use crate::resync::flush::flush;
use crate::system::files;

/// A brick empties this folder when it starts (`posix_create_unlink_dir`), so no marker outlasts a change.
const FOLDER: &str = ".glusterfs/unlink";
const MARKER: &str = ".glusterfs/unlink/bricklayer-clean";

fn load(volume: &str) -> Result<Node<super::host::Linux>> {
    Node::load(Setup { volume: volume.to_owned(), ..Setup::default() })
}

pub fn mark(volume: &str) -> Result<()> {
    let mut node = load(volume)?;
    let notes = node.notes.clone();
    logs::read(logs::FOLDER.as_ref(), volume, &notes)?;
    if notes.has(Note::Refused) || notes.defects().all().iter().any(|it| it.has_lost_write()) {
        return node.forget_indexed();
    }
    let is_clean = !node.state.unclean && !notes.has(Note::Suspect) && node.host.client.members().is_empty();
    let Some(replica) = node.replica().filter(|_| is_clean) else { return Ok(()) };
    for root in mounted_bricks(volume) {
        // The marker is opened before the check of the process. If a brick starts later, it has lost its name.
        let marker = files::open(root.join(MARKER), OFlags::WRONLY | OFlags::CREATE | OFlags::TRUNC)?;
        if process_of_brick(volume, &root).is_none() {
            flush(&root, &[], &notes)?;
            overwrite(format!("/proc/self/fd/{}", marker.as_raw_fd()).as_ref(), &replica.to_string())?;
        }
    }
    Ok(())
}

/// A brick that is not mounted counts as unclean.
pub fn has_markers(volume: &str, identity: &Identity) -> bool {
    let is_marked = |root: &Path| files::read_text(root.join(MARKER)).trim() == identity.replica.to_string();
    let marked: Vec<String> =
        mounted_bricks(volume).iter().filter(|it| is_marked(it)).flat_map(|it| inspection::stamp(it)).collect();
    !identity.stamps.is_empty() && identity.stamps.iter().all(|it| marked.contains(it))
}

/// Moves their meaning to the state of this boot. They go even if that fails.
pub fn use_markers(volume: &str) -> Result<()> {
    let saved =
        if Notes::of(volume).has(Note::State) { Ok(()) } else { load(volume).and_then(|mut it| it.save_state()) };
    remove_markers(volume).and(saved)
}

pub fn remove_markers(volume: &str) -> Result<()> {
    for root in mounted_bricks(volume) {
        if root.join(MARKER).exists() && files::remove(root.join(MARKER))? {
            files::sync(root.join(FOLDER))?;
        }
    }
    Ok(())
}
