//! Tests clusters with IPv6 addresses on simulated nodes.

use crate::desired::ipv6::GLUSTERD_FILE;
use crate::model::{Health, NodeFailure, Risk, Work};
use crate::simulation::failover::cluster::{Cluster, assert_shows};

const ADDRESSES: &str = "\
nodes:
  node01: {id: 1, addresses: {management: 'fd00:8::11', cluster: 'fd00:10::11', storage: 'fd00:9::11'}}
  node02: {id: 2, addresses: {management: 'fd00:8::12', cluster: 'fd00:10::12', storage: 'fd00:9::12'}}
";
const NAMES: &str = "\
hosts: managed
nodes:
  node01: {id: 1, addresses: {storage: {name: node01m, ip: 'fd00:9::11'}}}
  node02: {id: 2, addresses: {storage: {name: node02m, ip: 'fd00:9::12'}}}
";
const REST: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
volumes:
  data: {replica: 2, bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]}
mounts:
  data: {volume: data, path: /data}
fenceDevices:
  hv: {agent: fence_virsh, options: {ip: 'fd00:8::1', username: root}, plugs: {node01: vm1, node02: vm2}}
services:
  db:
    resources:
      - ip: {address: 'fd00:8::99/64'}
      - mount: data
      - postgresql: {dataDir: /data/pgsql, access: ['host all all fd00:8::/64 scram-sha-256']}
";

fn spec(nodes: &str) -> String {
    format!("{REST}{nodes}")
}

fn without_lockstep(nodes: &str) -> String {
    spec(nodes).replace("replica: 2", "replica: 2, lockstep: false")
}

/// A cluster whose nodes have this version of GlusterFS, with a glusterd that runs as its package has configured it.
fn with_running_glusterd(text: &str, version: &str) -> Cluster {
    let cluster = Cluster::blank(text);
    for node in ["node01", "node02"] {
        cluster.run(node, "install-packages debian glusterfs-server");
        cluster.change_node(node, |node| node.packages.insert("glusterfs-server".to_owned(), version.to_owned()));
        cluster.run(node, "systemctl enable --now glusterd.service");
    }
    cluster
}

#[track_caller]
fn assert_finds(text: &str, parts: &[&str]) {
    let findings = crate::spec::from_bytes("test.yaml", text.into()).findings;
    assert_shows(&format!("{findings:?}").replace("\\\"", "\""), parts);
}

#[test]
fn a_cluster_with_ipv6_addresses_is_deployed_and_fails_over() {
    for text in [spec(ADDRESSES), spec(NAMES), without_lockstep(ADDRESSES), without_lockstep(NAMES)] {
        let cluster = Cluster::deployed(&text);
        assert!(cluster.plan().steps.is_empty(), "{}", cluster.plan_text());
        assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
        assert!(cluster.node_after(NodeFailure::Crash).is_some(), "{text}");
    }
}

#[test]
fn a_service_mounts_its_volume_through_a_backup_server() {
    for nodes in [ADDRESSES, NAMES] {
        let cluster = Cluster::deployed(&without_lockstep(nodes));
        let active = cluster.active_node().unwrap();
        let options = cluster.sim.world().nodes[&active].resources["db-mount"].parameters["options"].clone();
        cluster.run(active.as_str(), "systemctl stop glusterd.service");
        assert!(simulator::can_mount(&cluster.sim.world(), &active, "localhost:/data", &options), "{options}");
    }
}

#[test]
fn a_floating_address_is_not_the_source_of_storage_traffic() {
    let has_parameter = |text: &str| Cluster::deployed(text).run("node01", "cibadmin -Q").contains("preferred_lft");
    assert!(has_parameter(&spec(ADDRESSES)));
    assert!(!has_parameter(&spec(&ADDRESSES.replace("fd00:9::", "192.168.9."))), "deployed services must not restart");
}

#[test]
fn a_glusterd_that_runs_without_volumes_is_restarted_before_it_joins() {
    let cluster = with_running_glusterd(&spec(ADDRESSES), "10.3-5");
    let plan = cluster.plan();
    assert_eq!(plan.blocked().count(), 0, "{}", cluster.plan_text());
    assert_shows(&cluster.plan_text(), &["listen on IPv6", "after an upgrade"]);
    cluster.converge();
}

#[test]
fn a_reverted_glusterd_vol_is_reported_and_its_repair_is_disruptive() {
    for restarts in [false, true] {
        let cluster = Cluster::deployed(&spec(ADDRESSES));
        let reverted = cluster.file("node02", GLUSTERD_FILE).unwrap().replace("inet6", "inet");
        cluster.change_node("node02", |node| node.put(GLUSTERD_FILE, &reverted, "644"));
        if restarts {
            cluster.run("node02", "systemctl restart glusterd.service");
            cluster.pass(60);
        }
        let problem = if restarts { "does not listen on IPv6" } else { "would not listen on IPv6 after a boot" };
        assert_shows(&cluster.status_text(), &[problem]);
        assert_shows(&cluster.plan_text(), &["let glusterd listen on IPv6", "--allow disruptive"]);
        cluster.converge();
    }
}

#[test]
fn a_volume_gets_its_address_family_back_after_a_reset() {
    let cluster = Cluster::deployed(&spec(NAMES));
    cluster.run("node01", "gluster --mode=script --xml volume set data transport.address-family inet");
    cluster.converge();
    assert_shows(&cluster.run("node01", "gluster --mode=script --xml volume info"), &["<value>inet6</value>"]);
}

#[test]
fn glusterfs_11_needs_names() {
    let hint = "`storage: {name: node01-storage, ip: \"fd00:9::11\"}`";
    with_running_glusterd(&spec(ADDRESSES), "11.1-6").assert_refused(&["GlusterFS 11 on node01", hint]);
    let blank = Cluster::blank(&spec(ADDRESSES));
    blank.change_nodes(|node| "debian 13".clone_into(&mut node.os));
    blank.assert_refused(&["GlusterFS 11 on node01", hint]);
    with_running_glusterd(&spec(NAMES), "11.1-6").converge();
}

#[test]
fn a_pool_is_not_moved_from_ipv4() {
    let mut cluster = Cluster::deployed(&spec(&NAMES.replace("fd00:9::", "192.168.9.")));
    assert!(!cluster.file("node01", GLUSTERD_FILE).unwrap().contains("\n    option transport.address-family"));
    cluster.set_spec(&spec(NAMES));
    cluster.assert_refused(&["volume data uses IPv4", "write the IPv4 storage addresses again"]);
}

#[test]
fn a_name_in_dns_must_have_the_family_of_the_spec() {
    let nodes = "nodes: {node01: {id: 1, addresses: {storage: one}}, node02: {id: 2, addresses: {storage: two}}}\n";
    let mut cluster = Cluster::blank(&spec(nodes));
    let set_ip = |cluster: &Cluster, node: &str, name: &str, ip: &str| {
        cluster.sim.world().set_ip(&crate::simulation::node(node), name, ip.parse().unwrap());
    };
    set_ip(&cluster, "node01", "one", "fd00:9::11");
    cluster.assert_refused(&["one resolves only to the IPv6 address", "`storage: {name: one, ip: \"fd00:9::11\"}`"]);
    cluster.edit("storage: one", "storage: {name: one, ip: 'fd00:9::11'}");
    cluster.assert_refused(&["two resolves only to the IPv4 address", "give two an IPv6 address"]);
    set_ip(&cluster, "node02", "two", "fd00:9::12");
    cluster.edit("address: 'fd00:8::99/64'", "address: 'fd00:9::99/64'");
    cluster.converge();
}

#[test]
fn another_spelling_of_an_address_restarts_nothing() {
    let long = ADDRESSES.replace("fd00:9::", "FD00:9:0::").replace("fd00:10::", "fd00:0010::");
    for (before, after) in [(ADDRESSES, long.as_str()), (long.as_str(), ADDRESSES)] {
        let mut cluster = Cluster::deployed(&spec(before));
        cluster.set_spec(&spec(after));
        let is_safe = |work: &Work| match work {
            Work::Run(run) => run.risk == Risk::Safe,
            work => !matches!(work, Work::Blocked(_)),
        };
        assert!(cluster.plan().steps.iter().all(|step| is_safe(&step.work)), "{}", cluster.plan_text());
        cluster.converge();
    }
}

#[test]
fn addresses_that_cannot_work_are_errors_with_what_to_write() {
    for (from, to, parts) in [
        ("'fd00:9::12'", "192.168.9.12", ["a GlusterFS pool needs one family", "write an IPv6 address for node02"]),
        ("'fd00:10::12'", "192.168.10.12", ["a link of Corosync needs one family", "an IPv4 address for every node"]),
        ("fd00:9::12", "fe80::12", ["`fe80::12` is a link-local address", "unique local"]),
        ("fd00:9::12", "fd00:9::", ["`gluster` refuses", "write `fd00:9::0`"]),
        ("fd00:9::12", "fd00:9::10.0.0.1", ["`gluster` refuses", "write `fd00:9::a00:1`"]),
        ("fd00:8::99", "fe80::99", ["fits every interface", "`interface: eth0`"]),
        (
            "replica: 2",
            "replica: 2, options: {transport.address-family: inet}",
            ["would not listen", "remove the option"],
        ),
        ("path: /data}", "path: /data, options: ['backup-volfile-servers=fd00:9::12']}", ["each part", "in brackets"]),
    ] {
        assert_finds(&spec(ADDRESSES).replace(from, to), &parts);
    }
}

#[test]
fn the_links_of_corosync_may_differ_in_their_family() {
    Cluster::deployed(&spec(&ADDRESSES.replace("fd00:10::", "192.168.10.")));
}
