//! Compares a fence device with the metadata of its agent. An agent ignores an unknown option silently, and then the
//! device fails when it is needed.

use crate::desired::{FenceDevice, Spec, TransportSpec};
use crate::model::{FenceDeviceName, Findings, SpecPath};
use crate::tools::fencing::{DeviceKind, needs_login};
use crate::tools::pacemaker::Metadata;
use crate::tools::rgmanager::mappings::old_option;

const MISSING: &str = "missing-fence-option";

pub(crate) fn check_fence_options(
    name: &FenceDeviceName,
    device: &FenceDevice,
    metadata: &Metadata,
    findings: &mut Findings,
) {
    let path = SpecPath::of(["fenceDevices"]).at(name);
    check_unknown(device, metadata, &path, findings);
    check_missing(device, metadata, &path, findings);
}

fn check_unknown(device: &FenceDevice, metadata: &Metadata, path: &SpecPath, findings: &mut Findings) {
    let agent = &device.agent;
    let known = |option: &str| option.starts_with("pcmk_") || metadata.parameters.contains_key(option);
    let common = device.options.keys().map(|option| (option, path.at("options").at(option)));
    let own = device.per_node.iter().flat_map(|(node, options)| {
        let path = path.at("perNode").at(node);
        options.keys().map(move |option| (option, path.at(option)))
    });
    let secret = device.secrets.keys().map(|option| (option, path.at("secrets").at(option)));
    for (option, path) in common.chain(own).chain(secret).filter(|(option, _)| !known(option)) {
        let all = format!("`{agent} -o metadata` lists its options");
        let hint = findings.did_you_mean(option, metadata.parameters.keys().map(String::as_str), all);
        findings.warn(path, "unknown-fence-option", format!("{agent} has no option `{option}`"), hint);
    }
}

/// Whether each node has this option, also under its old name.
fn has_option(device: &FenceDevice, option: &str) -> bool {
    let is_given = |option: &str| {
        let per_node = || device.per_node.values().all(|options| options.contains_key(option));
        device.options.contains_key(option)
            || device.secrets.contains_key(option)
            || (!device.per_node.is_empty() && per_node())
    };
    is_given(option) || old_option(option).is_some_and(is_given) || is_given(&option.replace('_', "-"))
}

fn report_missing(device: &FenceDevice, option: &str, path: &SpecPath, findings: &mut Findings) {
    let message = format!("{} requires the option `{option}`", device.agent);
    findings.warn(path.clone(), MISSING, message, format!("add `{option}` below `options`"));
}

fn check_missing(device: &FenceDevice, metadata: &Metadata, path: &SpecPath, findings: &mut Findings) {
    for option in metadata.parameters.iter().filter(|(_, required)| **required).map(|(option, _)| option) {
        // `plugs` has these.
        if !has_option(device, option) && !matches!(option.as_str(), "port" | "plug" | "nodename" | "action") {
            report_missing(device, option, path, findings);
        }
    }
}

/// What the source of an agent demands, although its metadata does not: see `_validate_input` in `fencing.py`.
pub(super) fn check_demands(
    spec: &Spec,
    (device, path): (&FenceDevice, &SpecPath),
    metadata: &Metadata,
    findings: &mut Findings,
) {
    let (agent, has) = (device.agent.as_str(), |options: &[&str]| options.iter().any(|it| has_option(device, it)));
    // A controller has no outlets. Its agent ignores the plug, unless that is the address.
    let ignores_plug =
        DeviceKind::of(agent) == DeviceKind::Controller && metadata.parameters.contains_key("port_as_ip");
    if ignores_plug && !has(&["port_as_ip"]) {
        if device.plugs.len() > 1 {
            let message = format!("{agent} ignores `plugs`, so it would switch the same machine for each node");
            let hint = "replace `plugs` with the address for each node: `perNode: {node01: {ip: ADDRESS}}`";
            findings.error_if_new(path.at("plugs"), "ignored-plugs", message, hint);
        } else if !has(&["ip", "target"]) {
            report_missing(device, "ip", path, findings);
        }
    }
    // A simulated device has no login.
    let is_real = spec.transport != TransportSpec::Simulated;
    if is_real && needs_login(agent) && !has(&["password", "password_script", "identity_file"]) {
        let key = if metadata.parameters.contains_key("identity_file") { " or a key in `identity_file`" } else { "" };
        let hint = "add `secrets: {password: {file: ./fence.password}}`";
        findings.warn(path.clone(), MISSING, format!("{agent} requires a password{key}"), hint);
    }
    if agent == "fence_pve" {
        check_proxmox(device, path, findings);
    }
}

fn check_proxmox(device: &FenceDevice, path: &SpecPath, findings: &mut Findings) {
    // It would take the name of the virtual machine, which Pacemaker passes, for that of its host.
    if !has_option(device, "pve_node") && !has_option(device, "pve_node_auto") {
        let message = "fence_pve requires the host of each virtual machine";
        findings.warn(path.clone(), MISSING, message, "add `pve_node_auto: \"1\"` below `options`");
    }
    for (node, plug) in device.plugs.iter().filter(|(_, plug)| plug.parse::<u32>().is_err()) {
        let message = format!("fence_pve finds a virtual machine only by its number, and not as `{plug}`");
        findings.warn(path.at("plugs").at(node), "bad-plug", message, format!("write its VM ID: `{node}: \"100\"`"));
    }
}
