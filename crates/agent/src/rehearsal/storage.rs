//! Does what the mount of a volume or an image does, but writes to no brick.

use std::io::Write;
use std::path::{Path, PathBuf};

use brick::volfile::{self, Graph, Translator};
use rustix::fs::{Access, OFlags, access};
use rustix::io::Errno;
use rustix::mount::{FsOpenFlags, fsopen};

use super::{FOLDER, LIMIT};
use crate::error::{NO_SUCH_PATH, Outcome, Result, fail};
use crate::image::loop_device;
use crate::image::places::Places;
use crate::layout::read_graph;
use crate::system::commands::{Run, command};
use crate::system::{files, mounts};

/// A client does not start without its log, so this is beside the real ones.
const LOG: &str = "/var/log/glusterfs/bricklayer-rehearsal.log";
/// GlusterFS's helper also reports success if the kernel has refused the mount.
const MOUNT: &str = r#"mount --no-mtab -t glusterfs -o "$1" "$2" "$3" && mountpoint "$3""#;

/// Whether the path is on the storage of a service, or on another file system that can hang.
pub fn is_data(path: &Path, storage: &[PathBuf]) -> bool {
    let path = mounts::resolve(path);
    let is_remote = |kind: &str| ["fuse.", "nfs", "cifs", "autofs"].iter().any(|it| kind.starts_with(it));
    storage.iter().any(|it| path.starts_with(it)) || mounts::containing(&path).is_some_and(|it| is_remote(&it.kind))
}

/// A start creates it if it is missing.
pub fn require_mount_point(path: &Path, storage: &[PathBuf]) -> Result<()> {
    if mounts::is_mounted(path) || path.parent().is_some_and(|it| is_data(it, storage)) {
        return Ok(());
    }
    for folder in path.ancestors() {
        match files::status(folder)? {
            None => {}
            Some(status) if !status.is_dir() => fail!("{} is not a directory", folder.display()),
            Some(_) if folder == path => break,
            Some(_) => return access(folder, Access::WRITE_OK).at(path),
        }
    }
    Ok(())
}

/// The daemon needs it to keep the client from the stale brick.
pub fn try_firewall() -> Result<()> {
    command!("nft", "--check", "add table inet bricklayer-rehearsal").run_within(LIMIT).map(drop)
}

/// The disk is empty, so the kernel logs nothing.
pub fn attach_loop_device() -> Result<()> {
    let places = Places { volume: String::new(), run: FOLDER.into(), device: "/dev/bricklayer/rehearsal.disk".into() };
    places.disk().parent().map_or(Ok(()), files::make_folder)?;
    // An earlier rehearsal may have been killed.
    loop_device::detach(&places)?;
    drop(loop_device::attach(&places, &files::open(places.disk(), OFlags::RDWR | OFlags::CREATE)?, false)?);
    loop_device::detach(&places)?;
    // This loads the module. Linux before 5.2 lacks the call.
    if fsopen("xfs", FsOpenFlags::FSOPEN_CLOEXEC).is_err_and(|it| it == Errno::NODEV) {
        fail!("the kernel cannot load XFS");
    }
    Ok(())
}

/// The mounts take turns, so this is what each rehearsal does for each volume.
pub fn require_volume(volume: &str) -> Result<()> {
    if read_graph(volume)?.clients().next().is_none() {
        fail!("{} lists no brick", volfile::path_of(volume).display());
    }
    Ok(())
}

/// Mounts one brick, if possible of this node. Without the replication above it, the client heals and marks nothing.
pub fn mount_brick(volume: &str) -> Result<()> {
    let Some(graph) = read_graph(volume).unless(NO_SUCH_PATH)? else { return Ok(()) };
    let Some(brick) = graph.clients().find(|it| is_own(volume, it)).or(graph.clients().next()) else { return Ok(()) };
    let graph = Graph(vec![brick.clone()]).to_string();
    // A real client copies its graph to that folder, whatever `TMPDIR` says. A file without a name cannot stay behind.
    tempfile::tempfile_in("/tmp").and_then(|mut it| it.write_all(graph.as_bytes())).at("/tmp")?;
    let [file, mount_point] = ["brick.vol", "brick"].map(|it| Path::new(FOLDER).join(it));
    files::make_folder(&mount_point)?;
    files::write(&file, graph)?;
    // The client and its mount end with these namespaces, however this ends.
    let mut mount = command!("unshare", "--pid", "--kill-child", "--mount-proc", "--propagation=slave");
    mount.args(["sh", "-c", MOUNT, "sh", &format!("ro,log-level=ERROR,log-file={LOG}")]);
    let output = mount.args([file, mount_point]).finish(Some(LIMIT));
    let log = files::read_text(LOG);
    // The file stays, because a full disk would not take a new one.
    _ = files::write(LOG, "");
    let Ok(output) = output else { fail!("GlusterFS does not mount volume {volume} within {}s", LIMIT.as_secs()) };
    if !output.status.success() {
        let logged = log.lines().filter_map(|it| Some(it.split_once("] 0-")?.1.split_once(": ")?.1));
        let logged = logged.filter(|it| !it.starts_with("ret = "));
        let reason = logged.chain(output.stderr.lines()).chain(output.stdout.lines()).next().unwrap_or("no reason");
        fail!("GlusterFS does not mount volume {volume}: {}", reason.trim());
    }
    Ok(())
}

/// glusterd names the PID file of each brick that it has started after its host and path.
fn is_own(volume: &str, brick: &Translator) -> bool {
    Path::new(&format!("/run/gluster/vols/{volume}/{}{}.pid", brick.host(), brick.path().replace('/', "-"))).exists()
}
