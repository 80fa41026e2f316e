//! Reads from the CIB with which devices Pacemaker would fence a node, including those that bricklayer does not manage.

use std::collections::BTreeMap;

use super::kind::DeviceKind;
use crate::tools::fencing::self_fencing;
use crate::tools::pacemaker::{self, Cib};
use crate::tools::xml::Element;

const WATCHDOG_AGENT: &str = "fence_watchdog";

/// A fence device in the CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfiguredDevice<'a> {
    pub id: &'a str,
    pub agent: &'a str,
    pub parameters: BTreeMap<String, String>,
}

impl ConfiguredDevice<'_> {
    #[must_use]
    pub fn kind(&self) -> DeviceKind {
        DeviceKind::of(self.agent)
    }

    /// Whether the device only stands for the wait until a lost node has reset itself.
    #[must_use]
    pub fn is_watchdog(&self) -> bool {
        self.agent == WATCHDOG_AGENT
    }

    /// The name of `node` at the device, if the device can fence it. Without a list of nodes, Pacemaker asks the device.
    #[must_use]
    pub fn plug(&self, node: &str) -> Option<String> {
        let mut plugs = pacemaker::plugs(&self.parameters);
        if plugs.is_empty() { Some(node.to_owned()) } else { plugs.remove(node) }
    }
}

/// The fence devices that are not disabled, and the one that Pacemaker adds if it relies on watchdogs.
#[must_use]
pub fn devices(cib: &Cib) -> Vec<ConfiguredDevice<'_>> {
    let top_level = cib.configuration.child("resources").into_iter().flat_map(|all| &all.children);
    let is_enabled = |resource: &&Element| pacemaker::meta(resource, "target-role") != Some("Stopped");
    let with_members = top_level.filter(is_enabled).flat_map(|it| std::iter::once(it).chain(it.each("primitive")));
    let devices = with_members.filter(|resource| pacemaker::is_fence_device(resource)).filter(is_enabled);
    let mut all: Vec<_> = devices
        .map(|device| ConfiguredDevice {
            id: device.id(),
            agent: device.get("type").unwrap_or_default(),
            parameters: cib.parameters(device.id()),
        })
        .collect();
    if self_fencing::configured_wait(cib).is_none() {
        all.retain(|device| !device.is_watchdog());
    } else if cib.resource(self_fencing::FENCE_DEVICE).is_none() {
        all.push(ConfiguredDevice {
            id: self_fencing::FENCE_DEVICE,
            agent: WATCHDOG_AGENT,
            parameters: BTreeMap::new(),
        });
    }
    all
}

/// The sets of devices that Pacemaker tries for `node`, in order. All devices of a set must succeed. Without fence
/// levels, it tries each device alone, and the watchdog only if there is no device.
#[must_use]
pub fn levels<'d, 'a>(
    cib: &Cib,
    devices: &'d [ConfiguredDevice<'a>],
    node: &str,
) -> Vec<Vec<&'d ConfiguredDevice<'a>>> {
    let usable = || devices.iter().filter(|device| device.plug(node).is_some());
    let all = cib.configuration.child("fencing-topology").into_iter().flat_map(|all| all.each("fencing-level"));
    let mut own: Vec<&Element> = all.filter(|level| level.get("target") == Some(node)).collect();
    if own.is_empty() {
        let has_device = usable().any(|device| !device.is_watchdog());
        return usable().filter(|device| !(has_device && device.is_watchdog())).map(|device| vec![device]).collect();
    }
    own.sort_by_key(|level| level.get("index").and_then(|index| index.parse::<u32>().ok()));
    let find = |id: &str| usable().find(|device| device.id == id.trim());
    own.iter().filter_map(|level| level.get("devices")?.split(',').map(find).collect()).collect()
}
