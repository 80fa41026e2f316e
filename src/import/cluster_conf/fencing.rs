//! Imports the fence devices of a `cluster.conf`, and converts each node's fence methods to fence levels.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use roxmltree::{Node as Xml, NodeId};

use super::attributes::{take_secrets, text};
use super::nodes::ImportedNodes;
use crate::desired::{FenceDevice, FenceLevels};
use crate::import::element_log::ElementLog;
use crate::import::names::free_name;
use crate::import::password_files::SecretFiles;
use crate::model::secret_masking::is_secret;
use crate::model::{AgentName, FenceDeviceName, NodeName, SpecPath};
use crate::tools::rgmanager::mappings::current_option;

/// The attributes of a `device` or a `fencedevice` that do not become options of its agent.
const NOT_OPTIONS: [&str; 4] = ["name", "action", "option", "delay"];

/// The name that current fence agents prefer for an option.
fn option_name(agent: &AgentName, name: &str) -> String {
    // fence_xvm called the virtual machine `domain` before it called it `port`.
    if agent.as_str() == "fence_xvm" && name == "domain" { "port" } else { current_option(name) }.to_owned()
}

/// The options that a device has for one node.
type NodeOptions = BTreeMap<String, String>;

#[derive(Default)]
pub(super) struct FenceDevices {
    pub devices: BTreeMap<FenceDeviceName, FenceDevice>,
    pub levels: FenceLevels,
    /// The source XML element of each fence device.
    pub elements: BTreeMap<FenceDeviceName, NodeId>,
    /// The `device` elements with which the nodes use a fence device.
    pub uses: Vec<(FenceDeviceName, NodeName, NodeId)>,
}

/// A fence device in `cluster.conf`, and the nodes that use it.
struct ImportedDevice<'a> {
    element: Xml<'a, 'a>,
    name: FenceDeviceName,
    agent: AgentName,
    nodes: BTreeMap<NodeName, NodeOptions>,
    uses: Vec<(NodeName, NodeId)>,
}

impl FenceDevices {
    pub fn read<'a>(
        root: Xml<'a, 'a>,
        nodes: &ImportedNodes<'a>,
        taken: &mut BTreeSet<String>,
        secrets: &mut SecretFiles,
        log: &mut ElementLog<'_>,
    ) -> Self {
        let mut devices = declared(root, taken, log);
        let mut found = Self::default();
        for (node, element) in &nodes.elements {
            let levels = levels(node, *element, &mut devices, log);
            if levels.iter().flatten().count() > 1 {
                found.levels.insert(node.clone(), levels);
            }
        }
        let mut devices: Vec<ImportedDevice<'_>> = devices.into_values().collect();
        devices.sort_by_key(|device| device.element.range().start);
        for device in devices {
            let element = device.element;
            if device.nodes.is_empty() {
                log.dropped(element, "no node uses this fence device");
                continue;
            }
            found.uses.extend(device.uses.iter().map(|(node, id)| (device.name.clone(), node.clone(), *id)));
            found.elements.insert(device.name.clone(), element.id());
            found.devices.insert(device.name.clone(), finish(device, secrets, log));
        }
        found
    }
}

/// The devices below `fencedevices`, by their names in `cluster.conf`.
fn declared<'a>(
    root: Xml<'a, 'a>,
    taken: &mut BTreeSet<String>,
    log: &mut ElementLog<'_>,
) -> HashMap<&'a str, ImportedDevice<'a>> {
    let mut devices = HashMap::new();
    for list in root.children().filter(|node| node.has_tag_name("fencedevices")) {
        log.check_attributes(list, &SpecPath::of(["fenceDevices"]), &[]);
        for element in list.children().filter(|node| node.has_tag_name("fencedevice")) {
            let wanted = text(element, "name").unwrap_or_default();
            let is_agent = |agent: &&str| {
                agent.strip_prefix("fence_").is_some_and(|rest| {
                    !rest.is_empty() && rest.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_')
                })
            };
            let agent = text(element, "agent").filter(is_agent).and_then(|agent| AgentName::new(agent).ok());
            let Some(agent) = agent else {
                log.dropped(element, "its `agent` is not the name of a fence agent");
                continue;
            };
            if agent.as_str() == "fence_manual" {
                let reason = "Pacemaker has no such agent; if a node is lost, use `bricklayer node confirm-off`";
                log.dropped(element, reason);
                continue;
            }
            if devices.contains_key(wanted) {
                log.dropped(element, "another fence device has the same name");
                continue;
            }
            let name: FenceDeviceName = free_name(wanted, "fence", |name| taken.contains(name));
            taken.insert(name.to_string());
            if name.as_str() != wanted {
                let path = SpecPath::of(["fenceDevices", name.as_str()]);
                log.changed(
                    element,
                    &path,
                    format!("`{wanted}` is invalid or already used; the device is now called {name}"),
                );
            }
            devices.insert(wanted, ImportedDevice { element, name, agent, nodes: BTreeMap::new(), uses: Vec::new() });
        }
    }
    devices
}

/// The fence levels of a node: one for each `method`.
fn levels<'a>(
    node: &NodeName,
    element: Xml<'a, 'a>,
    devices: &mut HashMap<&'a str, ImportedDevice<'a>>,
    log: &mut ElementLog<'_>,
) -> Vec<Vec<FenceDeviceName>> {
    let mut levels = Vec::new();
    let mut earlier = BTreeSet::new();
    let path = SpecPath::of(["nodes", node.as_str()]);
    for fence in element.children().filter(|node| node.has_tag_name("fence")) {
        log.check_attributes(fence, &path, &[]);
        for method in fence.children().filter(|node| node.has_tag_name("method")) {
            let level = level(node, method, devices, &earlier, log);
            earlier.extend(level.iter().cloned());
            if level.is_empty() {
                log.dropped(method, "it has no fence device");
            } else {
                log.check_attributes(method, &path, &["name"]);
                levels.push(level);
            }
        }
    }
    levels
}

fn level<'a>(
    node: &NodeName,
    method: Xml<'a, 'a>,
    devices: &mut HashMap<&'a str, ImportedDevice<'a>>,
    earlier: &BTreeSet<FenceDeviceName>,
    log: &mut ElementLog<'_>,
) -> Vec<FenceDeviceName> {
    let mut level = Vec::new();
    let uses: Vec<_> = method.children().filter(|node| node.has_tag_name("device")).collect();
    for element in &uses {
        let wanted = text(*element, "name").unwrap_or_default();
        let Some(device) = devices.get_mut(wanted) else {
            log.dropped(*element, format!("there is no fence device `{wanted}`"));
            continue;
        };
        if earlier.contains(&device.name) {
            log.dropped(*element, "Pacemaker tries each device only once for a node");
            continue;
        }
        let path = SpecPath::of(["fenceDevices", device.name.as_str()]);
        device.uses.push((node.clone(), element.id()));
        let mut options = own_options(*element, &device.agent, &path, log);
        if text(*element, "nodename") != Some(node.as_str()) {
            log.left_out(*element, &path, "nodename", "Pacemaker passes the name of the node itself");
        }
        options.remove("nodename");
        let with_action = |wanted_action: &'static str| {
            let same_device = uses.iter().filter(move |other| text(**other, "name") == Some(wanted));
            same_device.filter(move |other| action(**other).as_deref() == Some(wanted_action))
        };
        let has_same_options = |other: &Xml<'_, '_>| {
            let mut own = element.attributes().filter(|attribute| !NOT_OPTIONS.contains(&attribute.name()));
            own.all(|attribute| other.attribute(attribute.name()) == Some(attribute.value()))
        };
        match action(*element).as_deref() {
            // Pacemaker switches all devices of a level off, and then on again.
            Some("on") if with_action("off").any(has_same_options) => continue,
            Some("on") => log.changed(*element, &path, "the device now switches the node off as well"),
            Some("off") if with_action("on").next().is_none() => {
                options.insert("pcmk_reboot_action".to_owned(), "off".to_owned());
            }
            Some("off" | "reboot") | None => {}
            Some(other) => log.changed(*element, &path, format!("the action `{other}` is now `reboot`")),
        }
        let first = device.nodes.entry(node.clone()).or_insert_with(|| options.clone());
        for name in merge(first, &options) {
            let reason = format!("`{name}` was left out, because the node uses this device with another value first");
            log.changed(*element, &path, reason);
        }
        if !level.contains(&device.name) {
            level.push(device.name.clone());
        }
    }
    level
}

/// The action of a `device` or a `fencedevice`, in lower case. Its old name is `option`.
fn action(element: Xml<'_, '_>) -> Option<String> {
    text(element, "action").or_else(|| text(element, "option")).map(str::to_ascii_lowercase)
}

/// The options of the agent in a `device` or a `fencedevice`, by their current names. Reports those that are left out.
fn own_options(element: Xml<'_, '_>, agent: &AgentName, path: &SpecPath, log: &mut ElementLog<'_>) -> NodeOptions {
    let names: Vec<&str> = element.attributes().map(|attribute| attribute.name()).collect();
    log.check_attributes(element, path, &names);
    if text(element, "delay").is_some_and(|delay| delay != "0") {
        log.changed(element, path, "instead of a fixed delay, the node that runs a service now gets a head start");
    }
    if text(element, "action").is_some() {
        log.left_out(element, path, "option", "it is the old name of `action`");
    }
    let is_device = element.has_tag_name("fencedevice");
    let mut options = NodeOptions::new();
    for attribute in element.attributes().filter(|attribute| !attribute.value().trim().is_empty()) {
        let (name, value) = (attribute.name(), attribute.value());
        if NOT_OPTIONS.contains(&name) || (is_device && name == "agent") {
            continue;
        }
        // A password may start or end with a space.
        let value = if is_secret(name) { value } else { value.trim() };
        let current = option_name(agent, name);
        if options.insert(current.clone(), value.to_owned()).is_some_and(|first| first != value) {
            log.changed(element, path, format!("`{current}` is also set by its old name; the last value counts"));
        }
    }
    options
}

/// Appends the plug of `second` to `first`, for a node with two power supplies on one fence device: `1,2`. Returns the
/// other options of `second` that `first` does not have.
fn merge<'a>(first: &mut NodeOptions, second: &'a NodeOptions) -> Vec<&'a str> {
    let mut lost = Vec::new();
    for (name, value) in second {
        match first.get_mut(name) {
            Some(own) if own == value => {}
            Some(plugs) if name == "port" || name == "plug" => {
                if !plugs.split(',').any(|other| other == value) {
                    *plugs = format!("{plugs},{value}");
                }
            }
            _ => lost.push(name.as_str()),
        }
    }
    lost
}

fn finish(device: ImportedDevice<'_>, secrets: &mut SecretFiles, log: &mut ElementLog<'_>) -> FenceDevice {
    let ImportedDevice { element, name, agent, mut nodes, .. } = device;
    let path = SpecPath::of(["fenceDevices", name.as_str()]);
    let mut options = own_options(element, &agent, &path, log);
    match action(element).as_deref() {
        Some("off") => drop(options.insert("pcmk_reboot_action".to_owned(), "off".to_owned())),
        Some("reboot") | None => {}
        Some(other) => log.changed(element, &path, format!("the action `{other}` is now `reboot`")),
    }
    share_common(&mut options, &mut nodes);
    let secrets =
        extract_secrets(&name, &mut options, &mut nodes, secrets, |reason| log.changed(element, &path, reason));
    let only_plug = |own: &NodeOptions| own.keys().all(|key| key == "port" || key == "plug");
    let (plugs, per_node) = if nodes.values().all(|own| only_plug(own) && own.len() == 1) {
        (nodes.into_iter().filter_map(|(node, own)| Some((node, own.into_values().next()?))).collect(), BTreeMap::new())
    } else if nodes.len() > 1 && nodes.values().all(BTreeMap::is_empty) {
        // Without a plug, agents such as fence_scsi identify a node by its name.
        (nodes.into_keys().map(|node| (node.clone(), node.to_string())).collect(), BTreeMap::new())
    } else {
        (BTreeMap::new(), nodes)
    };
    FenceDevice { options, secrets, plugs, per_node, ..FenceDevice::new(agent) }
}

/// Moves the options that are the same for all nodes to the device itself.
fn share_common(options: &mut NodeOptions, nodes: &mut BTreeMap<NodeName, NodeOptions>) {
    let Some(first) = nodes.values().next().cloned() else { return };
    for (name, value) in first {
        let is_common = nodes.values().all(|own| own.get(&name) == Some(&value));
        // A spec has passwords only for a whole device, even if the device has a single node.
        if is_common && (nodes.len() > 1 || is_secret(&name)) && name != "port" && name != "plug" {
            for own in nodes.values_mut() {
                own.remove(&name);
            }
            options.insert(name, value);
        }
    }
}

/// Moves the passwords of a device to files. Other secrets are left out, because agents take them only as plain values.
fn extract_secrets(
    device: &FenceDeviceName,
    options: &mut NodeOptions,
    nodes: &mut BTreeMap<NodeName, NodeOptions>,
    files: &mut SecretFiles,
    mut changed: impl FnMut(String),
) -> BTreeMap<String, crate::model::SecretRef> {
    let mut secrets = BTreeMap::new();
    for (name, value) in take_secrets(options) {
        if name.ends_with("password") || name.ends_with("passwd") {
            secrets.insert(name.clone(), files.add(&format!("{device}.{name}"), &value));
        } else {
            changed(format!(
                "`{name}` was left out: agents accept it only as a plain value, which everyone could read"
            ));
        }
    }
    for own in nodes.values_mut() {
        for name in take_secrets(own).into_keys() {
            changed(format!("`{name}` was left out, because it differs by node; write a fence device for each node"));
        }
    }
    secrets
}
