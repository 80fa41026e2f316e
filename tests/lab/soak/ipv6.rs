//! Tests nodes that have only IPv6 addresses, under a client of a database in lockstep.

use std::thread::sleep;

use crate::lab::harness::{Client, Lab, Release};
use crate::lab::timing::failover::{SERVICE, STEADY_TIME};

const NODES: [&str; 2] = ["node01", "node02"];
/// In the storage network, where the kernel could choose it as the source of GlusterFS's connections.
const FLOATING: &str = "fd00:9::99";
const ADDRESSES: [(&str, &str); 9] = [
    ("192.168.8.1,", "'fd00:8::1',"),
    ("192.168.8.11", "'fd00:8::11'"),
    ("192.168.8.12", "'fd00:8::12'"),
    ("node01h", "'fd00:10::11'"),
    ("node02h", "'fd00:10::12'"),
    ("node01m", "'fd00:9::11'"),
    ("node02m", "'FD00:9:0::12'"),
    ("192.168.7.99/24", "'fd00:9::99/64'"),
    ("host all all 192.168.7.0/24 scram-sha-256", "'host all all fd00:9::/64 scram-sha-256'"),
];
const NAMES: [(&str, &str); 3] = [
    ("\nnodes:", "\nhosts: managed\nnodes:"),
    ("'fd00:9::11'", "{name: node01-storage, ip: 'fd00:9::11'}"),
    ("'FD00:9:0::12'", "{name: node02-storage, ip: 'fd00:9::12'}"),
];

fn boot(release: Release) -> Lab {
    let lab = Lab::up_with(release, &NODES);
    lab.run(&[&["ipv6"][..], &NODES].concat()).exits(0);
    lab
}

fn assert_deploys_and_fails_over(lab: &Lab, spec: &str) {
    lab.apply(spec).exits(0);
    lab.bricklayer(&["plan", spec]).exits(0).prints("up to date");
    lab.bricklayer(&["status", "-v", spec]).exits(0).prints("healthy").prints("REPLICA VOLUME CURRENT");
    lab.assert_all_resources_run();
    let active = lab.owner("node01", SERVICE).expect("the service runs");
    let other = if active == NODES[0] { NODES[1] } else { NODES[0] };
    lab.sh(&active, &format!("ip -o address show to {FLOATING} | grep deprecated"));

    let client = Client::start(lab, FLOATING);
    sleep(STEADY_TIME);
    lab.run(&["cut", &active]).exits(0);
    lab.wait_for_service_on(other, SERVICE);
    lab.psql(FLOATING, "INSERT INTO rows VALUES (0)");
    sleep(STEADY_TIME);

    lab.wait_until(&active, "systemctl is-active pacemaker");
    lab.apply(spec).exits(0);
    client.stop().assert_no_rows_lost(lab, FLOATING);
    lab.bricklayer(&["status", "-v", spec]).exits(0).prints("healthy");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_database_on_ipv6_addresses_survives_a_power_cut() {
    let lab = boot(Release::Bookworm);
    assert_deploys_and_fails_over(&lab, &lab.spec_from("lockstep.yaml", &ADDRESSES));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn glusterfs_11_needs_names_for_its_ipv6_addresses() {
    let lab = boot(Release::Trixie);
    lab.apply(&lab.spec_from("lockstep.yaml", &ADDRESSES)).exits(3).prints("GlusterFS 11 on node01");
    assert_deploys_and_fails_over(&lab, &lab.spec_from("lockstep.yaml", &[&ADDRESSES[..], &NAMES].concat()));
}
