//! Keeps a simulated cluster in a file that several processes can share.
//!
//! Each change locks the cluster, reads its current state, and replaces the file. So `bricklayer watch` sees changes by
//! a command in another terminal and does not undo them.

use std::fs::{self, File};
use std::path::PathBuf;

use super::world::{World, WorldFileError};

/// The cluster advances by the real time since its last change, but by no more than this. By
/// then, heals, restarts and failovers have finished.
const MAX_ADVANCE_MS: u64 = 600_000;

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

    /// Applies `change` to the current state and saves the result. Also copies it to `world`.
    ///
    /// # Errors
    /// [`WorldFileError`] if the file cannot be read or written. Then nothing has changed.
    pub fn change<T>(&self, world: &mut World, change: impl FnOnce(&mut World) -> T) -> Result<T, WorldFileError> {
        let _lock = self.lock()?;
        *world = World::load(&self.path)?.unwrap_or_default();
        world.advance(self.since_last_change_ms().min(MAX_ADVANCE_MS));
        let result = change(world);
        world.save(&self.path)?;
        Ok(result)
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
