//! Plans bricks: the directories that hold the data of volumes, and the file systems below them.
//!
//! The danger is the wrong file system. A brick whose disk is not mounted is an empty directory on the root file
//! system, and data that is written there is lost or fills the root file system. So a brick counts as ready only if it
//! has the ID of its volume, or if it belongs to no volume yet and the spec allows its file system.
//! That of a new brick must also keep synced changes through a power cut.

use std::collections::{BTreeMap, BTreeSet};

use super::planner::{Assessment, POLL, Planner};
use super::volumes::has_wrong_shape;
use crate::desired::brick_mounts::BrickMount;
use crate::desired::{Brick, Filesystem, Volume, conditions, subjects};
use crate::model::{
    AbsPath, Cause, Condition, Difference, Next, NodeName, Observed, Place, Risk, Sentence, SpecPath, Step,
    SubjectState, UnknownReason, Verb, VolumeName,
};
use crate::observed::PlanContext;
use crate::observed::brick_health::{full_message, is_blank, nearly_full_message};
use crate::observed::brick_sources::BrickSources;
use crate::observed::durability::{self, BrickPlace};
use crate::observed::gluster::GlusterState;
use crate::tools::disks::{BlockDevice, BrickDir, DeviceContent, PathKind};
use crate::tools::{disks, gluster, systemd};

pub(super) struct Bricks;

impl Planner for Bricks {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let gluster = GlusterState::observed(cx);
        for (node, bricks) in planned(cx, &gluster) {
            let devices = devices(cx, node, &bricks);
            // A new brick needs the answer, so query it in the first round.
            durability::of_node(cx, node);
            for (volume, brick) in bricks {
                let planner =
                    BrickPlanner { cx, gluster: &gluster, name: volume, volume: &cx.spec.volumes[volume], brick };
                match &gluster.brick_dirs[node] {
                    Observed::Known(dirs) => planner.assess(dirs.get(brick.path.as_str()), devices.as_ref(), found),
                    Observed::Pending(_) => planner.create_directory(None, found),
                    Observed::Unknown(why) => {
                        found.unknown(conditions::brick_ready(brick), why);
                        found.unknown(conditions::brick_served(brick), why);
                    }
                }
            }
        }
    }
}

/// The bricks of all volumes that are not to be deleted, by node. A refused change of a volume gets no new bricks.
fn planned<'a>(
    cx: &'a PlanContext<'_>,
    gluster: &'a GlusterState,
) -> BTreeMap<&'a NodeName, Vec<(&'a VolumeName, &'a Brick)>> {
    let mut by_node: BTreeMap<&NodeName, Vec<_>> = BTreeMap::new();
    for (name, volume) in cx.spec.present_volumes() {
        let is_refused = has_wrong_shape(cx, name, volume);
        let bricks = gluster.planned_bricks(cx, name, volume).chain(volume.incoming_bricks());
        for brick in bricks.filter(|brick| !is_refused || gluster.has_brick(name, brick)) {
            by_node.entry(&brick.node).or_default().push((name, brick));
        }
    }
    by_node
}

fn devices(
    cx: &PlanContext<'_>,
    node: &NodeName,
    bricks: &[(&VolumeName, &Brick)],
) -> Option<Observed<BTreeMap<String, BlockDevice>>> {
    let devices: BTreeSet<&AbsPath> = bricks.iter().filter_map(|(_, brick)| brick.device.as_ref()).collect();
    (!devices.is_empty()).then(|| cx.query(node, &disks::devices(devices)))
}

/// Bricks that share a device share the steps that format and mount it.
fn add_for_device(step: Step, found: &mut Assessment) {
    let is_same =
        |it: &&mut Step| (it.subject.kind, it.verb) == (step.subject.kind, step.verb) && it.summary == step.summary;
    match found.steps.iter_mut().find(is_same) {
        Some(first) => first.provides.extend(step.provides),
        None => found.add_step(step),
    }
}

/// Plans one brick of one volume.
struct BrickPlanner<'a> {
    cx: &'a PlanContext<'a>,
    gluster: &'a GlusterState,
    name: &'a VolumeName,
    volume: &'a Volume,
    brick: &'a Brick,
}

impl BrickPlanner<'_> {
    /// Compares what is at the brick's path with the spec.
    fn assess(
        &self,
        dir: Option<&BrickDir>,
        devices: Option<&Observed<BTreeMap<String, BlockDevice>>>,
        found: &mut Assessment,
    ) {
        let Some(dir) = dir else { return };
        if dir.process.is_some() {
            found.met(conditions::brick_served(self.brick));
        }
        self.warn_if_full(dir, found);
        // A directory below a mount point whose device is not mounted says nothing about the brick.
        let mounted = self.brick.path.parent().is_some_and(|above| above.as_str() == dir.mount);
        if let (Some(mount), Some(devices), false) = (BrickMount::of(self.name, self.brick), devices, mounted) {
            return self.prepare(&mount, devices, found);
        }
        match &self.gluster.volumes {
            Observed::Pending(_) if dir.volume_id.is_some() => return found.add_step(self.wait_for_volumes()),
            Observed::Unknown(why) if dir.volume_id.is_some() => {
                return found.unknown(conditions::brick_ready(self.brick), why);
            }
            _ => {}
        }
        if let Some(step) = self.why_unusable(dir) {
            return found.add_step(step.provides(conditions::brick_ready(self.brick)));
        }
        if dir.on_root && !self.volume.allow_root_partition && !self.belongs(dir) {
            let step = self.blocked(
                Verb::Place,
                format!("{} would be on the root file system of {}", self.brick.path, self.brick.node),
                "mount a file system there, set a `device`, or, for tests only, set `allowRootPartition: true`",
            );
            return found.add_step(step.provides(conditions::brick_ready(self.brick)));
        }
        let ready = conditions::brick_ready(self.brick);
        if self.belongs(dir) {
            return found.met(ready);
        }
        if let Some(Observed::Unknown(why)) = durability::of_node(self.cx, &self.brick.node) {
            return found.unknown(ready, &why);
        }
        let place = BrickPlace::observed(self.cx, self.name, self.brick);
        if let Some(problem) = place.as_ref().and_then(BrickPlace::problem) {
            found.add_step(self.blocked(Verb::Place, problem.message, &problem.hint).provides(ready));
        } else if dir.kind == PathKind::Absent || place.is_some_and(|it| it.needs_flag()) {
            self.create_directory(Some(dir), found);
        } else {
            found.met(ready);
        }
    }

    /// The step that waits for glusterd to start, so that the volume ID on the brick directory can be checked.
    fn wait_for_volumes(&self) -> Step {
        let (path, node) = (&self.brick.path, &self.brick.node);
        let summary = format!("glusterd to report which volume {path} on {node} belongs to");
        let wait = Step::wait(&subjects::brick(self.brick), Verb::Identity, summary, POLL)
            .provides(conditions::brick_ready(self.brick))
            .provisional_if(true);
        self.awaited_daemons().into_iter().fold(wait, Step::requires)
    }

    /// If the directory cannot be used as this brick: a blocked step with the reason, or a step that clears a leftover
    /// volume ID.
    fn why_unusable(&self, dir: &BrickDir) -> Option<Step> {
        let (path, node) = (&self.brick.path, &self.brick.node);
        if dir.kind == PathKind::Other {
            let because = format!("{path} on {node} is not a directory");
            return Some(self.blocked(Verb::Place, because, "move it away, or use another path"));
        }
        let own_id = self.required_id(dir);
        if own_id.is_none() && dir.mount == path.as_str() && !self.volume.allow_root_partition {
            let because = format!("{path} on {node} is a mount point, and glusterd accepts only a directory below it");
            return Some(self.blocked(
                Verb::Place,
                because,
                &format!("use a directory below it, such as {path}/brick"),
            ));
        }
        match (own_id, &dir.volume_id) {
            (Some(own), Some(there)) if own == *there => None,
            (Some(_), _) => {
                Some(self.block_missing_brick(format!("{path} on {node} does not have the ID of volume {}", self.name)))
            }
            (None, Some(there)) if dir.empty && (self.was_removed(there) || self.is_unused(there)) => {
                Some(self.release_unused_volume_id(there))
            }
            (None, Some(there)) if self.was_removed(there) => Some(self.blocked(
                Verb::Identity,
                format!(
                    "{path} on {node} is no longer a brick of volume {}, which has continued without it",
                    self.name
                ),
                "once nothing in it is needed, delete the directory (`rm -rf`); it is then created again and filled \
                 from the other replicas",
            )),
            (None, Some(there)) => Some(self.blocked(
                Verb::Identity,
                format!("{path} on {node} was part of another volume (ID {there})"),
                &format!(
                    "use another path, or, if nothing in it is needed, run `rm -rf --one-file-system {path}` on {node}"
                ),
            )),
            (None, None) => None,
        }
    }

    /// The blocked step for a brick whose directory is missing although its volume exists.
    fn block_missing_brick(&self, because: String) -> Step {
        let hint = format!(
            "mount its file system, or, if its data is lost, run {}; until then, nothing is created or started there",
            self.cx.suggest(Next::Replace(&self.brick.node))
        );
        self.blocked(Verb::Identity, because, &hint)
    }

    /// The id of the volume, if this brick is part of it.
    fn existing_id(&self) -> Option<String> {
        let volume = self.gluster.volume(self.name)?;
        self.gluster.has_brick(self.name, self.brick).then(|| volume.id.clone())
    }

    /// The volume ID that the brick directory must have. `None` for an empty one on a replaced node, which gets the ID
    /// only when the brick is recreated.
    fn required_id(&self, dir: &BrickDir) -> Option<String> {
        self.existing_id().filter(|_| !(self.is_replaced() && is_blank(dir)))
    }

    /// Whether the brick is on a new machine and has to be created again.
    fn is_replaced(&self) -> bool {
        self.cx.is_replaced(&self.brick.node)
    }

    /// Whether `id` is the ID of this volume. On a directory outside the volume, that indicates a removed brick.
    fn was_removed(&self, id: &str) -> bool {
        let volume = self.gluster.volume(self.name);
        volume.is_some_and(|volume| volume.id == id)
    }

    /// Whether all volumes are known and none has this id.
    fn is_unused(&self, id: &str) -> bool {
        self.gluster.volumes.known().is_some_and(|volumes| volumes.values().all(|volume| volume.id != id))
    }

    /// Removes a leftover volume id from a brick directory. glusterd sets the id even if creating or extending the
    /// volume fails, and no volume can use the directory while it has the id.
    fn release_unused_volume_id(&self, id: &str) -> Step {
        let (path, node) = (&self.brick.path, &self.brick.node);
        let summary = Sentence::new(format!("remove the leftover volume ID from {path}")).on(node);
        let command = disks::release_brick(path);
        Step::run(&subjects::brick(self.brick), Verb::Release, summary, Place::On(node.clone()), command)
            .because(Difference::removed("volume ID of the empty directory", id))
    }

    fn belongs(&self, dir: &BrickDir) -> bool {
        dir.volume_id.is_some() && self.existing_id() == dir.volume_id
    }

    fn blocked(&self, verb: Verb, because: String, hint: &str) -> Step {
        let summary = format!("use {}:{} for volume {}", self.brick.node, self.brick.path, self.name);
        Step::blocked(&subjects::brick(self.brick), verb, summary, Cause::Refused, because, hint)
    }

    /// Makes `step` wait for glusterd, which reports whether the brick is already in use. `None` if the volumes cannot
    /// be queried.
    fn once_volumes_are_known(&self, step: Step, found: &mut Assessment) -> Option<Step> {
        let daemons = self.awaited_daemons();
        let why = match &self.gluster.volumes {
            Observed::Unknown(why) => why.clone(),
            // The step would run at once, although no glusterd has reported the volumes.
            Observed::Pending(_) if daemons.is_subset(&found.met) => {
                UnknownReason::Unavailable("no glusterd reports the volumes".to_owned())
            }
            Observed::Known(_) | Observed::Pending(_) => return Some(daemons.into_iter().fold(step, Step::requires)),
        };
        found.unknown(conditions::brick_ready(self.brick), &why);
        None
    }

    /// The conditions that glusterd runs on the brick's node, and on the node whose list of volumes is still missing.
    fn awaited_daemons(&self) -> BTreeSet<Condition> {
        let running = |node| conditions::daemon_running(node, gluster::DAEMON);
        let mut daemons = BTreeSet::from([running(&self.brick.node)]);
        if let Observed::Pending(awaited) = &self.gluster.volumes
            && self.cx.spec.nodes.keys().any(|node| running(node) == *awaited)
        {
            daemons.insert(awaited.clone());
        }
        daemons
    }

    /// Adds the step that creates the brick directory, or gives an existing one the flag that ext4 needs.
    fn create_directory(&self, dir: Option<&BrickDir>, found: &mut Assessment) {
        let node = &self.brick.node;
        let own_file_system = dir.filter(|dir| !dir.on_root).and_then(|dir| AbsPath::new(&dir.mount).ok());
        let mount = match &self.brick.device {
            Some(_) => self.brick.path.parent(),
            None => own_file_system,
        };
        let (action, why) = match dir.map(|dir| dir.kind) {
            Some(PathKind::Dir) => ("prepare", Difference::state("changes of directories", "cached", "synced")),
            _ => ("create", Difference::new("directory", self.brick.path.as_str())),
        };
        let step = Step::run(
            &subjects::brick(self.brick),
            Verb::Make,
            Sentence::new(format!("{action} brick directory {}", self.brick.path)).on(node),
            Place::On(node.clone()),
            disks::make_brick(&self.brick.path, mount.as_ref()),
        )
        .because(why)
        .provides(conditions::brick_ready(self.brick))
        .provisional_if(dir.is_none() || self.gluster.volumes.known().is_none());
        let Some(step) = self.once_volumes_are_known(step, found) else { return };
        let mounted = dir.is_some_and(|dir| mount.as_ref().is_some_and(|at| at.as_str() == dir.mount));
        found.add_step(match &self.brick.device {
            Some(_) if !mounted => step.requires(subjects::brick(self.brick).is(SubjectState::Mounted)),
            _ => step,
        });
    }

    /// Formats the device of a brick, and mounts it on the directory above the brick.
    fn prepare(&self, mount: &BrickMount, devices: &Observed<BTreeMap<String, BlockDevice>>, found: &mut Assessment) {
        let (node, device, filesystem) = (&self.brick.node, &mount.device, mount.filesystem);
        let seen = match devices {
            Observed::Known(devices) => devices.get(device.as_str()),
            Observed::Pending(_) => None,
            Observed::Unknown(why) => return found.unknown(conditions::brick_ready(self.brick), why),
        };
        let sources = match BrickSources::observed(self.cx, mount) {
            Ok(sources) => sources,
            Err(why) => return found.unknown(conditions::brick_ready(self.brick), &why),
        };
        if let Some(step) = self.mount_known_disk(mount, &sources) {
            return found.add_step(step.provides(conditions::brick_ready(self.brick)));
        }
        let formatted = subjects::brick(self.brick).is(SubjectState::Formatted);
        let refuse = |because: String, hint: &str| {
            self.blocked(Verb::Device, because, hint).provides(conditions::brick_ready(self.brick))
        };
        match seen.map(|device| (&device.content, &device.mount)) {
            None => return,
            Some((DeviceContent::Absent, _)) => {
                return found.add_step(refuse(
                    format!("{node} has no block device {device}"),
                    "set `device` to an existing block device",
                ));
            }
            Some((_, Some(elsewhere))) => {
                let because = format!("{device} on {node} is mounted on {elsewhere}");
                return found.add_step(refuse(because, "unmount it, or use another device"));
            }
            Some((DeviceContent::Signature(signature), None)) if signature == filesystem.name() => {
                found.met(formatted.clone());
            }
            Some((DeviceContent::Signature(signature), None)) => {
                let because = format!("{device} on {node} is not blank: it contains {signature}");
                let hint = format!(
                    "only blank devices are formatted; if you need nothing on it, run `wipefs --all {device}` on {node}"
                );
                return found.add_step(refuse(because, &hint));
            }
            Some((DeviceContent::Blank, None)) if self.existing_id().is_some() && !self.is_replaced() => {
                let because = format!("{device} on {node} is blank, although volume {} has a brick on it", self.name);
                return found.add_step(self.block_missing_brick(because).provides(conditions::brick_ready(self.brick)));
            }
            Some((DeviceContent::Blank, None)) => {
                let Some(step) = self.once_volumes_are_known(self.format(device, filesystem), found) else { return };
                add_for_device(step.provides(formatted.clone()), found);
            }
        }
        let mount = self.mount(mount, &sources.of_device, device.as_str()).requires(formatted);
        if self.existing_id().is_some() && !self.is_replaced() {
            // The brick is on the device already. Whether it is the right one is checked after the mount.
            return add_for_device(mount.provides(conditions::brick_ready(self.brick)), found);
        }
        add_for_device(mount, found);
        self.create_directory(None, found);
    }

    fn format(&self, device: &AbsPath, filesystem: Filesystem) -> Step {
        let name = filesystem.name();
        Step::run(
            &subjects::brick(self.brick),
            Verb::Format,
            Sentence::new(format!("format {device} with {name}")).on(&self.brick.node),
            Place::On(self.brick.node.clone()),
            disks::format(device, name),
        )
        .because(Difference::state(device.as_str(), "blank", name))
        .requires(conditions::package_installed(&self.brick.node, filesystem.package()))
        .at_risk(Risk::Destructive, format!("data on {device} without a known signature is lost"))
    }

    /// The step for a brick whose unit names its file system. After a boot, `device` can be another disk.
    fn mount_known_disk(&self, mount: &BrickMount, sources: &BrickSources) -> Option<Step> {
        let is_new = self.is_replaced() || (self.gluster.volumes.known().is_some() && self.existing_id().is_none());
        let name = sources.in_unit.as_ref().filter(|name| name.starts_with(disks::BY_UUID) && !is_new)?;
        if sources.unit_has_disk {
            return Some(self.mount(
                mount,
                name,
                if *name == sources.of_device { mount.device.as_str() } else { name },
            ));
        }
        let (node, unit) = (&self.brick.node, systemd::mount_unit_file(&mount.path));
        let because = format!("the disk of the brick is missing on {node}: there is no {name}");
        let hint = format!(
            "attach it again; if its data is lost, run {}; if you have copied it to {}, delete {unit}",
            self.cx.suggest(Next::Replace(node)),
            mount.device
        );
        Some(self.blocked(Verb::Identity, because, &hint))
    }

    /// The plan shows `shown` in place of the `source` of the mount.
    fn mount(&self, mount: &BrickMount, source: &str, shown: &str) -> Step {
        let BrickMount { device, path: above, .. } = mount;
        Step::run(
            &subjects::brick(self.brick),
            Verb::Mount,
            Sentence::new(format!("mount {shown} at {above}")).on(&self.brick.node),
            Place::On(self.brick.node.clone()),
            systemd::replace_mount(above, &mount.unit_text(self.cx.spec, source)),
        )
        .because(Difference::new("mount", format!("{device} at {above}")))
        .provides(subjects::brick(self.brick).is(SubjectState::Mounted))
    }

    fn warn_if_full(&self, dir: &BrickDir, found: &mut Assessment) {
        let (node, path) = (&self.brick.node, self.brick.path.as_str());
        if let Some(message) = full_message(node, path, dir).or_else(|| nearly_full_message(node, path, dir)) {
            let position = self.volume.bricks.iter().position(|brick| brick == self.brick).unwrap_or(0);
            let path = SpecPath::of(["volumes", self.name.as_str(), "bricks", &position.to_string()]);
            let hint = "free space on its file system, or grow it: a full brick refuses writes";
            found.findings.warn(path, "brick-full", message, hint);
        }
    }
}
