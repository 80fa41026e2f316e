//! Imports fence devices and fence levels from a CIB.

use std::collections::{BTreeMap, BTreeSet};

use super::SpecBuilder;
use super::groups::is_stopped;
use super::parameters::{CibParameters, REFERENCE};
use crate::desired::{FenceDevice, Fencing, Watchdog};
use crate::import::password_files::may_have_secret;
use crate::model::secret_masking::is_secret;
use crate::model::{AgentName, FenceDeviceName, NodeName};
use crate::tools::fencing::{DeviceKind, self_fencing};
use crate::tools::pacemaker::{boolean, is_fence_device, plugs};
use crate::tools::xml::Element;

/// The parameters that say which nodes a device can fence.
const OF_PLUGS: [&str; 4] = ["pcmk_host_map", "pcmk_host_list", "port", "plug"];

/// The id of an option of a fence device in the import report.
pub(super) fn option_id(device: &str, option: &str) -> String {
    format!("fence device {device} option {option}")
}

impl SpecBuilder<'_> {
    pub(super) fn fencing(&mut self) {
        let value = self.property("stonith-enabled").or_else(|| self.property("fencing-enabled"));
        let is_off = value.is_some_and(|value| boolean(&value) == Some(false));
        let resources = self.section("resources");
        for device in resources.iter().filter(|resource| is_fence_device(resource)) {
            let imported = if is_off { Err("fencing is off".to_owned()) } else { self.fence_device(device) };
            match imported {
                Ok((name, device)) => _ = self.spec.fence_devices.insert(name, device),
                Err(reason) => self.leave(device.id(), reason),
            }
        }
        if is_off {
            self.spec.fencing = Some(Fencing { none: "it is off in the existing cluster".to_owned() });
        } else if self.has_watchdog_last() {
            self.spec.watchdog = Some(Watchdog::default());
        }
        self.fence_levels();
    }

    /// Whether Pacemaker relies on the watchdog as the section `watchdog` does: as the last resort for every node.
    fn has_watchdog_last(&self) -> bool {
        let has_no_device = !self.section("resources").iter().any(is_fence_device);
        let is_last = |node: &NodeName| {
            let own = self.section("fencing-topology").iter().filter(|it| it.get("target") == Some(node.as_str()));
            let last = own.max_by_key(|level| level.get("index").and_then(|index| index.parse::<u32>().ok()));
            last.map_or(has_no_device, |level| level.get("devices") == Some(self_fencing::FENCE_DEVICE))
        };
        self.watchdog_wait().is_some()
            && !self.spec.fence_devices.contains_key(self_fencing::FENCE_DEVICE)
            && self.spec.nodes.keys().all(is_last)
    }

    fn fence_device(&mut self, device: &Element) -> Result<(FenceDeviceName, FenceDevice), String> {
        let name = FenceDeviceName::new(device.id()).map_err(|error| error.to_string())?;
        let agent = AgentName::new(device.get("type").unwrap_or_default()).map_err(|error| error.to_string())?;
        if is_stopped(device) {
            return Err("it is disabled".to_owned());
        }
        let CibParameters { fixed: parameters, varying } = CibParameters::of(device);
        if OF_PLUGS.iter().chain(&[REFERENCE]).any(|name| varying.contains(*name)) {
            return Err("the nodes that it can fence depend on a rule or on another resource".to_owned());
        }
        let mut plugs = plugs(&parameters);
        // Without a list, Pacemaker asks the device, which must know the nodes by their names.
        if plugs.is_empty()
            && !parameters.contains_key("port")
            && !parameters.contains_key("plug")
            && DeviceKind::of(agent.as_str()) != DeviceKind::Controller
        {
            plugs = self.spec.nodes.keys().map(|node| (node.to_string(), node.to_string())).collect();
        }
        let plugs: BTreeMap<NodeName, String> = plugs
            .into_iter()
            .filter_map(|(node, plug)| Some((NodeName::new(node).ok()?, plug)))
            .filter(|(node, _)| self.spec.nodes.contains_key(node))
            .collect();
        if plugs.is_empty() {
            return Err("it does not say which nodes it can fence (`pcmk_host_map` or `pcmk_host_list`)".to_owned());
        }
        let mut imported = FenceDevice { plugs, ..FenceDevice::new(agent) };
        for (option, value) in parameters.into_iter().filter(|(_, value)| !value.is_empty()) {
            // These follow from `plugs`, or are Pacemaker's own.
            let is_derived =
                option.starts_with("pcmk_host_") || ["port", "plug", "action", "nodename"].contains(&&*option);
            if is_derived {
                continue;
            }
            if is_secret(&option) {
                let secret = self.secrets.add(&format!("{name}.{option}"), &value);
                imported.secrets.insert(option, secret);
            } else if !may_have_secret(&option, &value) {
                imported.options.insert(option, value);
            }
        }
        Ok((name, imported))
    }

    fn fence_levels(&mut self) {
        let mut levels: BTreeMap<NodeName, Vec<(u32, Vec<FenceDeviceName>)>> = BTreeMap::new();
        // The levels of a node are managed together. If the spec lacks one of them, it has none.
        let mut incomplete: BTreeSet<String> = BTreeSet::new();
        for level in self.section("fencing-topology").iter().filter(|level| level.name == "fencing-level") {
            if self.spec.watchdog.is_some() && level.get("devices") == Some(self_fencing::FENCE_DEVICE) {
                continue;
            }
            let devices = level
                .get("devices")
                .unwrap_or_default()
                .split(',')
                .map(|device| FenceDeviceName::new(device.trim()).ok());
            let devices: Option<Vec<FenceDeviceName>> = devices.collect();
            let known =
                devices.filter(|devices| devices.iter().all(|device| self.spec.fence_devices.contains_key(device)));
            let node = level
                .get("target")
                .and_then(|node| NodeName::new(node).ok())
                .filter(|node| self.spec.nodes.contains_key(node));
            let index = level.get("index").and_then(|index| index.parse().ok());
            if let (Some(node), Some(index), Some(devices)) = (node, index, known) {
                levels.entry(node).or_default().push((index, devices));
            } else {
                incomplete.extend(level.get("target").map(str::to_owned));
                self.leave(level.id(), "its devices or its node are not in the spec");
            }
        }
        for (node, mut levels) in levels {
            if incomplete.contains(node.as_str()) {
                continue;
            }
            levels.sort_unstable();
            self.spec.fence_levels.insert(node, levels.into_iter().map(|(_, devices)| devices).collect());
        }
    }
}
