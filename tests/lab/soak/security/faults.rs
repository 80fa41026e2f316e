//! Power cuts of a cluster with TLS, on bare nodes of Debian 13 and with an authority of the user.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::functional::backups::{BackedUp, NODES};
use crate::lab::harness::{Client, Lab, Release};
use crate::lab::soak::replace_node::{REINSTALL, replace_node02};
use crate::lab::timing::failover::{STEADY_TIME, VIP};

const MAKE_AUTHORITY: &str = "umask 077
openssl req -x509 -newkey rsa:2048 -nodes -keyout root.key -subj /CN=root -days 3650 -out root.crt
openssl req -x509 -newkey rsa:2048 -nodes -keyout key -subj /CN=cluster -days 1500 -CA root.crt -CAkey root.key -out crt
cat key crt root.crt >authority.pem";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn power_cuts_and_a_replaced_node_lose_no_row() {
    let lab = Lab::up_bare(Release::Trixie, &NODES);
    lab.add_host_names();
    lab.shell(MAKE_AUTHORITY).exits(0);
    let spec = lab.spec_from("lockstep.yaml", &[("\nnodes:", "\ntls: {authority: {file: ./authority.pem}}\nnodes:")]);
    let cluster = BackedUp { lab, spec, repository: String::new() };
    let lab = &cluster.lab;
    cluster.run("apply --yes").exits(0);
    lab.shell(&format!("psql -X 'host={VIP} user=postgres sslmode=verify-full sslrootcert=root.crt' -c ''")).exits(0);
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    cluster.cold_start_and_failover();
    cluster.settle();

    cluster.run("service relocate service01 --to node01").exits(0);
    lab.sh("node02", REINSTALL);
    replace_node02(lab, &cluster.spec);
    cluster.run("apply --yes").exits(0);

    // bricklayer dies and a node loses power, while only the options of the volume have changed.
    lab.spec_from("lockstep.yaml", &[("\nnodes:", "\ntls: false\nnodes:")]);
    let mut switch = lab.start(&cluster.words("apply --yes --allow disruptive"));
    while !lab.succeeds("node01", "grep server.ssl=off /var/lib/glusterd/vols/data00/info") {
        assert!(!switch.has_ended());
        sleep(Duration::from_millis(100));
    }
    switch.signal("KILL");
    switch.end();
    lab.run(&["cut", "node02"]).exits(0);
    lab.wait_until_booted("node02");
    cluster.run("status").exits(2);
    cluster.run("apply --yes --allow disruptive").exits(0);
    sleep(STEADY_TIME);
    client.stop().assert_no_rows_lost(lab, VIP);
}
