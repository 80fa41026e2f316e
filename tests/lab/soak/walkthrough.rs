//! Tests `specs/postgres-ha.yaml` with the steps of the 2011 how-to article that it reproduces. A database is deployed
//! on bare nodes, fails over when its node is lost, and is moved back.

use crate::lab::harness::{Client, Lab, Phases, Release, now};

const NODES: [&str; 2] = ["node01", "node02"];
/// The floating address of the service.
const VIP: &str = "192.168.7.99";
const SERVICE: &str = "service01";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_article_works_from_bare_nodes_to_relocating_the_service_back() {
    let lab = &Lab::up_bare(Release::Trixie, &NODES);
    let spec = lab.spec_from("postgres-ha.yaml", &[]);
    lab.add_host_names();
    // The spec refers to a key that must already exist on the nodes.
    for node in NODES {
        lab.place_fence_key(node);
    }

    // This creates the cluster. Its service is not started yet.
    lab.apply(&spec).exits(0);
    lab.bricklayer(&["status", "-v", &spec]).exits(0).prints("service01 (none) stopped").prints("was never tested");
    assert_eq!(lab.owner("node01", SERVICE), None);

    // clusvcadm -e service01
    lab.bricklayer(&["service", "enable", SERVICE, &spec]).exits(0).prints("started");
    // The service may start on either node. In the article it started on node01.
    if lab.owner("node01", SERVICE).as_deref() != Some("node01") {
        lab.bricklayer(&["service", "relocate", SERVICE, "--to", "node01", &spec]).exits(0);
    }
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    assert!(lab.is_mounted("node01", "data00", "/gldata00"), "the service's volume is not mounted");
    lab.assert_all_resources_run();
    assert!(lab.is_in_lockstep("data00"));
    // su - postgres -c "psql -l"
    assert_eq!(lab.databases(VIP), ["postgres", "template0", "template1"]);
    assert_eq!(lab.plan(&spec).code, 0);

    // Deleting the service from the spec does not stop it: it keeps running and still fails over below.
    let file = include_str!("../../../specs/postgres-ha.yaml");
    let services = &file[file.find("\nservices:").unwrap()..];
    let without = lab.spec_from("postgres-ha.yaml", &[(services, "\n")]);
    lab.apply(&without).exits(0).prints("service service01 is no longer in the spec");
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));

    // pkill -9 corosync
    let client = Client::start(lab, VIP);
    let failure = now();
    lab.sh("node01", "kill -9 $(pgrep -x corosync)");
    lab.wait_for_service_on("node02", SERVICE);
    lab.wait_until_fenced("node02", "node01");
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    Phases::of(lab, "node02", failure).report(&log.longest_outage());
    assert!(lab.is_mounted("node02", "data00", "/gldata00"), "the service's volume is not mounted");

    // createdb testdb
    lab.psql(VIP, "CREATE DATABASE testdb");

    // Fencing has rebooted the node. One command replaces the article's manual steps.
    lab.wait_until_booted("node01");
    lab.apply(&without).exits(0);
    let spec = lab.spec_from("postgres-ha.yaml", &[]);
    lab.apply(&spec).exits(0);
    lab.assert_healed("data00");
    // The service does not fail back by itself.
    lab.bricklayer(&["status", "-v", &spec]).prints("service01 node02 started");
    assert_eq!(lab.owner("node02", SERVICE).as_deref(), Some("node02"));

    // clusvcadm -r service01 -m node01h
    lab.bricklayer(&["service", "relocate", SERVICE, "--to", "node01", &spec]).exits(0);
    assert_eq!(lab.owner("node01", SERVICE).as_deref(), Some("node01"));
    assert_eq!(lab.databases(VIP), ["postgres", "template0", "template1", "testdb"]);
    // The move leaves no constraint behind, and nothing remains to be changed.
    assert!(!lab.sh("node01", "cibadmin -Q -o constraints").contains("cli-"));
    assert_eq!(lab.plan(&spec).code, 0);
    lab.assert_no_deprecation_warnings();
}
