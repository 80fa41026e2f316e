//! Plans the mount points of mounts that Pacemaker manages for a service. Such a mount has no systemd unit.
//!
//! The directory is immutable (`chattr +i`), so nobody can write to it while nothing is mounted there. A database was
//! once written to the root file system because a mount had failed.

use super::unit::{MountPlanner, ObservedMount};
use crate::desired::{Mount, MountState, conditions};
use crate::model::{
    AbsPath, Cause, Condition, Difference, MountName, NodeName, Observed, Place, Sentence, Step, Subject, SubjectKind,
    SubjectState, UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::adopted_mounts;
use crate::plan::planner::Assessment;
use crate::tools::gluster;
use crate::tools::mount::{self, MountPointState};

/// The condition that the mount point `path` on `node` is immutable (`chattr +i`) while nothing is mounted.
fn is_sealed(path: &AbsPath, node: &NodeName) -> Condition {
    Subject::on(SubjectKind::MountPoint, path, node).is(SubjectState::ReadOnly)
}

/// The conditions that the mount points of Pacemaker's mounts are immutable, on all reachable nodes. Skips adopted
/// services.
pub(in crate::plan) fn mount_points_sealed(cx: &PlanContext<'_>) -> Vec<Condition> {
    let adopted = adopted_mounts(cx);
    let is_sealed_by_us = |name: &MountName| cx.spec.is_managed(name) && !adopted.contains(name);
    let managed =
        cx.spec.mounts.iter().filter(|(name, mount)| mount.state == MountState::Mounted && is_sealed_by_us(name));
    let on = |mount: &Mount| {
        let nodes = mount.on(cx.spec).into_iter().filter(|node| cx.answers(node));
        nodes.map(|node| is_sealed(&mount.path, node)).collect::<Vec<_>>()
    };
    managed.flat_map(|(_, mount)| on(mount)).collect()
}

/// Plans an immutable mount point for a mount that Pacemaker manages, and removes any earlier systemd mount unit.
pub(super) fn assess(planner: &MountPlanner<'_>, now: &ObservedMount, found: &mut Assessment) {
    let (path, node) = (&planner.mount.path, planner.node);
    let sealed = is_sealed(path, node);
    let query = mount::mount_points(points(planner.cx, node));
    let point = match planner.cx.query(node, &query) {
        Observed::Known(points) => points.get(path.as_str()).copied(),
        Observed::Pending(_) => None,
        Observed::Unknown(UnknownReason::NotAsked) => return,
        Observed::Unknown(why) => return found.unknown(sealed, &why),
    };
    planner.unmount(now, found);
    let by_unit = now.is_ours() && now.mounted;
    let blocked = |because: String, hint: &str| {
        let summary = format!("make the empty mount point {path} read-only on {node}");
        Step::blocked(&planner.subject(), Verb::Seal, summary, Cause::Refused, because, hint).provides(sealed.clone())
    };
    let why = match point {
        Some(MountPointState::Mounted) if !by_unit => return found.met(sealed),
        Some(MountPointState::Sealed) => return found.met(sealed),
        Some(MountPointState::Used) => {
            let because = format!("there are files in {path} on {node} while nothing is mounted there");
            return found.add_step(blocked(because, "move them away: the mount would hide them"));
        }
        Some(MountPointState::Other) => {
            let because = format!("{path} on {node} is not a directory");
            return found.add_step(blocked(because, "move it away, or use another path"));
        }
        Some(MountPointState::Absent) | None => Difference::new(path.as_str(), "read-only while not mounted"),
        Some(MountPointState::Open | MountPointState::Mounted) => {
            Difference::state(path.as_str(), "writable while not mounted", "read-only while not mounted")
        }
    };
    let summary = Sentence::new(format!("make the empty mount point {path} read-only")).on(node);
    let command = mount::make_mount_point(path);
    let step = Step::run(&planner.subject(), Verb::Seal, summary, Place::On(node.clone()), command).because(why);
    let step = if by_unit { step.requires(planner.subject().is(SubjectState::Unmounted)) } else { step };
    // A minimal Debian 13 gets `chattr` only with the packages.
    let packages = Some(conditions::package_installed(node, gluster::PACKAGE)).filter(|it| found.is_planned(it));
    found.add_step(packages.into_iter().fold(step, Step::requires).provides(sealed));
}

/// The mount points on `node` that Pacemaker mounts on.
fn points<'a>(cx: &PlanContext<'a>, node: &NodeName) -> Vec<&'a AbsPath> {
    let here =
        cx.spec.mounts.iter().filter(|(name, mount)| {
            mount.state == MountState::Mounted && mount.is_on(node) && cx.spec.is_managed(name)
        });
    here.map(|(_, mount)| &mount.path).collect()
}
