//! Simulates smart plugs, with bricklayer's program for them.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::state::SmartPlug;
use crate::program::{Call, failed, silent};
use crate::{NodeName, Output, World};

pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/plug";
pub(super) const AGENT: &str = "fence_bricklayer_plug";
/// The agent waits until the power supply is drained.
pub(super) const FENCING_MS: u64 = 5500;
const SETTINGS: &str = "/etc/bricklayer/plugs.json";
const RECORDS: &str = "/var/lib/bricklayer/plugs";
const MEASUREMENT_MS: u64 = 80_000;

type AgentOptions = BTreeMap<String, String>;

#[derive(Deserialize)]
struct PlugSettings {
    plugs: BTreeMap<String, AgentOptions>,
}

/// The key in [`World::smart_plugs`].
fn place(options: &AgentOptions) -> String {
    format!("{} {}", options.get("ip").map_or("", String::as_str), options.get("outlet").map_or("1", String::as_str))
}

fn error(options: &AgentOptions, text: &str) -> String {
    format!("the plug at {} {text}", options.get("ip").map_or("", String::as_str))
}

fn reach<'a>(world: &'a World, options: &AgentOptions) -> Result<&'a SmartPlug, String> {
    let plug = world.smart_plugs.get(&place(options)).filter(|it| !it.is_silent);
    plug.ok_or_else(|| error(options, "does not answer (timed out); check that it is in its socket and in the network"))
}

/// Simulates `plug prepare`. A plug that the world lacks is connected as the spec says.
pub(crate) fn prepare(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let settings = world.nodes[at].files.get(SETTINGS).and_then(|it| serde_json::from_str(&it.text).ok());
    let Some(PlugSettings { plugs }) = settings else {
        return failed(1, format!("{SETTINGS} is missing or damaged\n"));
    };
    for (node, options) in &plugs {
        let mac = format!("02AB{:08X}", world.smart_plugs.len());
        let new = SmartPlug { mac, powers: Some(NodeName::from(node.as_str())), is_silent: false, is_stuck: false };
        world.smart_plugs.entry(place(options)).or_insert(new);
    }
    let Some(own) = plugs.get(at.as_str()) else { return failed(1, format!("{at} has no plug\n")) };
    if let Err(message) = reach(world, own) {
        return failed(1, message + "\n");
    }
    world.hang_ms += MEASUREMENT_MS;
    let follows = |options| reach(world, options).ok().filter(|it| it.powers.as_ref() == Some(at));
    let in_order = plugs.get_key_value(at.as_str()).into_iter().chain(&plugs);
    let found = in_order.into_iter().find_map(|(node, options)| Some((node, options, follows(options)?.mac.clone())));
    let record = found.as_ref().map_or("none\n".to_owned(), |(_, options, mac)| format!("{} {mac}\n", place(options)));
    world.node_mut(at).put(&format!("{RECORDS}/{at}"), &record, "644");
    let message = match found {
        Some((node, ..)) if node == at.as_str() => return silent(),
        Some((node, options, _)) => {
            error(options, &format!("powers {at}, but the spec has it for {node}; swap the addresses in the spec"))
        }
        None => error(
            own,
            &format!(
                "shows 0 W, and 0 W while {at} computes, so it does not power {at}; check the cord and the address"
            ),
        ),
    };
    failed(1, message + "\n")
}

/// The plug that the agent on the node `by` would switch for `target`, or the agent's message.
pub(super) fn plug_of<'a>(
    world: &'a World,
    by: &NodeName,
    options: &AgentOptions,
    target: &NodeName,
) -> Result<&'a SmartPlug, String> {
    let plug = reach(world, options)?;
    let powers = |node: &NodeName| {
        let record = world.nodes[by].files.get(&format!("{RECORDS}/{node}"));
        record.is_some_and(|it| it.text.trim_end().ends_with(&plug.mac))
    };
    if by != target && powers(by) {
        return Err(error(options, &format!("powers {by} and not {target}; swap the addresses in the spec")));
    }
    if !powers(target) {
        let text = format!("is not known to power {target}; run `bricklayer apply`, which measures that");
        return Err(error(options, &text));
    }
    Ok(plug)
}
