//! Finds conflicting paths on a node: two bricks in one directory, a brick inside a mount, and so on.
//!
//! The paths of each node are sorted by their components, so that every path directly follows the paths that contain
//! it. A single pass then finds all conflicts, however many bricks there are.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::desired::{Brick, MountState, Spec};
use crate::model::{AbsPath, Findings, NodeName, SpecPath};

/// System directories that cannot be a brick or a mount point themselves. This list does not restrict paths below them.
const SYSTEM_DIRECTORIES: &[&str] = &[
    "/bin", "/boot", "/etc", "/home", "/lib", "/lib64", "/media", "/mnt", "/opt", "/root", "/sbin", "/srv", "/tmp",
    "/usr", "/var", "/var/lib", "/var/log",
];

/// System directories that cannot contain bricks or mounts at all.
const SYSTEM_TREES: &[&str] =
    &["/dev", "/proc", "/run", "/sys", "/boot", "/etc", "/usr", "/bin", "/sbin", "/lib", "/lib64", "/var/lib/glusterd"];

/// What a path is used for.
#[derive(Clone, Copy)]
enum PathUse<'a> {
    Brick(&'a Brick),
    Mount,
}

struct UsedPath<'a> {
    path: &'a AbsPath,
    used_for: PathUse<'a>,
    owner: String,
    at: SpecPath,
}

impl fmt::Display for UsedPath<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.used_for {
            PathUse::Brick(_) => write!(f, "the brick {} of volume {}", self.path, self.owner),
            PathUse::Mount => write!(f, "the mount {} at {}", self.owner, self.path),
        }
    }
}

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let mut all = Findings::default();
    check_nodes(spec, &mut all);
    // Otherwise, a mount on a hundred nodes would be reported a hundred times.
    let mut reported = BTreeSet::new();
    all.0.retain(|finding| reported.insert((finding.path.clone(), finding.code)));
    findings.0.append(&mut all.0);
}

fn check_nodes(spec: &Spec, findings: &mut Findings) {
    let paths = paths(spec);
    for (node, paths) in &paths {
        // The paths that can contain the next one, outermost first.
        let mut parents: Vec<&UsedPath<'_>> = Vec::new();
        for inner in paths {
            parents.retain(|outer| outer.path.contains(inner.path));
            if let Some(outer) = parents.last() {
                report_overlap(node, outer, inner, findings);
            }
            parents.push(inner);
        }
        check_devices(node, paths, findings);
    }
    for (name, mount) in &spec.mounts {
        check_system_path(&mount.path, SpecPath::of(["mounts"]).at(name).at("path"), findings);
    }
}

fn paths(spec: &Spec) -> BTreeMap<&NodeName, Vec<UsedPath<'_>>> {
    let mut paths: BTreeMap<&NodeName, Vec<UsedPath<'_>>> = BTreeMap::new();
    for (name, volume) in spec.present_volumes() {
        let bricks = SpecPath::of(["volumes"]).at(name).at("bricks");
        for (index, brick) in volume.bricks.iter().enumerate() {
            let used_path = UsedPath {
                path: &brick.path,
                used_for: PathUse::Brick(brick),
                owner: name.to_string(),
                at: bricks.at(index),
            };
            paths.entry(&brick.node).or_default().push(used_path);
        }
    }
    for (name, mount) in spec.mounts.iter().filter(|(_, mount)| mount.state == MountState::Mounted) {
        let nodes: Vec<&NodeName> =
            mount.nodes.as_ref().map_or_else(|| spec.nodes.keys().collect(), |n| n.iter().collect());
        let at = SpecPath::of(["mounts"]).at(name).at("path");
        for node in nodes {
            let used_path =
                UsedPath { path: &mount.path, used_for: PathUse::Mount, owner: name.to_string(), at: at.clone() };
            paths.entry(node).or_default().push(used_path);
        }
    }
    for paths in paths.values_mut() {
        paths.sort_by_cached_key(|used_path| used_path.path.as_str().split('/').map(str::to_owned).collect::<Vec<_>>());
    }
    paths
}

fn report_overlap(node: &NodeName, outer: &UsedPath<'_>, inner: &UsedPath<'_>, findings: &mut Findings) {
    let is_same = outer.path == inner.path;
    let at = inner.at.clone();
    match (outer.used_for, inner.used_for) {
        (PathUse::Brick(_), PathUse::Brick(_)) if is_same => {
            let message = format!("`{node}:{}` is already a brick of volume {}", inner.path, outer.owner);
            findings.error(at, "duplicate-brick", message, "give each brick its own directory");
        }
        (PathUse::Mount, PathUse::Mount) if is_same => {
            let message = format!("mount {} already uses `{}` on {node}", outer.owner, inner.path);
            findings.error(at, "duplicate-mount", message, "give each mount its own directory");
        }
        (PathUse::Mount, PathUse::Mount) => findings.warn(
            at,
            "mount-in-mount",
            format!("this mount is inside {outer}, so its mount point is a directory of that volume"),
            "put the mount points side by side, so that one mount can fail without the other",
        ),
        (PathUse::Brick(_), PathUse::Brick(_)) => findings.error(
            at,
            "brick-in-brick",
            format!("this brick is inside {outer} on {node}, which would treat its files as its own"),
            "put the bricks side by side",
        ),
        (PathUse::Mount, PathUse::Brick(_)) => findings.error(
            at,
            "brick-in-mount",
            format!("this brick is inside {outer} on {node}, but a volume cannot store its files on a volume"),
            "put the brick on a local file system of the node",
        ),
        (PathUse::Brick(_), PathUse::Mount) => findings.error(
            at,
            "mount-in-brick",
            format!("this mount is inside {outer} on {node}, which only GlusterFS itself may access"),
            "use a mount point outside all bricks: `/gldata00`",
        ),
    }
}

/// Checks that brick devices and their mount points match one to one, and that no brick is in a system directory.
fn check_devices(node: &NodeName, paths: &[UsedPath<'_>], findings: &mut Findings) {
    let mut mount_points: BTreeMap<&AbsPath, AbsPath> = BTreeMap::new();
    let mut devices: BTreeMap<AbsPath, &AbsPath> = BTreeMap::new();
    for used_path in paths {
        let PathUse::Brick(brick) = used_path.used_for else { continue };
        check_system_path(&brick.path, used_path.at.clone(), findings);
        let (Some(device), Some(mount_point)) = (&brick.device, brick.path.parent()) else { continue };
        if let Some(other) = devices.insert(mount_point.clone(), device).filter(|other| *other != device) {
            let message = format!("`{mount_point}` on {node} is already the mount point of {other}");
            findings.error(used_path.at.clone(), "duplicate-device", message, "give each device its own directory");
        }
        if let Some(other) = mount_points.insert(device, mount_point.clone()).filter(|other| *other != mount_point) {
            let message = format!("`{device}` on {node} is already mounted on {other}");
            let hint = "put all bricks of a device below one directory";
            findings.error(used_path.at.clone(), "duplicate-device", message, hint);
        }
    }
}

fn check_system_path(path: &AbsPath, at: SpecPath, findings: &mut Findings) {
    let text = path.as_str();
    let is_below = |dir: &str| text.strip_prefix(dir).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    if SYSTEM_DIRECTORIES.contains(&text) || SYSTEM_TREES.iter().any(|dir| is_below(dir)) {
        let hint = "use a separate directory, such as `/bricks/data00/brick` or `/gldata00`";
        findings.error(at, "system-path", format!("`{path}` belongs to the operating system"), hint);
    }
}
