//! Checks that a mount and its volume can have an image.

use crate::desired::fence_choices;
use crate::desired::{Mount, MountState, Resource, Spec, Volume};
use crate::features::lockstep::defaults::why_not_by_default;
use crate::model::{Findings, MountName, SpecPath};
use crate::tools::gluster_options;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, mount) in spec.mounts.iter().filter(|(_, it)| it.image.is_some() && it.state == MountState::Mounted) {
        if let Some((message, hint)) = why_no_image(spec, name, mount) {
            findings.error(SpecPath::of(["mounts"]).at(name).at("image"), "image", message, hint);
        }
    }
    for (name, mount) in spec.present_services().flat_map(|(_, service)| service.mounts(&spec.mounts)) {
        check_plain(spec, name, mount, findings);
    }
}

/// With three bricks, GlusterFS itself heals the names on a plain volume, and can get them wrong. It never sees those
/// in an image. Two replicas have lockstep instead.
fn check_plain(spec: &Spec, name: &MountName, mount: &Mount, findings: &mut Findings) {
    let is_healed = spec.volumes.get(&mount.volume).is_some_and(|volume| volume.replica >= Some(3));
    if !is_healed || mount.image.is_some() || mount.refuses_image {
        return;
    }
    let message = format!(
        "a heal of volume {} can bring back the old name of a renamed file, and a write to that name destroys the file",
        mount.volume
    );
    let hint = match why_no_image(spec, name, mount) {
        None => format!("add `image: {{size: 50GiB}}` to mount {name}; to accept the risk, write `image: false` there"),
        Some((why, _)) => {
            format!("an image prevents that, but {why}; to accept the risk, write `image: false` in mount {name}")
        }
    };
    findings.error_if_new(SpecPath::of(["mounts"]).at(name), "plain-mount", message, hint);
}

/// The message and the hint of the first rule that an image in this mount would break.
pub(super) fn why_no_image(spec: &Spec, name: &MountName, mount: &Mount) -> Option<(String, String)> {
    other_user(spec, name, mount).or_else(|| unsuitable(spec, mount, spec.volumes.get(&mount.volume)?))
}

fn other_user(spec: &Spec, name: &MountName, mount: &Mount) -> Option<(String, String)> {
    // A removed service still shows what the mount was for.
    let resources = spec.services.values().flat_map(|service| &service.resources);
    if resources.filter(|resource| matches!(resource, Resource::Mount(it) if it.name == *name)).count() != 1 {
        let message = format!("only one node can mount an image, so exactly one service must list mount {name}");
        return Some((message, "list it in the `resources` of one service, or write `image: false`".to_owned()));
    }
    let is_other = |(other, it): &(&MountName, &Mount)| {
        *other != name && it.volume == mount.volume && it.state == MountState::Mounted
    };
    let (other, _) = spec.mounts.iter().find(is_other)?;
    let message = format!("mount {other} would not show the files in the image on volume {}", mount.volume);
    Some((message, format!("use another volume for mount {other}, or remove it")))
}

fn unsuitable(spec: &Spec, mount: &Mount, volume: &Volume) -> Option<(String, String)> {
    let name = &mount.volume;
    if !matches!(volume.replica, Some(2 | 3)) || volume.bricks.len() != volume.set_size() {
        let message = format!("an image needs one set of two or three replicas, which volume {name} is not");
        return Some((message, "use a volume with `replica: 2` or `replica: 3`, and as many bricks".to_owned()));
    }
    let is_used = spec.present_services().any(|(_, service)| service.volumes(spec).any(|(used, _)| used == name));
    // The next two errors would follow from `no-fencing`.
    let is_used = is_used && !fence_choices::is_open(spec);
    if volume.replica == Some(2) && volume.lockstep != Some(true) && is_used {
        let reason = volume.lockstep.map(|_| "the volume has `lockstep: false`".to_owned());
        if let Some(reason) = reason.or_else(|| why_not_by_default(spec, name, volume)) {
            let message = format!("an image on two replicas needs lockstep, but {reason}");
            let hint = if spec.has_fencing() && spec.fencing.is_none() {
                "change that, add an arbiter, or write `image: false`"
            } else {
                fence_choices::REQUIRED
            };
            return Some((message, hint.to_owned()));
        }
    }
    if is_used && !spec.has_fencing() {
        let message = "an image needs fencing, because a second node that mounts it destroys it".to_owned();
        return Some((message, format!("{}; or write `image: false`", fence_choices::REQUIRED)));
    }
    if volume.replica == Some(3) && volume.may_diverge() {
        let message =
            format!("an image needs a quorum of bricks, but the options of volume {name} let one write alone");
        return Some((message, "remove `cluster.quorum-type` from the volume, or write `image: false`".to_owned()));
    }
    let options = volume.configured_options();
    let feature = if gluster_options::is_on(&options, "features.shard") {
        "`features.shard`, because an image has shards of its own"
    } else if volume.quota.is_empty() {
        return None;
    } else {
        "`quota`, because an image has a size of its own"
    };
    Some((
        format!("volume {name} cannot have {feature}"),
        "remove it from the volume, or write `image: false`".to_owned(),
    ))
}
