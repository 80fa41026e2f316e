//! The paths of an image on this node.

use std::path::PathBuf;

use crate::layout::{DISK, FOLDER};
use crate::system::mounts;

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

    /// Those of the file system in the image, from the oldest on.
    pub fn mount_points(&self) -> Vec<PathBuf> {
        mounts::all().into_iter().filter(|it| it.source == self.device).map(|it| it.path).collect()
    }

    pub fn mounted_root(&self) -> Option<PathBuf> {
        self.mount_points().into_iter().next()
    }
}
