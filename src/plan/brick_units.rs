//! Keeps the mounted devices of bricks mounted after a boot. Without its device, a brick stays offline.

use super::files;
use super::planner::{Assessment, Planner};
use crate::desired::brick_mounts::{self, BrickMount};
use crate::desired::{conditions, subjects};
use crate::model::{Difference, Place, Sentence, SpecPath, Step, Verb};
use crate::observed::boot_mounts::{self, MountGap};
use crate::observed::brick_sources::BrickSources;
use crate::observed::gluster::GlusterState;
use crate::observed::{PlanContext, durability, systemd_units};
use crate::tools::disks::durability::DIRSYNC;
use crate::tools::{disks, node, systemd};

pub(super) struct BrickUnits;

impl Planner for BrickUnits {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for (node, mounts) in &*cx.of_spec(brick_mounts::by_node) {
            for (mount, gap) in boot_mounts::of_bricks(cx, node, mounts) {
                match gap {
                    MountGap::Disabled => found.add_step(enable(mount)),
                    MountGap::NoUnit => write_unit(cx, mount, found),
                    MountGap::Foreign => warn(mount, found),
                }
            }
            for mount in mounts.values() {
                update_unit(cx, mount, found);
            }
        }
    }
}

/// The brick is in use, so the device stays mounted.
fn write_unit(cx: &PlanContext<'_>, mount: &BrickMount, found: &mut Assessment) {
    let (file, node) = (systemd::mount_unit_file(&mount.path), &mount.brick.node);
    let Ok(sources) = BrickSources::observed(cx, mount) else { return };
    files::ensure_text(cx, (&file, node), &mount.unit_text(cx.spec, &sources.of_device), node::write, found);
    found.add_step(enable(mount).requires(conditions::file_written(&file, node)));
}

/// What changes in the unit of a mounted brick: the summary, the difference and the new text.
fn unit_change(cx: &PlanContext<'_>, mount: &BrickMount) -> Option<(String, Difference, String)> {
    let BrickSources { in_unit, of_device, is_mounted, .. } = BrickSources::observed(cx, mount).ok()?;
    let in_unit = in_unit?;
    // The kernel can give the name of the device to another disk at the next boot.
    if is_mounted && !in_unit.starts_with(disks::BY_UUID) && of_device.starts_with(disks::BY_UUID) {
        let summary = format!("mount {} by its UUID from the next boot", mount.device);
        let text = mount.unit_text(cx.spec, &of_device);
        return Some((summary, Difference::state("What", in_unit, of_device), text));
    }
    let gluster = GlusterState::observed(cx);
    gluster.brick_dir(&mount.brick.node, mount.brick.path.as_str()).filter(|dir| dir.mount == mount.path.as_str())?;
    let summary = format!("mount {} with {DIRSYNC} from the next boot", mount.path);
    Some((summary, Difference::new("option", DIRSYNC), durability::updated_unit(cx, mount)?))
}

/// systemd leaves the mount as it is.
fn update_unit(cx: &PlanContext<'_>, mount: &BrickMount, found: &mut Assessment) {
    let (file, node) = (systemd::mount_unit_file(&mount.path), &mount.brick.node);
    let subject = subjects::file(&file, node);
    let summary = Sentence::new("reload the units of systemd").on(node);
    let reload = Step::run(&subject, Verb::Reload, summary, Place::On(node.clone()), systemd::reload())
        .because(Difference::state(&file, "not loaded", "loaded"));
    if let Some((summary, difference, text)) = unit_change(cx, mount) {
        let (summary, command) = (Sentence::new(summary).on(node), node::write(&file, &text));
        let written = conditions::file_written(&file, node);
        let write = Step::run(&subject, Verb::Write, summary, Place::On(node.clone()), command);
        found.add_step(write.because(difference).provides(written.clone()));
        found.add_step(reload.requires(written));
    } else if cx.intent.ran.contains(&subject.step_id(Verb::Write)) && !cx.intent.ran.contains(&reload.id) {
        let units = systemd_units::of_node(cx, node);
        let unit = units.known().and_then(|units| units.get(&systemd::mount_unit_name(&mount.path)));
        // Enabling a unit also reloads it.
        found.steps.extend(unit.is_some_and(|unit| unit.needs_reload && unit.enabled).then_some(reload));
    }
}

fn enable(BrickMount { brick, path, .. }: &BrickMount) -> Step {
    let unit = systemd::mount_unit_name(path);
    let summary = Sentence::new(format!("enable {unit}")).on(&brick.node);
    Step::run(&subjects::brick(brick), Verb::Enable, summary, Place::On(brick.node.clone()), systemd::enable(&[&unit]))
        .because(Difference::state("at boot", "not mounted", "mounted"))
}

fn warn(BrickMount { volume, brick, path, .. }: &BrickMount, found: &mut Assessment) {
    let message = format!("{} does not mount {path} at boot, so its brick would then stay offline", brick.node);
    let hint = "bricklayer did not set up this mount: enable its unit, or list it in /etc/fstab without `noauto`";
    found.findings.warn(SpecPath::of(["volumes", volume.as_str(), "bricks"]), "not-mounted-at-boot", message, hint);
}
