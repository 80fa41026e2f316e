//! For each safety rule, a cluster and a run that only this rule keeps from doing harm.

use super::harm::{Harm, runs};
use crate::model::{Request, Verdict};
use crate::plan::safety::Rule;
use crate::simulation::failover::cluster::{Cluster, SMALL, replaced, with_three_nodes};
use crate::simulation::failover::controls;
use crate::simulation::failover::shapes::{BRICK, Fencing, Layout, PAIR, Shape};
use crate::simulation::{cluster_gen, node};
use crate::tools::{corosync, pacemaker};
use crate::transport::simulated::FenceMode;

pub struct Situation {
    pub cluster: Cluster,
    pub request: Option<Request>,
    pub harm: Harm,
}

const WITHOUT_LOCKSTEP: Shape = Shape(Layout::Pair { lockstep: false }, Fencing::Hypervisor);

/// The service runs on node01 in all of these clusters.
pub fn of(rule: Rule) -> Situation {
    let apply = |cluster, harm| Situation { cluster, request: None, harm };
    let request = |cluster, request, harm| Situation { cluster, request: Some(request), harm };
    let drain = |cluster, name, harm| request(cluster, Request::Drain(node(name)), harm);
    let fence = |cluster, harm| request(cluster, Request::Fence(node("node01"), None), harm);
    let confirm_off = |cluster, harm| request(cluster, Request::ConfirmOff(node("node01")), harm);
    let replace = |cluster, name, harm| request(cluster, Request::Replace(node(name)), harm);
    let recover = |cluster, harm| request(cluster, Request::Recover(node("db"), node("node02")), harm);
    match rule {
        Rule::OmissionConflict => apply(with_spec(three_nodes(), SMALL), Harm::State(|it| !cib(it).contains("vm3"))),
        Rule::OtherCluster => {
            let other = with_spec(Cluster::deployed(SMALL), &replaced(SMALL, "cluster: test", "cluster: other"));
            apply(other, Harm::State(|it| conf(it).contains("cluster_name: other")))
        }
        Rule::WatchOutdated => apply(with_outdated_watch(), Harm::State(|it| !has_option(it))),
        Rule::WatchBesideOperator => apply(with_operator(), Harm::State(|it| !has_option(it))),
        Rule::BothSidesOfPartition => apply(without_quorum(), Harm::State(|it| it.status().bricks[0].pid.is_some())),
        Rule::LostDefinition => {
            apply(without_services(without_saved_spec(Cluster::deployed(SMALL)), SMALL), Harm::Outage)
        }
        Rule::PartialAdoption => apply(with_foreign_group(), Harm::State(|it| !runs(it, "foreign"))),
        Rule::OmittedVote => apply(with_omitted_quorum_device(), Harm::State(|it| !conf(it).contains("qd1"))),
        Rule::RunningMember => apply(with_absent_member(), Harm::State(|it| !conf(it).contains("node03"))),
        Rule::DivergedBrick => apply(in_split_brain(), Harm::FailedCommand),
        Rule::LockstepInUse => apply(with_forgotten_service(), Harm::State(|it| !has_lockstep_daemon(it))),
        Rule::ClosedGate => request(with_only_a_stale_replica(), Request::Enable(node("db")), Harm::VainWait),
        Rule::OffButAnswers => confirm_off(without_corosync_on(unfenceable(), "node01", 30), Harm::RunsTwice),
        Rule::OffButMember => confirm_off(just_lost(), Harm::FalseSuccess),
        Rule::FenceWithoutMembers => fence(lost(Cluster::deployed(SMALL), "node02"), Harm::Outage),
        Rule::FenceOnlyReplica => fence(with_outdated_standby(), Harm::Outage),
        Rule::FenceBrokenDevice => fence(unfenceable(), Harm::FailedCommand),
        Rule::DrainInMaintenance => drain(in_maintenance(), "node01", Harm::HalfDone),
        Rule::DrainLastVote => drain(lost(three_nodes(), "node03"), "node02", Harm::Outage),
        Rule::DrainAfterUnnoticedLoss => drain(with_unnoticed_loss(), "node01", Harm::Outage),
        Rule::DrainOnlyHost => drain(with_one_host(), "node01", Harm::HalfDone),
        Rule::DrainOnlyReplica => drain(disabled(with_outdated_standby()), "node01", Harm::VainWait),
        Rule::DrainUnhealed => drain(stale(replicas(), "node02", BRICK), "node01", Harm::VainWait),
        Rule::DrainLastBrick => drain(file_server(&format!("bricks: [node01:{BRICK}]")), "node01", Harm::Unwritable),
        Rule::DrainBesideOfflineBrick => drain(without_brick(replicas(), "node02"), "node01", Harm::Unwritable),
        Rule::StopUnmanaged => request(in_maintenance(), Request::StopCluster { degraded: false }, Harm::HalfDone),
        Rule::StopUnhealable => {
            request(without_brick(replicas(), "node02"), Request::StopCluster { degraded: false }, Harm::HalfDone)
        }
        Rule::RetireBricks => apply(with_retired_brick(), Harm::State(|it| is_unmounted(it, "node03"))),
        Rule::RetireLastVote => apply(with_retired_last_vote(), Harm::State(|it| !is_member(it, "node03"))),
        Rule::RetireOnlyHost => apply(with_retired_host(), Harm::State(|it| !is_member(it, "node03"))),
        Rule::RemoveForeignResource => apply(removed(with_foreign_group()), Harm::State(|it| !runs(it, "foreign"))),
        Rule::ReplaceOnlyReplica => replace(with_reinstalled_current_replica(), "node01", Harm::HalfDone),
        Rule::ReplaceNewerBrick => replace(moved(stale(replicas(), "node01", BRICK)), "node02", Harm::LostFiles),
        Rule::ReplaceBesideOfflineBrick => replace(moved(with_lost_disk()), "node02", Harm::LostFiles),
        Rule::ReplaceDuringHeal => replace(moved(with_stale_second_set()), "node02", Harm::HalfDone),
        Rule::RecoverFromPart => recover(without_brick(with_only_a_stale_replica(), "node02"), Harm::HalfDone),
        Rule::RecoverUngatedService => recover(with_drained_survivor(), Harm::State(|it| runs(it, "web-mount"))),
        _ => panic!("add a situation for {rule:?}"),
    }
}

fn has_option(cluster: &Cluster) -> bool {
    cluster.run("node01", "gluster volume info --xml").contains("64MB")
}

fn with_outdated_watch() -> Cluster {
    let watch = controls::as_watch_on(controls::pair(), "node02");
    let updated = controls::with_option(controls::pair(), "64MB");
    updated.converge();
    watch.sim.world().clone_from(&updated.sim.world());
    watch
}

/// The command of the operator has changed an option for the time being.
fn with_operator() -> Cluster {
    let cluster = controls::with_option(controls::pair(), "16MB");
    cluster.converge();
    cluster.change_node("node02", |it| it.put("/run/bricklayer/operators/laptop:1", "", "644"));
    cluster.run("node01", &format!("gluster --mode=script volume set data {} 64MB", controls::OPTION));
    controls::as_watch_on(cluster, "node01")
}

/// node01 has booted alone, and node02 may be serving on the other side of a partition.
fn without_quorum() -> Cluster {
    let cluster = controls::as_watch_on(controls::pair(), "node01");
    for name in ["node02", "node01"] {
        cluster.sim.world().cut_power(&node(name), None);
    }
    cluster.sim.world().boot(&node("node01"));
    cluster.pass(120);
    cluster.run("node01", "go-on-alone");
    cluster.pass(60);
    cluster.sim.world().kill_brick(&node("node01"), BRICK);
    cluster
}

fn cib(cluster: &Cluster) -> String {
    cluster.run("node01", "cibadmin -Q")
}

fn conf(cluster: &Cluster) -> String {
    cluster.file("node01", corosync::CONF).expect("Corosync is set up")
}

fn has_lockstep_daemon(cluster: &Cluster) -> bool {
    cluster.file("node01", &crate::features::lockstep::program::unit_file("data")).is_some()
}

#[track_caller]
fn fulfilled(cluster: Cluster, request: Request) -> Cluster {
    assert_eq!(cluster.request(request).verdict, Verdict::UpToDate);
    cluster
}

fn disabled(cluster: Cluster) -> Cluster {
    fulfilled(cluster, Request::Disable(node("db")))
}

fn three_nodes() -> Cluster {
    Cluster::deployed(&with_three_nodes())
}

fn with_spec(mut cluster: Cluster, text: &str) -> Cluster {
    cluster.set_spec(text);
    cluster
}

fn without_services(cluster: Cluster, text: &str) -> Cluster {
    let end = text.find("mounts:").or_else(|| text.find("services:")).expect("the spec has services");
    with_spec(cluster, &text[..end])
}

/// Clusters of earlier releases have no saved spec.
fn without_saved_spec(cluster: Cluster) -> Cluster {
    cluster.change_nodes(|node| {
        let cib = node.pacemaker.cib.as_mut().expect("Pacemaker is set up");
        let mut configuration = (*cib.configuration).clone();
        configuration.child_mut("crm_config").children.retain(|set| set.id() != pacemaker::MEASURED);
        cib.configuration = configuration.into();
    });
    cluster
}

fn removed(mut cluster: Cluster) -> Cluster {
    cluster.edit("cluster: test\n", "cluster: test\nstate: absent\n");
    cluster
}

fn with_foreign_group() -> Cluster {
    let cluster = without_services(Cluster::blank(SMALL), SMALL);
    cluster.converge();
    let group =
        r#"<resources><group id="db"><primitive id="foreign" class="ocf" provider="heartbeat" type="Dummy"/></group>"#;
    cluster.replace_in_cib("<resources>", group);
    cluster.pass(30);
    with_spec(cluster, SMALL)
}

fn with_omitted_quorum_device() -> Cluster {
    with_spec(without_saved_spec(Cluster::deployed(&format!("{SMALL}quorumDevice: {{host: qd1, tls: off}}\n"))), SMALL)
}

fn retired(cluster: Cluster) -> Cluster {
    with_spec(cluster, &replaced(SMALL, "{id: 2}", "{id: 2}, node03: {state: absent}"))
}

/// Without its key, node03 does not count as a machine of the cluster, so bricklayer does not stop it.
fn with_absent_member() -> Cluster {
    let cluster = three_nodes();
    cluster.change_node("node03", |node| node.files.remove(corosync::KEY));
    retired(cluster)
}

fn with_retired_last_vote() -> Cluster {
    let cluster = three_nodes();
    cluster.run("node02", "systemctl stop pacemaker corosync");
    cluster.pass(30);
    retired(cluster)
}

fn with_retired_host() -> Cluster {
    let cluster = fulfilled(three_nodes(), Request::Relocate(node("db"), node("node03")));
    retired(fulfilled(cluster, Request::Freeze(node("db"))))
}

fn with_retired_brick() -> Cluster {
    let mut cluster = file_server(&format!("replica: 3, bricks: [node01:{BRICK}, node02:{BRICK}, node03:{BRICK}]"));
    cluster.edit("volumes:", "mounts: {data: {volume: data, path: /data}}\nvolumes:");
    cluster.converge();
    // The spec does not remove the brick of node02, so it does not describe this volume.
    cluster.edit(&format!("replica: 3, bricks: [node01:{BRICK}, node02:{BRICK}, node03"), "bricks: [node01");
    cluster.edit("node03: {}", "node03: {state: absent}");
    cluster
}

fn is_member(cluster: &Cluster, name: &str) -> bool {
    cluster.change_node(name, |node| node.corosync.is_some())
}

fn is_unmounted(cluster: &Cluster, name: &str) -> bool {
    cluster.change_node(name, |node| !node.mounts.contains_key("/data"))
}

fn with_forgotten_service() -> Cluster {
    fulfilled(
        without_services(PAIR.deployed(), &replaced(&PAIR.text(), ", lockstep: true", "")),
        Request::Forget(node("db")),
    )
}

fn unfenceable() -> Cluster {
    let cluster = Cluster::deployed(SMALL);
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::Fails);
    cluster
}

fn without_corosync_on(cluster: Cluster, name: &str, seconds: u64) -> Cluster {
    simulator::kill_corosync(&mut cluster.sim.world(), &node(name));
    cluster.pass(seconds);
    cluster
}

fn with_unnoticed_loss() -> Cluster {
    let cluster = three_nodes();
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    without_corosync_on(cluster, "node03", 0)
}

/// The others need a minute to notice that node01 is off, and cannot fence it.
fn just_lost() -> Cluster {
    let cluster = Cluster::deployed(&format!("{SMALL}corosync: {{token: 60s}}\n"));
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::Fails);
    cluster.sim.world().cut_power(&node("node01"), None);
    cluster
}

/// The node is fenced, and stays off.
fn lost(cluster: Cluster, name: &str) -> Cluster {
    cluster.sim.world().fence_modes.insert("hv".to_owned(), FenceMode::OnlyOff);
    cluster.sim.world().cut_power(&node(name), None);
    cluster.pass(60);
    cluster
}

fn in_maintenance() -> Cluster {
    let cluster = Cluster::deployed(SMALL);
    let pair = r#"<nvpair id="paused" name="maintenance-mode" value="true"/><nvpair "#;
    cluster.replace_in_cib("<nvpair ", pair);
    cluster.pass(5);
    cluster
}

fn with_one_host() -> Cluster {
    let text = replaced(SMALL, "    resources:", "    failoverDomain: one\n    resources:");
    Cluster::deployed(&format!("{text}failoverDomains: {{one: {{restricted: true, nodes: {{node01: 1}}}}}}\n"))
}

fn write(cluster: &Cluster, volume: &str) {
    cluster.sim.world().write_files(volume, 20).expect("a brick is online");
}

/// node02 has missed writes, and is back without its lockstep daemon, so that it is not resynced.
fn with_outdated_standby() -> Cluster {
    let cluster = lost(PAIR.deployed(), "node02");
    write(&cluster, "data");
    cluster.change_node("node02", |node| {
        node.units
            .get_mut(&crate::features::lockstep::program::unit_name("data"))
            .expect("it is installed")
            .wanted_by = None;
    });
    cluster.sim.world().boot(&node("node02"));
    cluster.pass(60);
    cluster
}

fn with_reinstalled_current_replica() -> Cluster {
    let cluster = lost(PAIR.deployed(), "node02");
    cluster.sim.world().write_files("data", 3000).expect("a brick is online");
    cluster.sim.world().boot(&node("node02"));
    cluster.pass(15);
    let cluster = lost(cluster, "node01");
    let blank = cluster_gen::blank([&cluster.spec]).nodes.remove(&node("node01")).expect("it is in the spec");
    cluster.sim.world().nodes.insert(node("node01"), blank);
    cluster
}

fn with_only_a_stale_replica() -> Cluster {
    let cluster = stale(WITHOUT_LOCKSTEP.deployed(), "node02", BRICK);
    cluster.pass(30);
    lost(cluster, "node01")
}

/// node02 is drained, and node01 is lost. The service `web` has no heal gate.
fn with_drained_survivor() -> Cluster {
    let volume =
        "volumes:\n  www: {replica: 2, lockstep: false, bricks: [node01:/bricks/www/b, node02:/bricks/www/b]}\n";
    let text = replaced(&WITHOUT_LOCKSTEP.text(), "volumes:\n", volume);
    let text = replaced(&text, "mounts:\n", "mounts:\n  www: {volume: www, path: /www}\n");
    let web = "  web: {healGate: off, acceptDataLoss: a cache, resources: [{mount: www}]}\n";
    let cluster = fulfilled(Cluster::deployed(&(text + web)), Request::Drain(node("node02")));
    write(&cluster, "www");
    lost(cluster, "node01")
}

/// Three nodes without Pacemaker, and the volume `data` with these settings.
fn file_server(volume: &str) -> Cluster {
    let nodes = "nodes: {node01: {}, node02: {}, node03: {}}";
    Cluster::deployed(&format!(
        "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\n{nodes}\nvolumes: {{data: {{{volume}}}}}\n"
    ))
}

fn replicas() -> Cluster {
    file_server(&format!("replica: 2, lockstep: false, bricks: [node01:{BRICK}, node02:{BRICK}]"))
}

fn with_stale_second_set() -> Cluster {
    let second = "/bricks/second/brick";
    let bricks = format!(
        "replica: 2, lockstep: false, bricks: [node01:{BRICK}, node02:{BRICK}, node01:{second}, node03:{second}]"
    );
    stale(file_server(&bricks), "node03", second)
}

fn without_brick(cluster: Cluster, name: &str) -> Cluster {
    cluster.sim.world().kill_brick(&node(name), BRICK);
    cluster
}

/// Only node02 still has the files.
fn with_lost_disk() -> Cluster {
    let cluster = replicas();
    write(&cluster, "data");
    let cluster = without_brick(cluster, "node01");
    cluster.sim.world().unmount(&node("node01"), "/bricks/data");
    cluster
}

/// The spec has a new path for the brick of node02.
fn moved(mut cluster: Cluster) -> Cluster {
    cluster.edit(&format!("node02:{BRICK}"), "node02:/bricks/data/new");
    cluster
}

/// Lets a brick miss writes. It is online again, but too full to be healed.
fn stale(cluster: Cluster, name: &str, path: &str) -> Cluster {
    let process = cluster.change_node(name, |node| node.directory_mut(path).expect("it is a brick").process.take());
    write(&cluster, "data");
    cluster.sim.world().leave_free(&node(name), path, 0);
    cluster.change_node(name, |node| node.directory_mut(path).expect("it is a brick").process = process);
    cluster
}

/// Each brick has writes that the other lacks, and glusterd is stopped on node02.
fn in_split_brain() -> Cluster {
    let cluster = WITHOUT_LOCKSTEP.deployed();
    let swap = |name, process| {
        cluster.change_node(name, |node| {
            std::mem::replace(&mut node.directory_mut(BRICK).expect("it is a brick").process, process)
        })
    };
    let second = swap("node02", None);
    write(&cluster, "data");
    let first = swap("node01", None);
    swap("node02", second);
    write(&cluster, "data");
    swap("node02", None);
    swap("node01", first);
    cluster.run("node02", "systemctl stop glusterd");
    cluster
}
