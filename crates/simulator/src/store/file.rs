//! Keeps a simulated cluster in a file that several processes can share.
//!
//! Each change locks the cluster, reads its current state, and replaces the file. So `bricklayer watch` sees changes by
//! a command in another terminal and does not undo them.

use std::cell::Cell;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::format;
use crate::World;

/// The most real time that a saved simulated cluster catches up on. Heals, restarts and failovers finish within it.
const MAX_ADVANCE_MS: u64 = 600_000;

/// The size limit of the file, which `docs/limits.md` lists.
const MAX_SIZE: u64 = 1 << 30;

thread_local! {
    /// Caches the simulated cluster that was saved last, with its text: comparing the file is much faster than parsing
    /// it. One cache per `Store` would use too much memory with many clusters.
    static LAST_SAVED: Cell<Option<(String, World)>> = const { Cell::new(None) };
}

/// Why the file of a simulated cluster could not be loaded or saved.
#[derive(Debug, thiserror::Error)]
pub enum WorldFileError {
    #[error("cannot access the simulated cluster in {path}: {source}")]
    Io {
        path: String,
        #[source]
        source: std::io::Error,
    },
    #[error("{path} does not contain a valid simulated cluster; delete the file to start a new one: {source}")]
    Form {
        path: String,
        #[source]
        source: serde_json::Error,
    },
    #[error(
        "{path} has format version {version}, and this bricklayer reads up to version {}; upgrade bricklayer, or start \
         a new simulated cluster in another folder with `--state-dir`",
        format::VERSION
    )]
    Newer { path: String, version: u64 },
}

/// The file that contains a simulated cluster.
pub struct Store {
    path: PathBuf,
}

impl Store {
    /// The cluster in the file `path`. If the file does not exist, the cluster has no nodes yet.
    #[must_use]
    pub fn new(path: PathBuf) -> Self {
        Self { path }
    }

    /// Applies `change` to the current state and saves the result.
    ///
    /// # Errors
    /// [`WorldFileError`] if the file cannot be read or written. Then nothing has changed.
    pub fn change<T>(&self, change: impl FnOnce(&mut World) -> T) -> Result<T, WorldFileError> {
        let _lock = self.lock()?;
        let mut world = self.load()?;
        world.advance(self.since_last_change_ms().min(MAX_ADVANCE_MS));
        let result = change(&mut world);
        LAST_SAVED.set(Some((world.save(&self.path)?, world)));
        Ok(result)
    }

    fn load(&self) -> Result<World, WorldFileError> {
        match LAST_SAVED.take() {
            Some((text, world)) if read(&self.path).is_ok_and(|content| content == text) => Ok(world),
            _ => Ok(World::load(&self.path)?.unwrap_or_default()),
        }
    }

    /// Waits until no other process changes the cluster. Dropping the returned file releases the lock.
    ///
    /// The lock is on a separate file because saving replaces the cluster's file.
    fn lock(&self) -> Result<File, WorldFileError> {
        let path = self.path.with_extension("lock");
        let lock = File::options().write(true).create(true).truncate(false).open(&path);
        let locked = lock.and_then(|file| file.lock().map(|()| file));
        locked.map_err(|source| WorldFileError::Io { path: path.display().to_string(), source })
    }

    /// The real time since any process last changed the cluster. Zero if the clock was set back in the meantime.
    fn since_last_change_ms(&self) -> u64 {
        let changed = fs::metadata(&self.path).and_then(|file| file.modified()).ok();
        let passed = changed.and_then(|at| at.elapsed().ok()).unwrap_or_default();
        u64::try_from(passed.as_millis()).unwrap_or(u64::MAX)
    }
}

fn read(path: &Path) -> std::io::Result<String> {
    let file = fs::metadata(path)?;
    if !file.is_file() || file.len() > MAX_SIZE {
        return Err(std::io::Error::other(
            "it is larger than 1 GiB, or not a regular file; delete it to start a new one",
        ));
    }
    fs::read_to_string(path)
}

/// Replaces the file `old` atomically, by `RENAME_EXCHANGE` if possible. A plain rename makes ext4 write each version
/// to disk, which adds up to gigabytes for many simulated clusters.
fn replace(new: &Path, old: &Path) -> std::io::Result<()> {
    match renameat_with(CWD, new, CWD, old, RenameFlags::EXCHANGE) {
        Ok(()) => std::fs::remove_file(new),
        Err(_) => std::fs::rename(new, old),
    }
}

impl World {
    /// Loads a cluster that `save` has written. Returns `None` if the file does not exist.
    ///
    /// # Errors
    /// [`WorldFileError`] if the file cannot be read, is invalid, or has a newer format.
    pub fn load(path: &Path) -> Result<Option<Self>, WorldFileError> {
        let path_text = || path.display().to_string();
        let text = match read(path) {
            Ok(text) => text,
            Err(source) if source.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(source) => return Err(WorldFileError::Io { path: path_text(), source }),
        };
        let invalid = |source| WorldFileError::Form { path: path_text(), source };
        let world = match format::version(&text).map_err(invalid)? {
            None => format::migrate(&text),
            Some(..=format::VERSION) => serde_json::from_str(&text),
            Some(version) => return Err(WorldFileError::Newer { path: path_text(), version }),
        };
        world.map(Some).map_err(invalid)
    }

    /// Saves the cluster for the next run. The file is replaced atomically, so an interruption cannot damage it.
    /// Returns its new content.
    ///
    /// # Errors
    /// [`WorldFileError`] if the file cannot be written.
    pub(crate) fn save(&self, path: &Path) -> Result<String, WorldFileError> {
        let io_error = |source| WorldFileError::Io { path: path.display().to_string(), source };
        let text =
            format::text(self).map_err(|source| WorldFileError::Form { path: path.display().to_string(), source })?;
        let temporary = path.with_extension("new");
        std::fs::write(&temporary, &text).map_err(io_error)?;
        replace(&temporary, path).map_err(io_error)?;
        Ok(text)
    }
}
