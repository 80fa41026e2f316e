//! Starts the lockstep daemon with the arguments in its systemd unit.

use super::state::{LockstepState, Record, Setup, Volatile};
use crate::{NodeName, World};

pub const PROGRAM: &str = "/usr/local/lib/bricklayer/lockstep";
pub(super) const UNIT_PREFIX: &str = "bricklayer-lockstep-";

/// Starts the daemon of a unit. Returns whether the unit starts; other units always do.
pub fn start_daemon(world: &mut World, at: &NodeName, unit: &str, text: &str) -> bool {
    if !unit.starts_with(UNIT_PREFIX) {
        return true;
    }
    let echo = text.lines().find_map(|line| line.strip_prefix("ExecStartPre=-/bin/sh -c 'echo ")?.strip_suffix('\''));
    if let Some((version, path)) = echo.and_then(|echo| echo.split_once(" >")) {
        world.node_mut(at).put(path, &format!("{version}\n"), "644");
    }
    let setup = parse_unit(unit, text).filter(|setup| setup.node == *at && world.nodes.contains_key(&setup.peer));
    let node = world.node_mut(at);
    let is_installed =
        node.files.get(PROGRAM).is_some_and(|file| file.mode.ends_with("755")) && node.version_of("nftables").is_some();
    let Some(setup) = setup.filter(|_| is_installed) else { return false };
    if let Some(state) = node.lockstep.get_mut(&setup.volume) {
        state.setup = setup;
    } else {
        let state = LockstepState { setup, identity: None, record: Record::default(), volatile: Volatile::default() };
        node.lockstep.insert(state.setup.volume.clone(), state);
    }
    true
}

fn parse_unit(unit: &str, text: &str) -> Option<Setup> {
    let words: Vec<&str> = text.lines().find_map(|line| line.strip_prefix("ExecStart="))?.split(' ').collect();
    let [PROGRAM, "run", volume, node, host, peer, peer_host, first, ref mount_point @ ..] = words[..] else {
        return None;
    };
    Some(Setup {
        unit: unit.to_owned(),
        volume: volume.to_owned(),
        node: node.into(),
        host: host.to_owned(),
        peer: peer.into(),
        peer_host: peer_host.to_owned(),
        first: first == "true",
        mount_point: mount_point.join(" ").trim_matches(['"', '\'']).to_owned(),
        report_attribute: format!("lockstep-{volume}"),
        gate_attribute: format!("healgate-{volume}"),
    })
}
