//! Tests fencing by simulated smart plugs on bare nodes, under a client of a database.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{Client, Lab, Release};
use crate::lab::timing::failover::{SERVICE, STEADY_TIME, VIP};

const NODES: [&str; 2] = ["node01", "node02"];
const BODY: &str = "\
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /glvol00}
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /glvol00}
services:
  service01:
    storage: 512MiB
    resources:
      - ip: {address: 192.168.7.99/24}
      - postgresql: {access: [host all all 192.168.0.0/16 trust]}
smartPlugs:
  password: {file: ./plugs.password}
";
const SERVES: &str = "pg_isready -h 192.168.7.99 && ip address | grep -q 192.168.7.99";
const LIMIT: Duration = Duration::from_secs(240);

fn up(release: Release, kinds: [&str; 2]) -> Lab {
    let lab = Lab::up_bare(release, &NODES);
    for (node, kind) in NODES.into_iter().zip(kinds) {
        lab.run(&["smart-plug", node, kind]).exits(0);
    }
    let password = lab.ssh_dir().with_file_name("nodes/node01/smart-plug/password");
    std::fs::copy(password, lab.path("plugs.password")).unwrap();
    lab
}

fn spec(lab: &Lab, [first, second]: [u8; 2]) -> String {
    lab.spec_from_body(&format!("{BODY}  addresses: {{node01: 10.9.0.{first}, node02: 10.9.0.{second}}}\n"))
}

/// The node that runs the service, and the other one.
fn roles(lab: &Lab) -> [&'static str; 2] {
    let active = lab.owner("node01", SERVICE).expect("the service runs");
    if active == NODES[0] { NODES } else { [NODES[1], NODES[0]] }
}

fn await_return(lab: &Lab, spec: &str, node: &str) {
    lab.wait_until_within(LIMIT, node, "systemctl is-active pacemaker");
    lab.apply(spec).exits(0);
    lab.bricklayer(&["volume", "heal", SERVICE, spec]).exits(0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_client_loses_nothing_through_a_pulled_plug_of_each_node() {
    let lab = up(Release::Bookworm, ["shelly2", "tasmota"]);
    let spec = spec(&lab, [21, 22]);
    lab.apply(&spec).exits(0);
    let client = Client::start(&lab, VIP);
    for _ in NODES {
        lab.bricklayer(&["status", &spec]).prints("can fail over to node0");
        let [active, other] = roles(&lab);
        lab.run(&["unplug", active]).exits(0);
        lab.wait_until_within(LIMIT, other, SERVES);
        sleep(STEADY_TIME);
        lab.run(&["plug", active]).exits(0);
        await_return(&lab, &spec, active);
    }
    let log = client.stop();
    assert!(log.interruptions() >= 2);
    log.assert_no_rows_lost(&lab, VIP);
    for node in NODES {
        lab.sh(node, "! cibadmin -Q | grep -q 'ecret&' && ! journalctl | grep -q 'ecret[&%]'");
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn swapped_plugs_are_found_and_a_stuck_or_silent_one_delays_the_failover() {
    let lab = up(Release::Trixie, ["shelly1", "shelly2"]);
    let swapped = lab.apply(&spec(&lab, [22, 21]));
    swapped.exits(1).prints("swap the addresses");
    let spec = spec(&lab, [21, 22]);
    lab.apply(&spec).exits(0);
    let client = Client::start(&lab, VIP);
    let [active, other] = roles(&lab);
    let mode = |mode| _ = lab.run(&["smart-plug", active, mode]).exits(0);

    mode("stuck");
    lab.run(&["link", active, "down"]).exits(0);
    lab.wait_until_within(LIMIT, other, "journalctl -u pacemaker | grep -q 'fence_bricklayer_plug.*the plug at'");
    mode("silent");
    lab.wait_until_within(LIMIT, other, "journalctl -u pacemaker | grep -q 'the plug at.*does not answer'");
    assert!(!lab.succeeds(other, "ip address | grep -q 192.168.7.99"), "{other} has taken over without fencing");

    mode("works");
    lab.wait_until_within(LIMIT, other, SERVES);
    await_return(&lab, &spec, active);
    client.stop().assert_no_rows_lost(&lab, VIP);
}
