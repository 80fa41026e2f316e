//! Checks that bricks are removed and moved without losing a file, and never under a running database.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::failover::cluster::{Cluster, assert_shows, report_text, validate};
use super::failover::power::fulfil;
use super::{harness, node};
use crate::model::{
    Allow, Approval, BackupRequest, BackupTask, Health, Intent, NodeFailure, Report, Request, RestoreTarget, Risk,
    RunEvent, Verb, Verdict,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::pacemaker;
use crate::transport::simulated::{BrickRef, FenceMode, Node, Schedule, Simulated};
use crate::watch::service_pauses::PastPauses;

/// The files of a volume, including those of its database.
const FILES: u64 = 1200;
pub const DATABASE: &str = "{ip: {address: 192.168.7.99/24}}, {mount: data}, {postgresql: {dataDir: /data/pg}}";

/// `1a` is the directory `/a/data/b` on `n1`.
fn brick(short: &str) -> String {
    format!("n{}:/{}/data/b", &short[..1], &short[1..])
}

fn bricks(shorts: &str) -> String {
    shorts.split_whitespace().map(brick).collect::<Vec<_>>().join(", ")
}

/// `volume` is like `replica: 2 | 1a 2a | 3a`: the shape, the bricks, and the absent bricks. Without `resources`, it is a
/// file server.
pub fn spec(volume: &str, resources: &str) -> String {
    let mut parts = volume.split('|');
    let [shape, present, absent] = [(); 3].map(|()| parts.next().unwrap_or_default().trim());
    let shape = if shape.is_empty() { String::new() } else { format!("{shape}, ") };
    // Without a service, two replicas cannot run in lockstep.
    let is_shared = shape.starts_with("replica: 2") && !shape.contains("lockstep") && resources.is_empty();
    let shape = if is_shared { format!("{shape}lockstep: false, ") } else { shape };
    let storage = format!(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\n\
         nodes: {{n1: {{id: 1}}, n2: {{id: 2}}, n3: {{id: 3}}, n4: {{id: 4}}}}\n\
         volumes:\n  data: {{{shape}bricks: [{}], absentBricks: [{}]}}\n\
         mounts:\n  data: {{volume: data, path: /data, image: false}}\n",
        bricks(present),
        bricks(absent)
    );
    if resources.is_empty() {
        return storage;
    }
    format!(
        "{storage}fenceDevices:\n  hv: {{agent: fence_virsh, options: {{ip: 192.168.8.1, username: root}}, \
         plugs: {{n1: a, n2: b, n3: c, n4: d}}}}\nservices:\n  db: {{resources: [{resources}]}}\n"
    )
}

/// A cluster with files that was deployed with `from`, and whose spec is now `to`.
#[track_caller]
fn changing(from: &str, to: &str, resources: &str) -> Cluster {
    let mut cluster = with_files(&spec(from, resources));
    cluster.set_spec(&spec(to, resources));
    cluster
}

/// Deploys a spec on nodes that have six disks, and the further addresses `n1s`, `n1h` and so on.
#[track_caller]
pub fn with_files(text: &str) -> Cluster {
    with_files_after(|_| {}, text)
}

/// Like [`with_files`], on nodes that `prepare` has changed.
#[track_caller]
pub fn with_files_after(prepare: fn(&mut Node), text: &str) -> Cluster {
    let disks: Vec<String> = ('a'..='f').flat_map(|disk| (1..=4).map(move |node| format!("{node}{disk}"))).collect();
    let machines = (1..=4).fold(spec(&format!("| {}", disks.join(" ")), ""), |text, n| {
        text.replace(&format!("id: {n}"), &format!("id: {n}, addresses: {{storage: n{n}s, cluster: n{n}h}}"))
    });
    let mut cluster = Cluster::blank(&machines);
    cluster.change_nodes(prepare);
    cluster.set_spec(text);
    cluster.converge();
    cluster.pass(30);
    let missing = FILES - files(&cluster).iter().sum::<u64>();
    cluster.sim.world().write_files("data", missing).unwrap();
    cluster
}

/// The number of files in each set, if all of its bricks agree.
fn files(cluster: &Cluster) -> Vec<u64> {
    let world = cluster.sim.world();
    let volume = world.volume("data").unwrap();
    let of_set = |set: &[_]| {
        let of_brick = |brick: &BrickRef| world.brick(&brick.uuid, &brick.path).unwrap().1.files;
        let counts: BTreeSet<u64> = set.iter().map(of_brick).collect();
        assert_eq!(counts.len(), 1, "the bricks of a set differ: {counts:?}");
        counts.into_iter().sum()
    };
    volume.bricks.chunks(volume.set_size()).map(of_set).collect()
}

fn existing_bricks(cluster: &Cluster) -> BTreeSet<String> {
    let world = cluster.sim.world();
    world.volume("data").unwrap().bricks.iter().map(|brick| format!("{}:{}", brick.host, brick.path)).collect()
}

#[track_caller]
fn assert_changed(cluster: &Cluster) {
    assert_changed_with(0, cluster);
}

#[track_caller]
pub fn assert_changed_with(new_files: u64, cluster: &Cluster) {
    let desired = &cluster.spec.volumes["data"];
    assert_eq!(existing_bricks(cluster), desired.bricks.iter().map(|it| it.gluster_name(&cluster.spec)).collect());
    assert_eq!(files(cluster).iter().sum::<u64>(), FILES + new_files);
    assert!(cluster.sim.world().changed_under_database.is_empty());
}

#[track_caller]
pub fn assert_survives_a_cold_start(cluster: &Cluster) {
    for name in cluster.spec.nodes.keys() {
        cluster.sim.world().cut_power(&name.into(), Some(5000));
    }
    cluster.pass(180);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.node_after(NodeFailure::Crash).is_some());
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn each_change_under_a_database_keeps_all_files_and_the_next_failover() {
    for (from, to) in [
        ("replica: 3 | 1a 2a 3a", "replica: 2, lockstep: true | 1a 2a | 3a"),
        ("replica: 3 | 1a 2a 3a", "replica: 3, arbiter: 1 | 1a 2a 3b | 3a"),
        ("replica: 3, arbiter: 1 | 1a 2a 3a", "replica: 3, arbiter: 1 | 1a 3b 2b | 2a 3a"),
        ("replica: 3 | 1a 2a 3a 2b 3b 4b", "replica: 3 | 1a 2a 3a | 2b 3b 4b"),
        ("replica: 2, lockstep: true | 1a 2a", "replica: 2, lockstep: true | 4a 2a | 1a"),
        ("replica: 2, lockstep: true | 1a 2a", "replica: 2, lockstep: true | 1a 2b | 2a"),
        ("replica: 2, lockstep: true | 1a 2a 1b 2b", "replica: 2, lockstep: true | 1a 2a | 1b 2b"),
    ] {
        let cluster = changing(from, to, DATABASE);
        cluster.converge();
        assert_changed(&cluster);
        assert_survives_a_cold_start(&cluster);
    }
}

#[test]
fn a_file_server_changes_its_bricks_while_it_is_mounted() {
    for (from, to) in [
        ("| 1a 2a", "| 1a 3a | 2a"),
        ("disperse: 3 | 1a 2a 3a", "disperse: 3 | 4a 2b 3a | 1a 2a"),
        // The comparisons move with the first brick.
        ("replica: 3 | 1a 2a 3a", "replica: 3 | 4a 2a 3a | 1a"),
    ] {
        let cluster = changing(from, to, "");
        cluster.converge();
        assert_changed(&cluster);
    }
}

fn apply_allowing(cluster: &Cluster, risks: &[Risk]) -> String {
    let allow = Allow(risks.iter().copied().collect());
    let report = harness::run_allowed(&cluster.sim, &cluster.spec, None, &allow).unwrap();
    assert_eq!(report.verdict, Verdict::Blocked, "{}", report_text(&report));
    report_text(&report)
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_service_does_not_stop_for_a_change_that_is_not_allowed() {
    let lockstep = "replica: 2, lockstep: true | 1a";
    for (from, to) in [
        ("replica: 3 | 1a 2a 3a", "replica: 2 | 1a 2a | 3a"),
        (&format!("{lockstep} 2a"), &format!("{lockstep} 3a | 2a")),
        (&format!("{lockstep} 2a"), &format!("{lockstep} 2b | 2a")),
    ] {
        let cluster = changing(from, to, DATABASE);
        let (active, before) = (cluster.active_node().unwrap(), existing_bricks(&cluster));
        let started_ms = || cluster.sim.world().nodes[&active].resources["db-postgresql"].since_ms;
        let since = started_ms();
        for allowed in [&[][..], &[Risk::Disruptive], &[Risk::Destructive]] {
            assert_shows(&apply_allowing(&cluster, allowed), &["--allow disruptive,destructive"]);
            assert_eq!((started_ms(), &existing_bricks(&cluster)), (since, &before));
        }
    }
}

#[test]
fn a_database_stops_for_a_new_brick_or_translator() {
    let grown = "replica: 3 | 1a 2a 3a 2b 3b 4b";
    for to in [grown, "replica: 3, profile: none | 1a 2a 3a"] {
        let cluster = changing("replica: 3 | 1a 2a 3a", to, DATABASE);
        assert_shows(&apply_allowing(&cluster, &[]), &["service db must stop for it"]);
        let report = cluster.apply();
        assert!(report.done.iter().any(|done| done.id.0.starts_with("service/db/pause")), "{}", report_text(&report));
        assert_changed(&cluster);
        assert!(cluster.active_node().is_some());
    }
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn any_resource_that_is_declared_as_a_database_stops_for_a_new_brick_and_a_rebalance() {
    let resources = |keys| format!("{{mount: data}}, {{ocf: {{agent: heartbeat:Dummy{keys}}}}}");
    let mut cluster = with_files(&spec("replica: 3, profile: db-workload | 1a 2a 3a", &resources("")));
    cluster.set_spec(&spec("replica: 3 | 1a 2a 3a", &resources(", database: true")));
    let report = harness::run_allowed(&cluster.sim, &cluster.spec, None, &Allow([].into())).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate);
    cluster.set_spec(&spec("replica: 3 | 1a 2a 3a 2b 3b 4b", &resources(", database: true")));
    assert_shows(&apply_allowing(&cluster, &[]), &["service db must stop for it"]);
    cluster.converge();
    assert_shows(&report_text(&cluster.request(Request::Rebalance(node("data")))), &["must not move while it runs"]);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_run_without_permission_starts_the_service_that_an_interrupted_one_has_stopped() {
    let cluster = changing("replica: 3 | 1a 2a 3a", "replica: 2 | 1a 2a | 3a", DATABASE);
    let is_paused = |cluster: &Cluster| cluster.run("n1", "cibadmin -Q").contains("bricklayer-hold");
    let interrupted = |milliseconds| {
        let copy = cluster.clone();
        let _ = copy.reconcile(None, Duration::from_millis(milliseconds), Schedule::none());
        (is_paused(&copy) && existing_bricks(&copy).len() == 3).then_some(copy)
    };
    let cluster = (1..30).map(|step| step * 200).find_map(interrupted).expect("a run ends during the pause");
    cluster.pass(30);
    assert_shows(&cluster.status_text(), &["service db is stopped for a change of volume data"]);
    apply_allowing(&cluster, &[]);
    assert!(!is_paused(&cluster) && cluster.active_node().is_some());
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_database_cannot_start_while_its_files_move() {
    let cluster = changing("replica: 3 | 1a 2a 3a 2b 3b 4b", "replica: 3 | 1a 2a 3a | 2b 3b 4b", DATABASE);
    assert_eq!(cluster.request(Request::Disable(node("db"))).verdict, Verdict::UpToDate);
    let begins_to_move = |_| {
        let _ = cluster.reconcile(None, Duration::from_secs(10), Schedule::none());
        cluster.sim.world().volume("data").unwrap().task.is_some()
    };
    assert!((0..3).any(begins_to_move), "{}", cluster.plan_text());
    assert_shows(&report_text(&cluster.request(Request::Enable(node("db")))), &["is stopped for a change of volume"]);
    lose(&cluster, "n4");
    let _ = cluster.reconcile(None, Duration::from_secs(10), Schedule::none());
    assert_eq!(cluster.active_node(), None);
    cluster.sim.world().fence_modes.clear();
    cluster.sim.world().boot(&node("n4"));
    cluster.pass(60);
    cluster.converge();
    assert_changed(&cluster);
    assert!(cluster.active_node().is_some());
}

#[test]
fn two_replicas_keep_their_guard_and_gate_while_the_third_is_not_allowed() {
    let cluster = changing("replica: 2, lockstep: false | 1a 2a", "replica: 3, arbiter: 1 | 1a 2a 3a", DATABASE);
    let protection = || {
        let options = cluster.sim.world().volume("data").unwrap().options.clone();
        (
            cluster.file("n1", crate::tools::guard::UNIT_FILE),
            options,
            cluster.run("n1", "cibadmin -Q").contains("n3:/a"),
        )
    };
    let before = protection();
    apply_allowing(&cluster, &[]);
    assert_eq!(protection(), before);
}

#[test]
fn a_set_stays_while_a_file_was_skipped_and_can_be_kept_after_all() {
    let (both, one) = ("replica: 2 | 1a 2a 3a 4a", "replica: 2 | 1a 2a | 3a 4a");
    let mut cluster = changing(both, one, "");
    cluster.sim.world().busy_files.insert("data".to_owned(), 2);
    assert_shows(&report_text(&cluster.apply()), &["2 files could not be moved", "no file is lost"]);
    assert_eq!(files(&cluster), [FILES - 2, 2]);
    let continued = cluster.clone();
    continued.sim.world().busy_files.clear();
    continued.converge();
    assert_changed(&continued);
    cluster.set_spec(&spec(both, ""));
    cluster.converge();
    assert_changed(&cluster);
    assert_eq!(cluster.sim.world().volume("data").unwrap().task, None);
}

#[test]
fn too_little_space_is_found_before_the_first_change() {
    let set_free = |cluster: &Cluster, name, path, kib| {
        cluster.change_node(name, |node| node.filesystem_mut(path).unwrap().free_kb = kib);
    };
    let cluster = changing("replica: 2 | 1a 2a 3a 4a", "replica: 2 | 1a 2a | 3a 4a", "");
    set_free(&cluster, "n2", "/a/data", 208_800);
    cluster.assert_refused(&["its files need 2.3 MiB, but there is room for only 109 KiB on the remaining bricks"]);
    // The other contents of the old disks do not count.
    set_free(&cluster, "n2", "/a/data", 212_000);
    cluster.converge();

    let cluster = changing("replica: 2 | 1a 2a", "replica: 2 | 1a 3a | 2a", "");
    set_free(&cluster, "n3", "/a/data", 21_000);
    assert_shows(&report_text(&cluster.apply()), &["room for only 131 KiB on n3:/a/data/b"]);
    assert_eq!(existing_bricks(&cluster).len(), 2);
}

fn lose(cluster: &Cluster, name: &str) {
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    cluster.sim.world().cut_power(&node(name), None);
    cluster.pass(60);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_node_with_a_brick_is_retired_in_one_run_alive_or_dead() {
    for (from, to) in [
        ("replica: 3, arbiter: 1 | 1a 2a 3a", "replica: 2 | 1a 2a"),
        ("replica: 3 | 1a 2a 3a", "replica: 3 | 1a 2a 4a"),
    ] {
        let mut start = changing(from, to, DATABASE);
        start.edit("n3: {id: 3}", "n3: {id: 3, state: absent}");
        for is_dead in [false, true] {
            let cluster = start.clone();
            if is_dead {
                lose(&cluster, "n3");
            }
            cluster.converge();
            assert_changed(&cluster);
            cluster.sim.world().fence_modes.clear();
            assert_survives_a_cold_start(&cluster);
        }
    }
}

#[test]
fn the_brick_of_a_retired_node_moves_in_several_operations() {
    let mut cluster = changing("replica: 2 | 1a 2a", "replica: 2 | 1a 3a", "");
    cluster.edit("n2: {id: 2}", "n2: {id: 2, state: absent}");
    cluster.converge();
    assert_changed(&cluster);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_lost_brick_stays_if_the_others_may_lack_writes() {
    for (from, to, resources, reason) in [
        (
            "replica: 2, lockstep: true | 1a 3a",
            "replica: 2 | 1a 4a | 3a",
            DATABASE,
            "the other replica may lack writes",
        ),
        ("disperse: 3 | 4a 2a 3a", "disperse: 3 | 4a 2a 1b | 1a 3a", "", "the replacement for n1 may be incomplete"),
        ("| 1a 3a", "| 1a | 3a", "", "no other brick has its files"),
        ("replica: 2 | 1a 2a 3a 4a", "replica: 2 | 1a 2a | 3a 4a", "", "this change needs all bricks"),
    ] {
        let mut cluster = changing(from, to, resources);
        lose(&cluster, "n3");
        let before = existing_bricks(&cluster);
        assert_shows(&report_text(&cluster.apply()), &["if it is gone for good, add `state: absent`"]);
        cluster.edit("n3: {id: 3}", "n3: {id: 3, state: absent}");
        assert_shows(&report_text(&cluster.apply()), &["n3:/a/data/b is not available", reason]);
        assert_eq!(existing_bricks(&cluster), before);
    }
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_rebalance_spreads_the_files_but_not_under_a_running_database() {
    let cluster = changing("replica: 3 | 1a 2a 3a", "replica: 3 | 1a 2a 3a 2b 3b 4b", DATABASE);
    let run = |request| report_text(&cluster.request(request));
    assert_shows(&run(Request::Rebalance(node("data"))), &["its bricks are not those of the spec yet"]);
    cluster.converge();
    assert_shows(&run(Request::Rebalance(node("data"))), &["must not move while it runs"]);
    for (request, expected) in [
        (Request::Disable(node("db")), "up to date"),
        (Request::Rebalance(node("data")), "up to date"),
        (Request::Enable(node("db")), "must not start while a rebalance moves its files"),
        (Request::AwaitRebalance(node("data")), "up to date"),
        (Request::Enable(node("db")), "up to date"),
    ] {
        assert_shows(&run(request), &[expected]);
    }
    assert_eq!(files(&cluster), [FILES / 2; 2]);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_restore_does_not_start_a_database_that_is_stopped_for_its_volume() {
    let backup = "backups: {nightly: {service: db, password: {file: ./password}, repository: {directory: /backups}}}";
    let with_backup = |volume| spec(volume, DATABASE) + backup;
    let mut cluster = with_files(&with_backup("replica: 3 | 1a 2a 3a"));
    cluster.pass(120);
    let restore = |cluster: &Cluster| {
        let task = BackupTask::Stage(RestoreTarget::Latest);
        report_text(&cluster.request(Request::Backup(BackupRequest { backup: node("nightly"), task, id: "1".into() })))
    };
    cluster.set_spec(&with_backup("replica: 3 | 1a 2a 3a 2b 3b 4b"));
    let paused = (1..60).find_map(|seconds| {
        let copy = cluster.clone();
        let _ = copy.reconcile(None, Duration::from_secs(seconds), Schedule::default());
        copy.pass(30);
        copy.active_node().is_none().then_some(copy)
    });
    assert_shows(&restore(&paused.unwrap()), &["is stopped for a change of volume data"]);

    cluster.converge();
    fulfil(&cluster, Request::Disable(node("db")));
    fulfil(&cluster, Request::Rebalance(node("data")));
    assert_shows(&restore(&cluster), &["must not start while a rebalance moves its files"]);
    fulfil(&cluster, Request::AwaitRebalance(node("data")));
    assert_shows(&restore(&cluster), &["up to date"]);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn bricks_do_not_change_during_a_restore_of_this_or_an_earlier_release() {
    for mark in [("bricklayer-hold", "restore nightly"), ("bricklayer-restore", "nightly")] {
        let cluster = changing("replica: 3 | 1a 2a 3a", "replica: 3 | 1a 2a 3a 2b 3b 4b", DATABASE);
        let (facts, intent) = (cluster.observe_with(&Intent::default()).1, Intent::default());
        let seen = PacemakerState::observed(&PlanContext::new(&cluster.spec, &facts, &intent));
        let cib = &seen.known().unwrap().cib;
        let held = pacemaker::with_meta(&cib.configuration, "db-postgresql", &[("target-role", "Stopped"), mark]);
        let (admin_epoch, epoch) = (cib.admin_epoch.to_string(), cib.epoch.to_string());
        assert!(
            cluster.sim.by_hand_with(&node("n1"), "push-cib", &[&admin_epoch, &epoch], &held.to_string()).success()
        );
        cluster.pass(30);
        assert_shows(&report_text(&cluster.apply()), &["service db is stopped for a restore from backup nightly"]);
        assert_eq!(existing_bricks(&cluster).len(), 3);
    }
}

#[test]
fn a_brick_cannot_be_both_kept_and_absent() {
    assert_shows(&validate(&spec("replica: 2 | 1a 2a | 2a", "")), &["`n2:/a/data/b` is also in `bricks`"]);
    assert_shows(&validate(&spec("replica: 2 | 1a 2a | 5a", "")), &["there is no node `n5`"]);
}

/// Runs `apply` on a copy of the cluster, with all risks allowed.
fn apply_with(cluster: &Cluster, approval: Option<Approval>, on_event: impl FnMut(RunEvent)) -> Report {
    let (spec, allow, limit) = (&cluster.spec, &Allow::all(), Duration::from_secs(600));
    let options = harness::ApplyOptions { spec, allow, owner: "first", limit, request: None, approval };
    harness::with_paused_clock(async {
        let sim = Simulated::new(cluster.sim.world().clone()).follow_time().taking_time();
        harness::apply(&harness::RecordingTransport::new(&sim, spec), &options, on_event).await.unwrap()
    })
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn one_approval_covers_the_new_options_of_the_mount() {
    for (from, to) in [
        ("replica: 3 | 1a 2a 3a", "replica: 3 | 1a 2a 4a | 3a"),
        ("replica: 3 | 1a 2a 3a", "replica: 3 | 1a 2a 3a 2b 3b 4b"),
        ("replica: 3 | 1a 2a 3a 2b 3b 4b", "replica: 3 | 1a 2a 3a | 2b 3b 4b"),
    ] {
        let cluster = changing(from, to, DATABASE);
        let (plan, _) = cluster.observe_with(&Intent { allow: Allow::all(), ..Intent::default() });
        let report = apply_with(&cluster, Some(Approval::of(&plan)), |_| ());
        assert_eq!(report.verdict, Verdict::UpToDate, "{to}: {}", report_text(&report));
    }
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn watch_stops_a_service_only_once_for_a_change() {
    let cluster = changing("replica: 3 | 1a 2a 3a", "replica: 3 | 1a 2a 4a | 3a", DATABASE);
    let (mut pauses, mut exhausted) = (PastPauses::default(), BTreeMap::new());
    let _ = apply_with(&cluster, None, |event| {
        pauses.note(&event);
        exhausted.extend(pauses.exhausted());
    });
    assert!(pauses.exhausted().is_empty(), "a change that was made is forgotten");
    // That run has changed a copy, so this cluster is as after a failure.
    let (plan, _) =
        cluster.observe_with(&Intent { allow: Allow::all(), retries_exhausted: exhausted, ..Intent::default() });
    let stuck: Vec<Verb> = plan.steps.iter().filter(|step| step.is_stuck()).map(|step| step.verb).collect();
    assert!(stuck.contains(&Verb::Pause) && stuck.contains(&Verb::Move), "{:#?}", plan.steps);
}

#[test]
#[ignore = "a slow variation; `tests/soak/simulation` runs it"]
fn a_database_stops_while_a_replaced_node_gets_another_path() {
    for (from, to) in [
        ("replica: 3 | 1a 2a 3a", "replica: 3 | 1a 2b 3a"),
        ("replica: 2, lockstep: true | 1a 2a", "replica: 2, lockstep: true | 1a 2b"),
    ] {
        let cluster = changing(from, to, DATABASE);
        cluster.sim.world().reinstall(&node("n2"));
        cluster.sim.world().give_storage(&node("n2"), "/dev/new", "/b/data");
        cluster.pass(60);
        fulfil(&cluster, Request::Replace(node("n2")));
        assert!(cluster.active_node().is_some());
        assert_changed(&cluster);
    }
}
