//! Renders the fence devices of `cluster.conf`, and the methods that fence each node.

use std::collections::BTreeMap;

use super::ReadSecret;
use crate::desired::{FenceDevice, Spec};
use crate::model::{FenceDeviceName, Findings, NodeName, SecretError, SpecPath};
use crate::tools::cluster_conf::old_option;
use crate::tools::xml::Element;

/// The option of Pacemaker that `action` replaces.
const REBOOT_ACTION: &str = "pcmk_reboot_action";

/// The elements `fencedevice`.
pub(super) fn devices(
    spec: &Spec,
    read_secret: ReadSecret<'_>,
    findings: &mut Findings,
) -> Result<Vec<Element>, SecretError> {
    let mut elements = Vec::new();
    for (name, device) in &spec.fence_devices {
        let element = Element::new("fencedevice").with("name", name.as_str()).with("agent", device.agent.as_str());
        let path = SpecPath::of(["fenceDevices", name.as_str(), "options"]);
        let mut element = with_options(element, &device.options, &path, findings);
        for (option, secret) in &device.secrets {
            element = element.with(old_option(option), read_secret(secret)?);
        }
        elements.push(element);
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

/// The `device` elements of one fence method. If a method has several devices, all of them must be off at the same
/// time.
fn method_devices(spec: &Spec, node: &NodeName, level: &[FenceDeviceName], findings: &mut Findings) -> Vec<Element> {
    let mut device = |name: &FenceDeviceName, action: Option<&str>| {
        let element = Element::new("device").with("name", name.as_str());
        let element = match action {
            Some(action) => element.with("action", action),
            None => element,
        };
        let Some(configured) = spec.fence_devices.get(name) else { return element };
        match (configured.plugs.get(node), configured.per_node.get(node)) {
            (Some(plug), _) => element.with("port", plug.as_str()),
            (None, Some(options)) => {
                let path = SpecPath::of(["fenceDevices", name.as_str(), "perNode", node.as_str()]);
                with_options(element, options, &path, findings)
            }
            (None, None) => element,
        }
    };
    match level {
        [one] => vec![device(one, None)],
        several => {
            let off: Vec<Element> = several.iter().map(|name| device(name, Some("off"))).collect();
            let on: Vec<Element> = several.iter().map(|name| device(name, Some("on"))).collect();
            [off, on].concat()
        }
    }
}

fn with_options(
    element: Element,
    options: &BTreeMap<String, String>,
    path: &SpecPath,
    findings: &mut Findings,
) -> Element {
    options.iter().fold(element, |element, (name, value)| match name.as_str() {
        REBOOT_ACTION => element.with("action", value.as_str()),
        name if name.starts_with("pcmk_") => {
            findings.warn(path.at(name), "not-in-rgmanager", format!("`{name}` is an option of Pacemaker"), "");
            element
        }
        name => element.with(old_option(name), value.as_str()),
    })
}
