//! What a brick keeps on its disk: its handles, its indices and its image. `../image/README.md` describes the image.
//!
//! A file has the same id on all bricks. Its handle is the path by which a brick finds it from that id: a symbolic link
//! for a directory, and otherwise a hard link, also to a user's symbolic link, which must never be followed.

pub mod blanks;
pub mod checksums;
pub mod chunks;
pub mod header;
pub mod key_blocks;

use std::fs;
use std::path::{Path, PathBuf};

use brick::Counters;
use brick::volfile::{self, Graph};
use rustix::fs::OFlags;
use uuid::Uuid;

use self::header::HEADER_BYTES;
use crate::error::{NO_SUCH_PATH, Outcome, Result, fail};
use crate::system::files;

/// These are relative to the root of the volume.
pub const FOLDER: &str = ".bricklayer-image";
pub const DISK: &str = ".bricklayer-image/disk";
pub const SHARDS: &str = ".shard";
pub const SHARDS_ID: Uuid = Uuid::from_u128(0xbe31_8638_e8a0_4c6d_977d_7a93_7aa8_4806);
pub const SHARD_BYTES: u64 = 16 << 20;

/// In an image with btrfs, the subvolume with the files of the service has this name, and a number.
pub const FILES_SUBVOLUME: &str = "bricklayer-files.";

/// These are relative to the root of a brick. The first two list the files that are blamed, and those that are dirty.
pub const BLAMED_INDEX: &str = ".glusterfs/indices/xattrop";
pub const DIRTY_INDEX: &str = ".glusterfs/indices/dirty";
pub const GENERATION: &str = ".glusterfs/bricklayer-generation";
/// These folders keep blocks out of use: those that take no write, and those whose data the other replica may lack.
pub const DEAD_BLOCKS: &str = ".glusterfs/bricklayer-dead";
pub const KEPT_BLOCKS: &str = ".glusterfs/bricklayer-kept";

pub const ID_KEY: &str = "trusted.gfid";
/// The mark of a file that is being changed.
pub const DIRTY_KEY: &str = "trusted.afr.dirty";
/// A repair sets it on the root of a brick that had a block with a wrong checksum. The lockstep daemon reports and removes it.
pub const DAMAGE_KEY: &str = "trusted.bricklayer.damaged";

pub fn read_graph(volume: &str) -> Result<Graph> {
    read_graph_at(&volfile::path_of(volume))
}

pub fn read_graph_at(path: &Path) -> Result<Graph> {
    Ok(Graph::parse(&fs::read_to_string(path).at(path)?))
}

/// The paths of all bricks, on any node.
pub fn brick_paths(graph: &Graph) -> Vec<PathBuf> {
    graph.clients().map(|it| it.path().into()).collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

pub fn handle(root: &Path, file: Uuid) -> PathBuf {
    let [first, second, ..] = file.into_bytes();
    root.join(format!(".glusterfs/{first:02x}/{second:02x}/{file}"))
}

/// `None` if the path is gone, or a crash has left it without an id.
pub fn id_of(path: &Path) -> Result<Option<Uuid>> {
    Ok(files::attribute(path, ID_KEY)?.and_then(|it| Uuid::from_slice(&it).ok()))
}

pub fn require_id(path: &Path) -> Result<Uuid> {
    let Some(id) = id_of(path)? else { fail!("{} has no id", path.display()) };
    Ok(id)
}

/// The names that are ids. An index also has a file of its own. A missing folder is an error.
pub fn ids_in(folder: PathBuf) -> Result<impl Iterator<Item = Result<Uuid>>> {
    Ok(fs::read_dir(&folder).at(&folder)?.filter_map(move |entry| match entry.at(&folder) {
        Ok(entry) => Uuid::try_parse_ascii(entry.file_name().as_encoded_bytes()).ok().map(Ok),
        Err(error) => Some(Err(error)),
    }))
}

pub fn counters(path: &Path, key: &str) -> Result<Counters> {
    Ok(files::attribute(path, key)?.and_then(|it| Counters::decode(&it)).unwrap_or_default())
}

/// An image with a file system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Image {
    pub id: Uuid,
    pub size: u64,
}

impl Image {
    /// `None` unless the brick has its header.
    pub fn of_brick(root: &Path) -> Result<Option<Self>> {
        let path = root.join(DISK);
        let Some(disk) = files::open(&path, OFlags::RDONLY).unless(NO_SUCH_PATH)? else { return Ok(None) };
        let sector = files::read_at(&disk, 0, HEADER_BYTES).at(&path)?;
        // Its other fields may be damaged, or be those of a later release.
        let header = serde_json::from_slice::<serde_json::Value>(&sector).unwrap_or_default();
        let size = header["size"].as_u64().filter(|_| header["state"] != "new");
        Ok(id_of(&path)?.zip(size).map(|(id, size)| Self { id, size }))
    }

    /// The first shard of the file system has the number 1.
    pub fn shard(self, number: u64) -> String {
        format!("{}.{number}", self.id)
    }

    /// An image consists of whole shards, and has no gaps.
    pub fn shards(self) -> impl Iterator<Item = String> {
        (1..=self.size / SHARD_BYTES).map(move |number| self.shard(number))
    }
}
