//! Simulates `cibadmin`, `crm_resource`, `stonith_admin`, and bricklayer's scripts that test and apply a configuration.

use super::cib_config::{CibPrimitive, CibResource};
use super::fencing::{self, FenceError};
use super::render_cib;
use super::state_from_cib_status::ClusterState;
use super::xml_element::Element;
use super::{corosync_membership, crm_mon, crm_simulate, crm_verify, pacemaker_daemons, resource_operations};
use crate::call_and_output::{Call, failed, printed, silent};
use crate::world::World;
use crate::{NodeName, Output};

/// Exit status if no daemon answers (`CRM_EX_DISCONNECT`).
pub(super) const DISCONNECTED: i32 = 102;
/// Exit status if the requested object does not exist (`CRM_EX_NOSUCH`).
const NO_SUCH: i32 = 105;
/// Exit status after a timeout (`CRM_EX_TIMEOUT`).
const TIMED_OUT: i32 = 124;
/// How long `cibadmin` waits for a DC.
const WAIT_MS: u64 = 30_000;
pub(super) const NOT_CONNECTED: &str = "Could not connect to the CIB: Transport endpoint is not connected\nInit failed, could not perform requested operations\n";

/// Simulates `cibadmin --query`.
pub fn cibadmin(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    if !matches!(call.args, ["-Q" | "--query"]) {
        return failed(64, "cibadmin: the simulator supports only queries\n");
    }
    match pacemaker_daemons::cib(world, at) {
        Some(cib) => printed(render_cib::document(world, at, cib)),
        None => failed(DISCONNECTED, NOT_CONNECTED),
    }
}

/// Simulates `check-cib`, with a configuration on standard input.
pub fn check_cib(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some(cib) = pacemaker_daemons::cib(world, at) else { return failed(DISCONNECTED, NOT_CONNECTED) };
    let head = |verify: i32, simulate: i32| format!("{}\t{}\t{verify}\t{simulate}\n", cib.version.0, cib.version.1);
    let lines = |messages: &[String]| messages.iter().fold(String::new(), |text, line| text + "! " + line + "\n");
    let configuration = match Element::parse(call.stdin) {
        Ok(configuration) => configuration,
        Err(error) => {
            let messages = vec![
                format!("(log_xmllib_err) \terror: XML Error: :1: parser error : {error}"),
                "crm_verify: Errors found during check: config not valid".to_owned(),
            ];
            return printed(head(crm_verify::INVALID, 0) + &lines(&messages) + "--\n");
        }
    };
    let candidate = super::state::CibCopy { configuration: configuration.into(), ..cib.clone() };
    let config = candidate.configuration.config();
    let orphans = !ClusterState::from_cib(&candidate, &config, true, world.clock_ms).orphans.is_empty();
    let (mut status, messages) = crm_verify::verify(&config, call.stdin, orphans);
    if messages.iter().any(|line| line.contains("Warnings found")) {
        status = 0;
    }
    let mut text = head(status, 0) + &lines(&messages) + "--\n";
    if status == 0 {
        let dc = pacemaker_daemons::dc_of(world, at);
        text +=
            &crm_simulate::simulate(&candidate, corosync_membership::has_votes(world, at), dc.as_ref(), world.clock_ms)
                .print();
    }
    printed(text)
}

/// Simulates `push-cib ADMIN_EPOCH EPOCH`, with a configuration on standard input.
pub fn push_cib(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [admin_epoch, epoch] = call.args else { return failed(2, "push-cib: ADMIN_EPOCH EPOCH\n") };
    let Some(cib) = pacemaker_daemons::cib(world, at) else { return failed(DISCONNECTED, NOT_CONNECTED) };
    let now = format!("{}.{}", cib.version.0, cib.version.1);
    let planned = format!("{admin_epoch}.{epoch}");
    if now != planned {
        return failed(75, format!("the CIB has changed: epoch {now}, planned {planned}\n"));
    }
    let Ok(configuration) = Element::parse(call.stdin) else { return failed(65, "Could not parse the XML\n") };
    if !crm_verify::schema(call.stdin).is_empty() {
        let mut refused = super::state::CibCopy { configuration: configuration.into(), ..cib.clone() };
        refused.record_patch(world.clock_ms, at);
        return Output {
            status: crm_verify::INVALID,
            stdout: render_cib::document(world, at, &refused),
            stderr: "Call cib_apply_diff failed: Update does not conform to the configured schema\n".to_owned(),
        };
    }
    let Some(dc) = pacemaker_daemons::dc_of(world, at) else {
        world.hang_ms = world.hang_ms.max(WAIT_MS);
        return failed(TIMED_OUT, "Call cib_apply_diff failed: Timer expired\n");
    };
    let now_ms = world.clock_ms;
    if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
        if configuration == *cib.configuration {
            // The patch raises the epoch even if the configuration is the same.
            cib.record_config_change(now_ms, at, "cibadmin", "root");
        } else {
            cib.configuration = configuration.into();
            cib.record_patch(now_ms, at);
        }
    }
    pacemaker_daemons::replicate(world, &dc);
    silent()
}

/// Simulates `crm_resource --cleanup --resource ID` and `crm_resource --restart --resource ID`.
pub fn crm_resource(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let value = |name: &str| call.args.iter().skip_while(|arg| **arg != name).nth(1).copied();
    let Some(id) = value("--resource") else { return failed(64, "crm_resource: no resource\n") };
    let Some(cib) = pacemaker_daemons::cib(world, at) else {
        let error = "crm_resource: Could not connect to the CIB: Transport endpoint is not connected\n\
                    Error performing operation: Not connected\n";
        return failed(DISCONNECTED, error);
    };
    let config = cib.configuration.config();
    // The ID of a member selects its whole group.
    let is_selected =
        |resource: &&CibResource| resource.id == id || resource.members.iter().any(|member| member.id == id);
    let Some(members) = config.resources.iter().find(is_selected).map(|resource| resource.members.clone()) else {
        return failed(
            NO_SUCH,
            format!("crm_resource: Resource '{id}' not found\nError performing operation: No such object\n"),
        );
    };
    if call.args.contains(&"--cleanup") {
        let nodes: Vec<NodeName> = config.nodes.keys().rev().cloned().collect();
        let replies = resource_operations::clean_up(world, at, &members);
        let pairs = members.iter().flat_map(|member| nodes.iter().map(move |node| (&member.id, node)));
        let cleaned_up =
            pairs.fold(String::new(), |text, (id, node)| text + "Cleaned up " + id + " on " + node.as_str() + "\n");
        let replies_text = match replies {
            0 => String::new(),
            1 => "Waiting for 1 reply from the controller\n... got reply (done)\n".to_owned(),
            n => {
                let each = "... got reply\n".repeat(n - 1);
                format!("Waiting for {n} replies from the controller\n{each}... got reply (done)\n")
            }
        };
        printed(cleaned_up + &replies_text)
    } else if call.args.contains(&"--restart") {
        // The members after this one depend on it, so they restart as well.
        let first = members.iter().position(|member| member.id == id).unwrap_or_default();
        restart(world, at, id, &members[first..])
    } else {
        failed(64, "crm_resource: the simulator supports only --cleanup and --restart\n")
    }
}

/// Simulates `crm_node --force --remove NODE`.
pub fn crm_node(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["--force", "--remove", name] = call.args else {
        return failed(64, "crm_node: the simulator supports only --force --remove\n");
    };
    let Some(dc) = pacemaker_daemons::dc_of(world, at) else { return failed(DISCONNECTED, NOT_CONNECTED) };
    let now_ms = world.clock_ms;
    if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
        cib.configuration.child_mut("nodes").children.retain(|node| node.get("uname") != Some(name));
        cib.status.remove(&NodeName::from(*name));
        cib.record_config_change(now_ms, at, "crm_node", "root");
    }
    pacemaker_daemons::replicate(world, &dc);
    silent()
}

/// Simulates `crm_resource --restart`: changes the recorded parameter digest of each running resource in `members`, so
/// that the scheduler restarts it.
fn restart(world: &mut World, at: &NodeName, id: &str, members: &[CibPrimitive]) -> Output {
    let Some(dc) = pacemaker_daemons::dc_of(world, at) else {
        return failed(TIMED_OUT, "Error performing operation: Timeout occurred\n");
    };
    let now_ms = world.clock_ms;
    let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib else { return silent() };
    let mut takes_ms = 0;
    for state in cib.status.values_mut() {
        for member in members {
            if let Some(history) = state.history.get_mut(&member.id).filter(|history| history.is_active()) {
                "restart".clone_into(&mut history.digest);
                takes_ms += super::resource_agents::operation_ms(&member.kind, super::state::OperationKind::Stop);
                takes_ms += super::resource_agents::operation_ms(&member.kind, super::state::OperationKind::Start);
            }
        }
    }
    if takes_ms == 0 {
        let error = format!("{id} is not running anywhere and so cannot be restarted\n");
        return failed(NO_SUCH, error + "crm_resource: Error performing operation: No such object\n");
    }
    // The real program changes `target-role` twice: to stop the resource and to start it again.
    let role = target_role(&cib.configuration, id);
    for _ in 0..2 {
        cib.record_config_change(now_ms, at, "crm_resource", "root");
    }
    pacemaker_daemons::replicate(world, &dc);
    world.hang_ms += takes_ms + 2000;
    let list = members.iter().fold(String::new(), |text, member| text + " * " + &member.id + "\n");
    let count = members.len();
    let set = |value: &str| format!("Set '{id}' option: id={role} name=target-role value={value}\n");
    printed(format!(
        "{}Waiting for {count} resources to stop:\n{list}{}Waiting for {count} resources to start again:\n{list}",
        set("stopped"),
        set("Started")
    ))
}

/// The ID of the resource's `target-role` attribute, or the ID that `crm_resource` gives to a new attribute.
fn target_role(configuration: &Element, id: &str) -> String {
    let mut found = None;
    configuration.walk(&mut |element| {
        if element.id() == id {
            let pairs = element.children_named("meta_attributes").flat_map(|set| set.children_named("nvpair"));
            let role = pairs.filter(|pair| pair.get("name") == Some("target-role")).map(|pair| pair.id().to_owned());
            found = found.take().or(role.last());
        }
    });
    found.unwrap_or_else(|| format!("{id}-meta_attributes-target-role"))
}

/// Simulates `stonith_admin --reboot NODE --timeout SECONDS`, `--confirm NODE` and `--history NODE --output-as=xml`.
pub fn stonith_admin(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let value = |name: &str| call.args.iter().skip_while(|arg| **arg != name).nth(1).copied();
    let request = ["stonith_admin"].iter().chain(call.args).copied().collect::<Vec<_>>().join(" ");
    let root = Element::new("pacemaker-result").with("api-version", "2.25").with("request", request);
    let xml = |root: Element, status: i32| Output { status, stdout: root.print(), stderr: String::new() };
    let Some(cib) = pacemaker_daemons::cib(world, at) else {
        if let Some(target) = value("--reboot") {
            return not_fenced(DISCONNECTED, target, "Transport endpoint is not connected");
        }
        let error = "Could not connect to fencer: Transport endpoint is not connected";
        return xml(root.with_children([crm_mon::status(DISCONNECTED, "Not connected", &[error])]), DISCONNECTED);
    };
    if value("--history").is_some() {
        let list = crm_mon::fencings(world, at, &cib.fencing, true);
        let history =
            Element::new("list").with("name", "fencing history").with("count", list.len()).with_children(list);
        return xml(root.with_children([history, crm_mon::status(0, "OK", &[])]), 0);
    }
    if let Some(target) = value("--confirm").map(NodeName::from) {
        fencing::confirm_off(world, at, &target);
        return silent();
    }
    let Some(target) = value("--reboot").map(NodeName::from) else {
        return failed(64, "stonith_admin: the simulator supports only --reboot, --confirm and --history\n");
    };
    match fencing::fence_on_request(world, at, &target) {
        Ok(takes_ms) => {
            world.hang_ms += takes_ms;
            silent()
        }
        Err(FenceError::NoDevice) => not_fenced(NO_SUCH, target.as_str(), "No such device"),
        Err(FenceError::NoAgent(reason)) => {
            not_fenced(NO_SUCH, target.as_str(), &format!("No such file or directory ({reason})"))
        }
        Err(FenceError::Refused(reason)) => not_fenced(1, target.as_str(), &reason),
    }
}

fn not_fenced(status: i32, target: &str, reason: &str) -> Output {
    failed(status, format!("stonith_admin: Couldn't fence {target}: {reason}\n"))
}

/// Simulates `query-agent AGENT`. Only the metadata of `fence_virsh` is available.
pub fn query_agent(_: &mut World, _: &NodeName, call: &Call<'_>) -> Output {
    let is_name = |rest: &str| !rest.is_empty() && rest.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
    match call.args {
        ["fence_virsh"] => printed(super::FENCE_VIRSH),
        [agent] if agent.strip_prefix("fence_").is_some_and(is_name) => {
            failed(127, format!("{agent} is not installed\n"))
        }
        [agent] => failed(1, format!("{agent} is not a fence agent\n")),
        _ => failed(2, "query-agent: AGENT\n"),
    }
}

/// Whether a configuration would stop, move or restart a running resource.
#[must_use]
pub fn would_disturb(world: &World, at: &NodeName, configuration: &str) -> bool {
    let (Some(cib), Ok(configuration)) = (pacemaker_daemons::cib(world, at), Element::parse(configuration)) else {
        return false;
    };
    let candidate = super::state::CibCopy { configuration: configuration.into(), ..cib.clone() };
    let document = crm_simulate::simulate(&candidate, corosync_membership::has_votes(world, at), None, world.clock_ms);
    let actions = document.child("actions").map(|actions| actions.children.as_slice()).unwrap_or_default();
    actions.iter().any(|action| action.get("action") != Some("start"))
}
