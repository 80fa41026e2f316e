//! Events that no program causes: power failures, network failures, killed processes, and writes by applications.
//!
//! Tests trigger them, and so do the simulated faults of the transport.

use super::cluster::lockstep;
use super::node_state::{Active, BrickRef, Node, Power, Volume};
use super::systemd;
use super::world::{Cut, NoQuorum, World};
use crate::NodeName;

impl World {
    /// Cuts the power of a node, without a clean shutdown. It boots again after `for_ms`, if given.
    pub fn cut_power(&mut self, node: &NodeName, for_ms: Option<u64>) {
        let now = self.clock_ms;
        let Some(node) = self.nodes.get_mut(node).filter(|node| node.is_on()) else { return };
        let back_ms = for_ms.map(|after| now + after);
        node.power = Power::Off { since_ms: now, back_ms, served: node.serves() };
        node.end_boot(now);
        node.end_bricks();
        for unit in node.units.values_mut() {
            unit.active = Active::Inactive;
        }
        node.mounts.clear();
        (node.corosync, node.sbd) = (None, None);
        node.resources.clear();
        node.lockstep.values_mut().for_each(lockstep::LockstepState::end_boot);
        node.pacemaker.daemon = None;
        if let Some(cib) = &mut node.pacemaker.cib {
            cib.close();
        }
        node.files.retain(|path, _| !path.starts_with("/run/"));
    }

    /// Cuts the power of a node and of its management controller, until [`Self::boot`].
    pub fn pull_plug(&mut self, name: &NodeName) {
        self.cut_power(name, None);
        self.cancel_boot(name);
        if let Some(node) = self.nodes.get_mut(name) {
            node.plug_pulled = true;
        }
    }

    /// Keeps a node off that would boot by itself, for example after its fencing.
    pub fn cancel_boot(&mut self, name: &NodeName) {
        if let Some(Power::Off { back_ms, .. }) = self.nodes.get_mut(name).map(|node| &mut node.power) {
            *back_ms = None;
        }
    }

    /// Boots a node that is off, and starts its enabled units.
    pub fn boot(&mut self, name: &NodeName) {
        let now = self.clock_ms;
        let Some(node) = self.nodes.get_mut(name).filter(|node| !node.is_on()) else { return };
        (node.power, node.plug_pulled) = (Power::On, false);
        node.booted_ms = now;
        let enabled: Vec<String> = node
            .units
            .iter()
            .filter(|(_, unit)| unit.wanted_by.as_ref().is_some_and(|by| by != super::cluster::COROSYNC))
            .map(|(name, _)| name.clone())
            .collect();
        // Like systemd, mount local file systems first. Otherwise glusterd would not find its bricks. Volumes are
        // mounted after glusterd has started, because it serves them.
        let (mounts, mut services): (Vec<_>, Vec<_>) =
            enabled.into_iter().partition(|unit| systemd::is_local_mount(self, name, unit));
        services.sort_by_key(|unit| (unit == super::cluster::PACEMAKER, super::systemd::is_mount(unit)));
        for unit in mounts.iter().chain(&services) {
            // A unit that does not start stays failed, as on a real node.
            let _ = systemd::start_unit(self, name, unit);
        }
    }

    /// Replaces a node with a new, blank machine that has the same addresses.
    pub fn reinstall(&mut self, name: &NodeName) {
        let booted_ms = self.clock_ms;
        if let Some(node) = self.nodes.get_mut(name) {
            *node = Node { booted_ms, ..Node::blank(std::mem::take(&mut node.aliases)) };
        }
    }

    /// Cuts all networks between two nodes in both directions.
    pub fn cut_link(&mut self, a: &NodeName, b: &NodeName, for_ms: Option<u64>) {
        self.cut_one_way(a, b, for_ms);
        self.cut_one_way(b, a, for_ms);
    }

    /// Drops all packets from `from` to `to`.
    pub fn cut_one_way(&mut self, from: &NodeName, to: &NodeName, for_ms: Option<u64>) {
        self.cut(from, to, None, for_ms);
    }

    /// Cuts one network between two nodes in both directions. `network` is an index into [`Node::aliases`].
    pub fn cut_network(&mut self, a: &NodeName, b: &NodeName, network: usize, for_ms: Option<u64>) {
        self.cut(a, b, Some(network), for_ms);
        self.cut(b, a, Some(network), for_ms);
    }

    fn cut(&mut self, from: &NodeName, to: &NodeName, network: Option<usize>, for_ms: Option<u64>) {
        let since_ms = self.clock_ms;
        let until_ms = for_ms.map(|after| since_ms + after);
        self.cuts.insert(Cut { from: from.clone(), to: to.clone(), network, since_ms, until_ms });
    }

    /// Kills glusterd.
    ///
    /// With Debian's unit file, systemd also ends the bricks and restarts glusterd after a minute. With bricklayer's
    /// drop-in, the bricks survive, and glusterd is restarted after two seconds.
    pub fn kill_glusterd(&mut self, node: &NodeName) {
        let now = self.clock_ms;
        let Some(node) = self.nodes.get_mut(node).filter(|node| node.serves()) else { return };
        let Some(unit) = node.units.get_mut("glusterd.service") else { return };
        let bricks_survive = unit.read.as_ref().is_some_and(|text| text.contains("\nKillMode=process\n"));
        unit.active = Active::Restarting { at_ms: now + if bricks_survive { 2_000 } else { 60_000 } };
        if !bricks_survive {
            node.end_bricks();
        }
    }

    /// Kills a brick process.
    pub fn kill_brick(&mut self, node: &NodeName, path: &str) {
        if let Some(directory) = self.nodes.get_mut(node).and_then(|node| node.directory_mut(path)) {
            directory.process = None;
        }
    }

    /// Makes a brick process hang: it still runs but does not respond.
    pub fn hang_brick(&mut self, node: &NodeName, path: &str) {
        let directory = self.nodes.get_mut(node).and_then(|node| node.directory_mut(path));
        if let Some(process) = directory.and_then(|directory| directory.process.as_mut()) {
            process.hangs = true;
        }
    }

    /// Sets the free space of a brick's file system.
    pub fn leave_free(&mut self, node: &NodeName, path: &str, free_kb: u64) {
        if let Some(filesystem) = self.nodes.get_mut(node).and_then(|node| node.filesystem_mut(path)) {
            filesystem.free_kb = free_kb;
        }
    }

    /// Puts one file of a brick into split-brain.
    pub fn cause_split_brain(&mut self, node: &NodeName, path: &str) {
        if let Some(directory) = self.nodes.get_mut(node).and_then(|node| node.directory_mut(path)) {
            directory.split_brain = 1;
        }
    }

    /// Unmounts the file system at `path`.
    pub fn unmount(&mut self, node: &NodeName, path: &str) {
        let Some(node) = self.nodes.get_mut(node) else { return };
        node.mounts.remove(path);
        if let Some(unit) = node.units.get_mut(&super::systemd::mount_unit(path)) {
            unit.active = Active::Inactive;
        }
    }

    /// Boots all nodes, repairs all links and corrects all clocks. Does not restart killed processes.
    pub fn restore(&mut self) {
        self.cuts.clear();
        for node in self.nodes.values_mut() {
            node.clock_offset_ms = 0;
        }
        for name in self.nodes.keys().cloned().collect::<Vec<_>>() {
            self.boot(&name);
        }
    }

    /// Writes files to a volume as a client would, evenly distributed over its sets. Bricks that are down or full
    /// become stale. On a lockstep volume, the service's client writes them if it runs.
    ///
    /// # Errors
    /// [`NoQuorum`] if no brick of a set can be written to, or no majority in a set of three or more. On a lockstep
    /// volume, any client but the service's needs all bricks.
    pub fn write_files(&mut self, volume: &str, count: u64) -> Result<(), NoQuorum> {
        if let Some(at) = self.nodes.keys().find(|at| lockstep::client_access(self, at, volume).is_some()).cloned() {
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
        let up = lockstep::acknowledging_bricks(self, at, volume).ok_or(NoQuorum)?;
        let volume = self.nodes[at].volume(volume).cloned().ok_or(NoQuorum)?;
        self.write_to_bricks(&volume, &up, count);
        Ok(())
    }

    fn write_to_bricks(&mut self, volume: &Volume, up: &[BrickRef], count: u64) {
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

    /// The `NODE:PATH` key under which other bricks count their pending heals for this brick.
    #[must_use]
    pub(crate) fn brick_key(&self, uuid: &str, path: &str) -> Option<String> {
        Some(format!("{}:{path}", self.node_with(uuid)?))
    }
}
