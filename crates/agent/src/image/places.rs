//! The paths of an image on this node.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use crate::error::Result;
use crate::layout::{DISK, FILES_SUBVOLUME, FOLDER};
use crate::system::commands::{Run, command};
use crate::system::mounts::{self, Mount};

/// Where one user of an image mounts things. A job has other places than the service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Places {
    pub volume: String,
    pub run: PathBuf,
    pub device: PathBuf,
}

impl Places {
    pub fn of_service(volume: &str) -> Self {
        let (run, device) = (format!("/run/bricklayer/image-{volume}"), format!("/dev/bricklayer/{volume}"));
        Self { volume: volume.to_owned(), run: run.into(), device: device.into() }
    }

    pub fn of_job(volume: &str) -> Self {
        let (run, device) = (format!("/run/bricklayer/image-{volume}/job"), format!("/dev/bricklayer/{volume}.job"));
        Self { volume: volume.to_owned(), run: run.into(), device: device.into() }
    }

    /// The mount of the volume, which has the header and the shards.
    pub fn sharded(&self) -> PathBuf {
        self.run.join("volume")
    }

    pub fn disk(&self) -> PathBuf {
        self.sharded().join(DISK)
    }

    /// A file in the image's folder on the volume.
    pub fn beside_disk(&self, name: &str) -> PathBuf {
        self.sharded().join(FOLDER).join(name)
    }

    /// It has the text of the claim that this user has written to the header.
    pub fn claim_note(&self) -> PathBuf {
        self.run.join("claim")
    }

    /// It exists after an I/O error of the file system.
    pub fn failure_note(&self) -> PathBuf {
        self.run.join("failed")
    }

    /// The header as this user has last written it.
    pub fn header_copy(&self) -> PathBuf {
        self.run.join("header")
    }

    /// The mount of all subvolumes of btrfs.
    pub fn top(&self) -> PathBuf {
        self.run.join("top")
    }

    /// The read-only mount of the snapshots.
    pub fn snapshots(&self) -> PathBuf {
        self.run.join("snapshots")
    }

    /// Tests whether a mount is of the file system in the image. btrfs takes the name by which udev has last scanned it.
    pub fn is_own(&self) -> impl Fn(&Mount) -> bool {
        let alias = fs::metadata(&self.device).ok().map(|it| format!("/dev/loop{}", rustix::fs::minor(it.rdev())));
        move |it| it.source == self.device || (it.kind == "btrfs" && it.source.to_str() == alias.as_deref())
    }

    /// Those of the file system in the image, from the oldest on.
    pub fn mounts(&self) -> Vec<Mount> {
        mounts::all().into_iter().filter(self.is_own()).collect()
    }

    pub fn mount_points(&self) -> Vec<PathBuf> {
        self.mounts().into_iter().map(|it| it.path).collect()
    }

    /// The mount with the files of the service.
    pub fn mounted_root(&self) -> Option<PathBuf> {
        let has_files = |it: &Mount| it.kind != "btrfs" || it.root.to_string_lossy().contains(FILES_SUBVOLUME);
        self.mounts().into_iter().find(has_files).map(|it| it.path)
    }

    pub fn mount(&self, kind: &str, options: &str, path: &Path) -> Result<()> {
        // With this context, the service needs the same permissions as on a plain volume.
        let has_selinux = Path::new("/sys/fs/selinux/enforce").exists();
        let options = [options, if has_selinux { ",context=system_u:object_r:fusefs_t:s0" } else { "" }].concat();
        command!("mount", "--no-canonicalize", "-t", kind, "-o", options, &self.device, path).run().map(drop)
    }

    /// Fails if a program uses it.
    pub fn unmount(&self) -> Result<()> {
        let paths = self.mount_points();
        paths.iter().rev().try_for_each(|it| command!("umount", "--no-canonicalize", it).run().map(drop))
    }
}
