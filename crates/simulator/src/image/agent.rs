//! The resource agent `ocf:bricklayer:image`. It mounts the volume at a path of its own, and then the image.

use std::borrow::Cow;

use super::{AGENT, DEVICES, StoredImage, open, server_note, volume_path, write};
use crate::host::disk::ActiveMount;
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::cib::state::rc;
use crate::pacemaker::state::AgentResult;
use crate::world::node::Node;
use crate::{NodeName, World, lockstep};

fn volume_of(primitive: &CibPrimitive) -> Option<&str> {
    primitive.parameters.get("device")?.strip_prefix("localhost:/").filter(|_| primitive.kind == AGENT)
}

/// The resource that mounts the volume. For any other agent, that is the resource itself.
pub(crate) fn of_volume(primitive: &CibPrimitive) -> Cow<'_, CibPrimitive> {
    let Some(volume) = volume_of(primitive) else { return Cow::Borrowed(primitive) };
    let mut below = primitive.clone();
    let in_lockstep = below.parameters.remove("lockstep").is_some_and(|it| it == "true");
    if in_lockstep { lockstep::agent::AGENT } else { "Filesystem" }.clone_into(&mut below.kind);
    below.parameters.insert("directory".to_owned(), volume_path(volume));
    Cow::Owned(below)
}

pub(crate) fn mount(world: &mut World, at: &NodeName, primitive: &CibPrimitive) -> AgentResult {
    let (volume, directory) = (volume_of(primitive).unwrap_or_default(), &primitive.parameters["directory"]);
    let mut image = match open(world, at, volume) {
        Ok(image) if image.is_live || !image.equal_at.is_empty() => image,
        Ok(_) => {
            return (rc::ERROR, format!("the image on volume {volume} does not have the files of the service"));
        }
        Err(reason) => return (rc::ERROR, reason),
    };
    let fstype = if image.snapshot_counts.is_some() { "btrfs" } else { "xfs" }.to_owned();
    if image.snapshot_counts.is_some_and(|it| it != [0; 3]) && image.snapshots.is_empty() {
        super::snapshots::take(world, &mut image, "schedule");
    }
    write(
        world,
        at,
        volume,
        Some(&StoredImage { is_live: true, equal_at: String::new(), needs_check: false, ..image }),
    );
    let source = format!("{DEVICES}{volume}");
    world
        .node_mut(at)
        .mounts
        .insert(directory.clone(), ActiveMount { source, fstype, tcp_timeout: None, dirsync: false });
    world.node_mut(at).put(&server_note(volume), "", "600");
    (rc::OK, String::new())
}

pub(crate) fn unmount_volume(node: &mut Node, primitive: &CibPrimitive) {
    if let Some(volume) = volume_of(primitive) {
        node.mounts.remove(&volume_path(volume));
        node.files.remove(&server_note(volume));
    }
}
