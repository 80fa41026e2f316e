//! Simulates `crm_resource`.

use super::errors::{DISCONNECTED, NO_SUCH, TIMED_OUT};
use crate::pacemaker::cib::config::{CibPrimitive, CibResource};
use crate::pacemaker::cib::state::OperationKind;
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::partition;
use crate::pacemaker::resources::{agents, cleanup, metadata};
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// Simulates `crm_resource` with `--cleanup --resource ID`, `--restart --resource ID` and `--show-metadata=ocf:AGENT`.
pub fn crm_resource(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    if let Some(agent) = call.args.first().and_then(|arg| arg.strip_prefix("--show-metadata=ocf:")) {
        return show_metadata(agent);
    }
    let value = |name: &str| call.args.iter().skip_while(|arg| **arg != name).nth(1).copied();
    let Some(id) = value("--resource") else { return failed(64, "crm_resource: no resource\n") };
    let Some(cib) = partition::cib(world, at) else {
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
        let replies = cleanup::clean_up(world, at, &members);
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

fn show_metadata(agent: &str) -> Output {
    let error = format!(
        "crm_resource: Metadata query for ocf:{agent} failed: No such device or address\n\
         Error performing operation: No such object\n"
    );
    metadata::xml(agent).map_or_else(|| failed(NO_SUCH, error), printed)
}

/// Simulates `crm_resource --restart`: changes the recorded parameter digest of each running resource in `members`, so
/// that the scheduler restarts it.
fn restart(world: &mut World, at: &NodeName, id: &str, members: &[CibPrimitive]) -> Output {
    let Some(dc) = partition::dc_of(world, at) else {
        return failed(TIMED_OUT, "Error performing operation: Timeout occurred\n");
    };
    let now_ms = world.clock_ms;
    let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib else { return silent() };
    let mut takes_ms = 0;
    for state in cib.status.values_mut() {
        for member in members {
            if let Some(history) = state.history.get_mut(&member.id).filter(|history| history.is_active()) {
                "restart".clone_into(&mut history.digest);
                takes_ms += agents::operation_ms(&member.kind, OperationKind::Stop);
                takes_ms += agents::operation_ms(&member.kind, OperationKind::Start);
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
    partition::replicate(world, &dc);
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
