//! Starts, queries and stops the GlusterFS client of an image.

use std::fs::{self, File};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use brick::volfile::{CLIENT, Translator};
use brick::{Brick, Name, ROOT};
use rustix::fs::OFlags;
use rustix::io::Errno;
use rustix::process::Signal;
use uuid::Uuid;

use super::places::Places;
use super::{graph, loop_device, record};
use crate::error::{NO_SUCH_PATH, Outcome, Result, fail};
use crate::layout::{DIRTY_INDEX, DISK, brick_paths, ids_in, read_graph};
use crate::system::commands::{Run, command};
use crate::system::processes::Process;
use crate::system::time::{seconds, within};
use crate::system::{files, mounts};

/// With the default of 64 requests, a large write keeps only one shard busy. [`clear_marks`] opens shards by their ids.
pub const OPTIONS: [&str; 2] = ["background-qlen=512", "aux-gfid-mount"];
const ACTIVE_GRAPH: &str = ".meta/graphs/active";

/// The settings of the client for one brick.
pub struct BrickClient {
    pub settings: Translator,
    pub is_connected: bool,
}

/// For a client that the lockstep daemon does not control. It has the password of the bricks.
pub fn write_graph(places: &Places) -> Result<PathBuf> {
    let (path, mut graph) = (places.run.join("client.vol"), graph::graph_of(&read_graph(&places.volume)?)?);
    if let Some(host) = record::host_to_leave_out(&places.volume, &graph)? {
        graph::leave_out(&mut graph, &host);
    }
    files::write(&path, graph.to_string())?;
    Ok(path)
}

pub fn require_shards(places: &Places) -> Result<()> {
    if files::status(&places.sharded().join(ACTIVE_GRAPH).join(graph::TOP))?.is_none() {
        fail!("the client of volume {} lacks the translator for shards: run `bricklayer apply`", places.volume);
    }
    Ok(())
}

pub fn brick_clients(places: &Places) -> Result<Vec<BrickClient>> {
    let (active, prefix) = (places.sharded().join(ACTIVE_GRAPH), format!("{}-client-", places.volume));
    let read = |path: PathBuf| fs::read(&path).at(path).map(|it| String::from_utf8_lossy(&it).into_owned());
    let mut names = files::names(&active)?;
    names.sort();
    let client = |name: &Vec<u8>| {
        let folder = files::child(&active, name);
        let mut settings = Translator::new(&String::from_utf8_lossy(name), CLIENT, &[]);
        for option in fs::read_dir(folder.join("options")).at(&folder)? {
            let option = option.at(&folder)?;
            settings.set(&option.file_name().to_string_lossy(), read(option.path())?.trim());
        }
        Ok(BrickClient { settings, is_connected: read(folder.join("private"))?.contains("connected = 1") })
    };
    names.iter().filter(|it| it.starts_with(prefix.as_bytes())).map(client).collect()
}

pub fn connected_bricks(places: &Places) -> Result<Vec<Brick>> {
    Ok(brick_clients(places)?.into_iter().filter(|it| it.is_connected).map(|it| Brick::new(it.settings)).collect())
}

pub fn image_id(brick: &Brick) -> Result<Uuid> {
    DISK.split('/').try_fold(ROOT, |folder, name| Ok(brick.get(&Name::new(folder, name))?.id))
}

/// Makes the header and the size durable. An `fsync` would also visit each shard that was written since the last.
pub fn sync_first_shard(places: &Places, disk: &File) -> Result<()> {
    let sync_on_bricks = || -> Result<()> {
        for brick in connected_bricks(places)? {
            brick.sync(image_id(&brick)?)?;
        }
        Ok(())
    };
    if loop_device::writes_through(places)? && sync_on_bricks().is_ok() {
        return Ok(());
    }
    disk.sync_all().at(places.disk())
}

/// Saves the second of [`await_clean_marks`]: a sync takes the delay over, and closing its descriptor ends that.
pub fn clear_marks(places: &Places) -> Result<()> {
    for brick in brick_paths(&read_graph(&places.volume)?) {
        // The bricks of other nodes do not exist here.
        for id in ids_in(brick.join(DIRTY_INDEX)).unless(NO_SUCH_PATH)?.into_iter().flatten() {
            if let Ok(file) = files::open(places.sharded().join(format!(".gfid/{}", id?)), OFlags::RDONLY) {
                _ = file.sync_data();
            }
        }
    }
    Ok(())
}

/// A client clears the dirty mark of a file a second after the last write, but not when it exits.
pub fn await_clean_marks(mount: &Path) {
    let is_replicating =
        |frames: &str| frames.split("-replicate-").skip(1).any(|it| it.starts_with(|it: char| it.is_ascii_digit()));
    // If the client has ended, the text is empty.
    within(seconds(5), || !is_replicating(&files::read_text(mount.join(".meta/frames"))));
}

pub fn mount_volume(places: &Places, options: &str) -> Result<()> {
    command!("mount", "-t", "glusterfs", "-o", options, write_graph(places)?, places.sharded()).run()?;
    // The lockstep daemon must wait for a client that has only one brick.
    if connected_bricks(places)?.len() == 1 {
        for client in clients_of(&places.sharded()) {
            record::add_guest(&places.volume, client).unless(&[Errno::NOENT])?;
        }
    }
    Ok(())
}

pub fn unmount_volume(mount: &Path) -> Result<()> {
    if !mounts::is_mounted(mount) {
        return Ok(());
    }
    await_clean_marks(mount);
    command!("umount", "--lazy", "--no-canonicalize", mount).run()?;
    // Without its client, a file system that the kernel still has can no longer write.
    clients_of(mount).try_for_each(|client| client.signal(Signal::KILL).unless(&[Errno::SRCH]).map(drop))
}

/// Any user can start a program with these arguments, so it must belong to root.
fn clients_of(mount: &Path) -> impl Iterator<Item = Process> + use<> {
    let last_argument = [b"\0", mount.as_os_str().as_bytes(), b"\0"].concat();
    Process::others().filter(move |it| {
        it.has_name("glusterfs")
            && fs::metadata(it.path("")).is_ok_and(|it| it.uid() == 0)
            && fs::read(it.path("cmdline")).is_ok_and(|it| it.ends_with(&last_argument))
    })
}
