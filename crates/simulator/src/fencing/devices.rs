//! Simulates fence agents and their devices: which of them Pacemaker tries for a node, and what each one does.

use std::collections::BTreeMap;

use super::state::FenceMode;
use super::{sbd, smart_plugs};
use crate::pacemaker::cib::config::{CibPrimitive, Config, duration_ms};
use crate::pacemaker::cib::state::NO_SUCH_FILE;
use crate::program::{Call, failed, printed};
use crate::world::node::Node;
use crate::{NodeName, Output, World};

/// How long a fence device takes. Measured with `fence_virsh`: 2 to 4 s.
const DEVICE_MS: u64 = 2500;
/// Default of `stonith-timeout`, for which Pacemaker waits for a device.
const TIMEOUT_MS: u64 = 60_000;
/// How long one try takes if a management controller has no power. Measured with `fence_ipmilan`.
const NO_CONTROLLER_MS: u64 = 28_500;
/// The agents in the package `fence-agents` of Debian 12.
const AGENTS: &str = include_str!("fence_agents.txt");
const IPMI_AGENTS: [&str; 7] = ["idrac", "ilo3", "ilo4", "ilo5", "imm", "ipmilan", "ipmilanplus"];
const NO_STATUS: &str = "Failed: Unable to obtain correct plug status or plug is not available";

const FENCE_VIRSH: &str = include_str!("fence_virsh.metadata.xml");

/// The course of one fencing.
pub(super) struct Attempt {
    pub(super) takes_ms: u64,
    /// What happens to the node, or the error of the last device. That is empty if there is no device.
    pub(super) result: Result<FenceMode, String>,
}

/// The sets of devices that Pacemaker tries for a node, in order. Without fence levels, it tries each device alone.
pub(super) fn levels<'a>(config: &'a Config, target: &NodeName) -> Vec<Vec<&'a CibPrimitive>> {
    let usable = || config.fence_devices().filter(|device| can_fence(device, target));
    let mut own = config.levels.iter().filter(|((node, _), _)| node == target).peekable();
    if own.peek().is_none() {
        return usable().map(|device| vec![device]).collect();
    }
    own.filter_map(|(_, ids)| ids.iter().map(|id| usable().find(|device| device.id == *id)).collect()).collect()
}

/// Tries the levels of `target` from the node `by`, until all devices of one have succeeded.
pub(super) fn attempt(world: &World, by: &NodeName, config: &Config, target: &NodeName) -> Attempt {
    let levels = levels(config, target);
    let mut takes_ms = levels.concat().first().map_or(0, |device| base_delay_ms(device, target));
    let (mut result, has_no_device) = (Err(String::new()), levels.is_empty());
    for level in levels {
        result = level.into_iter().try_fold(FenceMode::FalseSuccess, |effect, device| {
            let attempt = use_device(world, by, config, device, target);
            takes_ms += attempt.takes_ms;
            attempt.result.map(|mode| if mode == FenceMode::FalseSuccess { effect } else { mode })
        });
        if result.is_ok() {
            break;
        }
    }
    let ends_with_watchdog = |((node, _), ids): (&(NodeName, _), &Vec<String>)| node == target && ids == &["watchdog"];
    let uses_watchdog = has_no_device || config.levels.iter().any(ends_with_watchdog);
    if let Some(wait_ms) = sbd::wait_ms(config).filter(|_| uses_watchdog && result.is_err()) {
        // A node that still runs resets itself on request, or has been reset by now. Pacemaker does not check that.
        let is_reset = world.nodes[target].sbd.is_some();
        return Attempt {
            takes_ms: takes_ms + wait_ms,
            result: Ok(if is_reset { FenceMode::Works } else { FenceMode::FalseSuccess }),
        };
    }
    Attempt { takes_ms, result }
}

fn use_device(world: &World, by: &NodeName, config: &Config, device: &CibPrimitive, target: &NodeName) -> Attempt {
    let fails = |takes_ms, error: &str| Attempt { takes_ms, result: Err(error.to_owned()) };
    let error_code = "Fence agent returned error code 1";
    if let Some(error) = missing_agent(&world.nodes[by], &device.kind) {
        return fails(DEVICE_MS, &error);
    }
    match world.fence_modes.get(&device.id).copied().unwrap_or_default() {
        FenceMode::Hangs => {
            fails(config.duration_ms("stonith-timeout", TIMEOUT_MS), "Fence agent did not complete within 60s")
        }
        FenceMode::Fails => fails(DEVICE_MS, error_code),
        _ if agent_error(&world.nodes[by], &device.id, &device.kind, &device.parameters).is_some() => {
            fails(DEVICE_MS, error_code)
        }
        _ if has_no_power(world, &device.kind, target) => {
            let tries = device.parameters.get("pcmk_reboot_retries").and_then(|tries| tries.parse().ok());
            fails(tries.unwrap_or(2) * NO_CONTROLLER_MS, error_code)
        }
        FenceMode::Works if device.kind == smart_plugs::AGENT => {
            match smart_plugs::plug_of(world, by, &device.parameters, target) {
                Ok(plug) if !plug.is_stuck || !world.nodes[target].is_on() => {
                    let mode =
                        if plug.powers.as_ref() == Some(target) { FenceMode::Works } else { FenceMode::FalseSuccess };
                    Attempt { takes_ms: smart_plugs::FENCING_MS, result: Ok(mode) }
                }
                _ => fails(2 * smart_plugs::FENCING_MS, error_code),
            }
        }
        // Simulated nodes have no crash kernel.
        _ if device.kind == "fence_kdump" => fails(TIMEOUT_MS, error_code),
        _ if ["fence_dummy", "fence_heuristics_ping", "fence_mpath", "fence_scsi"].contains(&device.kind.as_str()) => {
            Attempt { takes_ms: DEVICE_MS, result: Ok(FenceMode::FalseSuccess) }
        }
        mode => Attempt { takes_ms: DEVICE_MS, result: Ok(mode) },
    }
}

/// Whether `agent` talks to a management controller that has lost power together with its node.
fn has_no_power(world: &World, agent: &str, target: &NodeName) -> bool {
    let name = agent.trim_start_matches("fence_");
    let is_controller = IPMI_AGENTS.contains(&name) || name == "redfish" || name.starts_with("drac");
    is_controller && world.nodes.get(target).is_some_and(|node| node.plug_pulled)
}

/// The message of an agent that fails on `node` before it reaches its device.
pub(crate) fn agent_error(node: &Node, id: &str, agent: &str, options: &BTreeMap<String, String>) -> Option<String> {
    if IPMI_AGENTS.contains(&agent.trim_start_matches("fence_")) && node.version_of("ipmitool").is_none() {
        return Some("Ipmitool not found or not accessible".to_owned());
    }
    let is_missing = |path: &str| !node.files.contains_key(path);
    if let Some(path) = options.get("identity_file").filter(|path| is_missing(path)) {
        return Some(format!("Failed: Identity file {path} does not exist"));
    }
    // A password is the output of a command. Here this is `cat FILE`.
    let script = options.get("password_script").map(|script| script.strip_prefix("cat ").unwrap_or(script));
    (script.is_some_and(is_missing) || lacks_cib_secret(node, id, options)).then(|| NO_STATUS.to_owned())
}

/// Whether a parameter refers to Pacemaker's store of secrets, and the file there is missing.
pub(crate) fn lacks_cib_secret(node: &Node, id: &str, parameters: &BTreeMap<String, String>) -> bool {
    let mut secrets = parameters.iter().filter(|(_, value)| *value == "lrm://");
    secrets.any(|(name, _)| !node.files.contains_key(&format!("/var/lib/pacemaker/lrm/secrets/{id}/{name}")))
}

/// Simulates `check-fence-device DEVICE AGENT SECONDS [NODE PLUG-OPTION]...`, with the options on standard input.
pub fn check_fence_device(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [id, agent, limit, targets @ ..] = call.args else { return failed(2, "check-fence-device: DEVICE AGENT\n") };
    let options = call.stdin.lines().filter_map(|line| line.split_once('='));
    let options: BTreeMap<String, String> = options.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let node = &world.nodes[at];
    let line = |target: &[&str]| {
        let name = NodeName::from(target[0]);
        let error = match world.fence_modes.get(*id) {
            _ if missing_agent(node, agent).is_some() => Some(format!("{agent} is not installed")),
            Some(FenceMode::Hangs) => Some(format!("no answer within {limit} s")),
            Some(FenceMode::Fails) => Some(NO_STATUS.to_owned()),
            _ if has_no_power(world, agent, &name) => Some(NO_STATUS.to_owned()),
            _ if *agent == smart_plugs::AGENT => smart_plugs::plug_of(world, at, &options, &name).err(),
            _ => agent_error(node, id, agent, &options),
        };
        match error {
            Some(message) => format!("{name}\tfailed\t{message}\n"),
            None if world.nodes.get(&name).is_some_and(Node::is_on) => format!("{name}\ton\t-\n"),
            None => format!("{name}\toff\t-\n"),
        }
    };
    printed(targets.chunks(2).map(line).collect::<String>())
}

/// The error of Pacemaker if a fence agent is not installed on a node.
pub(crate) fn missing_agent(node: &Node, agent: &str) -> Option<String> {
    let has = |package: &str| node.packages.contains_key(package);
    // Ubuntu splits the agents into those that it supports and all others.
    let is_supported = IPMI_AGENTS
        .iter()
        .chain(&["mpath", "sbd", "scsi", "virsh"])
        .any(|name| agent.strip_prefix("fence_") == Some(name));
    let of_ubuntu = if is_supported { "fence-agents-base" } else { "fence-agents-extra" };
    let is_installed = ((has("fence-agents") || has(of_ubuntu)) && AGENTS.lines().any(|name| name == agent))
        || (has("fence-agents-virsh") && agent == "fence_virsh")
        || (has("fence-virt") && ["fence_virt", "fence_xvm"].contains(&agent))
        || node.files.contains_key(&format!("/usr/sbin/{agent}"));
    (!is_installed).then(|| format!("/usr/sbin/{agent}{NO_SUCH_FILE}"))
}

/// Whether a device can fence a node. Without a host list, it can fence every node.
fn can_fence(device: &CibPrimitive, target: &NodeName) -> bool {
    let get = |name: &str| device.parameters.get(name).map(String::as_str);
    match (get("pcmk_host_map"), get("pcmk_host_list")) {
        (Some(map), _) => host_entries(map).any(|(node, _)| node == target.as_str()),
        (None, Some(list)) => list.split([' ', ',', ';']).any(|node| node == target.as_str()),
        _ => true,
    }
}

fn host_entries(map: &str) -> impl Iterator<Item = (&str, &str)> {
    map.split([';', ' ']).filter_map(|entry| entry.split_once(':').or_else(|| entry.split_once('=')))
}

/// `pcmk_delay_base`: one delay for all nodes, or one for each.
fn base_delay_ms(device: &CibPrimitive, target: &NodeName) -> u64 {
    let Some(value) = device.parameters.get("pcmk_delay_base") else { return 0 };
    let node_delay = host_entries(value).find(|(node, _)| *node == target.as_str()).map(|(_, delay)| delay);
    node_delay.or(Some(value.as_str())).and_then(duration_ms).unwrap_or(0)
}

/// Simulates `query-agent AGENT`. Only the metadata of `fence_virsh` is available.
pub fn query_agent(_: &mut World, _: &NodeName, call: &Call<'_>) -> Output {
    let is_name = |rest: &str| !rest.is_empty() && rest.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
    match call.args {
        ["fence_virsh"] => printed(FENCE_VIRSH),
        [agent] if agent.strip_prefix("fence_").is_some_and(is_name) => {
            failed(127, format!("{agent} is not installed\n"))
        }
        [agent] => failed(1, format!("{agent} is not a fence agent\n")),
        _ => failed(2, "query-agent: AGENT\n"),
    }
}
