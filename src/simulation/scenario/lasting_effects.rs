//! Records the effects of injected faults that bricklayer must not undo.
//!
//! A run with such an effect must end like an undisturbed run on a cluster that has the effect from the start:
//!
//! - A reboot starts the enabled mount units and ends all other mounts. Replacing or removing a mount is disruptive
//!   only while it is mounted.
//! - If the spec has no volumes, bricklayer does not start glusterd. An old name stays in `/etc/hosts` until every
//!   glusterd has reported that it does not use the name.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::desired::{Hosts, Spec};
use crate::model::AbsPath;
use crate::tools::gluster;
use crate::tools::systemd::{mount_unit_file, mount_unit_name};
use crate::transport::simulated::{Active, ActiveMount, Machine, Node, Simulated, World};

#[derive(Default)]
pub struct LastingEffects {
    /// The last state of each mount on a rebooted node while its unit was still the initial one.
    mounts: BTreeMap<(Machine, AbsPath), Option<ActiveMount>>,
    /// The nodes on which an unmanaged glusterd is stopped now. `None` if that cannot affect the result.
    stopped_glusterds: Option<BTreeSet<Machine>>,
    /// Whether no glusterd was stopped at some moment.
    have_all_glusterds_run: bool,
}

impl LastingEffects {
    /// Call this whenever bricklayer may observe the cluster.
    pub fn update(&mut self, spec: &Spec, initial: &World, now: &World) {
        if spec.volumes.is_empty() && spec.hosts == Hosts::Managed {
            let stopped = stopped_glusterds(now);
            self.have_all_glusterds_run |= stopped.is_empty();
            self.stopped_glusterds = Some(stopped);
        }
        for (name, node) in &now.nodes {
            let before = &initial.nodes[name];
            if !before.is_on() || !node.is_on() || node.booted_ms == before.booted_ms {
                continue;
            }
            let mounts = spec.mounts.iter().filter(|(name, _)| !spec.is_managed(name));
            for path in mounts.map(|(_, mount)| &mount.path) {
                if unit_settings(node, path) == unit_settings(before, path) {
                    self.mounts.insert((name.clone(), path.clone()), node.mounts.get(path.as_str()).cloned());
                }
            }
        }
    }

    /// The clusters from which an undisturbed run leads to a correct result. `None` stands for `initial` itself.
    pub fn initial_states(&self, initial: &World) -> Vec<Option<World>> {
        let Some(stopped) = &self.stopped_glusterds else { return vec![self.with_mounts(initial)] };
        // bricklayer may have removed an old name before a glusterd stopped.
        let earlier = (self.have_all_glusterds_run && !stopped.is_empty()).then(BTreeSet::new);
        earlier.iter().chain([stopped]).map(|stopped| with_stopped_glusterds(initial, stopped)).collect()
    }

    /// The `initial` cluster with the mounts as the reboots have left them, if they have changed any.
    fn with_mounts(&self, initial: &World) -> Option<World> {
        let mut changed = None;
        for ((name, path), mount) in &self.mounts {
            if initial.nodes[name].mounts.contains_key(path.as_str()) == mount.is_some() {
                continue;
            }
            let node = changed.get_or_insert_with(|| initial.clone()).node_mut(name);
            if let Some(unit) = node.units.get_mut(&mount_unit_name(path)) {
                unit.active = if mount.is_some() { Active::Active } else { Active::Inactive };
            }
            if let Some(mount) = mount {
                node.make_directories(path.as_str());
                node.mounts.insert(path.to_string(), mount.clone());
            } else {
                node.mounts.remove(path.as_str());
            }
        }
        changed
    }
}

/// The text of the mount unit for `path`, and the target that starts it at boot.
fn unit_settings<'a>(node: &'a Node, path: &AbsPath) -> (Option<&'a String>, Option<&'a String>) {
    let text = node.files.get(&mount_unit_file(path)).map(|file| &file.text);
    (text, node.units.get(&mount_unit_name(path)).and_then(|unit| unit.wanted_by.as_ref()))
}

/// The nodes that have glusterd but do not run it.
fn stopped_glusterds(world: &World) -> BTreeSet<Machine> {
    let is_stopped = |node: &Node| node.units.contains_key(gluster::UNIT) && !node.serves();
    world.nodes.iter().filter(|(_, node)| is_stopped(node)).map(|(name, _)| name.clone()).collect()
}

/// The `initial` cluster with glusterd running on all but the `stopped` nodes, if that is a change.
fn with_stopped_glusterds(initial: &World, stopped: &BTreeSet<Machine>) -> Option<World> {
    (stopped_glusterds(initial) != *stopped).then(|| {
        let sim = Simulated::new(initial.clone());
        sim.world().restore();
        for name in initial.nodes.keys() {
            sim.by_hand(name, "systemctl", &[if stopped.contains(name) { "stop" } else { "start" }, gluster::UNIT]);
        }
        sim.advance(Duration::from_secs(1));
        sim.world().clone()
    })
}
