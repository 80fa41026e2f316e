//! Why an image cannot be created, grown or left. All of it is checked before the first change.

use super::program::ImagePhase;
use super::rules;
use super::state::ImageMount;
use crate::desired::migration::BrickOperation;
use crate::desired::rules::services::all_resources;
use crate::desired::sections::images::ImageSize;
use crate::desired::{Brick, MountState, Volume};
use crate::features::lockstep::choice::unsupported_node;
use crate::features::lockstep::program::switch::{self, ClientProblem};
use crate::features::lockstep::state::MountAgent;
use crate::features::snapshots::choice;
use crate::model::{Blocked, Cause, Next, Risk, Step, Subject, SubjectKind, Verb, VolumeName, human_size};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::tools::disks::BrickDir;
use crate::tools::gluster::transfer;
use crate::tools::gluster_options::is_sharded;

/// A brick refuses writes with less than 1 % free. Its index and a resync need a little more.
const RESERVE_PERCENT: u64 = 2;
/// The share of an image that files may fill when they move in. The rest is for the log, the inodes and the service.
const FILL_PERCENT: u64 = 85;

pub(super) fn all(cx: &PlanContext<'_>) -> Vec<Step> {
    // `node replace` needs only the space.
    let check = if cx.intent.request.is_some() { no_room } else { find };
    let images = ImageMount::all(cx);
    images.iter().filter_map(|image| Some(step(&image.mount.volume, check(image)?))).chain(hidden(cx)).collect()
}

/// A mount outside of a service would show a volume without the files that are in its image.
fn hidden(cx: &PlanContext<'_>) -> Option<Step> {
    let has_image = |volume: &Volume| {
        let gluster = GlusterState::observed(cx);
        volume.bricks.iter().filter_map(|it| gluster.brick_dir(&it.node, it.path.as_str())).any(|dir| dir.has_image)
    };
    let (name, mount) = cx.spec.mounts.iter().find(|(name, mount)| {
        let is_mounted = cx.intent.request.is_none() && mount.state == MountState::Mounted && !cx.spec.is_managed(name);
        is_mounted && cx.spec.volumes.get(&mount.volume).is_some_and(has_image)
    })?;
    let because = format!("no service lists mount {name}, so it would not show the files in the image");
    let hint =
        "write `state: absent` in the mount; or let a service list it until its files have moved out of the image";
    Some(step(&mount.volume, refusal(because, hint)))
}

pub(super) fn step(volume: &VolumeName, blocked: Blocked) -> Step {
    blocked.step(&Subject::new(SubjectKind::Image, volume), Verb::Check, format!("check the image on volume {volume}"))
}

fn refusal(because: String, hint: impl Into<String>) -> Blocked {
    Blocked::new(Cause::Refused, because, hint)
}

/// A new file server would start before the move, on the plain volume.
fn early_share(&ImageMount { cx, name, mount, .. }: &ImageMount<'_>) -> Option<Blocked> {
    let entry = all_resources(cx.spec).filter(|_| mount.awaits_move).find(|entry| {
        entry.resource.settings().shared_directories(&entry.path).iter().any(|(_, it)| it.is_in(mount.path.as_str()))
    })?;
    let (key, apply) = (entry.resource.key(), cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive])));
    let because = format!("`{key}` needs the files of mount {name} in the image, and they have yet to move");
    Some(refusal(because, format!("leave `{key}` out, run {apply}, and then add it")))
}

pub(super) fn find(image: &ImageMount<'_>) -> Option<Blocked> {
    if image.mount.image.is_none() && !image.mount.awaits_move && image.in_cib().is_none() {
        return None;
    }
    changed_bricks(image)
        .or_else(|| early_share(image))
        .or_else(|| broken_rule(image))
        .or_else(|| sharded(image))
        .or_else(|| choice::obstacle(image))
        .or_else(|| smaller(image))
        .or_else(|| growth_without_server(image))
        .or_else(|| image.missing_report().is_none().then(|| needs_all_reports(image))?)
}

fn needs_all_reports(image: &ImageMount<'_>) -> Option<Blocked> {
    wrong_side(image)
        .or_else(|| without_lockstep(image))
        .or_else(|| other_client(image))
        .or_else(|| too_small(image))
        .or_else(|| too_full_to_convert(image))
        .or_else(|| no_room(image))
}

/// The rules of the spec apply only while it has the key `image`.
fn broken_rule(image: &ImageMount<'_>) -> Option<Blocked> {
    let (spec, mount) = (image.cx.spec, Some(image.mount).filter(|it| it.awaits_move && it.image.is_none())?);
    let (because, _) = rules::why_no_image(spec, image.name, mount)?;
    Some(refusal(because, "move the files out of the image in an apply of its own first"))
}

/// GlusterFS keeps the option when its line leaves the spec, and its files would share a folder with the image.
fn sharded(image: &ImageMount<'_>) -> Option<Blocked> {
    let (name, gluster) = (&image.mount.volume, GlusterState::observed(image.cx));
    gluster.volume(name).filter(|there| is_sharded(&there.options) && image.in_cib() != Some(true))?;
    let because = format!("volume {name} has `features.shard`, and an image has shards of its own");
    Some(refusal(because, "put the image on a new volume, and copy the files there"))
}

/// The client of an image knows one replica set, and no job may run while its bricks change.
fn changed_bricks(image: &ImageMount<'_>) -> Option<Blocked> {
    let (name, gluster) = (&image.mount.volume, GlusterState::observed(image.cx));
    let (there, migration) = (gluster.volume(name)?, image.volume.migration.as_ref());
    let mut route = migration.iter().flat_map(|it| it.route.iter().flatten());
    if image.moves() && (migration.is_some() || there.bricks.len() != image.volume.bricks.len()) {
        let because = format!("the bricks of volume {name} cannot change while its files move into or out of an image");
        return Some(refusal(because, "apply one of the two changes first"));
    }
    let has_two_sets = image.mount.uses_image() && route.any(|it| matches!(it, BrickOperation::Evacuate(_)));
    let because = format!("this change needs a second replica set, which volume {name} cannot have with an image");
    has_two_sets.then(|| refusal(because, "move one brick at a time"))
}

fn smaller(image: &ImageMount<'_>) -> Option<Blocked> {
    let (desired, size) = (image.mount.image?.size, ImageSize::of_bytes(image.header()?.size));
    let hint = match image.size_key() {
        "size" => {
            format!("write `size: {size}`; to shrink it, move the files out by removing `image`, and then in again")
        }
        key => format!("write `{key}: {size}`"),
    };
    Some(refusal(format!("it has {size}, and cannot shrink to {desired}"), hint)).filter(|_| desired < size)
}

fn growth_without_server(image: &ImageMount<'_>) -> Option<Blocked> {
    (image.needs_growth() && image.lacks_server()?).then(|| {
        let (service, restart) = (image.service, image.cx.suggest(Next::Restart(image.service)));
        let hint = format!("apply the spec with the old `{}` first, and run {restart}", image.size_key());
        refusal(format!("it cannot grow until service {service} has restarted with this release"), hint)
    })
}

fn wrong_side(image: &ImageMount<'_>) -> Option<Blocked> {
    let (service, phase) = (image.service, image.header().map(|header| header.state));
    match (image.in_cib()?, phase) {
        (true, _) if image.is_half_converted() => image.mount.image.is_none().then(|| {
            refusal(
                "its change to another file system is not finished".to_owned(),
                "put `image` back until that has ended",
            )
        }),
        (true, None) => Some(refusal(
            format!("service {service} has its files in an image, but no brick has it"),
            "bring a brick with the image back; to start with an empty one, remove the service (`state: absent`) first",
        )),
        (false, Some(ImagePhase::Live)) => Some(refusal(
            format!("service {service} mounts the volume itself, but the image has files that may be newer"),
            "remove the service (`state: absent`) and add it again, which makes it use the image",
        )),
        _ => None,
    }
}

/// Without lockstep, two replicas can each miss writes of the other, and no file system survives a mix of both.
fn without_lockstep(image: &ImageMount<'_>) -> Option<Blocked> {
    image.mount.image.filter(|_| image.volume.replica == Some(2) && image.in_cib() != Some(true))?;
    if let Some(lack) = unsupported_node(image.cx, image.volume).filter(|_| !image.volume.uses_lockstep()) {
        let because = format!("an image on two replicas needs lockstep, but {lack}");
        return Some(refusal(because, "correct that, or add an arbiter"));
    }
    if !image.volume.uses_lockstep() && image.agent() == MountAgent::Unknown {
        let because =
            "an image on two replicas needs lockstep, and no node has reported whether Pacemaker uses the volume";
        return Some(Blocked::new(Cause::Unknown, because, ""));
    }
    let because = "an image on two replicas needs lockstep, and the volume does not run in lockstep yet".to_owned();
    let hint = format!(
        "apply the spec with `lockstep: true` and without `image` first; {} shows the state",
        image.cx.suggest(Next::Status)
    );
    Some(refusal(because, hint)).filter(|_| !image.volume.uses_lockstep() || image.agent() == MountAgent::Plain)
}

/// A move would remove what it writes.
fn other_client(image: &ImageMount<'_>) -> Option<Blocked> {
    let (cx, mount) = (image.cx, Some(image.mount).filter(|_| image.moves())?);
    let hosts: Vec<&str> = cx.spec.nodes.keys().map(|node| cx.spec.storage_of(node)).collect();
    let query = switch::client_problems(mount.volume.as_str(), mount.volume_path().as_str(), &hosts);
    let answers: Vec<_> = cx.spec.nodes.keys().map(|node| (node, cx.query(node, &query))).collect();
    let client = answers.iter().find_map(|(node, answer)| {
        answer.known()?.first().map(|problem| match problem {
            ClientProblem::OtherMount(path) => format!("{node} also mounts the volume on {path}"),
            ClientProblem::OtherMachine(address) => format!("the volume has a client at {address}"),
        })
    })?;
    Some(refusal(format!("{client}, and a move would lose its changes"), "unmount it there"))
}

/// The directory of a brick, once it is on the file system on which it will stay.
fn with_dir<T>(image: &ImageMount<'_>, brick: &Brick, read: impl FnOnce(&BrickDir) -> T) -> Option<T> {
    let gluster = GlusterState::observed(image.cx);
    gluster.brick_dir(&brick.node, brick.path.as_str()).filter(|dir| brick.device.is_none() || !dir.on_root).map(read)
}

fn too_small(image: &ImageMount<'_>) -> Option<Blocked> {
    let (size, brick) = (image.mount.image.filter(|_| image.mount.awaits_move)?.size, image.data_bricks().next()?);
    let room = size.bytes() / 100 * FILL_PERCENT;
    // Counting the files is slow, and needless if their whole disk has less.
    with_dir(image, brick, |dir| dir.size_kib.saturating_sub(dir.free_kib) * 1024)
        .filter(|used| *used > room && !image.exists())?;
    let bytes = image.cx.query(&brick.node, &transfer::contents(&brick.path)).known()?.kib * 1024;
    let hint = format!("write at least `size: {}`", ImageSize::of_bytes(bytes / FILL_PERCENT * 100 + (1 << 20)));
    Some(refusal(format!("the files of the volume have {}, too much for {size}", human_size(bytes)), hint))
        .filter(|_| bytes > room)
}

fn too_full_to_convert(image: &ImageMount<'_>) -> Option<Blocked> {
    let (size, used) =
        (image.mount.image.filter(|_| image.converts())?.size, image.header()?.size.saturating_sub(image.free()?));
    let hint = format!(
        "write at least `{}: {}`",
        image.size_key(),
        ImageSize::of_bytes(used / FILL_PERCENT * 100 + (1 << 20))
    );
    Some(refusal(format!("its files have {}, too much for a new file system of {size}", human_size(used)), hint))
        .filter(|_| used > size.bytes() / 100 * FILL_PERCENT)
}

fn no_room(image: &ImageMount<'_>) -> Option<Blocked> {
    let size = image.header().map_or(0, |header| header.size);
    let more = match image.mount.image {
        // An interrupted job has reserved a part already, and the next one finds out whether the rest fits.
        Some(_) if image.job().is_some() || (image.exists() && size == 0) => return None,
        Some(desired) if image.converts() && !image.header()?.has_copy => {
            desired.size.bytes().saturating_sub(image.free().unwrap_or_default())
        }
        Some(desired) => desired.size.bytes().saturating_sub(size),
        None if image.header()?.has_copy => return None,
        None => size.saturating_sub(image.free()?),
    };
    let is_new = |brick| with_dir(image, brick, |dir| !dir.has_image && !dir.on_root) == Some(true);
    image.data_bricks().find_map(|brick| {
        // An interrupted growth has reserved a part already.
        let beyond_end = image.mount.image.map_or(0, |_| image.reserved(&brick.node).saturating_sub(size));
        lacks(image, brick, more.saturating_sub(beyond_end) + if is_new(brick) { size } else { 0 })
    })
}

fn lacks(image: &ImageMount<'_>, brick: &Brick, needed: u64) -> Option<Blocked> {
    let room = with_dir(image, brick, |dir| dir.free_kib.saturating_sub(dir.size_kib / 100 * RESERVE_PERCENT) * 1024)?;
    let [needs, has] = [needed, room].map(human_size);
    let because = format!("brick {}:{} needs {needs} more, but has room for {has}", brick.node, brick.path);
    let smaller = image.mount.image.map(|_| format!(", or write a smaller `{}`", image.size_key())).unwrap_or_default();
    Some(refusal(because, format!("free or add space on its disk{smaller}"))).filter(|_| needed > room)
}
