//! Reads and prepares the block devices and the brick directories of a node.

pub mod durability;
pub mod filesystems;

use std::collections::BTreeMap;

use super::{field, rows, succeeded};
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, script};

const QUERY_BRICKS: Script = script!("query-bricks", "query-bricks.sh");
const QUERY_DEVICES: Script = script!("query-devices", "device-signature.sh", "query-devices.sh");
const QUERY_UUIDS: Script = script!("query-uuids", "query-uuids.sh");
const MAKE_BRICK: Script = script!("make-brick", "make-brick.sh");
/// Removes Gluster's volume ID attribute from an empty brick directory, so that another volume can use it.
const RELEASE_BRICK: Script = script!("release-brick", "release-brick.sh");
const FORMAT_DEVICE: Script = script!("format-device", "device-signature.sh", "format-device.sh");

/// The extended attribute with which bricks of a disperse volume count the changes of a directory (`EC_XATTR_VERSION`
/// in ec-types.h).
const DISPERSE_VERSION: &str = "trusted.ec.version";

/// The observed state of a brick directory and its file system. The directory need not exist yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrickDir {
    pub kind: PathKind,
    /// The mount point of the file system that has the path. If the path does not exist, its nearest existing parent
    /// counts.
    pub mount: String,
    /// Whether the path is on the root file system.
    pub on_root: bool,
    /// The ID of the volume that the brick belongs to.
    pub volume_id: Option<String>,
    /// How many entries the brick lists as stale on other replicas. `None` if no glusterfsd has ever served the brick.
    pub pending: Option<u64>,
    /// The process ID of the glusterfsd that serves the brick.
    pub process: Option<u32>,
    /// The size of the file system, in KiB.
    pub size_kib: u64,
    /// The free space of the file system, in KiB.
    pub free_kib: u64,
    /// Whether the directory has no content. An empty `.glusterfs` does not count.
    pub empty: bool,
    /// Whether it has the folder of an image.
    pub has_image: bool,
}

/// The type of file at the path of a brick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PathKind {
    Dir,
    Absent,
    /// Exists, but is not a directory.
    Other,
}

pub fn bricks<'a>(paths: impl IntoIterator<Item = &'a AbsPath>) -> Query<BTreeMap<String, BrickDir>> {
    let command = Command::reads(Program::Script(QUERY_BRICKS), paths.into_iter().map(AbsPath::as_str));
    Query { command, read: read_bricks }
}

/// Whether the root directory of a disperse brick has a version attribute.
///
/// The root directory gets the attribute with the first file of the volume. On a replacement brick, it gets the
/// attribute after self-heal has started and has read which entries the root directory must have. Until then, no other
/// brick lists what the new brick is missing.
#[must_use]
pub fn coded_version(path: &AbsPath) -> Query<bool> {
    let args = ["--absolute-names", "-e", "hex", "-n", DISPERSE_VERSION, "--", path.as_str()];
    Query { command: Command::reads(Program::Tool("getfattr"), args), read: read_coded_version }
}

fn read_coded_version(output: &Output) -> Result<bool, ReadError> {
    if output.status == 1 && output.stderr.trim_end().ends_with("No such attribute") {
        return Ok(false);
    }
    succeeded(output, "attr")?;
    Ok(output.stdout.lines().any(|line| line.starts_with(DISPERSE_VERSION)))
}

/// Parses a size in KiB. Its number of bytes must fit into a `u64` too.
fn kib(text: &str) -> Result<u64, ReadError> {
    let kib: u64 = field(text)?.unwrap_or(0);
    kib.checked_mul(1024).map(|_| kib).ok_or_else(|| ReadError::Garbled(format!("`{text}` is not a size")))
}

fn read_bricks(output: &Output) -> Result<BTreeMap<String, BrickDir>, ReadError> {
    succeeded(output, "attr")?;
    let parse_row = |row: [&str; 10]| {
        let [path, kind, mount, root, volume_id, pending, process, size, free, empty] = row;
        let kind = match kind {
            "dir" => PathKind::Dir,
            "absent" => PathKind::Absent,
            _ => PathKind::Other,
        };
        let dir = BrickDir {
            kind,
            mount: mount.to_owned(),
            on_root: root == "root",
            volume_id: field(volume_id)?,
            pending: field(pending)?,
            process: field(process)?,
            size_kib: kib(size)?,
            free_kib: kib(free)?,
            empty: !["no", "image"].contains(&empty),
            has_image: empty == "image",
        };
        Ok((path.to_owned(), dir))
    };
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
}

/// What a block device contains, and where it is mounted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockDevice {
    pub content: DeviceContent,
    /// The mount point, if the device is mounted.
    pub mount: Option<String>,
}

/// The content of a block device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceContent {
    /// The device does not exist.
    Absent,
    /// Neither wipefs nor blkid finds a signature.
    Blank,
    /// The type of the signature that was found, such as `xfs`.
    Signature(String),
}

pub fn devices<'a>(devices: impl IntoIterator<Item = &'a AbsPath>) -> Query<BTreeMap<String, BlockDevice>> {
    let command = Command::reads(Program::Script(QUERY_DEVICES), devices.into_iter().map(AbsPath::as_str));
    Query { command, read: read_devices }
}

fn read_devices(output: &Output) -> Result<BTreeMap<String, BlockDevice>, ReadError> {
    succeeded(output, "util-linux")?;
    let parse_row = |[device, state, mount]: [&str; 3]| {
        let content = match state {
            "absent" => DeviceContent::Absent,
            "blank" => DeviceContent::Blank,
            signature => DeviceContent::Signature(signature.to_owned()),
        };
        Ok((device.to_owned(), BlockDevice { content, mount: field(mount)? }))
    };
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
}

/// The folder in which udev names each file system by its UUID.
pub const BY_UUID: &str = "/dev/disk/by-uuid/";

/// The names in [`BY_UUID`], each with that of the `devices` which it stands for.
pub fn uuids<'a>(devices: impl IntoIterator<Item = &'a AbsPath>) -> Query<BTreeMap<String, Option<String>>> {
    fn read(output: &Output) -> Result<BTreeMap<String, Option<String>>, ReadError> {
        succeeded(output, "coreutils")?;
        rows(&output.stdout)?.into_iter().map(|[name, device]| Ok((name.to_owned(), field(device)?))).collect()
    }
    Query { command: Command::reads(Program::Script(QUERY_UUIDS), devices.into_iter().map(AbsPath::as_str)), read }
}

/// Creates a file system. The script refuses to do this on a device that is not blank.
#[must_use]
pub fn format(device: &AbsPath, filesystem: &str) -> Command {
    Command::changes(Program::Script(FORMAT_DEVICE), [device.as_str(), filesystem])
}

/// Creates the directory of a brick, and on ext4 makes it sync its directories. If `mount` is given, this fails unless something is mounted there.
#[must_use]
pub fn make_brick(path: &AbsPath, mount: Option<&AbsPath>) -> Command {
    let mount = mount.map_or("-", AbsPath::as_str);
    Command::changes(Program::Script(MAKE_BRICK), [path.as_str(), mount])
}

/// Removes the volume ID from an empty brick directory, so that another volume can use it.
#[must_use]
pub fn release_brick(path: &AbsPath) -> Command {
    Command::changes(Program::Script(RELEASE_BRICK), [path.as_str()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_that_overflows_as_bytes_is_unexpected_output() {
        assert_eq!(kib("1048576"), Ok(1_048_576));
        assert!(matches!(kib("9223372036854775807"), Err(ReadError::Garbled(_))));
    }
}
