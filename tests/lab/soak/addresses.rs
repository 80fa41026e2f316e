//! Moves GlusterFS to other addresses while a client inserts rows. No node may be fenced. Then the cluster must survive
//! a power cut of all nodes and a failover, without losing a row.

use std::fs;
use std::thread::sleep;

use super::power::TunedCluster;
use crate::lab::harness::{Client, Lab, Release, TUNED_SPEC, now, report};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};

const READDRESS: &str = "cluster readdress --yes";
const CONFIGURATION: &str = "cibadmin --query --scope configuration; find /var/lib/glusterd; \
                             grep -rI . /var/lib/glusterd /etc/corosync/corosync.conf /etc/systemd/system";

fn replace_in(file: impl AsRef<std::path::Path>, old: &str, new: &str) {
    fs::write(&file, fs::read_to_string(&file).unwrap().replace(old, new)).unwrap();
}

/// Gives node02 an address in place of another one, from its next boot on.
fn renumber(lab: &Lab, old: &str, new: &str) {
    replace_in(lab.ssh_dir().with_file_name("nodes").join("node02/addresses"), old, new);
    replace_in(lab.ssh_dir().join("known_hosts"), old, new);
}

#[track_caller]
fn assert_moved_from(cluster: &TunedCluster, old: &str) {
    cluster.lab.wait_for_service_on("node01", SERVICE);
    sleep(STEADY_TIME);
    cluster.run("apply --yes").exits(0);
    cluster.run("status").exits(0);
    for node in cluster.nodes {
        let configuration = cluster.lab.sh_unlogged(node, CONFIGURATION);
        assert_eq!(configuration.lines().find(|line| line.contains(old)), None, "{node}");
    }
    cluster.assert_nobody_was_fenced();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_pair_in_lockstep_changes_its_only_address_and_then_gets_a_storage_network() {
    let (old, new) = ("192.168.8.12", "192.168.8.22");
    let one_network = [(", cluster: node01h, storage: node01m", ""), (", cluster: node02h, storage: node02m", "")];
    let cluster = TunedCluster::deploy(Release::Bookworm, &NODES, &one_network);
    let (lab, client) = (&cluster.lab, Client::start(&cluster.lab, VIP));
    sleep(STEADY_TIME);

    // The node never has both addresses.
    cluster.run("cluster stop --yes").exits(0);
    renumber(lab, old, new);
    lab.sh("node02", &format!("ip address delete {old}/24 dev management && ip address add {new}/24 dev management"));
    replace_in(&cluster.spec, old, new);
    cluster.run(READDRESS).exits(0);
    assert_moved_from(&cluster, old);

    lab.spec_from(TUNED_SPEC, &[(old, new), ("node02m", "192.168.9.22")]);
    cluster.run(READDRESS).exits(3).prints("node02 does not have the address 192.168.9.22");
    lab.spec_from(TUNED_SPEC, &[(old, new)]);
    cluster.run("apply --yes --allow disruptive").exits(3).prints("bricklayer cluster readdress");
    let began = now();
    let took = cluster.run(READDRESS).exits(0).seconds;
    assert_moved_from(&cluster, new);
    let ended = now();

    cluster.cold_start_and_failover();
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    let pause = log.longest_outage_between(began, ended).duration;
    report(&format!("a new storage network: took {took:.0} s, pause {pause:.1?}"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn three_nodes_with_debian_13_get_a_new_storage_address_despite_a_power_cut() {
    let cluster = TunedCluster::with_arbiter(Release::Trixie);
    let (lab, client) = (&cluster.lab, Client::start(&cluster.lab, VIP));
    lab.sh("node02", "ip address add 192.168.9.22/24 dev storage && echo kept >/files/before");
    renumber(lab, "192.168.9.12", "192.168.9.22");
    replace_in(&cluster.spec, "node02m", "192.168.9.22");
    // This holds node02 between the deletion of the old files of a volume and the last new one.
    let cp =
        lab.wrap("node02", "cp", r#"case $2 in before-*) touch /run/halfway; sleep 600 ;; esac; exec /bin/cp "$@""#);
    lab.sh("node02", &format!("sync -f {cp}"));
    let killed = lab.start(&["cluster", "readdress", "--yes", &cluster.spec]);
    lab.wait_until_within(std::time::Duration::from_secs(300), "node02", "test -e /run/halfway");
    killed.signal("KILL");
    killed.end();
    lab.run(&["cut", "node02"]).exits(0);
    lab.run(&["boot", "node02"]).exits(0);
    lab.wait_until_booted("node02");
    lab.sh("node02", &format!("rm {cp}"));
    cluster.run("cluster start").exits(3).prints("bricklayer cluster readdress");
    cluster.run(READDRESS).exits(0);
    assert_moved_from(&cluster, "node02m");
    assert_eq!(lab.sh("node03", "cat /files/before"), "kept\n");
    cluster.cold_start_and_failover();
    client.stop().assert_no_rows_lost(lab, VIP);
}
