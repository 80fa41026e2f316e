//! Tests an image with three replicas, where GlusterFS itself heals.

use std::thread::sleep;

use crate::lab::harness::{Client, Lab};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::{IMAGE_SPEC, PROGRAM};

const ALL: [&str; 3] = ["node01", "node02", "node03"];
const NODE03: &str = "  node03: {id: 3, addresses: {management: 192.168.8.13, cluster: node03h, storage: node03m}}";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_pair_gets_a_third_replica_and_then_loses_nothing_in_power_cuts_and_with_a_dead_brick() {
    let lab = Lab::up(&ALL);
    lab.apply(&lab.spec_from(IMAGE_SPEC, &[])).exits(0);
    let edits = [
        ("\ncorosync:", &*format!("{NODE03}\n\ncorosync:")),
        ("    replica: 2\n", "    replica: 3\n"),
        ("node02:/glvol00/brick]", "node02:/glvol00/brick, node03:/glvol00/brick]"),
        ("plugs: {", "plugs: {node03: RHCSvm03-gluster, "),
    ];
    let spec = lab.spec_from(IMAGE_SPEC, &edits);
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", &spec]).exits(0);
    let active = || {
        lab.wait_until("node03", "crm_resource --locate -r service01-postgresql | grep -q 'running on'");
        NODES.into_iter().find(|node| lab.owner("node03", SERVICE).as_deref() == Some(*node)).unwrap()
    };
    let client = Client::start_with_witness(&lab, VIP);
    for fault in [Fault::PowerCut, Fault::BrickDies, Fault::PowerCut, Fault::Blackout] {
        sleep(STEADY_TIME);
        let node = active();
        // An earlier fencing of the same node would end the wait below.
        lab.sh("node03", "stonith_admin --cleanup --history '*'");
        fault.cause(&lab, node);
        if fault == Fault::PowerCut {
            lab.wait_until_fenced("node03", node);
        }
        sleep(STEADY_TIME);
        lab.boot_all();
        lab.apply(&spec).exits(0);
        active();
        lab.assert_witness_runs();
    }
    lab.try_sh("node03", &format!("{PROGRAM} check data00")).prints("the image on volume data00");
    sleep(STEADY_TIME);
    client.stop().assert_no_rows_lost(&lab, VIP);
    lab.sh(
        active(),
        "su postgres -c 'cd / && /usr/lib/postgresql/*/bin/pg_amcheck --install-missing --heapallindexed'",
    );
    lab.bricklayer(&["status", &spec]).exits(0);
    lab.bricklayer(&["service", "disable", SERVICE, &spec]).exits(0);
    lab.sh("node03", &format!("{PROGRAM} check data00"));
    // Pacemaker must not keep a mount by hand, because no other node could take it over.
    lab.sh("node01", &format!("{PROGRAM} mount data00 /gldata00"));
    lab.sh("node01", "crm_resource --refresh --resource service01-mount");
    lab.wait_until("node01", "! grep -q 'image-data00\\|gldata00' /proc/mounts");
    let heal = || !lab.gluster("volume heal data00").is_empty();
    assert!(lab.compare_bricks(NODES, &[], heal));
    assert!(lab.compare_bricks(["node01", "node03"], &[], heal));
}
