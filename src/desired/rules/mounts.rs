//! Checks each mount on its own. `path_conflicts` compares mount points with each other and with bricks.

use super::nodes;
use crate::desired::{Mount, MountState, Spec, VolumeState};
use crate::model::{Findings, SpecPath, VolumeName};
use crate::tools::mount::options as mount_options;
use crate::tools::{gluster_options, systemd};

/// The maximum length of a unit name (`UNIT_NAME_MAX` in systemd, without the NUL).
const UNIT_NAME_MAX: usize = 255;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, mount) in &spec.mounts {
        let path = SpecPath::of(["mounts"]).at(name);
        check_nodes(spec, mount, &path, findings);
        check_unit(mount, path.at("path"), findings);
        if mount.state == MountState::Mounted {
            check_volume(spec, mount, &path.at("volume"), findings);
        }
        for (index, option) in mount.options.iter().enumerate() {
            check_option(option, path.at("options").at(index), findings);
        }
    }
}

fn check_nodes(spec: &Spec, mount: &Mount, path: &SpecPath, findings: &mut Findings) {
    let Some(nodes) = &mount.nodes else { return };
    let path = path.at("nodes");
    if nodes.is_empty() {
        findings.error(
            path.clone(),
            "no-nodes",
            "the mount has no nodes",
            "remove `nodes` to mount the volume on all nodes",
        );
    }
    for node in nodes {
        nodes::require(spec, node, nodes, path.at(node), findings);
    }
}

/// Checks the length of the mount unit's name. A name that is too long fails the query for all units of the node.
fn check_unit(mount: &Mount, path: SpecPath, findings: &mut Findings) {
    let length = systemd::mount_unit_name(&mount.path).len();
    if length > UNIT_NAME_MAX {
        let message = format!("the name of the mount unit for this path would have {length} characters");
        let hint = format!("systemd accepts at most {UNIT_NAME_MAX}; use a shorter path");
        findings.error(path, "path-too-long", message, hint);
    }
}

fn check_volume(spec: &Spec, mount: &Mount, path: &SpecPath, findings: &mut Findings) {
    let volume = &mount.volume;
    match spec.volumes.get(volume).map(|volume| volume.state) {
        Some(VolumeState::Started) => {}
        Some(VolumeState::Stopped) => findings.warn(
            path.clone(),
            "mount-of-stopped-volume",
            format!("volume {volume} is stopped, so the mount would hang"),
            "write `state: absent` for the mount, or start the volume",
        ),
        Some(VolumeState::Absent) => findings.error(
            path.clone(),
            "mount-of-absent-volume",
            format!("volume {volume} has `state: absent`"),
            "also write `state: absent` for the mount",
        ),
        None => {
            let all = "add it to `volumes`, or write the name of an existing volume";
            let hint = findings.did_you_mean(volume.as_str(), spec.volumes.keys().map(VolumeName::as_str), all);
            findings.error(path.clone(), "unknown-volume", format!("there is no volume `{volume}`"), hint);
        }
    }
}

/// Checks a mount option. `mount.glusterfs` splits its options at commas and spaces, also inside quotes, and passes them
/// through `echo`, which interprets backslashes.
fn check_option(option: &str, path: SpecPath, findings: &mut Findings) {
    let is_special = |c: char| c.is_whitespace() || c.is_control() || ",\\".contains(c);
    let has_open_quote = option.matches('"').count() % 2 == 1;
    if option.is_empty() || option.starts_with('-') || option.contains(is_special) || has_open_quote {
        let message = format!("`{}` is not a single mount option", option.escape_debug());
        let hint = "write one option per list item, without `-o`, commas, spaces, backslashes and unclosed quotes";
        findings.error(path, "mount-option", message, hint);
    } else if option.strip_prefix("kernel-writeback-cache=").and_then(gluster_options::parse_boolean) == Some(true) {
        // The kernel then writes whole pages, but the brick still appends each of them to a file with `O_APPEND`.
        let message = "with this option, GlusterFS silently corrupts files that programs append to";
        findings.warn(path, "writeback-cache", message, "remove the option");
    } else if !mount_options::is_known(option) {
        let hint = findings.did_you_mean(
            option.split('=').next().unwrap_or(option),
            mount_options::names(),
            "see `man mount.glusterfs`",
        );
        let message = format!("`mount.glusterfs` of GlusterFS 10 and 11 refuses the option `{option}`");
        let hint = mount_options::form(option).map_or(hint, |form| format!("write `{form}`"));
        findings.warn(path, "unknown-mount-option", message, hint);
    }
}
