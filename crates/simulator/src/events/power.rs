//! Cuts the power of machines, boots them and replaces them.

use crate::lockstep::state::LockstepState;
use crate::systemd::names::{self, COROSYNC, PACEMAKER};
use crate::systemd::state::Active;
use crate::systemd::{activation, units};
use crate::world::node::{Node, Power};
use crate::{NodeName, World};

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
        node.lockstep.values_mut().for_each(LockstepState::end_boot);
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
            .filter(|(_, unit)| unit.wanted_by.as_ref().is_some_and(|by| by != COROSYNC))
            .map(|(name, _)| name.clone())
            .collect();
        // Like systemd, mount local file systems first. Otherwise glusterd would not find its bricks. Volumes are
        // mounted after glusterd has started, because it serves them.
        let (mounts, mut services): (Vec<_>, Vec<_>) =
            enabled.into_iter().partition(|unit| units::is_local_mount(self, name, unit));
        services.sort_by_key(|unit| (unit == PACEMAKER, names::is_mount(unit)));
        for unit in mounts.iter().chain(&services) {
            // A unit that does not start stays failed, as on a real node.
            let _ = activation::start_unit(self, name, unit);
        }
    }

    /// Replaces a node with a new, blank machine that has the same addresses.
    pub fn reinstall(&mut self, name: &NodeName) {
        let booted_ms = self.clock_ms;
        if let Some(node) = self.nodes.get_mut(name) {
            *node = Node { booted_ms, ..Node::blank(std::mem::take(&mut node.aliases)) };
        }
    }
}
