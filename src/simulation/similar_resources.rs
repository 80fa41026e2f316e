//! Checks that a change of one of several similar resources leaves the others alone.

use std::collections::BTreeMap;

use super::seeds::{Rng, check_seeds};
use super::{cluster_gen, harness};
use crate::desired::Spec;
use crate::model::{Facts, Intent, Plan, Verdict};
use crate::run::observe::observe;
use crate::transport::simulated::Simulated;

/// A spec with one service. Each resource is a letter for an export, or a digit for an address.
fn spec(resources: &str) -> Spec {
    let resource = |name: char| {
        if name.is_ascii_digit() {
            return format!("{{ip: {{address: 192.168.7.9{name}/24}}}}");
        }
        let parameters = format!("clientspec: '*', fsid: {}, directory: /srv/{name}, options: rw", u32::from(name));
        format!("{{ocf: {{agent: heartbeat:exportfs, parameters: {{{parameters}}}}}}}")
    };
    with_resources(&resources.chars().map(resource).collect::<Vec<_>>().join(", "))
}

fn with_resources(resources: &str) -> Spec {
    let text = format!(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nnodes: {{node01: {{id: 1}}, node02: {{id: 2}}}}\n\
         fencing: {{none: a test}}\nservices: {{nfs: {{resources: [{resources}]}}}}\n"
    );
    let loaded = crate::spec::from_bytes("test.yaml", text.into_bytes());
    loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

fn plan(sim: &Simulated, spec: &Spec) -> Plan {
    let intent = Intent::default();
    harness::with_paused_clock(observe(spec, &intent, sim, &harness::WorldClock(sim), &mut Facts::default()))
}

/// Applies a spec. Returns the id and the start time of each running resource, by its directory, address or agent.
fn apply(sim: &Simulated, spec: &Spec) -> BTreeMap<String, (String, u64)> {
    let report = harness::run(sim, spec, None).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{:#?}", report.left);
    assert!(plan(sim, spec).is_empty(), "{:#?}", plan(sim, spec).steps);
    let world = sim.world();
    let running = world.nodes.values().flat_map(|node| &node.resources).map(|(id, resource)| {
        let name = ["directory", "ip"].iter().find_map(|name| resource.parameters.get(*name));
        (name.unwrap_or(&resource.agent).clone(), (id.clone(), resource.since_ms))
    });
    running.collect()
}

fn deployed(spec: &Spec) -> (Simulated, BTreeMap<String, (String, u64)>) {
    let sim = Simulated::new(cluster_gen::blank([spec]));
    let running = apply(&sim, spec);
    (sim, running)
}

#[test]
fn removing_the_first_of_two_exports_stops_only_that_one() {
    let (sim, mut running) = deployed(&spec("1ab"));
    assert_eq!(running.remove("/srv/a").unwrap().0, "nfs-exportfs");
    assert_eq!(running["/srv/b"].0, "nfs-exportfs-2");
    assert_eq!(apply(&sim, &spec("1b")), running);
}

#[test]
fn an_address_before_another_one_gets_a_new_id() {
    let (sim, _) = deployed(&spec("1"));
    let running = apply(&sim, &spec("21"));
    assert_eq!((&*running["192.168.7.91"].0, &*running["192.168.7.92"].0), ("nfs-ip", "nfs-ip-2"));
}

#[test]
fn a_changed_resource_keeps_its_id_while_a_similar_one_is_removed() {
    let (sim, _) = deployed(&with_resources("{ip: {address: 192.168.7.91/25}}, {ip: {address: 192.168.7.92/24}}"));
    assert_eq!(apply(&sim, &with_resources("{ip: {address: 192.168.7.92/25}}"))["192.168.7.92"].0, "nfs-ip-2");
}

#[test]
fn a_script_whose_name_ends_with_a_number_keeps_its_own_id() {
    let (sim, _) = deployed(&with_resources("{lsb: web-2}"));
    assert_eq!(apply(&sim, &with_resources("{lsb: web}"))["web"].0, "nfs-web");
}

#[test]
fn a_service_that_the_spec_omits_keeps_its_ids() {
    let (sim, _) = deployed(&spec("ab"));
    let running = apply(&sim, &spec("b"));
    let omitted = Spec { services: BTreeMap::new(), ..spec("b") };
    assert_eq!(apply(&sim, &omitted), running);
}

#[test]
fn while_pacemaker_is_stopped_no_secret_is_written_for_a_similar_resource() {
    let probe = |name: &str| {
        let settings = format!("parameters: {{directory: /{name}}}, secrets: {{password: {{env: {name}}}}}");
        format!("{{ocf: {{agent: heartbeat:Dummy, {settings}}}}}")
    };
    let (sim, _) = deployed(&with_resources(&probe("A")));
    let both = with_resources(&format!("{}, {}", probe("B"), probe("A")));
    apply(&sim, &both);
    let secrets = || {
        let files = sim.world().nodes.values().flat_map(|node| BTreeMap::clone(&node.files)).collect::<Vec<_>>();
        files.into_iter().filter(|(path, _)| path.contains("/lrm/secrets/")).collect::<Vec<_>>()
    };
    let before = secrets();
    for name in both.nodes.keys() {
        sim.by_hand(&name.into(), "systemctl", &["stop", "pacemaker"]);
    }
    let report = harness::run(&sim, &both, None).unwrap();
    assert_eq!((report.verdict, before.len()), (Verdict::UpToDate, 4), "{:#?}", report.left);
    assert!(!format!("{:?}", report.done).contains("write the secret") && secrets() == before, "{:#?}", report.done);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn resources_keep_their_ids_through_random_edits() {
    check_seeds(2, &[], "resources_keep_their_ids_through_random_edits", |seed| {
        let mut rng = Rng::new(seed);
        let mut names = vec!['1', 'a', '2', 'b', 'c'];
        let (sim, mut before) = deployed(&spec(&String::from_iter(&names)));
        for new in ['d', '3', 'e', '4'] {
            let (from, to) = (rng.below(names.len()), rng.below(names.len()));
            let edit = rng.below(3);
            match edit {
                0 => _ = names.remove(from),
                1 => names.swap(from, to),
                _ => names.insert(to, new),
            }
            let after = apply(&sim, &spec(&String::from_iter(&names)));
            for (name, (id, since)) in &before {
                // Pacemaker restarts the resources after a new one, because it has to start that one first.
                if after.get(name).is_some_and(|now| now.0 != *id || (now.1 != *since && edit != 2)) {
                    return Err(format!("{name} was touched: {before:?} became {after:?} for {names:?}"));
                }
            }
            before = after;
        }
        Ok(())
    });
}
