//! Checks that draining, resuming and replacing nodes is safe, also if bricklayer crashes at any command.
//!
//! A node is drained only if the others can work without it, and replaced only if other bricks have all its data. While
//! it is drained, only `node resume` changes it.
//!
//! The tests in `lockstep` cover volumes in lockstep.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use super::harness::{self, WorldClock, with_paused_clock};
use super::{cluster_gen, node};
use crate::desired::Spec;
use crate::model::{Allow, Effect, Facts, Intent, Plan, Request, ServiceName, Verdict, Work};
use crate::run::observe::observe;
use crate::tools::guard;
use crate::transport::simulated::{Fault, Schedule, Simulated, TraceEntry, World};

/// A cluster of three nodes, of which two have replicas of the data. Any two nodes have quorum.
const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}, node03: {id: 3}}
corosync: {token: 3s}
volumes:
  data: {replica: 2, lockstep: false, bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]}
  lone: {bricks: [node03:/bricks/lone/brick]}
mounts:
  data: {image: false, volume: data, path: /data}
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    plugs: {node01: vm1, node02: vm2, node03: vm3}
failoverDomains:
  copies: {restricted: true, ordered: true, nodes: {node01: 1, node02: 2}}
services:
  db:
    failoverDomain: copies
    resources: [{ip: {address: 192.168.7.99/24}}, {mount: data}]
";
const BRICK: &str = "/bricks/data/brick";
const NEW_BRICK: &str = "/bricks/data/new";

fn spec() -> &'static Spec {
    static PARSED: OnceLock<Spec> = OnceLock::new();
    PARSED.get_or_init(|| parse(SPEC))
}

fn parse(text: &str) -> Spec {
    crate::spec::from_bytes("test.yaml", text.into()).spec.expect("the spec is valid")
}

/// A freshly deployed simulated cluster, with the service on the first node.
fn new_cluster() -> World {
    static WORLD: OnceLock<World> = OnceLock::new();
    let create = || {
        let sim = Simulated::new(cluster_gen::blank([spec()]));
        assert_eq!(run(&sim, None), Some(Verdict::UpToDate), "the cluster is created");
        // It has started on the node whose gate has opened first.
        let to_node01 = Request::Relocate(ServiceName::new("db").expect("a valid name"), node("node01"));
        assert_eq!(run(&sim, Some(to_node01)), Some(Verdict::UpToDate));
        sim.world().clone()
    };
    WORLD.get_or_init(create).clone()
}

/// Applies the spec or a request, such as a drain, to the simulated cluster. `None` after a simulated operator crash.
fn run(sim: &Simulated, request: Option<Request>) -> Option<Verdict> {
    run_with(spec(), sim, request)
}

fn run_with(spec: &Spec, sim: &Simulated, request: Option<Request>) -> Option<Verdict> {
    harness::run(sim, spec, request).map(|report| report.verdict)
}

fn plan(sim: &Simulated, request: Option<Request>) -> Plan {
    let intent = Intent { allow: Allow::all(), request, ..Intent::default() };
    with_paused_clock(observe(spec(), &intent, sim, &WorldClock(sim), &mut Facts::default()))
}

/// Why draining the node is blocked after `event` has changed a new simulated cluster, or `None` if it is not.
fn why_drain_is_blocked(name: &str, event: impl FnOnce(&Simulated)) -> Option<String> {
    let sim = Simulated::new(new_cluster());
    event(&sim);
    let plan = plan(&sim, Some(Request::Drain(node(name))));
    let reason = plan.blocked().find_map(|step| match &step.work {
        Work::Blocked(blocked) => Some(blocked.because.clone()),
        _ => None,
    });
    if reason.is_some() {
        assert_eq!(plan.ready().count(), 0, "no step may run: {:#?}", plan.steps);
    }
    reason
}

/// Makes the replica on node01 stale: its brick was offline while clients wrote, and runs again.
fn make_first_replica_stale(sim: &Simulated) {
    miss_files_on_first_replica(sim, 6);
}

fn miss_files_on_first_replica(sim: &Simulated, files: u64) {
    let mut world = sim.world();
    let process = world.nodes[&node("node01")].directory(BRICK).and_then(|brick| brick.process);
    world.kill_brick(&node("node01"), BRICK);
    world.write_files("data", files).expect("one of two bricks is enough to write");
    world.left_behind.insert("data".to_owned(), files + 1);
    let brick = world.nodes.get_mut(&node("node01")).and_then(|node| node.directory_mut(BRICK));
    brick.expect("the brick exists").process = process;
}

#[test]
fn a_new_replica_waits_for_a_large_heal_without_a_query_of_each_entry() {
    let three = SPEC.replace("replica: 2", "replica: 3");
    let spec =
        parse(&three.replace("node02:/bricks/data/brick", "node02:/bricks/data/brick, node03:/bricks/data/brick"));
    for (files, is_queried) in [(500, true), (1_000_000, false)] {
        let sim = Simulated::new(new_cluster());
        miss_files_on_first_replica(&sim, files);
        let (mut facts, intent) = (Facts::default(), Intent { allow: Allow::all(), ..Intent::default() });
        let plan = with_paused_clock(observe(&spec, &intent, &sim, &WorldClock(&sim), &mut facts));
        let query = crate::tools::gluster::heal("data").command;
        assert_eq!(facts.iter().any(|(_, command, _)| *command == query), is_queried);
        let healed = crate::desired::conditions::volume_healed(&node("data"));
        assert!(plan.steps.iter().any(|step| step.requires.contains(&healed)), "{plan:#?}");
        assert!(plan.ready().all(|step| !step.requires.contains(&healed)), "{plan:#?}");
    }
}

#[test]
fn a_node_is_drained_only_if_the_others_can_work_without_it() {
    type Event = fn(&Simulated);
    let nothing: Event = |_| ();
    let power_cuts: [Event; 2] =
        [|sim| sim.world().cut_power(&node("node01"), None), |sim| sim.world().cut_power(&node("node02"), None)];
    let node03_leaves: Event = |sim| {
        sim.by_hand(&node("node03"), "systemctl", &["stop", "corosync"]);
        sim.advance(Duration::from_secs(30));
    };
    let brick_fails: Event = |sim| sim.world().kill_brick(&node("node01"), BRICK);
    let cases: [(&str, Event, &str); 7] = [
        ("node03", nothing, "volume lone cannot be used without node03"),
        ("node02", brick_fails, "of volume data is offline"),
        ("node02", make_first_replica_stale, "entries to heal"),
        ("node02", node03_leaves, "would have no quorum"),
        ("node02", power_cuts[0], "no DC"),
        ("node02", power_cuts[1], "node02 does not answer"),
        ("node01", power_cuts[1], "node02"),
    ];
    for (name, event, expected) in cases {
        let reason =
            why_drain_is_blocked(name, event).unwrap_or_else(|| panic!("{name} is drained although: {expected}"));
        assert!(reason.contains(expected), "{expected}: {reason}");
    }
    assert_eq!(why_drain_is_blocked("node01", nothing), None);
    assert_eq!(why_drain_is_blocked("node02", nothing), None);
}

/// Which parts of the cluster run on a node.
fn running_on(sim: &Simulated, name: &str) -> BTreeMap<&'static str, bool> {
    let world = sim.world();
    let node = &world.nodes[&node(name)];
    BTreeMap::from([
        ("bricks", node.processes().next().is_some()),
        ("glusterd", node.serves()),
        ("corosync", node.corosync.is_some()),
        ("resources", !node.resources.is_empty()),
    ])
}

/// The indices of the commands that change a node, among all commands that `request` runs without faults.
fn changing_commands(world: &World, request: &Request) -> Vec<u64> {
    let sim = Simulated::new(world.clone()).traced();
    assert_eq!(run(&sim, Some(request.clone())), Some(Verdict::UpToDate));
    let if_changing =
        |(number, traced): (u64, TraceEntry)| (traced.command.effect == Effect::Changes).then_some(number);
    (0..).zip(sim.trace()).filter_map(if_changing).collect()
}

/// Executes a request, crashes the operator after one of its commands, and repeats the request.
fn crash_and_repeat(world: &World, request: &Request, command: u64) -> Simulated {
    let sim = Simulated::new(world.clone()).with_faults(Schedule::none().and(command, Fault::CrashAfter));
    assert_eq!(run(&sim, Some(request.clone())), None);
    sim.restart();
    assert_eq!(run(&sim, Some(request.clone())), Some(Verdict::UpToDate), "after command {command}");
    assert!(sim.world().fenced.is_empty());
    sim
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_drain_can_be_repeated_and_apply_does_not_undo_it() {
    let request = Request::Drain(node("node01"));
    for command in changing_commands(&new_cluster(), &request) {
        let sim = crash_and_repeat(&new_cluster(), &request, command);
        for _ in 0..2 {
            let running = running_on(&sim, "node01");
            assert!(running.values().all(|runs| !runs), "after command {command}: {running:?}");
            run(&sim, None);
        }
        assert!(!sim.world().nodes[&node("node02")].resources.is_empty(), "the service runs on the other node");
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_resume_can_be_repeated_and_leaves_the_node_healed_and_running() {
    let sim = Simulated::new(new_cluster());
    assert_eq!(run(&sim, Some(Request::Drain(node("node02")))), Some(Verdict::UpToDate));
    sim.world().write_files("data", 20).expect("one of two bricks is enough to write");
    let (drained, request) = (sim.world().clone(), Request::Resume(node("node02")));
    for command in changing_commands(&drained, &request) {
        let sim = crash_and_repeat(&drained, &request, command);
        let running = running_on(&sim, "node02");
        assert!(running.values().all(|runs| *runs), "after command {command}: {running:?}");
        let plan = plan(&sim, None);
        assert!(plan.is_empty(), "after command {command}: {:#?}", plan.steps);
    }
}

/// The spec with another path for the data brick of the second node.
fn spec_with_moved_brick() -> Spec {
    parse(&SPEC.replace(&format!("node02:{BRICK}"), &format!("node02:{NEW_BRICK}")))
}

/// Replaces the second node with a new machine, which has empty file systems for the bricks in `spec`.
fn reinstall_second_node(mut world: World, spec: &Spec) -> Simulated {
    world.reinstall(&node("node02"));
    let bricks =
        spec.volumes.values().flat_map(|volume| &volume.bricks).filter(|brick| brick.node.as_str() == "node02");
    for (number, brick) in bricks.enumerate() {
        let mount_point = brick.path.parent().expect("a brick is below a mount point");
        world.give_storage(&node("node02"), &format!("/dev/mapper/{number}"), mount_point.as_str());
    }
    let sim = Simulated::new(world);
    sim.advance(Duration::from_secs(60));
    sim
}

#[test]
fn node_replace_ends_only_after_the_new_bricks_have_all_files() {
    let nodes = "nodes: {node01: {}, node02: {}, node03: {}}\n";
    let bricks = |path: &str| format!("[node01:/b/vol/1, node02:{path}, node03:/b/vol/1]");
    for (layout, files) in [("replica: 3, arbiter: 1", 300), ("replica: 3", 300), ("disperse: 3, redundancy: 1", 300)] {
        for path in ["/b/vol/1", "/b/vol/2"] {
            let spec_with = |path: &str| {
                let head = "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\n";
                parse(&format!("{head}{nodes}volumes: {{vol: {{{layout}, bricks: {}}}}}\n", bricks(path)))
            };
            let (before, after) = (spec_with("/b/vol/1"), spec_with(path));
            let sim = Simulated::new(cluster_gen::blank([&before]));
            assert_eq!(run_with(&before, &sim, None), Some(Verdict::UpToDate));
            sim.world().write_files("vol", files).expect("all bricks are online");
            let sim = reinstall_second_node(sim.world().clone(), &before);
            let replace = Some(Request::Replace(node("node02")));
            assert_eq!(run_with(&after, &sim, replace), Some(Verdict::UpToDate), "{layout}, {path}");
            let healed = sim.world().nodes[&node("node02")].directory(path).map(|brick| brick.files);
            assert_eq!(healed, Some(files), "{layout}, {path}");
            assert_eq!(run_with(&after, &sim, None), Some(Verdict::UpToDate), "{layout}, {path}");
        }
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_node_replace_can_be_repeated() {
    let spec = spec_with_moved_brick();
    let sim = Simulated::new(new_cluster());
    sim.world().write_files("data", 40).expect("all bricks are online");
    let world = reinstall_second_node(sim.world().clone(), self::spec()).world().clone();
    let replace = || Some(Request::Replace(node("node02")));
    let undisturbed = Simulated::new(world.clone()).traced();
    assert_eq!(run_with(&spec, &undisturbed, replace()), Some(Verdict::UpToDate));
    let changes = (0..).zip(undisturbed.trace()).filter(|(_, traced)| traced.command.effect == Effect::Changes);
    let changes: Vec<u64> = changes.map(|(number, _)| number).collect();
    assert!(changes.len() > 10, "{changes:?}");
    for command in changes {
        let sim = Simulated::new(world.clone()).with_faults(Schedule::none().and(command, Fault::CrashAfter));
        assert_eq!(run_with(&spec, &sim, replace()), None);
        sim.restart();
        assert_eq!(run_with(&spec, &sim, replace()), Some(Verdict::UpToDate), "after command {command}");
        let brick = sim.world().nodes[&node("node02")].directory(NEW_BRICK).cloned().expect("the brick exists");
        assert!(brick.files == 40 && brick.process.is_some(), "after command {command}: {brick:?}");
        assert!(is_configured_at(&sim, NEW_BRICK) && !is_configured_at(&sim, BRICK), "after command {command}");
        assert_eq!(run_with(&spec, &sim, None), Some(Verdict::UpToDate), "after command {command}");
    }
}

/// Whether the heal gate and both nodes' split-brain guard units use `path` for the second node's data brick.
fn is_configured_at(sim: &Simulated, path: &str) -> bool {
    let sets = format!("\"node01:{BRICK},node02:{path}\"");
    let cib_contains_sets = |name: &str| sim.by_hand(&node(name), "cibadmin", &["--query"]).stdout.contains(&sets);
    let (first, second) = (format!("data {BRICK} node02 {path}\n"), format!("data {path} node01 {BRICK}\n"));
    let guard_ends_with = |name: &str, args: &str| {
        sim.world().nodes[&node(name)].files.get(guard::UNIT_FILE).is_some_and(|file| file.text.ends_with(args))
    };
    cib_contains_sets("node01") && guard_ends_with("node01", &first) && guard_ends_with("node02", &second)
}

#[test]
fn a_new_brick_path_in_the_spec_is_not_used_before_node_replace() {
    type Event = fn(&Simulated);
    let events: [Event; 3] = [
        |_| (),
        |sim| sim.world().cut_power(&node("node02"), None),
        |sim| sim.world().kill_brick(&node("node02"), BRICK),
    ];
    for event in events {
        let sim = Simulated::new(new_cluster());
        event(&sim);
        sim.advance(Duration::from_secs(30));
        assert!(is_configured_at(&sim, BRICK));
        assert_eq!(run_with(&spec_with_moved_brick(), &sim, None), Some(Verdict::Blocked));
        assert!(is_configured_at(&sim, BRICK));
        let new_brick = sim.world().nodes[&node("node02")].directory(NEW_BRICK).cloned();
        assert!(new_brick.is_none(), "the new directory is not created");
    }
}

#[test]
fn node_replace_is_blocked_if_files_would_be_lost_or_the_new_directory_is_not_empty() {
    let why_replace_is_blocked = |event: fn(&Simulated)| {
        let sim = Simulated::new(new_cluster());
        event(&sim);
        let intent =
            Intent { allow: Allow::all(), request: Some(Request::Replace(node("node02"))), ..Intent::default() };
        let spec = spec_with_moved_brick();
        let plan = with_paused_clock(observe(&spec, &intent, &sim, &WorldClock(&sim), &mut Facts::default()));
        assert_eq!(plan.ready().count(), 0, "no step may run: {:#?}", plan.steps);
        let mut reasons = plan.blocked().filter_map(|step| match &step.work {
            Work::Blocked(blocked) => Some(blocked.because.clone()),
            _ => None,
        });
        reasons.next().unwrap_or_else(|| panic!("no step is blocked: {:#?}", plan.steps))
    };
    let reason = why_replace_is_blocked(make_first_replica_stale);
    assert!(reason.contains("entries that other replicas of volume data lack"), "{reason}");
    let reason = why_replace_is_blocked(|sim| sim.world().kill_brick(&node("node01"), BRICK));
    assert!(reason.contains("brick node01:/bricks/data/brick of volume data is offline"), "{reason}");
    let reason = why_replace_is_blocked(|sim| {
        let mut world = sim.world();
        let node = world.nodes.get_mut(&node("node02")).expect("the node exists");
        node.make_directories(&format!("{NEW_BRICK}/below"));
    });
    assert!(reason.contains("/bricks/data/new on node02 is not empty"), "{reason}");
}

#[test]
fn a_node_can_be_drained_and_resumed_without_pacemaker() {
    let (storage, pacemaker) = SPEC.split_once("fenceDevices:").expect("the spec has fence devices");
    assert!(!pacemaker.is_empty());
    let spec = parse(
        &storage.replace("corosync: {token: 3s}\n", "").replace("  lone: {bricks: [node03:/bricks/lone/brick]}\n", ""),
    );
    let sim = Simulated::new(cluster_gen::blank([&spec]));
    let succeeds = |request| assert_eq!(run_with(&spec, &sim, request), Some(Verdict::UpToDate));
    succeeds(None);
    succeeds(Some(Request::Drain(node("node02"))));
    assert!(!running_on(&sim, "node02")["glusterd"] && !running_on(&sim, "node02")["bricks"]);
    assert_eq!(run_with(&spec, &sim, None), Some(Verdict::Blocked));
    assert!(!running_on(&sim, "node02")["glusterd"], "apply does not start a drained node");
    sim.world().write_files("data", 20).expect("one of two bricks is enough to write");
    succeeds(Some(Request::Resume(node("node02"))));
    succeeds(None);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_relocation_to_a_node_that_has_just_booted_succeeds_only_if_the_service_runs_there() {
    let lost = Simulated::new(new_cluster());
    lost.world().cut_power(&node("node01"), Some(15_000));
    lost.advance(Duration::from_secs(20));
    let mut relocated = 0;
    for _ in 0..16 {
        lost.advance(Duration::from_secs(1));
        let sim = Simulated::new(lost.world().clone());
        let to_node01 = Request::Relocate(ServiceName::new("db").expect("a valid name"), node("node01"));
        let succeeded = run(&sim, Some(to_node01)) == Some(Verdict::UpToDate);
        let runs_there = sim.world().nodes[&node("node01")].resources.contains_key("db-ip");
        assert_eq!(succeeded, runs_there);
        relocated += usize::from(succeeded);
    }
    assert!(relocated > 3, "the node had enough time to come back");
}

#[test]
fn a_wrong_fence_device_can_be_corrected_while_a_node_waits_to_be_fenced() {
    let sim = Simulated::new(new_cluster());
    let is_running = || sim.world().nodes.values().any(|node| node.is_on() && node.resources.contains_key("db-ip"));
    assert!(SPEC.contains("fence_virsh"));
    // `apply` refuses an agent that is missing, so the nodes lose it afterwards.
    let (agent, nodes) = ("/usr/sbin/fence_virhs", sim.world().nodes.keys().cloned().collect::<Vec<_>>());
    for name in &nodes {
        sim.world().node_mut(name).put(agent, "#!/bin/sh\n", "755");
    }
    _ = run_with(&parse(&SPEC.replace("fence_virsh", "fence_virhs")), &sim, None);
    assert!(is_running());
    for name in &nodes {
        sim.world().node_mut(name).files.remove(agent);
    }
    sim.world().cut_power(&node("node01"), None);
    sim.advance(Duration::from_secs(60));
    assert!(!is_running(), "node01 cannot be fenced, so its service may still run there");
    _ = run(&sim, None);
    sim.advance(Duration::from_secs(60));
    assert!(is_running());
}

#[test]
fn a_drain_does_not_begin_while_the_cluster_has_not_noticed_the_loss_of_corosync_on_another_node() {
    for lost in ["node02", "node03"] {
        let reason = why_drain_is_blocked("node01", |sim| simulator::kill_corosync(&mut sim.world(), &node(lost)));
        assert!(
            reason.as_ref().is_some_and(|it| it.contains(&format!("Corosync has stopped on {lost}"))),
            "{reason:?}"
        );
    }
}

#[test]
fn with_client_quorum_a_drained_node_is_resumed_although_another_node_is_lost() {
    let third = format!("node02:{BRICK}, node03:{BRICK}");
    let spec = parse(&SPEC.replace("replica: 2", "replica: 3").replace(&format!("node02:{BRICK}"), &third));
    let sim = Simulated::new(cluster_gen::blank([&spec]));
    for request in [None, Some(Request::Drain(node("node01")))] {
        assert_eq!(run_with(&spec, &sim, request), Some(Verdict::UpToDate));
    }
    sim.world().cut_power(&node("node02"), None);
    sim.advance(Duration::from_secs(60));
    run_with(&spec, &sim, Some(Request::Resume(node("node01"))));
    sim.advance(Duration::from_secs(60));
    assert!(sim.world().nodes[&node("node01")].resources.contains_key("db-ip"), "{:?}", running_on(&sim, "node01"));
}
