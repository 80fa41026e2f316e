//! Checks that a spec from which random lines were deleted does no harm when it is applied.
//!
//! Afterwards, the node that runs a service loses power. Every service must keep running, fail over, and lose no
//! acknowledged write.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use serde_json::{Value, json};

use super::harness::run_allowed;
use super::pacemaker_gen::{Edit, SpecTemplate};
use super::seeds::{Rng, check_seeds};
use super::{cluster_gen, failed_seeds};
use crate::desired::Spec;
use crate::model::{Allow, NodeName, Report, Verdict};
use crate::transport::simulated::{Machine, Simulated, World};

/// How many simulated clusters the random seeds share. Creating one takes longer than the rest of the test.
const CLUSTERS: usize = 8;
const SERVICES: [&str; 2] = ["db", "web"];
const BRICK: &str = "/bricks/data/brick";
/// The time limit for a failover, in seconds.
const FAILOVER: u64 = 180;

/// A complete spec and the cluster that was created from it.
struct EditedCluster {
    spec: Value,
    world: World,
}

impl EditedCluster {
    fn of(seed: u64) -> &'static Self {
        static CACHE: [OnceLock<EditedCluster>; CLUSTERS] = [const { OnceLock::new() }; CLUSTERS];
        let number = usize::try_from(seed).unwrap_or(0) % CLUSTERS;
        CACHE[number].get_or_init(|| Self::create(number as u64))
    }

    fn create(seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0xde1e);
        let base = SpecTemplate::random(&mut rng, Edit::None).spec();
        let mut json = serde_json::to_value(&base).expect("a spec can be serialized");
        let plugs: BTreeMap<&NodeName, String> =
            base.nodes.keys().map(|node| (node, format!("outlet-{node}"))).collect();
        json["fenceDevices"]["rack"] =
            json!({ "agent": "fence_apc", "options": { "ip": "192.168.8.2" }, "plugs": plugs });
        if rng.chance(50) {
            json["fenceLevels"] = json!({ "node01": [["hypervisor"], ["rack"]] });
        }
        if rng.chance(30) {
            json["quorumDevice"] = json!({ "host": "qd1", "tls": "off" });
        }
        json["services"]["web"] = json!({ "resources": [{ "ip": { "address": "192.168.7.98/24" } }] });
        let spec = parse(&json).expect("the spec is valid");
        let sim = Simulated::new(cluster_gen::blank([&spec]));
        let report = apply(&sim, &spec, &Allow::all());
        assert_eq!(report.verdict, Verdict::UpToDate, "{json}\n{report:#?}");
        let world = sim.world().clone();
        Self { spec: json, world }
    }
}

fn parse(json: &Value) -> Option<Spec> {
    crate::spec::from_bytes("test.yaml", json.to_string().into_bytes()).spec
}

fn apply(sim: &Simulated, spec: &Spec, allow: &Allow) -> Report {
    run_allowed(sim, spec, None, allow).expect("there are no faults")
}

/// Deletes random parts of a spec until the rest is a valid spec.
fn delete_lines(rng: &mut Rng, complete: &Value) -> (Value, Spec) {
    loop {
        let mut rest = complete.clone();
        for _ in 0..=rng.below(6) {
            if rng.chance(40) {
                let names = ["node03", "data", "db", "web", "home", "hypervisor", "rack", "qd1"];
                let name: &&str = rng.pick(&names);
                delete_references(&mut rest, name);
            } else {
                delete_part(rng, &mut rest, true);
            }
        }
        if let Some(spec) = parse(&rest).filter(|_| rest != *complete) {
            return (rest, spec);
        }
    }
}

/// Deletes a random key or list item, at any depth, from the spec tree `value`.
fn delete_part(rng: &mut Rng, value: &mut Value, is_top: bool) {
    let descend = rng.chance(60);
    match value {
        Value::Object(map) => {
            let required = ["apiVersion", "cluster", "transport"];
            let keys: Vec<String> =
                map.keys().filter(|key| !is_top || !required.contains(&key.as_str())).cloned().collect();
            if keys.is_empty() {
                return;
            }
            let key = rng.pick(&keys);
            match map.get_mut(key).filter(|child| descend && (child.is_object() || child.is_array())) {
                Some(child) => delete_part(rng, child, false),
                None => _ = map.remove(key),
            }
        }
        Value::Array(items) if !items.is_empty() => _ = items.remove(rng.below(items.len())),
        _ => {}
    }
}

/// Deletes every key and list item of the spec tree `value` that has this name or refers to it.
fn delete_references(value: &mut Value, name: &str) {
    let is_name = |value: &Value| value.as_str().is_some_and(|text| text == name);
    match value {
        Value::Object(map) => {
            map.retain(|key, child| key != name && !is_name(child));
            map.values_mut().for_each(|child| delete_references(child, name));
        }
        Value::Array(items) => {
            let refers = |item: &Value| item.as_object().is_some_and(|map| map.values().any(is_name));
            items.retain(|item| !is_name(item) && !refers(item));
            for child in items {
                delete_references(child, name);
            }
        }
        _ => {}
    }
}

/// The running resources of the services, with their nodes.
fn running(world: &World) -> BTreeMap<String, Machine> {
    let on = world.nodes.iter().filter(|(_, node)| node.is_on());
    let resources = on.flat_map(|(name, node)| node.resources.keys().map(move |id| (id.clone(), name.clone())));
    resources.filter(|(id, _)| SERVICES.iter().any(|service| belongs_to(service, id))).collect()
}

fn belongs_to(service: &str, resource: &str) -> bool {
    resource.strip_prefix(service).is_some_and(|rest| rest.starts_with('-'))
}

/// The number of files on the most complete brick of all nodes that are on.
fn files(world: &World) -> u64 {
    let on = world.nodes.values().filter(|node| node.is_on());
    on.filter_map(|node| node.directory(BRICK)).map(|brick| brick.files).max().unwrap_or(0)
}

fn has_online_brick(world: &World) -> bool {
    let on = world.nodes.values().filter(|node| node.is_on());
    on.filter_map(|node| node.directory(BRICK)).any(|brick| brick.process.is_some())
}

fn services_survive(seed: u64) -> Result<(), String> {
    let EditedCluster { spec: complete, world } = EditedCluster::of(seed);
    let mut rng = Rng::new(seed);
    let (rest, spec) = delete_lines(&mut rng, complete);
    let sim = Simulated::new(world.clone());
    let allow = if rng.chance(30) { Allow::all() } else { Allow::default() };
    let before = running(world);
    let report = apply(&sim, &spec, &allow);
    let fail = |message: String| {
        let steps: Vec<_> = report.left.steps.iter().map(|step| (&step.id, &step.work)).collect();
        Err(format!(
            "{message}\nallowed risks: {:?}\ncomplete spec: {complete}\napplied spec: {rest}\nverdict {:?}: {steps:#?}",
            allow.0, report.verdict
        ))
    };
    let after = running(&sim.world());
    if allow == Allow::default() && after != before {
        return fail(format!("the running resources changed from {before:?} to {after:?}"));
    }
    let services: Vec<&str> =
        SERVICES.into_iter().filter(|name| before.keys().any(|id| belongs_to(name, id))).collect();
    let node_of =
        |world: &World, name: &str| running(world).into_iter().find(|(id, _)| belongs_to(name, id)).map(|(_, on)| on);
    if let Some(name) = services.iter().find(|name| node_of(&sim.world(), name).is_none()) {
        return fail(format!("service {name} has stopped"));
    }

    let target: &&str = rng.pick(&services);
    let victim = node_of(&sim.world(), target).expect("the service runs");
    // Sometimes the replica on another node misses the last writes.
    let stale = rng.chance(30).then(|| other_nodes(&sim, &victim)[0].clone());
    if let Some(node) = &stale {
        sim.world().kill_brick(node, BRICK);
    }
    // In lockstep, the write waits until the dead brick is recorded as outdated.
    let is_written = |()| sim.world().write_files("data", 100).is_ok();
    if !(0..8).map(|second| sim.advance(Duration::from_secs(second.min(1)))).any(is_written) {
        return fail("no client can write".to_owned());
    }
    sim.advance(Duration::from_secs(if stale.is_some() { 20 } else { 1 }));
    let acknowledged = files(&sim.world());
    let moving: Vec<&str> =
        services.into_iter().filter(|name| node_of(&sim.world(), name).as_ref() == Some(&victim)).collect();
    sim.world().cut_power(&victim, None);
    let lacks_writes =
        |world: &World| node_of(world, "db").is_some_and(|on| on != victim) && files(world) < acknowledged;
    let lost_writes = || fail(format!("the database runs without the last writes; the stale replica is on {stale:?}"));
    for _ in 0..FAILOVER / 5 {
        sim.advance(Duration::from_secs(5));
        let world = sim.world();
        if lacks_writes(&world) {
            // A database that already ran on the survivor, and has no brick left, serves nothing until it is stopped.
            if moving.contains(&"db") || has_online_brick(&world) {
                return lost_writes();
            }
        } else if moving.iter().all(|name| node_of(&world, name).is_some_and(|on| on != victim)) {
            return Ok(());
        }
    }
    if lacks_writes(&sim.world()) {
        return lost_writes();
    }
    // With two nodes, a node with a stale replica must wait for the other one. And if all risks are allowed, the rest
    // of the spec may leave only one node to the service.
    let home = rest["failoverDomains"]["home"]["nodes"].as_object();
    let has_one_node = allow != Allow::default() && home.is_some_and(|nodes| nodes.len() == 1);
    if stale.is_some() || has_one_node { Ok(()) } else { fail(format!("{moving:?} did not fail over from {victim}")) }
}

fn other_nodes(sim: &Simulated, node: &Machine) -> Vec<Machine> {
    sim.world().nodes.keys().filter(|name| *name != node).cloned().collect()
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn services_keep_running_and_fail_over_after_lines_of_their_spec_are_deleted() {
    let name = "services_keep_running_and_fail_over_after_lines_of_their_spec_are_deleted";
    check_seeds(12, failed_seeds::SPEC_DELETIONS, name, services_survive);
}
