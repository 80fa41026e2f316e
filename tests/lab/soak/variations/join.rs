//! Tests `start: afterHeal` in a cluster without services.

use std::time::Instant;

use crate::lab::harness::{Lab, report};
use crate::lab::soak::variations::membership::{NODES, assert_members, cluster_spec};

/// Leaves a file on a brick as a power cut during a write does: no replica blames the other, but the file needs a heal.
const MARK_AS_BEING_WRITTEN: &str = "\
file=/glvol00/brick/while-away-1 && setfattr -n trusted.afr.dirty -v 0x000000010000000000000000 $file &&
cd /glvol00/brick/.glusterfs && gfid=$(basename $(find . -samefile $file)) && touch indices/dirty/$gfid";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_node_joins_only_after_its_bricks_have_healed_and_both_join_after_a_total_power_loss() {
    let lab = Lab::up(&NODES);
    let volume = "volumes:\n  data00:\n    replica: 2\n    bricks: [node01:/glvol00/brick, node02:/glvol00/brick]\n    \
                  lockstep: false\n    \
                  options: {network.ping-timeout: 12}\nmounts:\n  data00: {volume: data00, path: /data00, nodes: [node01]}\n";
    let spec = cluster_spec(&lab, "lab", "{token: 3s, start: afterHeal}", volume);
    lab.apply(&spec).exits(0);
    assert_members(&lab);
    lab.apply(&spec).exits(0).prints("no changes");
    for node in NODES {
        let units = lab.try_sh(node, "systemctl is-enabled corosync pacemaker bricklayer-join");
        assert_eq!(units.stdout.trim(), "disabled\ndisabled\nenabled");
    }

    // A node that missed writes joins Corosync at once, but Pacemaker only after it has healed.
    lab.gluster("volume set data00 cluster.self-heal-daemon off");
    lab.sync_configuration(&NODES);
    lab.run(&["cut", "node02"]).exits(0);
    lab.sh("node01", "for i in $(seq 300); do echo $i >/data00/while-away-$i; done");
    lab.run(&["boot", "node02"]).exits(0);
    lab.wait_until("node01", "corosync-cmapctl | grep -q 'members.2.status (str) = joined'");
    std::thread::sleep(std::time::Duration::from_secs(20));
    assert_ne!(
        lab.try_sh("node02", "systemctl is-active pacemaker").code,
        0,
        "node02 has joined before its brick has healed"
    );
    lab.gluster("volume set data00 cluster.self-heal-daemon on");
    lab.sync_configuration(&NODES);
    lab.gluster("volume heal data00");
    assert_members(&lab);
    lab.sh("node02", "journalctl -u bricklayer-join -o cat --no-pager | grep -q 'no heal is left to wait for'");

    // Self-heal skips an entry that is locked. The node must not wait ten minutes for the next heal.
    lab.sh("node02", "systemctl stop pacemaker");
    lab.sh("node02", MARK_AS_BEING_WRITTEN);
    lab.sh("node02", "gluster volume heal data00 info | grep -q while-away-1");
    lab.sh("node02", "systemctl start bricklayer-join");
    assert_members(&lab);

    lab.run(&["cut", "node01", "node02"]).exits(0);
    let start = Instant::now();
    lab.run(&["boot", "node01", "node02"]).exits(0);
    assert_members(&lab);
    report(&format!("both nodes are members again {:.1} s after power-on", start.elapsed().as_secs_f64()));
}
