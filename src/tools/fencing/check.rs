//! Runs a fence agent without Pacemaker: a status request to check its device, or a power-off for a drill.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

use super::topology::ConfiguredDevice;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{rows, succeeded};

/// Requests the power state of nodes from a fence device.
const CHECK_FENCE_DEVICE: Script = script!("check-fence-device", "agent.sh", "check.sh");
const SWITCH_OFF: Script = script!("switch-off", "agent.sh", "switch-off.sh");

/// Options that would change the request, or make the agent log its secrets.
const OMITTED_OPTIONS: [&str; 8] =
    ["action", "option", "nodename", "delay", "debug", "debug_file", "verbose", "verbose_level"];

/// The answer of a fence device about one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeviceCheck {
    On,
    Off,
    /// The request failed with this message of the agent.
    Failed(String),
}

/// Requests the power state of each of the `targets`. The node repeats a recent answer instead of asking again.
#[must_use]
pub fn check(device: &ConfiguredDevice<'_>, targets: &[&str]) -> Query<BTreeMap<String, DeviceCheck>> {
    let limit = device.kind().timing().status_timeout;
    let (args, options) = call(device, targets, limit);
    // A quick failure is tried again, and another check may run first.
    let each = limit + Duration::from_secs(10);
    let deadline = each.saturating_mul(u32::try_from(targets.len() + 1).unwrap_or(u32::MAX));
    let command = Command::reads(Program::Script(CHECK_FENCE_DEVICE), args);
    Query { command: command.with_input(options).within(deadline), read }
}

/// Cuts the power of `target`. The cluster has to detect that by itself.
#[must_use]
pub fn switch_off(device: &ConfiguredDevice<'_>, target: &str) -> Command {
    let limit = device.kind().timing().reboot_timeout;
    let (args, options) = call(device, &[target], limit);
    Command::changes(Program::Script(SWITCH_OFF), args).with_input(options).within(limit + Duration::from_secs(10))
}

/// The arguments and the standard input of both scripts.
fn call(device: &ConfiguredDevice<'_>, targets: &[&str], limit: Duration) -> (Vec<String>, String) {
    let is_passed = |(name, value): &(&String, &String)| {
        let is_one_line = !name.contains(['\n', '\r', '=']) && !value.contains(['\n', '\r']);
        is_one_line && !name.starts_with("pcmk_") && !OMITTED_OPTIONS.contains(&name.as_str())
    };
    let options = device.parameters.iter().filter(is_passed).fold(String::new(), |mut text, (name, value)| {
        let _ = writeln!(text, "{name}={value}");
        text
    });
    let has_own_plug = ["port", "plug"].iter().any(|option| device.parameters.contains_key(*option));
    let plug_option = device.parameters.get("pcmk_host_argument").map_or("port", String::as_str);
    let plug = |node: &str| match device.plug(node).filter(|_| !has_own_plug && plug_option != "none") {
        Some(plug) => format!("{plug_option}={plug}"),
        None => String::new(),
    };
    let args = [device.id.to_owned(), device.agent.to_owned(), limit.as_secs().to_string()];
    let args = args.into_iter().chain(targets.iter().flat_map(|node| [(*node).to_owned(), plug(node)]));
    (args.collect(), options)
}

fn read(output: &Output) -> Result<BTreeMap<String, DeviceCheck>, ReadError> {
    succeeded(output, "util-linux")?;
    let parse = |[node, result, message]: [&str; 3]| {
        let check = match result {
            "on" => DeviceCheck::On,
            "off" => DeviceCheck::Off,
            "failed" => DeviceCheck::Failed(message.to_owned()),
            other => return Err(ReadError::Garbled(format!("unknown result `{other}`"))),
        };
        Ok((node.to_owned(), check))
    };
    rows(&output.stdout)?.into_iter().map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Stdin;

    #[test]
    fn no_option_in_the_cib_turns_a_check_into_another_action() {
        let parameters =
            [("action", "off"), ("ip", "a\naction=off"), ("username", "root"), ("pcmk_host_map", "n1:vm1;n2:vm2")];
        let parameters = parameters.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let command = check(&ConfiguredDevice { id: "hv", agent: "fence_virsh", parameters }, &["n2"]).command;
        assert_eq!(command.stdin, Stdin::Text("username=root\n".to_owned()));
        assert_eq!(command.args[..], ["hv", "fence_virsh", "20", "n2", "port=vm2"]);
    }
}
