//! Keeps the mounted devices of bricks mounted after a boot. Without its device, a brick stays offline.

use super::files;
use super::planner::{Assessment, Planner};
use crate::desired::brick_mounts::{self, BrickMount};
use crate::desired::{conditions, subjects};
use crate::model::{Difference, Place, Sentence, SpecPath, Step, Verb};
use crate::observed::PlanContext;
use crate::observed::boot_mounts::{self, MountGap};
use crate::tools::{node, systemd};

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
        }
    }
}

/// The brick is in use, so the device stays mounted.
fn write_unit(cx: &PlanContext<'_>, mount: &BrickMount, found: &mut Assessment) {
    let (file, node) = (systemd::mount_unit_file(&mount.path), &mount.brick.node);
    files::ensure_text(cx, (&file, node), &mount.unit_text(cx.spec), node::write, found);
    found.add_step(enable(mount).requires(conditions::file_written(&file, node)));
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
