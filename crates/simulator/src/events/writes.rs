//! Writes by applications to a volume.

use crate::gluster::state::{BrickRef, Volume};
use crate::{NodeName, World, lockstep};

/// A replica set has too few running bricks to accept writes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no quorum of bricks")]
pub struct NoQuorum;

impl World {
    /// Writes files to a volume as a client would, evenly distributed over its sets. Bricks that are down or full
    /// become stale. On a lockstep volume, the service's client writes them if it runs.
    ///
    /// # Errors
    /// [`NoQuorum`] if no brick of a set can be written to, or no majority in a set of three or more. On a lockstep
    /// volume, any client but the service's needs all bricks.
    pub fn write_files(&mut self, volume: &str, count: u64) -> Result<(), NoQuorum> {
        if let Some(at) =
            self.nodes.keys().find(|at| lockstep::client::client_access(self, at, volume).is_some()).cloned()
        {
            return self.write_in_lockstep(&at, volume, count);
        }
        let volume = self.volume(volume).filter(|volume| volume.started()).cloned().ok_or(NoQuorum)?;
        let up: Vec<BrickRef> = volume.bricks.iter().filter(|brick| self.takes_writes(brick)).cloned().collect();
        let needed = match volume.set_size() {
            2 if volume.has_quorum_of_two() => 2,
            0..=2 => 1,
            size => size / 2 + 1,
        };
        let has_quorum = |set: &[BrickRef]| set.iter().filter(|brick| up.contains(brick)).count() >= needed;
        if !volume.bricks.chunks(volume.set_size()).all(has_quorum) {
            return Err(NoQuorum);
        }
        self.write_to_bricks(&volume, &up, count);
        Ok(())
    }

    /// Writes files to a lockstep volume through the service's client on `at`.
    ///
    /// # Errors
    /// [`NoQuorum`] if the write fails or has to wait, or if the client does not run.
    pub fn write_in_lockstep(&mut self, at: &NodeName, volume: &str, count: u64) -> Result<(), NoQuorum> {
        let up = lockstep::client::acknowledging_bricks(self, at, volume).ok_or(NoQuorum)?;
        let volume = self.nodes[at].volume(volume).cloned().ok_or(NoQuorum)?;
        self.write_to_bricks(&volume, &up, count);
        Ok(())
    }

    pub(crate) fn write_to_bricks(&mut self, volume: &Volume, up: &[BrickRef], count: u64) {
        let sets = (volume.bricks.len() / volume.set_size()) as u64;
        for (index, set) in (0..).zip(volume.bricks.chunks(volume.set_size())) {
            self.write_to_set(set, up, count / sets + u64::from(index < count % sets));
        }
    }

    fn write_to_set(&mut self, set: &[BrickRef], up: &[BrickRef], files: u64) {
        let (up, down): (Vec<_>, Vec<_>) = set.iter().partition(|brick| up.contains(brick));
        let now = self.clock_ms;
        let stale: Vec<String> = down.iter().filter_map(|brick| self.brick_key(&brick.uuid, &brick.path)).collect();
        for brick in up {
            let Some(node) = self.node_with(&brick.uuid).cloned() else { continue };
            let Some(directory) = self.nodes.get_mut(&node).and_then(|node| node.directory_mut(&brick.path)) else {
                continue;
            };
            directory.files += files;
            directory.written_ms = now;
            for key in stale.iter().filter(|_| files > 0) {
                // The first new file also makes its parent directory stale.
                let pending = directory.blames.entry(key.clone()).or_insert(1);
                *pending += files;
            }
        }
    }
}
