//! Imports the fence devices of a `cluster.conf`, and converts each node's fence methods to fence levels.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use roxmltree::{Node as Xml, NodeId};

use super::attributes::{take_secrets, text};
use super::nodes::ImportedNodes;
use crate::desired::{FenceDevice, FenceLevels};
use crate::features::rgmanager::mappings::current_option;
use crate::import::element_log::ElementLog;
use crate::import::names::free_name;
use crate::import::password_files::SecretFiles;
use crate::model::secret_masking::is_secret;
use crate::model::{AgentName, FenceDeviceName, NodeName, SpecPath};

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
}

/// A fence device in `cluster.conf`, and the nodes that use it.
struct ImportedDevice<'a> {
    element: Xml<'a, 'a>,
    name: FenceDeviceName,
    agent: AgentName,
    nodes: BTreeMap<NodeName, NodeOptions>,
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
        log.imported(list);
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
            devices.insert(wanted, ImportedDevice { element, name, agent, nodes: BTreeMap::new() });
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
    for fence in element.children().filter(|node| node.has_tag_name("fence")) {
        log.imported(fence);
        for method in fence.children().filter(|node| node.has_tag_name("method")) {
            let level = level(node, method, devices, &earlier, log);
            earlier.extend(level.iter().cloned());
            if level.is_empty() {
                log.dropped(method, "it has no fence device");
            } else {
                log.imported(method);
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
    let action =
        |device: Xml<'_, '_>| text(device, "action").or_else(|| text(device, "option")).map(str::to_ascii_lowercase);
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
        let is_other = |other: &&Xml<'_, '_>, wanted_action: &str| {
            text(**other, "name") == Some(wanted) && action(**other).as_deref() == Some(wanted_action)
        };
        let mut options = use_options(*element, &device.agent);
        match action(*element).as_deref() {
            // Pacemaker switches all devices of a level off, and then on again.
            Some("on") if uses.iter().any(|other| is_other(&other, "off")) => {
                log.imported(*element);
                continue;
            }
            Some("on") => log.changed(*element, &path, "the device now switches the node off as well"),
            Some("off") if !uses.iter().any(|other| is_other(&other, "on")) => {
                options.insert("pcmk_reboot_action".to_owned(), "off".to_owned());
            }
            _ => {}
        }
        if text(*element, "delay").is_some_and(|delay| delay != "0") {
            log.changed(
                *element,
                &path,
                "instead of a fixed delay, the node that runs a service now gets a head start",
            );
        }
        log.imported(*element);
        match device.nodes.get_mut(node) {
            None => drop(device.nodes.insert(node.clone(), options)),
            Some(first) => add_plug(first, &options),
        }
        if !level.contains(&device.name) {
            level.push(device.name.clone());
        }
    }
    level
}

/// The options of a device that apply only to one node.
fn use_options(element: Xml<'_, '_>, agent: &AgentName) -> NodeOptions {
    let options = element.attributes().filter(|attribute| {
        // Pacemaker passes the name of the node itself.
        !["name", "action", "option", "delay", "nodename"].contains(&attribute.name())
            && !attribute.value().trim().is_empty()
    });
    options.map(|option| (option_name(agent, option.name()), option.value().trim().to_owned())).collect()
}

/// Appends the plug of `second` to `first`, for a node with two power supplies on one fence device: `1,2`.
fn add_plug(first: &mut NodeOptions, second: &NodeOptions) {
    for name in ["port", "plug"] {
        if let (Some(plugs), Some(plug)) = (first.get_mut(name), second.get(name))
            && !plugs.split(',').any(|other| other == plug)
        {
            plugs.push(',');
            plugs.push_str(plug);
        }
    }
}

fn finish(device: ImportedDevice<'_>, secrets: &mut SecretFiles, log: &mut ElementLog<'_>) -> FenceDevice {
    let ImportedDevice { element, name, agent, mut nodes } = device;
    let path = SpecPath::of(["fenceDevices", name.as_str()]);
    let mut options = NodeOptions::new();
    for attribute in element.attributes() {
        let (key, value) = (attribute.name(), attribute.value());
        match key {
            _ if value.is_empty() => {}
            "name" | "agent" => {}
            "action" | "option" => match value.to_ascii_lowercase().as_str() {
                "off" => drop(options.insert("pcmk_reboot_action".to_owned(), "off".to_owned())),
                "reboot" => {}
                other => log.changed(element, &path, format!("the action `{other}` is now `reboot`")),
            },
            "delay" => {
                log.changed(
                    element,
                    &path,
                    "instead of a fixed delay, the node that runs a service now gets a head start",
                );
            }
            _ => drop(options.insert(option_name(&agent, key), value.to_owned())),
        }
    }
    log.imported(element);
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
    FenceDevice { agent, options, secrets, plugs, per_node }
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
