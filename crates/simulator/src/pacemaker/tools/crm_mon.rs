//! Simulates `crm_mon -1 --output-as=xml` of Pacemaker 2.1.5. `crm_simulate` prints some of the same elements.

use std::collections::BTreeMap;

use crate::corosync::quorum;
use crate::pacemaker::cib::config::{CibPrimitive, CibResource, Config, INFINITY, is_true};
use crate::pacemaker::cib::state::{CibCopy, FencingEntry, Op, OperationHistory, OperationKind, rc, rc_text};
use crate::pacemaker::cib::status::ClusterState;
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::{cib, partition};
use crate::program::Call;
use crate::systemd::names::PACEMAKER;
use crate::systemd::state::Active;
use crate::world::timestamps;
use crate::{NodeName, Output, World};

pub fn crm_mon(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let request = ["crm_mon"].iter().chain(call.args).copied().collect::<Vec<_>>().join(" ");
    let root = Element::new("pacemaker-result").with("api-version", "2.25").with("request", request);
    let result = |root: Element, status: i32| Output { status, stdout: root.print(), stderr: String::new() };
    let daemon = Element::new("pacemakerd").with("sys_from", "pacemakerd").with("state", "running");
    let daemon = daemon.with("last_updated", timestamps::short(world, at, world.clock_ms));
    let Some(cib) = partition::cib(world, at) else {
        // Corosync was killed, but Pacemaker's unit is still active: its CIB manager does not answer.
        let unit = world.nodes[at].units.get(PACEMAKER);
        if unit.is_some_and(|unit| unit.active == Active::Active) {
            let error = "Could not connect to the CIB: Transport endpoint is not connected";
            return result(root.with_children([daemon, status(0, "OK", &[error])]), 0);
        }
        let errors = [
            "error: Could not connect to launcher: Connection refused",
            "crm_mon: Connection to cluster failed: Connection refused",
        ];
        return result(root.with_children([status(102, "Not connected", &errors)]), 102);
    };
    let config = cib.configuration.config();
    let quorate = quorum::has_votes(world, at);
    let cluster = ClusterState::from_cib(cib, &config, quorate, world.clock_ms);
    let dc = partition::dc_of(world, at).filter(|_| !cib.status.is_empty());
    let mut parts = vec![daemon, summary(world, at, cib, &config, &cluster, dc.as_ref())];
    parts.push(nodes(&cluster, dc.as_ref()));
    parts.extend(resources(&config, &cluster));
    parts.extend(node_attributes(&cluster));
    parts.extend(dc.is_some().then(|| node_history(world, at, cib, &config)));
    parts.extend(failures(world, at, cib));
    parts.extend(fence_history(world, at, &cib.fencing));
    parts.extend(bans(&config));
    parts.push(status(0, "OK", &[]));
    result(root.with_children(parts), 0)
}

/// The XML `status` element with the exit status and the errors of a Pacemaker tool.
pub fn status(code: i32, message: &str, errors: &[&str]) -> Element {
    let status = Element::new("status").with("code", code).with("message", message);
    if errors.is_empty() {
        return status;
    }
    status
        .with_children([Element::new("errors").with_children(errors.iter().map(|error| Element::text("error", error)))])
}

fn summary(
    world: &World,
    at: &NodeName,
    cib: &CibCopy,
    config: &Config,
    cluster: &ClusterState,
    dc: Option<&NodeName>,
) -> Element {
    let known = config.options.contains_key("cluster-infrastructure");
    let stack = Element::new("stack").with("type", if known { "corosync" } else { "unknown" });
    let current = match dc {
        None => Element::new("current_dc").with("present", "false"),
        Some(dc) => Element::new("current_dc")
            .with("present", "true")
            .with("version", config.options.get("dc-version").map_or("", String::as_str))
            .with("name", dc)
            .with("id", cluster.nodes.get(dc).map_or("", |node| &node.id))
            .with("with_quorum", cluster.quorate)
            .with("mixed_version", cluster.nodes.values().any(|node| node.online && node.pending)),
    };
    let update = Element::new("last_update").with("time", timestamps::long(world, at, world.clock_ms));
    let change = Element::new("last_change")
        .with("time", cib.written_ms.map_or(String::new(), |ms| timestamps::long(world, at, ms)))
        .with("user", &cib.user)
        .with("client", &cib.client)
        .with("origin", &cib.origin);
    // A clone counts once for each node.
    let instances = |resource: &CibResource| if resource.clone { cluster.nodes.len() } else { resource.members.len() };
    let count = config.resources.iter().map(instances).sum::<usize>() + cluster.orphans.len();
    let disabled = config.primitives().filter(|primitive| primitive.is_stopped()).count();
    let blocked = config.primitives().filter(|primitive| is_blocked(cluster, primitive)).count();
    let set = |name: &str, default: &str| config.options.get(name).map_or(default, String::as_str).to_owned();
    let on = |name: &str, default: bool| config.is_on(name, default);
    let options = Element::new("cluster_options")
        .with("stonith-enabled", on("stonith-enabled", true))
        .with("symmetric-cluster", on("symmetric-cluster", true))
        .with("no-quorum-policy", set("no-quorum-policy", "stop"))
        .with("maintenance-mode", on("maintenance-mode", false))
        .with("stop-all-resources", on("stop-all-resources", false))
        .with("stonith-timeout-ms", config.duration_ms("stonith-timeout", 60_000))
        .with("priority-fencing-delay-ms", config.duration_ms("priority-fencing-delay", 0));
    Element::new("summary").with_children([
        stack,
        current,
        update,
        change,
        Element::new("nodes_configured").with("number", config.nodes.len()),
        Element::new("resources_configured").with("number", count).with("disabled", disabled).with("blocked", blocked),
        options,
    ])
}

pub fn nodes(cluster: &ClusterState, dc: Option<&NodeName>) -> Element {
    let list = cluster.nodes.iter().map(|(name, node)| {
        let feature_set = node.attributes.get("#feature-set").map(String::as_str);
        let feature_set = if node.pending { Some("<3.15.1") } else { feature_set };
        Element::new("node")
            .with("name", name)
            .with("id", &node.id)
            .with("online", node.online)
            .with("standby", node.standby)
            .with("standby_onfail", "false")
            .with("maintenance", node.maintenance)
            .with("pending", node.pending)
            .with("unclean", node.unclean)
            .with("health", "green")
            .with_optional("feature_set", feature_set)
            .with("shutdown", "false")
            .with("expected_up", node.expected)
            .with("is_dc", dc == Some(name))
            .with("resources_running", cluster.count(name))
            .with("type", "member")
    });
    Element::new("nodes").with_children(list)
}

/// The `resources` element; `None` if there are no resources.
pub fn resources(config: &Config, cluster: &ClusterState) -> Option<Element> {
    let mut list: Vec<Element> =
        config.resources.iter().map(|resource| resource_element(config, cluster, resource)).collect();
    for (id, agent) in cluster.orphans_by_node() {
        let none = BTreeMap::new();
        let resource = Element::new("resource").with("id", id).with("resource_agent", agent);
        list.push(add_state(config, cluster, resource, id, &none, true));
    }
    (!list.is_empty()).then(|| Element::new("resources").with_children(list))
}

fn resource_element(config: &Config, cluster: &ClusterState, resource: &CibResource) -> Element {
    let primitive_element = |primitive: &CibPrimitive| {
        let element = Element::new("resource").with("id", &primitive.id).with("resource_agent", primitive.agent());
        add_state(config, cluster, element, &primitive.id, &primitive.meta, false)
    };
    if resource.clone {
        return clone_element(config, cluster, resource);
    }
    if !resource.group {
        return primitive_element(&resource.members[0]);
    }
    let managed = is_managed(config, &resource.meta);
    let disabled = resource.meta.get("target-role").is_some_and(|role| role.eq_ignore_ascii_case("stopped"));
    Element::new("group")
        .with("id", &resource.id)
        .with("number_resources", resource.members.len())
        .with("managed", managed)
        .with("disabled", disabled)
        .with_children(resource.members.iter().map(primitive_element))
}

/// A clone with one instance for each node. Instances that do not run are shown as stopped.
fn clone_element(config: &Config, cluster: &ClusterState, resource: &CibResource) -> Element {
    let primitive = &resource.members[0];
    let count = cluster.nodes.len();
    let instances: Vec<_> = cluster.running(&primitive.id).cloned().collect();
    let elements = (0..count).map(|number| {
        let mut with_one_instance = cluster.clone();
        with_one_instance.instances.insert(primitive.id.clone(), instances.get(number).cloned().into_iter().collect());
        let element = Element::new("resource").with("id", &primitive.id).with("resource_agent", primitive.agent());
        add_state(config, &with_one_instance, element, &primitive.id, &primitive.meta, false)
    });
    Element::new("clone")
        .with("id", &resource.id)
        .with("multi_state", "false")
        .with("unique", "false")
        .with("managed", is_managed(config, &resource.meta))
        .with("disabled", primitive.is_stopped())
        .with("failed", "false")
        .with("failure_ignored", "false")
        .with_children(elements)
}

fn is_managed(config: &Config, meta: &BTreeMap<String, String>) -> bool {
    let is = |name: &str, default| meta.get(name).map_or(default, |value| is_true(value));
    is("is-managed", true) && !is("maintenance", false) && !config.is_on("maintenance-mode", false)
}

fn is_blocked(cluster: &ClusterState, primitive: &CibPrimitive) -> bool {
    let is_stuck = cluster.running(&primitive.id).any(|instance| instance.stuck);
    is_stuck && matches!(primitive.on_fail("stop"), Some("block"))
}

fn add_state(
    config: &Config,
    cluster: &ClusterState,
    element: Element,
    id: &str,
    meta: &BTreeMap<String, String>,
    orphan: bool,
) -> Element {
    let running: Vec<_> = cluster.running(id).collect();
    let in_maintenance =
        running.iter().any(|instance| cluster.nodes.get(&instance.node).is_some_and(|node| node.maintenance));
    let role = match running.first().map(|instance| instance.pending) {
        None => "Stopped",
        Some(Some(OperationKind::Start)) => "Starting",
        Some(Some(OperationKind::Stop)) => "Stopping",
        Some(_) => "Started",
    };
    let target = meta.get("target-role").map(|role| {
        let mut letters = role.chars();
        letters.next().map_or(String::new(), |first| first.to_uppercase().chain(letters).collect())
    });
    let blocked = running.iter().any(|instance| instance.stuck);
    let nodes: Vec<Element> = running
        .iter()
        .map(|instance| {
            let node = cluster.nodes.get(&instance.node);
            Element::new("node")
                .with("name", &instance.node)
                .with("id", node.map_or("", |node| &node.id))
                .with("cached", node.is_some_and(|node| node.online))
        })
        .collect();
    element
        .with("role", role)
        .with_optional("target_role", target)
        .with("active", !running.is_empty())
        .with("orphaned", orphan)
        .with("blocked", blocked)
        .with("managed", is_managed(config, meta) && !in_maintenance)
        .with("failed", running.iter().any(|instance| instance.failed || instance.stuck))
        .with("failure_ignored", "false")
        .with("nodes_running_on", nodes.len())
        .with_children(nodes)
}

/// The `node_attributes` element of `crm_mon`, without standby, failure and built-in attributes.
fn node_attributes(cluster: &ClusterState) -> Option<Element> {
    let hidden = ["standby", "fail-count-", "last-failure-", "#"];
    let shown = |name: &str| !hidden.iter().any(|prefix| name.starts_with(prefix));
    let nodes: Vec<Element> = cluster
        .nodes
        .iter()
        .filter(|(_, node)| node.online)
        .filter_map(|(name, node)| {
            let list: Vec<Element> = node
                .attributes
                .iter()
                .filter(|(name, _)| shown(name))
                .map(|(name, value)| Element::new("attribute").with("name", name).with("value", value))
                .collect();
            (!list.is_empty()).then(|| Element::new("node").with("name", name).with_children(list))
        })
        .collect();
    (!nodes.is_empty()).then(|| Element::new("node_attributes").with_children(nodes))
}

fn node_history(world: &World, at: &NodeName, cib: &CibCopy, config: &Config) -> Element {
    let nodes = cib.status.iter().filter_map(|(name, state)| {
        let list: Vec<Element> = state
            .history
            .iter()
            .filter_map(|(id, history)| {
                let failures = cib::status::fail_count(&state.attributes, id);
                resource_history(world, at, config, id, history, failures)
            })
            .collect();
        (!list.is_empty()).then(|| Element::new("node").with("name", name).with_children(list))
    });
    Element::new("node_history").with_children(nodes)
}

fn resource_history(
    world: &World,
    at: &NodeName,
    config: &Config,
    id: &str,
    history: &OperationHistory,
    failures: i64,
) -> Option<Element> {
    let primitive = config.primitives().find(|primitive| primitive.id == id);
    let is_shown = |op: &&Op| !(op.task == OperationKind::Probe && op.rc == Some(rc::STOPPED));
    let failed = history.failure.as_ref();
    let mut ops: Vec<&Op> = [failed, history.last.as_ref(), history.monitor.as_ref()].into_iter().flatten().collect();
    ops.retain(is_shown);
    // A failed monitor is shown once. Any other failure is shown twice: as the last operation and as the failure.
    ops.dedup_by(|a, b| a == b && a.task == OperationKind::Monitor);
    if ops.is_empty() {
        return None;
    }
    ops.sort_by_key(|op| (op.rc.is_none(), op.call));
    let threshold = primitive.and_then(|primitive| primitive.meta_score("migration-threshold")).unwrap_or(INFINITY);
    let last_failure =
        history.failed().filter(|_| failures > 0).map(|op| timestamps::long(world, at, op.at_ms + op.took_ms));
    let element = Element::new("resource_history")
        .with("id", id)
        .with("orphan", primitive.is_none())
        .with("migration-threshold", threshold)
        .with_optional("fail-count", (failures > 0).then_some(failures))
        .with_optional("last-failure", last_failure);
    Some(element.with_children(ops.into_iter().map(|op| operation(world, at, op))))
}

fn operation(world: &World, at: &NodeName, op: &Op) -> Element {
    let call = if op.rc.is_some() { op.call.to_string() } else { "-1".to_owned() };
    let task = if op.task == OperationKind::Probe { "probe" } else { op.task.name() };
    Element::new("operation_history")
        .with("call", call)
        .with("task", task)
        .with("rc", op.rc.unwrap_or(193))
        .with("rc_text", op.rc.map_or("unknown", rc_text))
        .with_optional("interval", (op.interval_ms > 0).then(|| format!("{}ms", op.interval_ms)))
        .with("last-rc-change", timestamps::long(world, at, op.at_ms))
        .with("exec-time", format!("{}ms", op.took_ms))
        .with("queue-time", "0ms")
}

fn failures(world: &World, at: &NodeName, cib: &CibCopy) -> Option<Element> {
    let all = cib.status.iter().flat_map(|(name, state)| state.history.iter().map(move |entry| (name, entry)));
    let list: Vec<Element> = all
        .filter_map(|(name, (id, history))| {
            let op = history.failed().filter(|_| !history.is_not_installed())?;
            // The reason was already escaped when it was written to the CIB.
            let reason = op.reason.replace('&', "&amp;").replace('\'', "&apos;").replace('"', "&quot;");
            let failure = Element::new("failure")
                .with("op_key", format!("{id}_{}_{}", op.task.name(), op.interval_ms))
                .with("node", name)
                .with("exitstatus", op.rc.map_or("unknown", rc_text))
                .with("exitreason", reason)
                .with("exitcode", op.rc.unwrap_or(193))
                .with("call", op.call)
                .with("status", op.execution().1)
                .with("last-rc-change", timestamps::short(world, at, op.at_ms))
                .with("queued", 0)
                .with("exec", op.took_ms)
                .with("interval", op.interval_ms)
                .with("task", op.task.name());
            Some(failure)
        })
        .collect();
    (!list.is_empty()).then(|| Element::new("failures").with_children(list))
}

/// The `fence_history` element; `None` if there is none.
fn fence_history(world: &World, at: &NodeName, fencing: &[FencingEntry]) -> Option<Element> {
    let list: Vec<Element> = fencings(world, at, fencing, false);
    (!list.is_empty()).then(|| Element::new("fence_history").with_children(list))
}

/// The fencing history, newest first; with `only_successful`, without failed and running operations.
pub fn fencings(world: &World, at: &NodeName, all: &[FencingEntry], only_successful: bool) -> Vec<Element> {
    let is_shown = |fencing: &&FencingEntry| !only_successful || fencing.success == Some(true);
    let mut events: Vec<&FencingEntry> = all.iter().filter(is_shown).collect();
    events.sort_by_key(|fencing| std::cmp::Reverse(fencing.until_ms));
    events
        .into_iter()
        .map(|fencing| {
            let event = Element::new("fence_event")
                .with("action", "reboot")
                .with("target", &fencing.target)
                .with("client", &fencing.client)
                .with("origin", &fencing.by);
            let completed = || timestamps::short(world, at, fencing.until_ms);
            match fencing.success {
                None => event.with("status", "pending").with("extended-status", 1),
                Some(true) => {
                    event.with("status", "success").with("delegate", &fencing.by).with("completed", completed())
                }
                // No node has executed it.
                Some(false) if fencing.reason.is_empty() => {
                    event.with("status", "failed").with("completed", completed())
                }
                Some(false) => event
                    .with("status", "failed")
                    .with("exit-reason", &fencing.reason)
                    .with("delegate", &fencing.by)
                    .with("completed", completed()),
            }
        })
        .collect()
}

fn bans(config: &Config) -> Option<Element> {
    let banned = config.locations.iter().filter(|location| location.score <= -INFINITY && location.rule.is_none());
    let list: Vec<Element> = banned
        .map(|location| {
            Element::new("ban")
                .with("id", &location.id)
                .with("resource", &location.resource)
                .with("node", location.node.as_ref().map_or("", NodeName::as_str))
                .with("weight", location.score)
                .with("promoted-only", "false")
                .with("master_only", "false")
        })
        .collect();
    (!list.is_empty()).then(|| Element::new("bans").with_children(list))
}
