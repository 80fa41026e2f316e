//! One brick of this node, as it is on the disk, and its counterpart on the other node.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs::{self, Metadata};
use std::os::unix::fs::{DirEntryExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use brick::volfile::{Graph, Translator};
use brick::{Brick, Lock, Name, ROOT};
use uuid::Uuid;

use super::flush::flush;
use super::progress::Progress;
use crate::error::{NO_SUCH_PATH, Outcome, Result, fail};
use crate::layout::key_blocks::{self, KeyBlock};
use crate::layout::{self, FOLDER, SHARDS, id_of};
use crate::notes::Notes;
use crate::system::files;
use crate::system::processes::Process;

const PARKING_PREFIX: &str = ".glusterfs-anonymous-inode";
/// The handles are in a folder for each first byte of their ids.
const GROUPS: u64 = 256;

/// A file on this node's disk.
#[derive(Clone, Debug)]
pub struct Inode {
    pub id: Uuid,
    pub path: PathBuf,
    pub status: Metadata,
}

/// A clone has connections of its own.
#[derive(Clone)]
pub struct Replica {
    pub own: Brick,
    pub peer: Brick,
    pub replicate: Translator,
    pub root: PathBuf,
    /// GlusterFS hides this directory from its clients, and keeps files there while they have no other name.
    pub parking: Uuid,
    pub parking_name: Name,
    pub notes: Notes,
    /// The indices of both bricks show which shards of an image differ.
    pub trusts_indices: bool,
    processes: Vec<Process>,
    /// The names of the shards, by their inodes. One that is added later counts as an ordinary file, which only takes longer.
    shards: Arc<OnceLock<Result<HashMap<u64, String>>>>,
    key_blocks: Arc<OnceLock<BTreeMap<u64, Vec<KeyBlock>>>>,
}

pub fn is_internal(name: &Name) -> bool {
    name.directory == ROOT && (name.text == b".glusterfs" || name.text.starts_with(PARKING_PREFIX.as_bytes()))
}

impl Replica {
    pub fn all(graph: &Graph, host: &str, notes: &Notes, processes: &[Process]) -> Result<Vec<Self>> {
        let mut all = Vec::new();
        for set in graph.replica_sets() {
            let Some([own, peer]) = set.pair(host) else { fail!("{host} does not have one of two replicas") };
            let root = PathBuf::from(own.path());
            let volume =
                files::attribute(&root, "trusted.glusterfs.volume-id")?.and_then(|it| Uuid::from_slice(&it).ok());
            let Some(volume) = volume else { fail!("{} is not a brick", root.display()) };
            all.push(Self {
                own: Brick::new(own.clone()),
                peer: Brick::new(peer.clone()),
                replicate: set.replicate.clone(),
                root,
                parking: Uuid::from_u128(volume.as_u128() ^ 1 << 120),
                parking_name: Name::new(ROOT, format!("{PARKING_PREFIX}-{volume}")),
                notes: notes.clone(),
                trusts_indices: false,
                processes: processes.to_vec(),
                shards: Arc::default(),
                key_blocks: Arc::default(),
            });
        }
        if all.is_empty() {
            fail!("the volume has no replicas");
        }
        Ok(all)
    }

    pub fn handle(&self, file: Uuid) -> PathBuf {
        layout::handle(&self.root, file)
    }

    pub fn has_handle(&self, file: Uuid) -> Result<bool> {
        Ok(files::status(&self.handle(file))?.is_some())
    }

    pub fn is_shard(&self, status: &Metadata) -> Result<bool> {
        Ok(self.shard_name(status)?.is_some())
    }

    pub fn shard_name(&self, status: &Metadata) -> Result<Option<&str>> {
        let pair = |entry: fs::DirEntry| (entry.ino(), entry.file_name().to_string_lossy().into_owned());
        let list = || {
            let has_image = self.root.join(FOLDER).is_dir();
            files::entries(self.root.join(SHARDS))?.filter(|_| has_image).map(|it| it.map(pair)).collect()
        };
        Ok(self.shards.get_or_init(list).as_ref().map_err(Clone::clone)?.get(&status.ino()).map(String::as_str))
    }

    pub fn key_blocks_in(&self, status: &Metadata) -> &[KeyBlock] {
        let list = || {
            let mut blocks = BTreeMap::<_, Vec<_>>::new();
            for block in key_blocks::of_brick(&self.root) {
                if let Ok(status) = fs::metadata(&block.path) {
                    blocks.entry(status.ino()).or_default().push(block);
                }
            }
            blocks
        };
        self.key_blocks.get_or_init(list).get(&status.ino()).map_or(&[], Vec::as_slice)
    }

    /// `None` if the file is gone.
    pub fn locate(&self, id: Uuid) -> Result<Option<Inode>> {
        let handle = self.handle(id);
        let Some(status) = files::status(&handle)? else { return Ok(None) };
        if !status.is_symlink() || id_of(&handle)?.is_some() {
            return Ok(Some(Inode { id, path: handle, status }));
        }
        let path = if handle.is_dir() { Some(handle.join(".")) } else { self.resolve_by_hand(id)? };
        let Some(path) = path else { return Ok(None) };
        let status = if id_of(&path)? == Some(id) { files::status(&path)? } else { None };
        Ok(status.map(|status| Inode { id, path, status }))
    }

    /// The handle of a directory leads through that of its parent, and the kernel follows only 40 links.
    fn resolve_by_hand(&self, mut directory: Uuid) -> Result<Option<PathBuf>> {
        let (mut names, mut seen) = (Vec::new(), HashSet::new());
        while !self.handle(directory).is_dir() {
            let Some(name) = self.name_of(directory)?.filter(|_| seen.insert(directory)) else { return Ok(None) };
            directory = name.directory;
            names.push(name.text);
        }
        Ok(Some(names.iter().rev().fold(self.handle(directory), |path, name| files::child(&path, name))))
    }

    /// The name of a directory, according to its handle. The root has none.
    pub fn name_of(&self, directory: Uuid) -> Result<Option<Name>> {
        let target = files::read_link(&self.handle(directory)).unless(NO_SUCH_PATH)?.unwrap_or_default();
        let mut parts = target.rsplit(|it| *it == b'/');
        Ok(parts
            .next()
            .zip(parts.next())
            .and_then(|(text, parent)| Some(Name::new(Uuid::try_parse_ascii(parent).ok()?, text))))
    }

    /// Visits the id of each handle.
    pub fn visit_handles(&self, phase: &'static str, mut visit: impl FnMut(Uuid) -> Result<()>) -> Result<()> {
        let progress = Progress::new(&self.notes, phase, GROUPS);
        for group in 0..GROUPS {
            for folder in files::entries(self.root.join(format!(".glusterfs/{group:02x}")))? {
                let ids = layout::ids_in(folder?.path())?.collect::<Result<Vec<_>>>()?;
                ids.into_iter().filter(|it| *it != self.parking).try_for_each(&mut visit)?;
            }
            progress.advance(1);
        }
        Ok(())
    }

    pub fn sync(&self) -> Result<()> {
        flush(&self.root, &self.processes, &self.notes)
    }

    pub fn make_parking(&self, brick: &Brick) -> Result<()> {
        if brick.find(&self.parking_name)?.is_none() {
            brick.make_directory(&self.parking_name, self.parking)?;
        }
        Ok(())
    }

    pub fn parked(&self, text: impl std::fmt::Display) -> Name {
        Name::new(self.parking, text.to_string())
    }

    pub fn lock_names(&self, directory: Uuid) -> Result<Lock<'_>> {
        Ok(self.own.lock_names(directory, &self.replicate.name)?)
    }

    pub fn lock_data(&self, file: Uuid) -> Result<Lock<'_>> {
        Ok(self.own.lock_data(file, &self.replicate.name)?)
    }
}

/// It includes the folders of the handles, and whatever else is on the brick's file system.
pub fn count_inodes(root: &Path) -> u64 {
    rustix::fs::statvfs(root).map_or(0, |it| it.f_files.saturating_sub(it.f_ffree))
}
