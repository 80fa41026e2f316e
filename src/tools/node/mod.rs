//! Reads and changes what every node has: packages, files, host names and ports.

pub mod helpers;
pub mod host;
pub(crate) mod installation;
pub mod network;
pub(crate) mod programs;
pub mod runtime;
pub mod server;

use std::collections::BTreeMap;
use std::time::Duration;

use super::{MARK, error_message, rows, succeeded};
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};

const QUERY_NODE: Script = script!("query-node", "query-node.sh");
const QUERY_NAMES: Script = script!("query-names", "query-names.sh");
const QUERY_PORTS: Script = script!("query-ports", "query-ports.sh");
const WRITE_FILE: Script = script!("write-file", "put.sh", "write-file.sh");
pub(crate) const REMOVE_FILE: Script = script!("remove-file", "remove-file.sh");
const WRITE_HOSTS: Script = script!("write-hosts", "put.sh", "write-hosts.sh");
pub(crate) const INSTALL_PACKAGES: Script =
    script!("install-packages", "../gluster/sync-store.sh", "install-packages.sh");
/// Allows services to start again after an interrupted `install-packages`.
const RELEASE_HOLD: Script = script!("release-hold", "release-hold.sh");
const RETIRE_BACKUPS: Script = script!("retire-backups", "retire-backups.sh");
const RETIRE_NODE: Script =
    script!("retire-node", "../gluster/end-bricks.sh", "owned.sh", "runtimes.sh", "retire-node.sh");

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
    let command = Command::reads(Program::Script(QUERY_NODE), packages.iter().copied());
    Query { command, read: read_node }
}

fn read_node(output: &Output) -> Result<NodeFacts, ReadError> {
    // A missing program is an error here, because no package can be installed before this query succeeds.
    if !output.success() {
        return Err(ReadError::Refused(super::error_message(output)));
    }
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
    Command::changes(Program::Script(INSTALL_PACKAGES), args).within(INSTALL_DEADLINE)
}

/// Allows services to start again after an interrupted [`install`].
#[must_use]
pub fn release_hold() -> Command {
    Command::changes(Program::Script(RELEASE_HOLD), [""; 0])
}

/// The addresses that each host name resolves to on the node.
pub fn names<'a>(names: impl IntoIterator<Item = &'a str>) -> Query<BTreeMap<String, Vec<String>>> {
    Query { command: Command::reads(Program::Script(QUERY_NAMES), names), read: read_names }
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
    Query { command: Command::reads(Program::Script(QUERY_PORTS), targets), read: read_ports }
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

/// Whether there is a file at `path` that is not empty. Unlike [`text_of`], it is safe for secrets.
#[must_use]
pub fn has_file(path: &str) -> Query<bool> {
    test_path("-s", path)
}

/// Whether there is a file of any type at `path`.
#[must_use]
pub fn has_path(path: &str) -> Query<bool> {
    test_path("-e", path)
}

fn test_path(operator: &str, path: &str) -> Query<bool> {
    let read = |output: &Output| match output.status {
        0 | 1 => Ok(output.success()),
        _ => Err(ReadError::Refused(error_message(output))),
    };
    Query { command: Command::reads(Program::Tool("test"), [operator, path]), read }
}

/// Writes a file that every user can read and execute.
#[must_use]
pub fn write_program(path: &str, text: &str) -> Command {
    Command::changes(Program::Script(WRITE_FILE), [path, "0755"]).with_input(text)
}

/// Writes a file that every user can read.
#[must_use]
pub fn write(path: &str, text: &str) -> Command {
    Command::changes(Program::Script(WRITE_FILE), [path, "0644"]).with_input(text)
}

/// Removes a regular file, if it exists.
#[must_use]
pub fn remove(path: &str) -> Command {
    Command::changes(Program::Script(REMOVE_FILE), [path])
}

/// This file exists while the node is drained. A file survives reboots, and can be read while all daemons are stopped.
pub const DRAINED: &str = "/var/lib/bricklayer/drained";

#[must_use]
pub fn drained() -> Query<bool> {
    exists(DRAINED)
}

/// Whether a marker file exists. It is read with `cat`, which costs the node less than another program.
#[must_use]
pub fn exists(path: &str) -> Query<bool> {
    let read = |output: &Output| read_text_or_none(output).map(|text| text.is_some());
    Query { command: Command::reads(Program::Tool("cat"), [path]), read }
}

#[must_use]
pub fn mark_drained() -> Command {
    write(DRAINED, &format!("{MARK} this node is drained; `bricklayer node resume` brings it back\n"))
}

#[must_use]
pub fn unmark_drained() -> Command {
    Command::changes(Program::Script(REMOVE_FILE), [DRAINED])
}

/// The random ID that the kernel creates at each boot. Unlike the machine ID, it also differs between cloned machines.
#[must_use]
pub fn boot_id() -> Query<String> {
    let read = |output: &Output| read_text(output).map(|text| text.trim().to_owned());
    Query { command: Command::reads(Program::Tool("cat"), ["/proc/sys/kernel/random/boot_id"]), read }
}

/// Every node that runs backups has this program.
pub const BACKUP_PROGRAM: &str = "/usr/local/lib/bricklayer/backup";

/// Removes the jobs and secrets of all backups from a node. Their repositories stay.
#[must_use]
pub fn retire_backups() -> Command {
    Command::changes(Program::Script(RETIRE_BACKUPS), [BACKUP_PROGRAM])
}

/// Disables the daemons of the cluster, and deletes the Corosync key and the secrets, also of the fence `devices`.
/// `owned` is the input of `owned.sh`.
pub fn retire<'a>(stop_glusterd: bool, devices: impl IntoIterator<Item = &'a str>, owned: &str) -> Command {
    let glusterd = if stop_glusterd { "stop" } else { "keep" };
    Command::changes(Program::Script(RETIRE_NODE), std::iter::once(glusterd).chain(devices)).with_input(owned)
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
    Command::changes(Program::Script(WRITE_HOSTS), [cluster]).with_input(block)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_lacks_a_basic_program_does_not_wait_for_a_package() {
        let output = Output { status: 127, stdout: String::new(), stderr: "sh: date: not found\n".to_owned() };
        assert_eq!(read_node(&output).err(), Some(ReadError::Refused("sh: date: not found".to_owned())));
    }
}
