//! Failures of networks, processes and disks.

use crate::corosync::daemon::running_daemon;
use crate::corosync::{self, qdevice};
use crate::systemd::names::{self, COROSYNC};
use crate::systemd::state::Active;
use crate::world::state::Cut;
use crate::{NodeName, World, lockstep, pacemaker};

impl World {
    /// Cuts all networks between two nodes in both directions.
    pub fn cut_link(&mut self, a: &NodeName, b: &NodeName, for_ms: Option<u64>) {
        self.cut_one_way(a, b, for_ms);
        self.cut_one_way(b, a, for_ms);
    }

    /// Drops all packets from `from` to `to`.
    pub fn cut_one_way(&mut self, from: &NodeName, to: &NodeName, for_ms: Option<u64>) {
        self.cut(from, to, None, for_ms);
    }

    /// Cuts one network between two nodes in both directions. `network` is an index into [`crate::Node::aliases`].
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
        if let Some(unit) = node.units.get_mut(&names::mount_unit(path)) {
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
}

/// Kills Corosync, and with it Pacemaker's daemons. Resources keep running, and the Pacemaker unit still counts as
/// active.
pub fn kill_corosync(world: &mut World, at: &NodeName) {
    if running_daemon(world, at).is_none() {
        return;
    }
    qdevice::end_qdevice(world, at, Active::Failed);
    corosync::daemon::end_corosync(world, at, false);
    pacemaker::daemon::end_pacemaker(world, at);
    if let Some(unit) = world.node_mut(at).units.get_mut(COROSYNC) {
        unit.active = Active::Failed;
    }
}

/// Simulates the failure of a resource, as if its process had been killed.
pub fn kill_resource(world: &mut World, at: &NodeName, id: &str) {
    let node = world.node_mut(at);
    let Some(resource) = node.resources.remove(id) else { return };
    if let Some(unit) = node.units.get_mut(&format!("{}.service", resource.agent)) {
        unit.active = Active::Failed;
    }
    if let Some(directory) = resource
        .parameters
        .get("directory")
        .filter(|_| ["Filesystem", lockstep::agent::AGENT, crate::image::AGENT].contains(&&*resource.agent))
    {
        node.mounts.remove(directory);
    }
}
