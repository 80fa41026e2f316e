//! The program on the nodes, its resource agent, and the commands and queries for them. `README.md` describes them.

use std::time::Duration;

use serde::Deserialize;

use crate::desired::resources::mount::IMAGE_PROGRAM;
use crate::desired::sections::images::ImageSize;
use crate::desired::sections::snapshots::SnapshotCounts;
use crate::features::snapshots::program::SnapshotReport;
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, VolumeName, script};
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::{agent_launcher, resource_agent};
use crate::tools::{field, rows, succeeded};

const QUERY_IMAGE: Script = script!("query-image", "../scripts/sync-flag.sh", "../scripts/query-image.sh");
const SYNC_SHARDS: Script = script!("sync-shards", "../scripts/sync-flag.sh", "../scripts/sync-shards.sh");
const UNSYNC_SHARDS: Script = script!("unsync-shards", "../scripts/unsync-shards.sh");
/// The latest version of the header that this release reads.
const HEADER_FORMAT: u32 = 2;
const SHARD_BYTES: u64 = 16 << 20;
/// The progress of a job begins with this while its client creates shards.
pub(super) const ALLOCATING: &str = "allocating";

pub(super) const AGENT_FILE: &str = "/usr/lib/ocf/resource.d/bricklayer/image";
/// Each node needs it, because Pacemaker probes the mount on all of them.
pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "the program and the resource agent for [images](images.md)",
    files: &[
        OwnFile::program(IMAGE_PROGRAM, agent_launcher!("image")),
        OwnFile::program(AGENT_FILE, resource_agent!("image")).running(IMAGE_PROGRAM),
    ],
    units: &["bricklayer-image-*"],
    ..Installation::NOTHING
};

/// The state of an image, as its file begins with it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct ImageHeader {
    format: u32,
    /// The replica with the highest one has the newest header.
    pub(super) serial: u64,
    pub(super) state: ImagePhase,
    pub(super) size: u64,
    /// Whether the plain files on the volume are a copy that a move has read or written.
    pub(super) has_copy: bool,
    /// The version of the CIB at which the image and the plain files were equal, while the service was stopped.
    pub(super) equal_at: String,
    /// Whether the file system has had an I/O error since its last check.
    #[serde(default)]
    pub(super) needs_check: bool,
    /// Only btrfs has them.
    pub(super) snapshots: Option<SnapshotCounts>,
    /// The patterns of the files that have a copy beside the image.
    #[serde(skip)]
    pub(super) outline: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum ImagePhase {
    /// It has no file system.
    New,
    /// It has the service's files.
    Live,
    /// It has at most a copy of them.
    Spare,
}

/// What one node has of an image.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ImageReport {
    /// The progress of the running job.
    pub(super) job: Option<String>,
    /// Why the last job has failed.
    pub(super) failure: Option<String>,
    /// The free bytes in the file system, if the service has it mounted here.
    pub(super) free: Option<u64>,
    pub(super) snapshots: Option<SnapshotReport>,
    pub(super) header: Option<ImageHeader>,
    /// A block that each mount needs, and that has wrong contents on this brick, such as `superblock`.
    pub(super) damaged: Option<String>,
    /// Whether the brick has other files than the image.
    pub(super) has_files: bool,
    /// Whether release 0.3 has attached the image here. That device relies on bricks that sync each write.
    pub(super) lacks_server: bool,
    pub(super) synced: SyncedShards,
    /// The bytes of the brick's shards, also of those beyond the end of the image.
    pub(super) reserved: u64,
}

/// The shards for which a brick syncs each write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum SyncedShards {
    #[default]
    None,
    Some,
    All,
}

pub(crate) fn report(volume: &VolumeName, brick: Option<&AbsPath>) -> Query<ImageReport> {
    let args = [volume.as_str(), brick.map_or("-", AbsPath::as_str)];
    Query { command: Command::reads(Program::Script(QUERY_IMAGE), args), read: read_report }
}

fn read_report(output: &Output) -> Result<ImageReport, ReadError> {
    succeeded(output, "coreutils")?;
    let mut report = ImageReport::default();
    for [kind, value] in rows(&output.stdout)? {
        match kind {
            "job" => report.job = Some(value.to_owned()),
            "failure" => report.failure = Some(value.to_owned()),
            "free" => report.free = field(value)?,
            "snapshots" => report.snapshots = Some(SnapshotReport::read(value)?),
            // A heal sets the size of a file before it copies the contents.
            "header" if value.is_empty() => {}
            "header" => report.header = Some(read_header(value)?),
            "outline" => {
                if let Some(header) = &mut report.header {
                    header.outline = value.split_whitespace().map(str::to_owned).collect();
                }
            }
            "shards" => report.reserved = field(value)?.map_or(0, |count: u64| count * SHARD_BYTES),
            "damaged" => report.damaged = Some(value.to_owned()),
            "files" => report.has_files = true,
            "synced" => report.synced = if value == "all" { SyncedShards::All } else { SyncedShards::Some },
            "serverless" => report.lacks_server = true,
            other => return Err(ReadError::Garbled(format!("unknown kind `{other}`"))),
        }
    }
    Ok(report)
}

fn read_header(text: &str) -> Result<ImageHeader, ReadError> {
    let header = serde_json::from_str(text).ok().filter(|header: &ImageHeader| header.format <= HEADER_FORMAT);
    header.ok_or_else(|| ReadError::Garbled("the header of the image is damaged, or is from a newer bricklayer".into()))
}

pub(super) fn set_synced(brick: &AbsPath, is_synced: bool) -> Command {
    let script = if is_synced { SYNC_SHARDS } else { UNSYNC_SHARDS };
    Command::changes(Program::Script(script), [brick.as_str()]).within(Duration::from_secs(600))
}

#[derive(Clone, Copy)]
pub(super) struct ImageShape<'a> {
    pub(super) size: ImageSize,
    /// A new image has btrfs with them, and XFS without.
    pub(super) snapshots: Option<SnapshotCounts>,
    pub(super) outline: &'a [String],
}

/// Slow work, which runs in the background on one node.
pub(super) enum ImageTask<'a> {
    Create {
        is_live: bool,
        shape: ImageShape<'a>,
    },
    /// Creates the shards for this size on a brick of the node.
    Reserve {
        brick: &'a AbsPath,
        size: ImageSize,
    },
    /// Grows the image, and sets the rest of its shape.
    Adjust(ImageShape<'a>),
    /// Without a version of the CIB, the service goes on running.
    Copy {
        into_image: bool,
        cib_version: Option<&'a str>,
    },
    /// Moves the files out, formats the image again, and moves them in.
    Convert {
        cib_version: &'a str,
        shape: ImageShape<'a>,
    },
    RemoveFiles,
    RemoveImage,
}

impl ImageTask<'_> {
    pub(super) fn start(&self, volume: &VolumeName) -> Command {
        let shaped = |task: &[&str], &ImageShape { size, snapshots, outline }: &ImageShape<'_>| {
            let counts =
                snapshots.map(|it| ["--snapshots".to_owned(), format!("{},{},{}", it.hourly, it.daily, it.weekly)]);
            let words = task
                .iter()
                .map(ToString::to_string)
                .chain(counts.into_iter().flatten())
                .chain([size.bytes().to_string()]);
            words.chain(outline.iter().cloned()).collect::<Vec<_>>()
        };
        let task = match self {
            Self::Create { is_live, shape } => shaped(&["create", if *is_live { "live" } else { "spare" }], shape),
            Self::Reserve { brick, size } => vec!["reserve".to_owned(), brick.to_string(), size.bytes().to_string()],
            Self::Adjust(shape) => shaped(&["adjust"], shape),
            Self::Copy { into_image, cib_version } => {
                ["move", if *into_image { "in" } else { "out" }, cib_version.unwrap_or("-")].map(str::to_owned).into()
            }
            Self::Convert { cib_version, shape } => shaped(&["convert", cib_version], shape),
            Self::RemoveFiles => vec!["remove-files".to_owned()],
            Self::RemoveImage => vec!["remove-image".to_owned()],
        };
        let args = ["start", volume.as_str()].into_iter().chain(task.iter().map(String::as_str));
        Command::changes(Program::Tool(IMAGE_PROGRAM), args)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_or_newer_header_is_unknown_and_an_empty_one_is_missing() {
        let read = |header: &str| read_report(&Output { stdout: format!("header\t{header}\n"), ..Output::default() });
        let header = r#"{"format": 1, "serial": 3, "state": "live", "size": 9, "has_copy": false, "equal_at": ""}"#;
        assert_eq!(read(header).unwrap().header.map(|it| it.state), Some(ImagePhase::Live));
        assert_eq!(read("").unwrap().header, None);
        assert!(read(&header.replace("1,", "3,")).is_err() && read(&header[..40]).is_err());
    }
}
