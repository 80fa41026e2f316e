//! Reads the `GlusterFS` mounts and the state of mount points on a node.

pub mod options;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::Deserialize;

use super::{error_message, field, rows, succeeded};
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, VolumeName, script};

const QUERY_MOUNT_POINTS: Script = script!("query-mount-points", "query-mount-points.sh");
/// Reports how long the clients of mounted volumes wait for a brick that does not answer.
const QUERY_CLIENTS: Script = script!("query-clients", "query-clients.sh");
/// Creates a mount point that is read-only while nothing is mounted there.
pub(crate) const MAKE_MOUNT_POINT: Script = script!("make-mount-point", "make-mount-point.sh");

/// The JSON output of findmnt(8).
#[derive(Deserialize)]
struct FindmntOutput {
    filesystems: Vec<FindmntEntry>,
}

#[derive(Deserialize)]
struct FindmntEntry {
    target: String,
    source: String,
    #[serde(default)]
    children: Vec<FindmntEntry>,
}

/// The parts of the path, around the name of the volume, on which the resource agent of an image mounts its volume.
const BELOW_IMAGE: (&str, &str) = ("/run/bricklayer/image-", "/volume");

pub(crate) fn below_image(volume: &VolumeName) -> AbsPath {
    AbsPath::new(format!("{}{volume}{}", BELOW_IMAGE.0, BELOW_IMAGE.1)).expect("a volume's name is valid in a path")
}

/// The source of each `GlusterFS` mount, by mount point.
#[must_use]
pub fn gluster_mounts() -> Query<BTreeMap<String, String>> {
    let command = Command::reads(Program::Tool("findmnt"), ["--json", "--types", "fuse.glusterfs"]);
    Query { command, read: read_mounts }
}

fn read_mounts(output: &Output) -> Result<BTreeMap<String, String>, ReadError> {
    // Without any output, exit status 1 means that there are no such mounts.
    if output.status == 1 && output.stdout.trim().is_empty() && output.stderr.trim().is_empty() {
        return Ok(BTreeMap::new());
    }
    if output.status != 0 {
        return Err(ReadError::Refused(error_message(output)));
    }
    let parsed: FindmntOutput =
        serde_json::from_str(&output.stdout).map_err(|error| ReadError::Garbled(error.to_string()))?;
    let mut mounts = BTreeMap::new();
    let mut remaining = parsed.filesystems;
    while let Some(FindmntEntry { target, source, children }) = remaining.pop() {
        // `transport=unix` adds this to the name of the volume, which itself has no dot.
        let source = source.strip_suffix(".unix").unwrap_or(&source);
        // Without lockstep, the source below an image is a volfile.
        let of_image = target.strip_prefix(BELOW_IMAGE.0).and_then(|rest| rest.strip_suffix(BELOW_IMAGE.1));
        let source = of_image.map_or_else(|| source.to_owned(), |volume| format!("localhost:/{volume}"));
        mounts.insert(target, source);
        remaining.extend(children);
    }
    Ok(mounts)
}

/// The table of file systems that are mounted at boot, see fstab(5).
pub const FSTAB: &str = "/etc/fstab";

/// The option that lists further servers from which a client can get the configuration of a volume.
pub const BACKUP_SERVERS: &str = "backup-volfile-servers=";

/// The option [`BACKUP_SERVERS`] with these hosts. `mount.glusterfs` splits it at each colon outside of brackets.
pub fn backup_servers<'a>(hosts: impl IntoIterator<Item = &'a str>) -> String {
    let word = |host: &str| if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    format!("{BACKUP_SERVERS}{}", hosts.into_iter().map(word).collect::<Vec<_>>().join(":"))
}

/// A `GlusterFS` mount in `/etc/fstab`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FstabMount {
    pub volume: String,
    pub path: String,
    /// The options for `mount.glusterfs`, without those that only say when to mount.
    pub options: BTreeSet<String>,
}

/// Parses the `GlusterFS` mounts from the text of `/etc/fstab`.
#[must_use]
pub fn fstab(text: &str) -> Vec<FstabMount> {
    let mount = |line: &str| {
        let mut fields = line.split_whitespace();
        let (source, path, fstype) = (fields.next()?, fields.next()?, fields.next()?);
        let is_gluster = !source.starts_with('#') && ["glusterfs", "fuse.glusterfs"].contains(&fstype);
        let volume = source.rsplit_once(':')?.1.trim_start_matches('/').to_owned();
        let options = client_options(fields.next().unwrap_or_default());
        is_gluster.then(|| FstabMount { volume, path: path.to_owned(), options })
    };
    text.lines().filter_map(mount).collect()
}

/// Whether `/etc/fstab` mounts any file system at `path` without a command. `None` if it has no line for `path`.
#[must_use]
pub fn mounts_at_boot(fstab: &str, path: &str) -> Option<bool> {
    fstab.lines().find_map(|line| {
        let mut fields = line.split_whitespace();
        let (source, target) = (fields.next()?, fields.next()?);
        let options = fields.nth(1).unwrap_or_default().split(',');
        // systemd ignores `noauto` next to these options, see systemd.mount(5).
        let triggers = ["x-systemd.automount", "x-systemd.wanted-by=", "x-systemd.required-by="];
        let is_triggered = options.clone().any(|option| triggers.iter().any(|it| option.starts_with(it)));
        let is_manual = options.rev().find(|option| ["auto", "noauto"].contains(option)) == Some("noauto");
        (!source.starts_with('#') && target.trim_end_matches('/') == path).then_some(is_triggered || !is_manual)
    })
}

/// Splits a list of mount options, and leaves out those that only say when to mount.
#[must_use]
pub fn client_options(list: &str) -> BTreeSet<String> {
    let is_for_boot = |option: &&str| {
        let words = ["", "defaults", "rw", "_netdev", "auto", "noauto", "nofail"];
        words.contains(option) || option.starts_with("x-systemd.")
    };
    list.split(',').map(str::trim).filter(|option| !is_for_boot(option)).map(str::to_owned).collect()
}

/// Whether the directory of a mount point exists, is empty and is immutable, unless a mount hides it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MountPointState {
    /// Something is mounted, which hides the directory below it.
    Mounted,
    Absent,
    /// An empty directory with the immutable attribute, so that nothing can be written to it.
    Sealed,
    /// Nothing is mounted, and the mount point is empty but not immutable, so writes would go to the local disk.
    Open,
    /// A directory that is not empty.
    Used,
    /// Not a directory.
    Other,
}

pub fn mount_points<'a>(paths: impl IntoIterator<Item = &'a AbsPath>) -> Query<BTreeMap<String, MountPointState>> {
    let paths = paths.into_iter().map(AbsPath::as_str);
    Query { command: Command::reads(Program::Script(QUERY_MOUNT_POINTS), paths), read: read_points }
}

fn read_points(output: &Output) -> Result<BTreeMap<String, MountPointState>, ReadError> {
    succeeded(output, "e2fsprogs")?;
    let parse_row = |[path, state]: [&str; 2]| {
        let point = match state {
            "mounted" => MountPointState::Mounted,
            "absent" => MountPointState::Absent,
            "sealed" => MountPointState::Sealed,
            "open" => MountPointState::Open,
            "used" => MountPointState::Used,
            "other" => MountPointState::Other,
            other => return Err(ReadError::Garbled(format!("unknown state `{other}` of {path}"))),
        };
        Ok((path.to_owned(), point))
    };
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
}

/// Reads how long the GlusterFS client of each mount point waits for an unresponsive brick: the ping-timeout, or the
/// TCP timeout if that is shorter. `None` if the volume is not mounted.
pub fn clients<'a>(
    mounts: impl IntoIterator<Item = (&'a VolumeName, &'a AbsPath)>,
) -> Query<BTreeMap<String, Option<Duration>>> {
    let arguments = mounts.into_iter().flat_map(|(volume, path)| [volume.as_str(), path.as_str()]);
    Query { command: Command::reads(Program::Script(QUERY_CLIENTS), arguments), read: read_clients }
}

fn read_clients(output: &Output) -> Result<BTreeMap<String, Option<Duration>>, ReadError> {
    succeeded(output, "glusterfs")?;
    let parse_row = |[path, seconds]: [&str; 2]| Ok((path.to_owned(), field(seconds)?.map(Duration::from_secs)));
    rows(&output.stdout)?.into_iter().map(parse_row).collect()
}

/// Creates a mount point. Nothing can be written to it while nothing is mounted there.
#[must_use]
pub fn make_mount_point(path: &AbsPath) -> Command {
    Command::changes(Program::Script(MAKE_MOUNT_POINT), [path.as_str()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_through_the_socket_of_glusterd_has_the_name_of_its_volume() {
        let stdout = r#"{"filesystems": [{"target": "/db", "source": "/var/run/glusterd.socket:/data.unix"}]}"#;
        let mounts = read_mounts(&Output { stdout: stdout.to_owned(), ..Output::default() }).unwrap();
        assert_eq!(mounts["/db"], "/var/run/glusterd.socket:/data");
    }

    #[test]
    fn a_line_in_fstab_mounts_at_boot_unless_it_has_noauto() {
        let table = "#a /a xfs\nb /b/ xfs\nc /c xfs rw,noauto 0 0\nd /d xfs noauto,x-systemd.automount\n";
        let found = ["/a", "/b", "/c", "/d"].map(|path| mounts_at_boot(table, path));
        assert_eq!(found, [None, Some(true), Some(false), Some(true)]);
    }

    #[test]
    fn finds_the_gluster_mounts_in_fstab() {
        let table = "# db1:/old /old glusterfs defaults 0 0\nUUID=1-2 / ext4 rw 0 1\n\
                     db1:/data\t/srv/data  glusterfs  defaults,_netdev,log-level=WARNING,x-systemd.automount 0 0\n\
                     localhost:media /media fuse.glusterfs\n";
        let found = fstab(table);
        let found: Vec<_> = found.iter().map(|mount| (&*mount.volume, &*mount.path, mount.options.len())).collect();
        assert_eq!(found, [("data", "/srv/data", 1), ("media", "/media", 0)]);
    }
}
