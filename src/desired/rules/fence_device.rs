//! Checks a fence device: its agent, its options, the nodes that it fences, and where it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::fence_options::{check_demands, check_fence_options};
use super::nodes::NodesByAddress;
use super::{agent_options, nodes};
use crate::desired::timing::{self, Seconds};
use crate::desired::{FenceDevice, Spec};
use crate::model::{FenceDeviceName, Findings, NodeName, SpecPath};
use crate::tools::fencing::{DeviceKind, catalog, unsafe_character};

/// Fence device options that a spec must not set, because bricklayer or Pacemaker sets them.
const RESERVED_OPTIONS: &[&str] =
    &["pcmk_host_map", "pcmk_host_list", "pcmk_host_check", "pcmk_host_argument", "action", "nodename"];

/// Options that delay fencing.
const DELAY_OPTIONS: &[&str] = &["delay", "pcmk_delay_base", "pcmk_delay_max"];

/// The fence agent options that contain the address of the fence device.
const ADDRESS_OPTIONS: &[&str] = &["ip", "ipaddr"];

pub(super) fn check(
    spec: &Spec,
    by_address: &NodesByAddress<'_>,
    (name, device): (&FenceDeviceName, &FenceDevice),
    findings: &mut Findings,
) {
    let path = &SpecPath::of(["fenceDevices"]).at(name);
    let earlier = findings.0.len();
    check_agent(device, path.at("agent"), findings);
    check_options(spec, device, &device.options, &path.at("options"), findings);
    check_secrets(device, path, findings);
    match (device.plugs.is_empty(), device.per_node.is_empty()) {
        (true, true) => {
            let message = "the fence device lists no nodes";
            let hint = "write `plugs: {node01: OUTLET}` for a shared device, or `perNode: {node01: {ip: …}}` for one \
                        device per node";
            findings.error(path.clone(), "plugs-or-per-node", message, hint);
        }
        (false, false) => {
            let message = "a fence device has either `plugs` or `perNode`, not both";
            findings.error(
                path.at("perNode"),
                "plugs-or-per-node",
                message,
                "keep `plugs` for a shared device, or `perNode` for one device per node",
            );
        }
        _ => {}
    }
    check_plugs(spec, device, path, findings);
    check_per_node(spec, device, path, findings);
    check_location(by_address, device, path, findings);
    if let Some(metadata) = catalog::metadata(device.agent.as_str()) {
        let mut of_agent = Findings::default();
        check_fence_options(name, device, &metadata, &mut of_agent);
        check_demands(spec, (device, path), &metadata, &mut of_agent);
        // An invalid option is reported only once.
        let reported: BTreeSet<&SpecPath> = findings.0[earlier..].iter().map(|finding| &finding.path).collect();
        of_agent.0.retain(|finding| !reported.contains(&finding.path));
        findings.0.append(&mut of_agent.0);
    }
}

/// Rejects an agent name that does not start with `fence_`, and warns about an unknown fence agent.
fn check_agent(device: &FenceDevice, path: SpecPath, findings: &mut Findings) {
    let agent = device.agent.as_str();
    let is_word = |rest: &str| !rest.is_empty() && rest.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
    if agent.strip_prefix("fence_").is_some_and(is_word) {
        if !catalog::is_known(agent) && device.program.is_none() {
            let hint = if agent.contains("shelly") || agent.contains("tasmota") {
                "replace this device with `smartPlugs`; `bricklayer explain smartPlugs` shows its lines".to_owned()
            } else {
                let own = format!("put it beside the spec, and add `program: ./{agent}`");
                findings.did_you_mean(agent, catalog::names(), own)
            };
            findings.warn(path, "unknown-fence-agent", format!("Debian 12 and 13 have no fence agent `{agent}`"), hint);
        }
        return;
    }
    let name = agent.rsplit([':', '.', '@']).next().unwrap_or(agent).replace('-', "_");
    let guess = name.strip_prefix("fence_").unwrap_or(&name);
    let hint = format!("did you mean `fence_{guess}`? `ls /usr/sbin/fence_*` on a node lists the installed agents");
    findings.error(path, "not-a-fence-agent", format!("`{agent}` is not a fence agent"), hint);
}

fn check_options(
    spec: &Spec,
    device: &FenceDevice,
    options: &BTreeMap<String, String>,
    path: &SpecPath,
    findings: &mut Findings,
) {
    for (name, value) in options {
        let path = path.at(name);
        if !agent_options::check(name, value, &path, findings) {
            continue;
        }
        let is_plug = matches!(name.as_str(), "port" | "plug") && !device.plugs.is_empty();
        if RESERVED_OPTIONS.contains(&name.as_str()) || is_plug {
            let message = format!("bricklayer or Pacemaker sets `{name}` for each node");
            findings.error(path, "reserved-option", message, "remove it, and list the nodes in `plugs` or `perNode`");
        } else if matches!(name.as_str(), "port" | "plug") {
            check_plug(device, value, &path, findings);
        } else if DELAY_OPTIONS.contains(&name.as_str()) {
            check_delay(spec, name, value, path, findings);
        } else if name == "method"
            && value == "cycle"
            && DeviceKind::of(device.agent.as_str()) == DeviceKind::Controller
        {
            let message = "with `method: cycle`, the agent can report success before the node is off";
            findings.warn(path, "unconfirmed-fencing", message, "remove `method`");
        } else {
            agent_options::reject_secret(name, value, &path, findings);
        }
    }
}

fn check_delay(spec: &Spec, name: &str, value: &str, path: SpecPath, findings: &mut Findings) {
    let Some(delay) = timing::parse_longest_delay(value) else {
        let message = format!("`{value}` is not a valid duration");
        return findings.error(
            path,
            "option-value",
            message,
            "write `5s`, or a delay for each node: `node01:5s;node02:0s`",
        );
    };
    if delay.is_zero() || timing::has_own_head_start(spec) {
        return;
    }
    let message = format!("`{name}` delays fencing, and so every failover, by {}", Seconds(delay));
    let hint = if spec.nodes.len() == 2 && spec.quorum_device.is_none() {
        "remove it, or delay only one node; the same delay for both gives neither a head start"
    } else {
        "remove it; with three votes or more, only nodes with quorum fence others"
    };
    findings.warn(path, "static-fence-delay", message, hint);
}

fn check_secrets(device: &FenceDevice, path: &SpecPath, findings: &mut Findings) {
    for name in device.secrets.keys() {
        let path = path.at("secrets").at(name);
        let has_option = |options: &BTreeMap<String, String>| options.contains_key(name);
        let is_duplicate = has_option(&device.options) || device.per_node.values().any(has_option);
        if !agent_options::check_name(name, &path, findings) {
            continue;
        }
        if is_duplicate {
            let message = format!("`{name}` is also in `options` or `perNode`");
            findings.error(path, "secret-twice", message, "keep it only in `secrets`");
        }
    }
}

fn check_plugs(spec: &Spec, device: &FenceDevice, path: &SpecPath, findings: &mut Findings) {
    let mut taken: BTreeMap<&str, &NodeName> = BTreeMap::new();
    for (node, plug) in &device.plugs {
        let path = path.at("plugs").at(node);
        nodes::require(spec, node, device.plugs.keys(), path.clone(), findings);
        if check_plug(device, plug, &path, findings)
            && let Some(other) = taken.insert(plug, node)
        {
            report_same_outlet(other, node, path, findings);
        }
    }
}

/// Whether the agent of `device` gets `plug` as it is. If not, reports an error.
fn check_plug(device: &FenceDevice, plug: &str, path: &SpecPath, findings: &mut Findings) -> bool {
    let (agent, shown) = (device.agent.as_str(), plug.escape_debug());
    let other_name = "write the UUID of the virtual machine or the number of the outlet, or rename it";
    let (message, hint) = if plug.is_empty() || plug.trim() != plug || !agent_options::is_one_line(plug) {
        (format!("`{shown}` is not a valid name for a plug"), "write a single line without spaces at its ends")
    } else if plug.contains('\\') {
        (format!("Pacemaker would remove the backslash from `{plug}`"), other_name)
    } else if let Some(character) = unsafe_character(agent, plug) {
        (format!("{agent} passes `{plug}` to a shell, which would interpret the {character:?}"), other_name)
    } else {
        return true;
    };
    findings.error(path.clone(), "bad-plug", message, hint);
    false
}

fn check_per_node(spec: &Spec, device: &FenceDevice, path: &SpecPath, findings: &mut Findings) {
    let mut taken: BTreeMap<&BTreeMap<String, String>, &NodeName> = BTreeMap::new();
    for (node, options) in &device.per_node {
        let path = path.at("perNode").at(node);
        nodes::require(spec, node, device.per_node.keys(), path.clone(), findings);
        check_options(spec, device, options, &path, findings);
        if let Some(other) = taken.insert(options, node) {
            report_same_outlet(other, node, path, findings);
        }
    }
}

/// Reports two nodes that share an outlet: fencing one would switch off both.
fn report_same_outlet(other: &NodeName, node: &NodeName, path: SpecPath, findings: &mut Findings) {
    let message =
        format!("{other} and {node} share an outlet of this device, so fencing one also switches off the other");
    findings.error(path, "duplicate-plug", message, "write the outlet, virtual machine or address of each node");
}

/// Checks where the fence device runs. A device that runs on a node is lost with that node.
fn check_location(by_address: &NodesByAddress<'_>, device: &FenceDevice, path: &SpecPath, findings: &mut Findings) {
    let shared = device.options.iter().map(|(name, value)| (name, value, path.at("options").at(name), None));
    let per_node = device.per_node.iter().flat_map(|(node, options)| {
        let path = path.at("perNode").at(node);
        options.iter().map(move |(name, value)| (name, value, path.at(name), Some(node)))
    });
    for (name, address, path, only) in shared.chain(per_node) {
        if !ADDRESS_OPTIONS.contains(&name.as_str()) {
            continue;
        }
        let ip = address.parse::<IpAddr>().ok();
        if ip.is_some_and(|ip| ip.is_loopback() || ip.is_unspecified()) || address == "localhost" {
            let message =
                format!("`{address}` is a loopback address; no node can use this device to fence another one");
            let hint = "write an address that every node can reach";
            findings.error(path, "fence-device-on-its-node", message, hint);
            continue;
        }
        let Some(host) = by_address.get(address) else { continue };
        let fences_it = only.map_or_else(|| device.targets().any(|target| target == host), |only| only == host);
        if fences_it {
            let message = format!(
                "`{address}` is node {host}, which this device has to fence; if the node fails, so does the device"
            );
            let hint =
                "use a device that does not depend on it: a management controller, a hypervisor or a power switch";
            findings.error(path, "fence-device-on-its-node", message, hint);
        } else {
            let message = format!("`{address}` is node {host}; while it is down, this device cannot fence any node");
            findings.warn(path, "fence-device-on-node", message, "run the device on a host outside the cluster");
        }
    }
}
