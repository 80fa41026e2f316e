//! Adds a cluster network to a running cluster and changes the address of a node on it, while a client inserts rows.

use std::thread::sleep;

use crate::lab::functional::backups::{BackedUp, NODES};
use crate::lab::harness::{Client, Lab, now, report};
use crate::lab::timing::failover::{MAX_RESYNC_PAUSE, STEADY_TIME, VIP};

/// Changes when Corosync restarts, or when a member leaves.
const MEMBERSHIP: &str = "pgrep -x corosync && corosync-cmapctl runtime.members | grep join_count";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_links_of_corosync_get_new_addresses_without_a_pause() {
    let lab = Lab::up(&NODES);
    let spec = lab.spec_from("lockstep.yaml", &[("cluster: node01h, ", ""), ("cluster: node02h, ", "")]);
    let cluster = BackedUp { lab, spec, repository: String::new() };
    let lab = &cluster.lab;
    cluster.run("apply --yes").exits(0);
    let (client, before) = (Client::start(lab, VIP), lab.sh("node01", MEMBERSHIP));
    sleep(STEADY_TIME);
    let began = now();

    lab.spec_from("lockstep.yaml", &[("storage: node02m", "storage: 192.168.7.12")]);
    cluster.run("apply --yes").exits(3).prints("GlusterFS knows node02 as node02m");
    lab.spec_from("lockstep.yaml", &[("node02h", "192.168.10.22")]);
    cluster.run("apply --yes").exits(3).prints("node02 does not have the address 192.168.10.22");
    lab.sh("node02", "ip address add 192.168.10.22/24 dev cluster");
    lab.sh(
        "node02",
        "nft 'add table inet lab; add chain inet lab in { type filter hook input priority 0; udp dport 5407 drop; }'",
    );
    cluster.run("apply --yes").exits(3).prints("open UDP port 5407");
    lab.sh("node02", "nft delete table inet lab");
    cluster.run("apply --yes").exits(0);
    lab.sh("node02", "corosync-cfgtool -s | grep -A 1 'LINK ID 0' | grep 192.168.10.22");

    lab.spec_from("lockstep.yaml", &[]);
    let changing = now();
    cluster.run("apply --yes").exits(0);
    report(&format!("a new address took {:.1?}", changing.elapsed().unwrap_or_default()));
    lab.sh("node02", "ip address delete 192.168.10.22/24 dev cluster");
    sleep(STEADY_TIME);
    lab.sh("node01", "test $(corosync-cfgtool -s | grep -cw connected) = 2 && ! corosync-cmapctl | grep ring2_addr");
    assert_eq!(lab.sh("node01", MEMBERSHIP), before);
    cluster.run("apply --yes").exits(0).prints("no changes");
    let ended = now();

    cluster.cold_start_and_failover();
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    let pause = log.longest_outage_between(began, ended).duration;
    report(&format!("the longest pause during the changes was {pause:.1?}"));
    assert!(pause < MAX_RESYNC_PAUSE);
}
