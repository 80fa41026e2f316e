//! Starts, queries and stops the GlusterFS client of an image.

use std::fs::{self, File};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use brick::Brick;
use brick::volfile::{CLIENT, Translator};
use rustix::fs::{FallocateFlags, fallocate};
use rustix::io::Errno;
use rustix::process::Signal;
use uuid::Uuid;

use super::places::Places;
use super::{graph, record};
use crate::error::{Outcome, Result, fail};
use crate::layout::{Image, SHARDS, read_graph};
use crate::system::commands::{Run, command};
use crate::system::processes::Process;
use crate::system::time::{seconds, within};
use crate::system::{files, mounts};

/// With the default of 64 requests, large writes would keep a commit waiting. Without the second option, the kernel asks
/// the client for attributes before each read and write.
pub const OPTIONS: [&str; 2] = ["background-qlen=512", "direct-io-mode=enable"];
const ACTIVE_GRAPH: &str = ".meta/graphs/active";

/// The settings of the client for one brick.
pub struct BrickClient {
    pub settings: Translator,
    pub is_connected: bool,
}

/// For a client that the lockstep daemon does not control. It has the password of the bricks.
pub fn write_graph(places: &Places) -> Result<PathBuf> {
    let (path, mut graph) = (places.run.join("client.vol"), graph::graph_of(&read_graph(&places.volume)?)?);
    graph::refuse_returning_bricks(&mut graph);
    if let Some(host) = record::host_to_leave_out(&places.volume, &graph)? {
        graph::leave_out(&mut graph, &host);
    }
    files::write(&path, graph.to_string())?;
    Ok(path)
}

/// During an upgrade, the lockstep daemon of an earlier release can have served another graph.
pub fn require_own_graph(places: &Places) -> Result<()> {
    let option = format!("{ACTIVE_GRAPH}/{}-replicate-0/options/{}", places.volume, graph::MARK_DELAY.0);
    if files::read_text(places.sharded().join(option)).trim() != graph::MARK_DELAY.1 {
        fail!("the client of volume {} has the settings of an earlier release: run `bricklayer apply`", places.volume);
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

/// The names of the shards begin with it.
pub fn image_id(places: &Places) -> Result<Uuid> {
    let id = files::attribute(&places.disk(), "glusterfs.gfid")?.and_then(|it| Uuid::from_slice(&it).ok());
    id.ok_or(Errno::NOENT).at(places.disk())
}

pub fn shard_path(places: &Places, image: Uuid, number: u64) -> PathBuf {
    places.sharded().join(SHARDS).join(Image { id: image, size: 0 }.shard(number))
}

/// Makes the client clear the dirty mark of a synced file now, and release its lock. Any request for the data does that,
/// except a write or a sync. Closing the file is not enough, because it can overtake the end of the last one.
pub fn end_changes(file: &File) {
    _ = fallocate(file, FallocateFlags::KEEP_SIZE, 0, 1);
}

pub fn sync(file: &File) -> io::Result<()> {
    file.sync_all().map(|()| end_changes(file))
}

/// A client clears dirty marks in the background, but not when it exits.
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
    // A client would otherwise run for as long as anything has a file open.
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
