//! Simulates `clustat` and `clusvcadm`.

use std::fmt::Write as _;

use super::state::ClusterConfService;
use crate::program::{Call, failed, printed, silent};
use crate::world::node::Node;
use crate::{NodeName, Output, World};

/// rgmanager's codes for service states (`RG_STATE_*` in resgroup.h).
const STARTED: u8 = 112;
const FAILED: u8 = 114;
const DISABLED: u8 = 119;

/// Simulates `clustat -x`.
pub(crate) fn clustat(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["-x"] = call.args else { return failed(1, "clustat: the simulation supports only -x\n") };
    let mut text = "<?xml version=\"1.0\"?>\n<clustat version=\"4.1.1\">\n  <cluster name=\"web\" id=\"1391\" \
                    generation=\"4712\"/>\n  <quorum quorate=\"1\" groupmember=\"1\"/>\n  <nodes>\n"
        .to_owned();
    for (id, (name, node)) in (1..).zip(&world.nodes) {
        let (on, local) = (u8::from(node.is_on()), u8::from(name == at));
        let _ = writeln!(
            text,
            "    <node name=\"{name}\" state=\"{on}\" local=\"{local}\" estranged=\"0\" rgmanager=\"{on}\" \
             rgmanager_master=\"0\" qdisk=\"0\" nodeid=\"0x{id:08x}\"/>"
        );
    }
    text += "  </nodes>\n  <groups>\n";
    for (name, ClusterConfService { state, frozen, owner, last_owner, .. }) in &world.rgmanager {
        let [owner, last_owner] = [owner, last_owner].map(|it| it.as_ref().map_or("none", NodeName::as_str));
        let flags = u8::from(*frozen);
        let _ = writeln!(
            text,
            "    <group name=\"service:{name}\" state=\"{state}\" state_str=\"\" flags=\"{flags}\" flags_str=\"\" \
             owner=\"{owner}\" last_owner=\"{last_owner}\" restarts=\"0\" last_transition=\"0\" last_transition_str=\"\"/>"
        );
    }
    printed(text + "  </groups>\n</clustat>\n")
}

/// `clusvcadm -e|-d|-R|-Z|-U SERVICE` and `clusvcadm -r SERVICE -m NODE`. What `-R`, `-Z` and `-U` print was never
/// recorded, and neither were error messages.
pub(crate) fn clusvcadm(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let (option, name, target) = match call.args {
        ["-r", name, "-m", node] => ("-r", *name, NodeName::from(*node)),
        [option @ ("-e" | "-d" | "-R" | "-Z" | "-U"), name] => (*option, *name, at.clone()),
        _ => return failed(1, "clusvcadm: the simulation does not support these options\n"),
    };
    let target_is_on = world.nodes.get(&target).is_some_and(Node::is_on);
    let Some(service) = world.rgmanager.get_mut(name).filter(|service| service.state != FAILED || option == "-d")
    else {
        return failed(1, "");
    };
    match option {
        "-e" | "-r" if !target_is_on => return failed(1, ""),
        "-e" | "-r" => (service.state, service.owner) = (STARTED, Some(target.clone())),
        "-d" => {
            service.last_owner = service.owner.take().or(service.last_owner.take());
            // rgmanager disables a failed service even if it fails to stop again.
            let has_failed = service.state == FAILED;
            service.state = if service.fails_to_stop && !has_failed { FAILED } else { DISABLED };
            if service.fails_to_stop {
                return failed(1, "");
            }
        }
        "-Z" => service.frozen = true,
        "-U" => service.frozen = false,
        _ => {}
    }
    let is_running = format!("service:{name} is now running on {target}\n");
    match option {
        "-e" => printed(format!("Local machine trying to enable service:{name}...Success\n{is_running}")),
        "-d" => printed(format!("Local machine disabling service:{name}...Success\n")),
        "-r" => printed(format!("Trying to relocate service:{name} to {target}...Success\n{is_running}")),
        _ => silent(),
    }
}
