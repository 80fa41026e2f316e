//! Keeps a simulated cluster in a file that several processes can share.
//!
//! Each change locks the cluster, reads its current state, and replaces the file. So `bricklayer watch` sees changes by
//! a command in another terminal and does not undo them.

use std::cell::Cell;
use std::fs::{self, File};
use std::path::PathBuf;

use super::world::{World, WorldFileError};

/// The most real time that a saved simulated cluster catches up on. Heals, restarts and failovers finish within it.
const MAX_ADVANCE_MS: u64 = 600_000;

thread_local! {
    /// Caches the simulated cluster that was saved last, with its text: comparing the file is much faster than parsing
    /// it. One cache per `Store` would use too much memory with many clusters.
    static LAST_SAVED: Cell<Option<(String, World)>> = const { Cell::new(None) };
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
            Some((text, world)) if fs::read(&self.path).is_ok_and(|content| content == text.as_bytes()) => Ok(world),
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
