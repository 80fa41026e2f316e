//! Checks that the secrets of agents reach every node, and that `status` reports a node without them.

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate, with_three_nodes};
use super::shapes::PAIR;
use crate::model::{Health, NodeFailure, Request, Verdict};
use crate::simulation::{cluster_gen, node};

const KEY: &str = "/etc/bricklayer/secrets/hv.identity_file";

fn with_key(text: &str) -> String {
    replaced(text, "plugs:", "secrets: {identity_file: {file: ./fence_key}}, plugs:")
}

#[test]
fn a_changed_fence_key_is_written_to_every_node() {
    let mut cluster = PAIR.deployed();
    // The harness derives the content of a secret from its name.
    cluster.edit("./fence_key", "./new_key");
    assert_shows(&cluster.status_text(), &["cannot fail over to node02", KEY]);
    cluster.converge();
    for name in ["node01", "node02"] {
        assert!(cluster.file(name, KEY).unwrap().contains("new_key"));
    }
}

#[test]
fn a_deleted_fence_key_is_reported_and_written_again() {
    let cluster = PAIR.deployed();
    cluster.change_node("node02", |node| node.files.remove(KEY));
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
    let message = format!("Identity file {KEY} does not exist");
    assert_shows(&cluster.status_text(), &["degraded", "cannot fail over to node02", &message]);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node02")));
}

#[test]
fn a_new_node_gets_the_fence_key() {
    let mut cluster = Cluster::deployed(&with_key(SMALL));
    cluster.set_spec(&with_key(&with_three_nodes()));
    let mut blank = cluster_gen::blank([&cluster.spec]);
    cluster.sim.world().nodes.extend(blank.nodes.pop_last());
    cluster.sim.world().dns = blank.dns;
    cluster.converge();
    assert!(cluster.file("node03", KEY).is_some());
}

#[test]
fn a_replaced_node_gets_the_fence_key() {
    let cluster = PAIR.deployed();
    cluster.sim.world().reinstall(&node("node02"));
    cluster.sim.world().give_storage(&node("node02"), "/dev/vdb", "/bricks/data");
    cluster.pass(60);
    let report = cluster.request(Request::Replace(node("node02")));
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert!(cluster.file("node02", KEY).is_some());
}

/// Asserts that the secret `name` of the resource `id` is in Pacemaker's store on each node, and not in the CIB.
#[track_caller]
fn assert_in_store(text: &str, id: &str, name: &str) {
    assert_eq!(validate(text), "");
    let cluster = Cluster::deployed(text);
    let cib = cluster.run("node01", "cibadmin -Q");
    assert!(cib.contains(&format!(r#"name="{name}" value="lrm://""#)) && !cib.contains("contents of"), "{cib}");
    let path = format!("/var/lib/pacemaker/lrm/secrets/{id}/{name}");
    assert!(cluster.file("node01", &path).is_some());
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node02")));
    cluster.change_node("node02", |node| node.files.remove(&path));
    assert_shows(&cluster.status_text(), &["cannot fail over to node02", &path]);
}

#[test]
fn a_token_of_a_fence_agent_works_where_the_error_about_an_inline_secret_points() {
    let virsh = "fence_virsh, options: {ip: 192.168.8.1, username: root}";
    for (agent, options, name) in [
        ("fence_ibm_powervs", "crn: sample, instance: sample, region: sample", "token"),
        ("fence_aws", "region: sample", "secret_key"),
    ] {
        let inline = replaced(SMALL, virsh, &format!("{agent}, options: {{{options}, {name}: sample}}"));
        let secret = format!("{name}: {{file: ./{name}.secret}}");
        assert_shows(&validate(&inline), &["inline-secret", &secret]);
        let moved = replaced(SMALL, virsh, &format!("{agent}, options: {{{options}}}, secrets: {{{secret}}}"));
        assert_in_store(&moved, "hv", name);
    }
}

#[test]
fn a_password_of_a_resource_agent_works_where_the_error_about_an_inline_secret_points() {
    let with =
        |settings: &str| format!("{SMALL}      - ocf: {{agent: heartbeat:mysql, database: false, {settings}}}\n");
    let secret = "test_passwd: {file: ./test_passwd.secret}";
    assert_shows(&validate(&with("parameters: {test_passwd: sample}")), &["inline-secret", secret]);
    assert_in_store(&with(&format!("secrets: {{{secret}}}")), "db-mysql", "test_passwd");
}
