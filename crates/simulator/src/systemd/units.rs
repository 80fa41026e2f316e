//! Reads the files and the state of units as systemd does.

use super::names::{is_mount, mount_unit};
use super::state::{Active, Unit};
use crate::gluster::guard;
use crate::{NodeName, World};

pub(super) const UNIT_FOLDER: &str = "/etc/systemd/system/";

/// Why a unit did not start or stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnitError {
    NotFound,
    /// The unit file is invalid.
    BadSetting,
    /// The unit failed, or one that it requires.
    JobFailed,
    /// The unit's process exited with an error.
    ProcessFailed,
}

/// The value of a setting in a unit file.
pub(crate) fn setting<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    text.lines()
        .rev()
        .find_map(|line| line.trim().strip_prefix(key)?.strip_prefix('='))
        .filter(|value| !value.is_empty())
}

pub(super) fn unit_state<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w Unit> {
    world.nodes[at].units.get(unit)
}

pub(super) fn active(world: &World, at: &NodeName, unit: &str) -> Active {
    unit_state(world, at, unit).map_or(Active::Inactive, |unit| unit.active)
}

/// The text of a unit file in `/etc`.
pub(super) fn unit_file<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w str> {
    world.nodes[at].files.get(&[UNIT_FOLDER, unit].concat()).map(|file| file.text.as_str())
}

/// The text of a unit file in `/etc`, or for glusterd the text of bricklayer's drop-in.
pub(super) fn text_on_disk<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w str> {
    let drop_in = || world.nodes[at].files.get(guard::UNIT_FILE).map(|file| file.text.as_str());
    if unit == guard::UNIT { drop_in() } else { unit_file(world, at, unit) }
}

/// The unit file as systemd uses it. While the unit is in use, this is the text that systemd last read.
pub(crate) fn unit_text<'w>(world: &'w World, at: &NodeName, unit: &str) -> Option<&'w str> {
    let in_use = unit_state(world, at, unit).filter(|unit| unit.active != Active::Inactive);
    in_use.and_then(|unit| unit.read.as_deref()).or_else(|| text_on_disk(world, at, unit))
}

pub(super) fn has_file(world: &World, at: &NodeName, unit: &str) -> bool {
    unit_file(world, at, unit).is_some() || (!is_mount(unit) && unit_state(world, at, unit).is_some())
}

/// Whether systemd has generated the unit of a mount from `/etc/fstab`.
pub(super) fn is_in_fstab(world: &World, at: &NodeName, unit: &str) -> bool {
    let table = world.nodes[at].files.get("/etc/fstab").map_or("", |file| file.text.as_str());
    let mut paths = table.lines().filter_map(|line| line.split_whitespace().nth(1));
    paths.any(|path| mount_unit(path) == unit) && unit_file(world, at, unit).is_none()
}

pub(super) fn is_stale(world: &World, at: &NodeName, unit: &str) -> bool {
    let in_use = unit_state(world, at, unit).filter(|unit| unit.active != Active::Inactive);
    // glusterd can run without having read any file in `/etc`, if it was started before the drop-in existed.
    let read = in_use.map(|in_use| in_use.read.as_deref()).filter(|read| unit == guard::UNIT || read.is_some());
    read.is_some_and(|read| text_on_disk(world, at, unit).is_some_and(|text| Some(text) != read))
}

pub(super) fn load_state(world: &World, at: &NodeName, unit: &str) -> &'static str {
    let is_misnamed = |text: &str| setting(text, "Where").is_none_or(|path| mount_unit(path) != unit);
    if is_mount(unit) && unit_text(world, at, unit).is_some_and(is_misnamed) {
        "bad-setting"
    } else if has_file(world, at, unit) || active(world, at, unit) == Active::Active {
        "loaded"
    } else {
        "not-found"
    }
}

/// Whether a unit mounts a local file system.
#[must_use]
pub(crate) fn is_local_mount(world: &World, at: &NodeName, unit: &str) -> bool {
    unit_file(world, at, unit).and_then(|text| setting(text, "What")).is_some_and(|what| what.starts_with("/dev/"))
}

pub(crate) const HOLD_CONDITION: &str = "ConditionPathExists=!";

/// The drop-in with which `cluster stop` keeps a unit from starting.
pub(crate) fn hold_file(unit: &str) -> String {
    format!("/etc/systemd/system/{unit}.d/bricklayer-hold.conf")
}

/// Whether the condition of a hold fails. systemd then skips the start of the unit, and reports no error.
pub(crate) fn is_held(world: &World, at: &NodeName, unit: &str) -> bool {
    let files = &world.nodes[at].files;
    files
        .get(&hold_file(unit))
        .and_then(|it| it.text.strip_prefix(HOLD_CONDITION))
        .is_some_and(|it| files.contains_key(it))
}
