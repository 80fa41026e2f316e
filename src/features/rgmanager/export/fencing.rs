//! Renders the fence devices of `cluster.conf`, and the methods that fence each node.

use std::collections::BTreeMap;

use super::ReadSecret;
use crate::desired::{FenceDevice, Spec};
use crate::model::{FenceDeviceName, Findings, NodeName, SecretError, SpecPath};
use crate::tools::rgmanager::mappings::old_option;
use crate::tools::xml::Element;

/// The Pacemaker fence option that becomes the attribute `action` in `cluster.conf`.
const REBOOT_ACTION: &str = "pcmk_reboot_action";

/// Renders a `fencedevice` element of `cluster.conf` for each fence device, with its secrets in plain text.
pub(super) fn devices(
    spec: &Spec,
    read_secret: ReadSecret<'_>,
    findings: &mut Findings,
) -> Result<Vec<Element>, SecretError> {
    let mut elements = Vec::new();
    for (name, device) in &spec.fence_devices {
        let element = Element::new("fencedevice").with("name", name.as_str()).with("agent", device.agent.as_str());
        let path = SpecPath::of(["fenceDevices", name.as_str()]);
        let element = with_options(element, &device.options, &path.at("options"), findings);
        let mut secrets = BTreeMap::new();
        for (option, secret) in &device.secrets {
            secrets.insert(option.clone(), read_secret(secret)?);
        }
        elements.push(with_options(element, &secrets, &path.at("secrets"), findings));
    }
    Ok(elements)
}

/// The element `fence` of a node, with a method for each of its fence levels.
pub(super) fn methods(spec: &Spec, node: &NodeName, findings: &mut Findings) -> Option<Element> {
    let all = || {
        let fences_node = |device: &FenceDevice| device.plugs.contains_key(node) || device.per_node.contains_key(node);
        let devices = spec.fence_devices.iter().filter(|(_, device)| fences_node(device));
        devices.map(|(name, _)| vec![name.clone()]).collect()
    };
    let levels: Vec<Vec<FenceDeviceName>> = spec.fence_levels.get(node).cloned().unwrap_or_else(all);
    let methods: Vec<Element> = levels
        .iter()
        .zip(1..)
        .map(|(level, number)| {
            let method = Element::new("method").with("name", format!("level-{number}"));
            method.with_children(method_devices(spec, node, level, findings))
        })
        .collect();
    (!methods.is_empty()).then(|| Element::new("fence").with_children(methods))
}

/// The `device` elements of one fence method. If a method has several outlets, all of them must be off at the same
/// time.
fn method_devices(spec: &Spec, node: &NodeName, level: &[FenceDeviceName], findings: &mut Findings) -> Vec<Element> {
    let (mut off, mut on) = (Vec::new(), Vec::new());
    for (name, device) in level.iter().filter_map(|name| spec.fence_devices.get_key_value(name)) {
        let outlets = outlets(name, device, node, findings);
        let own_action = device.per_node.get(node).and_then(|options| options.get(REBOOT_ACTION));
        if own_action.or_else(|| device.options.get(REBOOT_ACTION)).is_none_or(|action| action != "off") {
            on.extend(outlets.iter().map(|outlet| outlet.clone().with("action", "on")));
        }
        off.extend(outlets);
    }
    if off.len() == 1 {
        return off;
    }
    off.into_iter().map(|outlet| outlet.with("action", "off")).chain(on).collect()
}

/// An element `device` for each outlet of a node. The agents of RHEL 6 do not accept a list such as `1,2`.
fn outlets(name: &FenceDeviceName, device: &FenceDevice, node: &NodeName, findings: &mut Findings) -> Vec<Element> {
    let mut element = Element::new("device").with("name", name.as_str());
    if let Some(options) = device.per_node.get(node) {
        let path = SpecPath::of(["fenceDevices", name.as_str(), "perNode", node.as_str()]);
        element = with_options(element, options, &path, findings);
    }
    match device.plugs.get(node).map(String::as_str).or_else(|| element.get("port")) {
        Some(plugs) => plugs.split(',').map(|plug| element.clone().with("port", plug)).collect(),
        None => vec![element],
    }
}

fn with_options(
    element: Element,
    options: &BTreeMap<String, String>,
    path: &SpecPath,
    findings: &mut Findings,
) -> Element {
    options.iter().fold(element, |element, (name, value)| {
        let Some(attribute) = old_option(name).or((name == REBOOT_ACTION).then_some("action")) else {
            let message = format!("the fence agents of RHEL 6 have no option `{name}`");
            findings.warn(path.at(name), "not-in-rgmanager", message, "");
            return element;
        };
        element.with(attribute, value.as_str())
    })
}
