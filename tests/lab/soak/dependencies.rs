//! Tests services that depend on another service, on a mount of all nodes, or on a gateway.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::functional::adopt::COROSYNC_CONF;
use crate::lab::functional::backups::{BackedUp, NODES};
use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::{SERVICE, VIP};

/// Longer than a node needs to report a lost gateway.
const GATEWAY_TIME: Duration = Duration::from_secs(45);

/// Adds a service whose unit runs `check` when it starts and when it stops, and records each failure at a stop.
fn add_service(cluster: &BackedUp, name: &str, keys: &str, check: &str) {
    let unit = format!(
        "[Service]\nExecStartPre=test ! -e /run/{name}-broken\nExecStartPre={check}\nExecStart=sleep infinity\n\
         ExecStop=sh -c \"{check} || touch /run/stopped-late\""
    );
    for node in NODES {
        cluster.lab.sh(node, &format!("echo '{unit}' >/etc/systemd/system/{name}.service && systemctl daemon-reload"));
    }
    cluster.lab.sync_configuration(&NODES);
    let resources = format!("[{{ocf: {{agent: 'heartbeat:Dummy'}}}}, {{systemd: {{unit: {name}}}}}]");
    cluster.edit("\nservices:", &format!("\nservices:\n  {name}: {{{keys}, resources: {resources}}}"));
}

#[track_caller]
fn assert_stopped_in_time(lab: &Lab) {
    for node in NODES {
        lab.sh(node, "test ! -e /run/stopped-late");
    }
}

/// The number of starts and stops of the matching resources on each node.
fn operations(lab: &Lab, resources: &str) -> [String; 2] {
    let count =
        format!("journalctl -q -u pacemaker | grep -E 'Result of st[a-z]* operation for ({resources})' | wc -l");
    NODES.map(|node| lab.sh(node, &count))
}

fn lose_gateway(lab: &Lab, node: &str) {
    let chain = "chain replies { type filter hook input priority 0; icmp type echo-reply drop; }";
    lab.sh(node, &format!("nft 'table ip gateway {{ {chain}; }}'"));
}

fn restore_gateway(lab: &Lab, node: &str) {
    lab.sh(node, "nft delete table ip gateway");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn services_follow_their_database_through_requests_and_two_faults() {
    let cluster = BackedUp::with_database("ssh");
    let (lab, check) = (&cluster.lab, format!("pg_isready -h {VIP}"));
    add_service(&cluster, "web", "after: [service01], apartFrom: [service01]", &check);
    add_service(&cluster, "jobs", "after: [service01], with: service01", &check);
    cluster.run("apply --yes").exits(0);
    let (first, second) = cluster.nodes();
    let assert_places = |places: [&str; 3]| {
        assert_eq!([SERVICE, "jobs", "web"].map(|it| lab.owner(places[0], it).unwrap_or_default()), places);
    };
    assert_places([first, first, second]);
    cluster.wait_for_backups(1);
    cluster.restore("latest").exits(0);
    assert_places([first, first, second]);
    // `web` stops while the database moves, and avoids its new node when it starts.
    for command in [&format!("service relocate service01 --to {second}"), "service restart service01"] {
        cluster.run(command).exits(0);
        assert_places([second, second, first]);
    }
    cluster.run("service disable service01").exits(0);
    cluster.run("service enable web").exits(3).prints("service enable service01");
    for command in ["apply --yes", "service enable service01", &format!("node drain {second}")] {
        cluster.run(command).exits(0);
    }
    assert_places([first; 3]);
    cluster.run(&format!("node resume {second}")).exits(0);
    assert_places([first; 3]);
    cluster.run("service relocate web").exits(0);
    assert_stopped_in_time(lab);

    let before = operations(lab, SERVICE);
    lab.sh(first, "touch /run/jobs-broken && systemctl kill jobs");
    lab.wait_until_within(2 * GATEWAY_TIME, first, "cibadmin -Q | grep 'fail-count-jobs.*INFINITY'");
    cluster.run("apply --yes").exits(3).prints("service enable jobs");
    assert_eq!(operations(lab, SERVICE), before);
    // A fenced node of the lab can be back before `web` starts, and would then get it.
    lab.set_hypervisor_mode("only-off");
    // The only node that is left is the one on which a dependent has failed.
    lab.run(&["cut", second]).exits(0);
    lab.wait_for_service_on(first, "web");
    lab.boot_all();
    lab.sh(first, "rm /run/jobs-broken");
    cluster.run("service enable jobs").exits(0);
    cluster.settle();
    assert_places([first; 3]);
    cluster.fail_over();
    lab.wait_for_service_on(second, "jobs");
    lab.wait_for_service_on(second, "web");
    lab.boot_all();
    cluster.settle();
    assert_places([second; 3]);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_leaves_a_node_without_its_gateway_only_for_a_node_with_it() {
    let lab = Lab::up_with_database();
    lab.apply(&lab.spec_from("lockstep.yaml", &[])).exits(0);
    let [first, second] = if lab.owner(NODES[0], SERVICE).unwrap() == NODES[0] { NODES } else { [NODES[1], NODES[0]] };
    let before = operations(&lab, SERVICE);
    let spec = lab.spec_from("lockstep.yaml", &[("    resources:", "    gateway: 192.168.7.1\n    resources:")]);
    lab.apply(&spec).exits(0);

    // The active node is the first to lose the gateway, and the last to get it back.
    lose_gateway(&lab, first);
    sleep(Duration::from_secs(3));
    lose_gateway(&lab, second);
    sleep(GATEWAY_TIME);
    lab.bricklayer(&["status", &spec]).exits(2).prints("node01 does not reach the gateway");
    for verb in ["drain", "resume"] {
        lab.bricklayer(&["node", verb, second, &spec]).exits(0);
    }
    restore_gateway(&lab, second);
    sleep(Duration::from_secs(3));
    restore_gateway(&lab, first);
    sleep(GATEWAY_TIME);
    assert_eq!(operations(&lab, SERVICE), before);

    lose_gateway(&lab, first);
    lab.wait_for_service_on(second, SERVICE);
    lab.bricklayer(&["service", "relocate", SERVICE, &spec]).exits(3).prints("gateway");
    lab.apply(&spec).exits(0);
    lab.run(&["cut", second]).exits(0);
    lab.wait_for_service_on(first, SERVICE);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_never_runs_without_the_mount_that_it_needs() {
    let cluster = BackedUp::boot(Release::Bookworm, "ssh");
    let (lab, text) = (&cluster.lab, std::fs::read_to_string(&cluster.spec).unwrap());
    cluster.edit(text.split_once("\nservices:").unwrap().1, "\n");
    cluster.edit("service: service01", "volume: data00");
    cluster.edit("    replica: 2\n", "    replica: 2\n    lockstep: false\n");
    add_service(&cluster, SERVICE, "needsMounts: [gldata00]", "mountpoint /gldata00");
    cluster.run("apply --yes").exits(0);
    let before = operations(lab, SERVICE);
    for (from, to) in [("[gldata00], resources", "[], resources"), ("[], resources", "[gldata00], resources")] {
        cluster.edit(from, to);
        cluster.run("apply --yes").exits(0);
    }
    assert_eq!(operations(lab, SERVICE), before);
    lab.sh(NODES[0], "echo 1 >/gldata00/file");
    cluster.run("backup run nightly").exits(0);
    cluster.restore("latest").exits(0);
    assert_ne!(operations(lab, SERVICE), before);
    for (from, to) in [("log-level=WARNING", "log-level=INFO"), ("\nservices:", "\ntls: false\nservices:")] {
        cluster.edit(from, to);
        cluster.run("apply --yes --allow disruptive").exits(0);
    }
    assert_stopped_in_time(lab);

    let (first, second) = cluster.nodes();
    lab.sh(first, "systemctl kill --signal=KILL gldata00.mount");
    lab.wait_for_service_on(second, SERVICE);
    lab.sh(second, "systemctl stop gldata00.mount");
    lab.wait_until(second, "! systemctl is-active service01");
    cluster.run("service enable service01").exits(3);
    let repair = "systemctl restart 'gldata00.mount'";
    cluster.run("apply --yes").exits(3).prints(repair);
    lab.wait_for_service_on(second, SERVICE);
    lab.sh(first, repair);
    lab.wait_until(first, "crm_attribute --lifetime reboot --name mounted-gldata00 --query --quiet | grep -x 1");
    cluster.run("apply --yes").exits(0);

    // No command of bricklayer mounts the volume after a blackout.
    lab.run_for_all("cut").exits(0);
    lab.boot_all();
    lab.wait_until_within(Duration::from_secs(240), first, "crm_mon -1 | grep 'systemd:service01.*Started'");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn resources_that_constraints_join_are_adopted_without_a_restart() {
    let lab = Lab::up(&NODES);
    for node in NODES {
        lab.sh(node, &format!("cat >/etc/corosync/corosync.conf <<'END'\n{COROSYNC_CONF}END"));
        lab.sh(node, "systemctl enable --now corosync pacemaker");
    }
    lab.wait_until("node01", "crm_mon -1 | grep -q 'Online: \\[ node01 node02 \\]'");
    lab.sh("node01", "crm_attribute --name stonith-enabled --update false");
    let xml = include_str!("../../../src/import/fixtures/joined.xml");
    lab.sh("node01", &format!("cibadmin --modify --scope configuration --xml-pipe <<'END'\n{xml}END"));
    lab.wait_until("node01", "test $(cibadmin -Q | grep -c 'name=\"router\" value=\"1\"') = 2 && crm_resource --wait");
    let before = operations(&lab, ".");

    let spec = lab.path("shop.yaml");
    let [key, known_hosts] = ["id_ed25519", "known_hosts"].map(|file| lab.ssh_dir().join(file).display().to_string());
    let login = ["--identity-file", &key, "--known-hosts", &known_hosts];
    lab.bricklayer(&[&["import", "--live", "root@node01", "--out", &spec], &login[..]].concat()).prints("2 services");
    lab.apply(&spec).exits(0).prints("adopted 2 objects, restarted 0 services");
    lab.sh("node01", "crm_resource --wait");
    assert_eq!(operations(&lab, "."), before);
    assert_eq!(lab.owner("node01", "program-service").as_deref(), Some("node02"));
    assert_eq!(lab.plan(&spec).code, 0);
    lab.bricklayer(&["service", "disable", "program-service", &spec]).exits(0);
    assert_eq!(lab.owner("node01", "report-service"), None);
}
