//! Reads and changes what every node has: packages, files, block devices, brick directories, host names and ports.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{MARK, error_message, field, rows, scripts, succeeded};
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError};

/// How long the installation of packages may take.
const INSTALL_DEADLINE: Duration = Duration::from_secs(900);

/// A family of Linux distributions that use the same package manager.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// Uses dpkg and apt-get.
    Debian,
    /// Uses rpm and dnf.
    RedHat,
    /// Any other distribution. bricklayer cannot install packages there.
    Other,
}

impl Family {
    fn name(self) -> &'static str {
        match self {
            Self::Debian => "debian",
            Self::RedHat => "redhat",
            Self::Other => "other",
        }
    }
}

/// The operating system, the clock and the packages of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeFacts {
    /// The distribution and its version, such as `debian 12`.
    pub os: String,
    pub family: Family,
    pub hostname: String,
    /// The system time, in seconds since the epoch.
    pub clock: f64,
    /// The time since the node booted, in seconds.
    pub uptime: f64,
    pub memory_kib: u64,
    /// Whether an interrupted installation has left services blocked from starting, see [`release_hold`].
    pub hold: bool,
    /// Whether rgmanager is installed, the cluster manager before Pacemaker.
    pub rgmanager: bool,
    /// The user as whom commands run, unless that is root.
    pub unprivileged_user: Option<String>,
    /// The version of each requested package that is installed.
    pub packages: BTreeMap<String, String>,
}

/// Reads a node's operating system, its clock and the installed versions of `packages`.
#[must_use]
pub fn facts(packages: &[&str]) -> Query<NodeFacts> {
    let command = Command::reads(Program::Script(scripts::QUERY_NODE), packages.iter().copied());
    Query { command, read: read_node }
}

fn read_node(output: &Output) -> Result<NodeFacts, ReadError> {
    succeeded(output, "sh")?;
    let mut facts: BTreeMap<&str, &str> = BTreeMap::new();
    let mut packages = BTreeMap::new();
    for line in output.stdout.lines() {
        let mut fields = line.split('\t');
        match std::array::from_fn(|_| fields.next()) {
            [Some("package"), Some(_), Some("-"), None] => {}
            [Some("package"), Some(name), Some(version), None] => {
                packages.insert(name.to_owned(), version.to_owned());
            }
            [Some(key), Some(value), None, _] => {
                facts.insert(key, value);
            }
            _ => return Err(ReadError::Garbled(format!("`{line}`"))),
        }
    }
    let get = |key: &str| facts.get(key).copied().ok_or_else(|| ReadError::Garbled(format!("`{key}` is missing")));
    let number =
        |key: &str| get(key)?.parse::<f64>().map_err(|_| ReadError::Garbled(format!("`{key}` is not a number")));
    Ok(NodeFacts {
        os: get("os")?.to_owned(),
        family: match get("family")? {
            "debian" => Family::Debian,
            "redhat" => Family::RedHat,
            _ => Family::Other,
        },
        hostname: get("hostname")?.to_owned(),
        clock: number("clock")?,
        uptime: number("uptime")?,
        memory_kib: get("memory")?.parse().map_err(|_| ReadError::Garbled("`memory` is not a number".to_owned()))?,
        hold: get("hold")? == "yes",
        rgmanager: facts.contains_key("rgmanager"),
        unprivileged_user: facts.get("user").map(|user| (*user).to_owned()),
        packages,
    })
}

/// Installs packages, but prevents the services in them from starting.
#[must_use]
pub fn install(family: Family, packages: &[&str]) -> Command {
    let args = std::iter::once(family.name()).chain(packages.iter().copied());
    Command::changes(Program::Script(scripts::INSTALL_PACKAGES), args).within(INSTALL_DEADLINE)
}

/// Allows services to start again after an interrupted [`install`].
#[must_use]
pub fn release_hold() -> Command {
    Command::changes(Program::Script(scripts::RELEASE_HOLD), [""; 0])
}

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
    let command = Command::reads(Program::Script(scripts::QUERY_BRICKS), paths.into_iter().map(AbsPath::as_str));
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
            size_kib: field(size)?.unwrap_or(0),
            free_kib: field(free)?.unwrap_or(0),
            empty: empty != "no",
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
    let command = Command::reads(Program::Script(scripts::QUERY_DEVICES), devices.into_iter().map(AbsPath::as_str));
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

/// Creates a file system. The script refuses to do this on a device that is not blank.
#[must_use]
pub fn format(device: &AbsPath, filesystem: &str) -> Command {
    Command::changes(Program::Script(scripts::FORMAT_DEVICE), [device.as_str(), filesystem])
}

/// Creates the directory of a brick. If `mount` is given, this fails unless something is mounted there.
#[must_use]
pub fn make_brick(path: &AbsPath, mount: Option<&AbsPath>) -> Command {
    let mount = mount.map_or("-", AbsPath::as_str);
    Command::changes(Program::Script(scripts::MAKE_BRICK), [path.as_str(), mount])
}

/// Removes the volume ID from an empty brick directory, so that another volume can use it.
#[must_use]
pub fn release_brick(path: &AbsPath) -> Command {
    Command::changes(Program::Script(scripts::RELEASE_BRICK), [path.as_str()])
}

/// The addresses that each host name resolves to on the node.
pub fn names<'a>(names: impl IntoIterator<Item = &'a str>) -> Query<BTreeMap<String, Vec<String>>> {
    Query { command: Command::reads(Program::Script(scripts::QUERY_NAMES), names), read: read_names }
}

fn read_names(output: &Output) -> Result<BTreeMap<String, Vec<String>>, ReadError> {
    succeeded(output, "sh")?;
    let parse_row = |[name, addresses]: [&str; 2]| {
        let addresses = addresses.split(' ').filter(|address| *address != "-").map(str::to_owned).collect();
        Ok((name.to_owned(), addresses))
    };
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
}

/// The result of a connection attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortState {
    /// The connection was accepted.
    Open,
    /// The host is up, but no process listens on the port.
    Refused,
    /// There was no answer. The host is down, or a firewall drops the packets.
    Silent,
    /// The host name does not resolve.
    Unresolved,
}

/// Connects from the node to each `host:port`, or sends packets to `host:port/udp`. A UDP port is never `Open`: with a
/// program behind it, it is `Silent`.
pub fn ports(targets: impl IntoIterator<Item = String>) -> Query<BTreeMap<String, PortState>> {
    Query { command: Command::reads(Program::Script(scripts::QUERY_PORTS), targets), read: read_ports }
}

fn read_ports(output: &Output) -> Result<BTreeMap<String, PortState>, ReadError> {
    succeeded(output, "sh")?;
    let parse_row = |[target, answer]: [&str; 2]| {
        let answer = match answer {
            "open" => PortState::Open,
            "refused" => PortState::Refused,
            "silent" => PortState::Silent,
            "unresolved" => PortState::Unresolved,
            other => return Err(ReadError::Garbled(format!("unknown state `{other}` of port {target}"))),
        };
        Ok((target.to_owned(), answer))
    };
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
}

/// The text of the file at `path`, or `None` if it does not exist.
#[must_use]
pub fn text_of(path: &str) -> Query<Option<String>> {
    Query { command: Command::reads(Program::Tool("cat"), [path]), read: read_text_or_none }
}

fn read_text_or_none(output: &Output) -> Result<Option<String>, ReadError> {
    match output.status {
        0 => Ok(Some(output.stdout.clone())),
        1 if output.stderr.contains("No such file or directory") => Ok(None),
        _ => Err(ReadError::Refused(error_message(output))),
    }
}

/// Writes a file that every user can read and execute.
#[must_use]
pub fn write_program(path: &str, text: &str) -> Command {
    Command::changes(Program::Script(scripts::WRITE_FILE), [path, "0755"]).with_input(text)
}

/// Writes a file that every user can read.
#[must_use]
pub fn write(path: &str, text: &str) -> Command {
    Command::changes(Program::Script(scripts::WRITE_FILE), [path, "0644"]).with_input(text)
}

/// Removes a regular file, if it exists.
#[must_use]
pub fn remove(path: &str) -> Command {
    Command::changes(Program::Script(scripts::REMOVE_FILE), [path])
}

/// This file exists while the node is drained. A file survives reboots, and can be read while all daemons are stopped.
pub const DRAINED: &str = "/var/lib/bricklayer/drained";

#[must_use]
pub fn drained() -> Query<bool> {
    let read = |output: &Output| read_text_or_none(output).map(|text| text.is_some());
    Query { command: Command::reads(Program::Tool("cat"), [DRAINED]), read }
}

#[must_use]
pub fn mark_drained() -> Command {
    write(DRAINED, &format!("{MARK} this node is drained; `bricklayer node resume` brings it back\n"))
}

#[must_use]
pub fn unmark_drained() -> Command {
    Command::changes(Program::Script(scripts::REMOVE_FILE), [DRAINED])
}

/// The text of `/etc/hosts`.
#[must_use]
pub fn hosts_file() -> Query<String> {
    Query { command: Command::reads(Program::Tool("cat"), ["/etc/hosts"]), read: read_text }
}

fn read_text(output: &Output) -> Result<String, ReadError> {
    succeeded(output, "coreutils")?;
    Ok(output.stdout.clone())
}

/// Finds the lines that bricklayer manages for `cluster` in the text of `/etc/hosts`.
#[must_use]
pub fn hosts_block(text: &str, cluster: &str) -> Option<String> {
    let (_, rest) = text.split_once(&format!("# bricklayer {cluster}: begin\n"))?;
    let (block, _) = rest.split_once(&format!("# bricklayer {cluster}: end"))?;
    Some(block.to_owned())
}

/// Replaces the lines that bricklayer manages for `cluster` in `/etc/hosts`.
#[must_use]
pub fn write_hosts(cluster: &str, block: &str) -> Command {
    Command::changes(Program::Script(scripts::WRITE_HOSTS), [cluster]).with_input(block)
}
