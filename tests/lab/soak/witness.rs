//! Tests two nodes whose only fencing is a witness, under a client of a database in lockstep. node03 is the witness.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{Client, Lab, Release, report};
use crate::lab::timing::failover::{SERVICE, STEADY_TIME, VIP};

const NODES: [&str; 2] = ["node01", "node02"];
const WITNESS: &str = "node03";
const BODY: &str = "\
nodes:
  node01: {id: 1, disk: /glvol00, addresses: {management: 192.168.8.11, storage: 192.168.9.11}}
  node02: {id: 2, disk: /glvol00, addresses: {management: 192.168.8.12, storage: 192.168.9.12}}
witness: {host: 192.168.8.13, ssh: {user: pi, sudo: true}}
services:
  service01:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.99/24}
      - postgresql: {access: [host all all 192.168.0.0/16 trust]}
";
/// Like a Raspberry Pi, the witness has only a login with sudo.
const ADD_USER: &str = "set -e; apt-get -qq update; apt-get -qq -y install sudo; useradd -m -p '*' pi; \
    echo 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/pi; mv /root/.ssh /home/pi/; chown -R pi: /home/pi; sync -f /etc";
const RECOVERY_TIME: Duration = Duration::from_secs(300);

struct Office {
    lab: Lab,
    spec: String,
}

impl Office {
    fn deploy(release: Release) -> Self {
        let lab = Lab::up_bare(release, &[NODES[0], NODES[1], WITNESS]);
        lab.run(&["watchdog", NODES[0], NODES[1]]).exits(0);
        lab.sh(WITNESS, ADD_USER);
        let spec = lab.spec_from_body(BODY);
        lab.bricklayer(&["apply", "--yes", "--timeout", "20m", &spec]).exits(0);
        lab.sh(WITNESS, "corosync-qnetd-tool -s | grep '^TLS:.*Required' && test ! -e /usr/local/lib/bricklayer");
        Self { lab, spec }
    }

    fn run(&self, args: &[&str]) {
        self.lab.run(args).exits(0);
    }

    /// The active node, and the other one.
    fn roles(&self) -> (&'static str, &'static str) {
        let active = self.lab.owner(NODES[0], SERVICE).expect("the service runs");
        if active == NODES[0] { (NODES[0], NODES[1]) } else { (NODES[1], NODES[0]) }
    }

    fn await_writes(&self, node: &str) {
        let start = Instant::now();
        let write = format!("timeout 5 psql -h {VIP} -U postgres -c 'SELECT txid_current()' -c CHECKPOINT");
        while !self.lab.succeeds(node, &write) {
            assert!(start.elapsed() < RECOVERY_TIME, "{node} cannot write");
            sleep(Duration::from_secs(2));
        }
        report(&format!("{node} can write after {:.0?}", start.elapsed()));
        sleep(STEADY_TIME);
    }

    fn await_health(&self) {
        let start = Instant::now();
        while self.lab.bricklayer(&["status", &self.spec]).code != 0 {
            assert!(start.elapsed() < RECOVERY_TIME, "the cluster is not healthy");
            sleep(Duration::from_secs(8));
        }
    }

    fn await_reset(&self, node: &str, fault: impl Fn()) {
        self.lab.sh(node, "touch /run/same-boot");
        fault();
        self.lab.wait_until_within(RECOVERY_TIME, node, "sleep 2; test ! -e /run/same-boot && systemctl is-active sbd");
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_client_loses_nothing_through_a_pulled_plug_of_each_node() {
    let office = Office::deploy(Release::Trixie);
    let Office { lab, spec } = &office;
    let key = |node| lab.sh(node, "certutil -K -d /etc/corosync/qdevice/net/nssdb | grep 'Cluster Cert'");
    assert_ne!(key(NODES[0]), key(NODES[1]));
    office.await_health();
    lab.bricklayer(&["status", "-v", spec]).prints("after a crash or a pulled plug");
    let client = Client::start(lab, VIP);
    let (first, second) = office.roles();
    for (lost, survivor) in [(first, second), (second, first)] {
        office.await_writes(survivor);
        lab.sh(survivor, "touch /run/same-boot");
        office.run(&["unplug", lost]);
        office.await_writes(survivor);
        office.run(&["plug", lost]);
        office.await_health();
        lab.sh(survivor, "test -e /run/same-boot");
    }
    client.stop().assert_no_rows_lost(lab, VIP);
    lab.apply(spec).exits(0).prints("no changes");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_witness_that_is_lost_together_with_a_node_is_replaced_without_a_loss() {
    let office = Office::deploy(Release::Bookworm);
    let Office { lab, spec } = &office;
    let mut inbox = Inbox::open(lab);
    fs::write(spec, fs::read_to_string(spec).unwrap() + &inbox.section).unwrap();
    lab.apply(spec).exits(0);
    office.await_health();
    let client = Client::start(lab, VIP);
    let (active, standby) = office.roles();
    office.run(&["unplug", WITNESS]);
    inbox.expect(&["AT RISK: service01 is running", "Cause: the witness at 192.168.8.13 does not answer"]);
    office.await_writes(active);

    office.await_reset(active, || office.run(&["unplug", standby]));
    lab.sh(active, &format!("! ip address | grep -q {VIP}"));
    // Both nodes have booted now, as after a blackout that the witness has not survived.
    office.run(&["plug", standby]);
    office.await_writes(active);
    lab.bricklayer(&["status", spec]).exits(2).prints("192.168.8.13");

    office.run(&["destroy", WITNESS]);
    office.run(&["up", "--bare", WITNESS]);
    lab.sh(WITNESS, ADD_USER);
    lab.apply(spec).exits(0);
    office.await_health();
    client.stop().assert_no_rows_lost(lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_client_loses_nothing_through_a_split_network_and_a_crash_with_a_fast_boot() {
    let office = Office::deploy(Release::Bookworm);
    let Office { lab, spec } = &office;
    office.await_health();
    if office.roles().0 != NODES[1] {
        lab.bricklayer(&["service", "relocate", SERVICE, "--to", NODES[1], spec]).exits(0);
    }
    let client = Client::start(lab, VIP);
    office.await_writes(NODES[0]);

    // Both nodes still reach the witness, which prefers the lower id.
    office.await_reset(NODES[1], || office.run(&["link", NODES[1], "down", "storage"]));
    office.await_writes(NODES[0]);
    office.run(&["link", NODES[1], "up", "storage"]);
    office.await_health();

    // The node is back long before the other one has waited for its watchdog.
    office.run(&["cut", NODES[0]]);
    office.run(&["boot", NODES[0]]);
    office.await_writes(NODES[1]);
    office.await_health();
    client.stop().assert_no_rows_lost(lab, VIP);
}
