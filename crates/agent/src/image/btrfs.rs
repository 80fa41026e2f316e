//! btrfs in an image. `../snapshots/README.md` describes its subvolumes.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};

use super::places::Places;
use crate::error::{Outcome, Result, fail};
use crate::layout::FILES_SUBVOLUME as FILES;
use crate::snapshots::reserve;
use crate::system::commands::{Run, command};
use crate::system::files;

pub const SNAPSHOTS: &str = "snapshots";
/// With access times, reading a file would use up space.
const OPTIONS: &str = "noatime,discard=async";

/// The other brick has the second copy of the metadata. Linux 5.15 has all these features.
pub fn format(places: &Places, size: u64, owner: &fs::Metadata) -> Result<()> {
    let mut mkfs =
        command!("mkfs.btrfs", "--quiet", "--force", "--nodiscard", "--metadata=single", "--sectorsize=4096");
    mkfs.arg(format!("--byte-count={size}")).arg(&places.device).run()?;
    mount_subvolume(places, "/", "", &places.top())?;
    let (top, root) = (places.top(), numbered(&places.top(), 1));
    let fill = || {
        command!("btrfs", "subvolume", "create", &root).run()?;
        command!("btrfs", "subvolume", "create", top.join(SNAPSHOTS)).run()?;
        chown(&root, Some(owner.uid()), Some(owner.gid())).at(&root)?;
        fs::set_permissions(&root, owner.permissions()).at(&root)?;
        // The owner of a snapshot could make it writable here.
        fs::set_permissions(&top, Permissions::from_mode(0o700)).at(&top)?;
        reserve::set_metadata_aside(&top)?;
        files::sync_file_system(&top)
    };
    let outcome = fill();
    places.unmount().and(outcome)
}

pub fn numbered(top: &Path, number: u64) -> PathBuf {
    top.join(format!("{FILES}{number}"))
}

/// The number of the files in use, and those that a rollback has left.
pub fn numbers(top: &Path) -> Result<(u64, Vec<u64>)> {
    let names = files::names(top)?;
    let mut all: Vec<u64> =
        names.iter().filter_map(|it| str::from_utf8(it).ok()?.strip_prefix(FILES)?.parse().ok()).collect();
    all.sort_unstable();
    let Some(current) = all.pop() else { fail!("{} has no subvolume with the files", top.display()) };
    Ok((current, all))
}

/// The root comes last, so a service that has it has the snapshots too. This can be repeated after a failure.
pub fn mount(places: &Places, root: &Path) -> Result<()> {
    let mounted = places.mount_points();
    for (subvolume, options, path) in [("/", "", places.top()), (SNAPSHOTS, ",ro,nosuid,nodev", places.snapshots())] {
        if !mounted.contains(&path) {
            mount_subvolume(places, subvolume, options, &path)?;
        }
    }
    mount_subvolume(places, &format!("{FILES}{}", numbers(&places.top())?.0), "", root)
}

fn mount_subvolume(places: &Places, subvolume: &str, options: &str, path: &Path) -> Result<()> {
    files::make_folder(path)?;
    places.mount("btrfs", &format!("subvol={subvolume},{OPTIONS}{options}"), path)
}

/// The folder in /sys with the limits of its cache. btrfs does not use those of its device.
pub fn cache_settings(device: &Path) -> Result<Option<PathBuf>> {
    Ok(system_folder(device)?.map(|it| it.join("bdi")))
}

/// The folder of the file system in /sys. `device` has the kernel's name.
pub fn system_folder(device: &Path) -> Result<Option<PathBuf>> {
    let has_device = |folder: &PathBuf| device.file_name().is_some_and(|it| folder.join("devices").join(it).exists());
    Ok(files::entries("/sys/fs/btrfs")?.flatten().map(|it| it.path()).find(has_device))
}
