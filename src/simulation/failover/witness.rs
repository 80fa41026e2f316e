//! Two nodes whose only fencing is a witness: its setup, its loss and replacement, and its removal.

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate, without_devices};
use crate::model::{Allow, Health, Intent, NodeFailure, Request, Verdict};
use crate::simulation::lockstep::{apply_approved, describe, simulate};
use crate::simulation::node;

const LINE: &str = "witness: {host: 192.168.7.5}";
const NODES: [&str; 2] = ["node01", "node02"];
const ISSUER: &str = "/etc/corosync/qdevice/net/nssdb/issuer";

fn small() -> Cluster {
    Cluster::deployed(&without_devices(LINE))
}

/// With a volume in lockstep.
fn office() -> String {
    let with_disks = replaced(&without_devices(LINE), "{id: ", "{disk: /data1, id: ");
    replaced(&with_disks, "  db:\n", "  db:\n    storage: 1GiB\n")
}

fn boots(cluster: &Cluster) -> [u64; 2] {
    NODES.map(|name| cluster.change_node(name, |it| it.booted_ms))
}

/// Runs only the steps of the first plan. No command may fail, and no node may be reset.
#[track_caller]
fn change(cluster: &Cluster, allow: &Allow) {
    let (before, sim) = (boots(cluster), simulate(cluster.sim.world().clone()));
    apply_approved(&sim, &cluster.spec, allow);
    cluster.sim.world().clone_from(&sim.world());
    cluster.pass(90);
    assert_eq!((boots(cluster), describe(&cluster.plan())), (before, String::new()));
}

#[track_caller]
fn assert_protected(cluster: &Cluster) {
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.node_after(NodeFailure::PulledPlug).is_some());
}

#[test]
fn one_line_protects_nodes_without_a_watchdog_device_against_a_pulled_plug() {
    assert!(!validate(&office()).contains("warning"), "{}", validate(&office()));
    let cluster = Cluster::blank(&without_devices(LINE));
    cluster.change_nodes(|it| it.lacks_watchdog = true);
    change(&cluster, &Allow::default());
    assert_protected(&cluster);
    assert!(cluster.file("node01", "/etc/corosync/corosync.conf").unwrap().contains("tls: required"));
    let (_, facts) = cluster.observe_with(&Intent::default());
    assert!(facts.iter().all(|(name, ..)| name.as_str() != "witness"), "a witness that votes needs no login");
}

#[test]
fn a_witness_that_is_off_holds_up_no_other_change_and_no_start_after_a_blackout() {
    let mut cluster = small();
    cluster.sim.world().pull_plug(&node("witness"));
    cluster.pass(60);
    assert_eq!(cluster.status().health, Health::Degraded);
    assert_shows(&cluster.status_text(), &["at risk", "the witness at 192.168.7.5 does not answer"]);
    assert_eq!(cluster.status().situation.other_problems, [""; 0]);

    cluster.edit("192.168.7.99", "192.168.7.98");
    let report = cluster.apply();
    assert_shows(&report_text(&report), &["the witness 192.168.7.5: cannot be reached"]);
    assert_eq!(report.left.blocked().count(), 1, "{}", report_text(&report));
    assert!(cluster.run("node01", "cibadmin -Q").contains("192.168.7.98"));

    let before = boots(&cluster);
    cluster.edit(LINE, &format!("{LINE}\nwatchdog: {{timeout: 40s}}"));
    assert_eq!(cluster.apply().verdict, Verdict::Blocked);
    cluster.pass(90);
    assert_eq!(boots(&cluster), before, "a restart of one node has reset the other");

    for name in NODES {
        cluster.sim.world().cut_power(&node(name), Some(10_000));
    }
    cluster.pass(200);
    assert!(cluster.active_node().is_some());
}

#[test]
fn a_node_alone_runs_nothing_until_the_other_one_is_back() {
    let cluster = Cluster::deployed(&office());
    let (active, before) = (cluster.active_node().unwrap(), boots(&cluster));
    let standby = NODES.map(node).into_iter().find(|it| *it != active).unwrap();
    for name in [&standby, &node("witness")] {
        cluster.sim.world().pull_plug(name);
    }
    cluster.pass(200);
    assert!(cluster.active_node().is_none() && boots(&cluster) != before);
    cluster.sim.world().boot(&node("witness"));
    cluster.pass(200);
    assert_eq!(cluster.active_node(), None);
    cluster.sim.world().boot(&standby);
    cluster.pass(300);
    assert_protected(&cluster);
}

#[test]
fn a_new_witness_and_a_new_node_get_new_certificates() {
    let mut cluster = Cluster::deployed(&office());
    cluster.sim.world().reinstall(&node("witness"));
    cluster.pass(60);
    change(&cluster, &Allow::default());
    assert_protected(&cluster);

    let before = cluster.file("node01", ISSUER);
    cluster.edit("192.168.7.5", "192.168.7.6");
    cluster.sim.world().reinstall(&node("witness"));
    cluster.sim.world().add_machine(&node("witness"), "192.168.7.6");
    change(&cluster, &Allow::default());
    assert_ne!(cluster.file("node01", ISSUER), before);

    cluster.sim.world().pull_plug(&node("node02"));
    cluster.pass(120);
    cluster.sim.world().reinstall(&node("node02"));
    cluster.sim.world().give_storage(&node("node02"), "/dev/vdb", "/data1");
    let report = cluster.request(Request::Replace(node("node02")));
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    cluster.converge();
    cluster.pass(60);
    assert_protected(&cluster);
}

#[test]
fn a_certificate_is_reported_and_renewed_before_it_expires() {
    let cluster = small();
    let issuer = cluster.file("node02", ISSUER).unwrap();
    cluster.change_node("node02", |it| it.put(ISSUER, &issuer.replacen(" 4900000000", " 1769000000", 1), "600"));
    assert_shows(&cluster.status_text(), &["the certificate of node02 for the witness expires on 2026-01-21"]);

    let mut watch = cluster.clone();
    watch.copy.is_on_node_watch = true;
    let (_, facts) = watch.observe_with(&Intent { copy: watch.copy.clone(), ..Intent::default() });
    assert!(facts.iter().all(|(name, ..)| name.as_str() != "witness"), "the nodes have no login there");

    change(&cluster, &Allow::default());
    assert_protected(&cluster);
}

#[test]
fn a_running_cluster_gets_a_witness_and_loses_it_in_two_runs() {
    let mut cluster = Cluster::deployed(SMALL);
    cluster.edit("services:", &format!("{LINE}\nservices:"));
    cluster.assert_refused(&["the witness 192.168.7.5: cannot be reached"]);
    cluster.sim.world().add_machine(&node("witness"), "192.168.7.5");
    cluster.change_node("witness", |it| it.host.user = Some("pi".to_owned()));
    cluster.assert_refused(&["write `ssh: {user: pi, sudo: true}` in `witness`"]);
    cluster.change_node("witness", |it| it.host.user = None);

    cluster.sim.world().cut_link(&node("node02"), &node("witness"), None);
    assert_shows(&report_text(&cluster.apply()), &["node02 cannot connect to TCP port 5403"]);
    assert!(cluster.file("node01", "/etc/corosync/corosync.conf").unwrap().contains("two_node: 1"));
    cluster.sim.world().cuts.clear();
    change(&cluster, &Allow::all());
    assert_protected(&cluster);

    cluster.edit(LINE, "witness: {state: absent}");
    cluster.assert_refused(&["keep the witness for one"]);
    cluster.edit("witness: {state: absent}", &format!("{LINE}\nwatchdog: {{state: absent}}"));
    change(&cluster, &Allow::all());
    cluster.edit(LINE, "witness: {state: absent}");
    change(&cluster, &Allow::all());
    assert_protected(&cluster);
    assert_eq!(cluster.file("node01", ISSUER), None);
}

#[test]
fn a_witness_serves_several_clusters_unless_they_have_the_same_name() {
    let mut second = Cluster::blank(&replaced(&without_devices(LINE), "node0", "other0").replace("7.99", "7.98"));
    let first = small();
    {
        let (mut world, new) = (first.sim.world().clone(), second.sim.world().clone());
        for (number, (name, mut machine)) in new.nodes.into_iter().take(2).enumerate() {
            machine.aliases[0].ip = format!("10.0.1.{}", number + 1);
            world.dns.insert(name.to_string(), machine.aliases[0].ip.clone());
            world.nodes.insert(name, machine);
        }
        second.sim.world().clone_from(&world);
    }
    second.assert_refused(&["already votes for another cluster with the name test"]);
    second.edit("cluster: test", "cluster: second");
    let report = second.apply();
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert!(report.done.iter().all(|it| !it.summary.contains("corosync-qnetd")));
    first.sim.world().clone_from(&second.sim.world());
    assert_eq!(first.status().health, Health::Healthy, "{}", first.status_text());
}

#[test]
fn a_mistake_in_the_section_is_one_error() {
    let mistakes = [
        ("witness: 192.168.7.5", "witness"),
        ("witness: {hots: 192.168.7.5}", "did you mean `host`"),
        ("witnes: {host: 192.168.7.5}", "did you mean `witness`"),
        ("witness: {host: node01}", "so both votes would be lost together"),
        ("witness: {host: pi, ssh: {user: '-x'}}", "not a valid user name"),
        ("witness: {host: pi}\nquorumDevice: {host: qd1}", "remove `quorumDevice`"),
        ("witness: {host: pi}\nfencing: {none: a test}", "remove either `fencing` or `witness`"),
    ];
    for (line, hint) in mistakes {
        let errors = validate(&without_devices(line));
        assert_eq!(errors.lines().filter(|it| it.starts_with("error")).count(), 1, "{errors}");
        assert_shows(&errors, &[hint]);
    }
}
