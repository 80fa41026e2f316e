//! Tests a volume in lockstep with very slow fencing, and with faults at the worst moment.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::takeover;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_session_outlasts_five_minutes_of_fencing_the_standby() {
    let cluster = Cluster::deploy();
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();
    cluster.lab.block_hypervisor(active);
    Fault::PowerCut.cause(&cluster.lab, standby);
    sleep(Duration::from_secs(290));
    cluster.lab.unblock_hypervisor(active);
    cluster.wait_for_record(active, active);
    cluster.assert_undisturbed(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_paused_service_stops_at_once_if_the_only_current_replica_loses_power() {
    let cluster = Cluster::deploy();
    let lab = &cluster.lab;
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();
    Fault::BrickDies.cause(lab, active);
    cluster.wait_for_record(standby, standby);
    sleep(Duration::from_secs(3));
    lab.sh(active, "systemctl restart glusterd");
    let state = "/run/bricklayer/lockstep-data00/state";
    lab.sh(active, &format!("timeout 100 sh -c 'until grep -q paused {state}; do sleep 0.02; done'"));
    // This keeps the resync from ending the pause.
    lab.sh(standby, "systemctl kill --kill-whom=main --signal=STOP bricklayer-lockstep-data00");
    sleep(Duration::from_secs(4));
    Fault::PowerCut.cause(lab, standby);
    lab.wait_until(active, "journalctl -u bricklayer-lockstep-data00 | grep -q 'end the client'");
    cluster.assert_intact(client);
}

/// A client also has a wrong port if its brick ends right after glusterd has named the port.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_client_on_debian_13_gives_up_a_wrong_port_of_either_brick() {
    let cluster = Cluster::deploy_on(Lab::up_with(Release::Trixie, &NODES));
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    for (node, survivor) in [(standby, active), (active, standby)] {
        Fault::BrickDies.cause(lab, node);
        cluster.wait_for_record(survivor, survivor);
        sleep(STEADY_TIME);
        // The other node's glusterd answers with the port of its own brick.
        let rule = format!("ip daddr {node}m tcp flags syn tcp dport 24007 dnat to {survivor}m");
        let table = format!("table ip wrong {{ chain output {{ type nat hook output priority -100; {rule}; }}; }}");
        lab.sh(active, &format!("nft '{table}' && sleep 7 && nft delete table ip wrong"));
        let since = lab.sh(active, "date +%s");
        Fault::BrickDies.repair(lab, node);
        cluster.wait_until_resynced();
        let journal = format!("journalctl -u bricklayer-lockstep-data00 --since @{}", since.trim());
        lab.sh(active, &format!("{journal} | grep 'go_alone:.*up/up.*closed'"));
    }
    cluster.assert_undisturbed(client);
}

/// Pacemaker admits the other node again only after the service has stopped.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_service_stops_at_once_if_its_node_yields_to_one_that_loses_power() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    Fault::DaemonHangs.cause(lab, standby);
    Fault::BrickDies.cause(lab, active);
    cluster.wait_for_record(active, standby);
    Fault::PowerCut.cause(lab, standby);
    lab.wait_until_within(Duration::from_secs(120), standby, "pidof postgres");
    Fault::BrickDies.repair(lab, active);
    cluster.assert_intact(client);
}

/// The active node elects itself. Its Pacemaker then shows the standby node as down, because that node has only ever
/// joined under the third one.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_node_that_is_cut_off_from_the_dc_does_not_write_alone() {
    let lab = Lab::up(&["node01", "node02", "node03"]);
    let node03 = "  node03: {id: 3, addresses: {management: 192.168.8.13, cluster: node03h, storage: node03m}}";
    let edits = [
        ("\n\ncorosync:", &*format!("\n{node03}\n\ncorosync:")),
        ("RHCSvm02-gluster", "RHCSvm02-gluster, node03: RHCSvm03-gluster"),
    ];
    let spec = lab.spec_from(Cluster::SPEC, &edits);
    lab.apply(&spec).exits(0);
    let cluster = Cluster { lab, spec };
    let lab = &cluster.lab;
    // The node whose Pacemaker has run longest becomes the DC.
    lab.sh("node01", "systemctl stop pacemaker");
    lab.sh("node02", "systemctl restart pacemaker");
    lab.wait_until("node02", "crmadmin --dc_lookup | grep -q node03");
    lab.sh("node01", "systemctl start pacemaker");
    cluster.wait_until_resynced();
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();

    lab.set_hypervisor_mode("refuses");
    let cuts = [Fault::LinkDown("storage"), Fault::LinkDown("cluster")];
    for cut in cuts {
        cut.cause(lab, active);
    }
    lab.wait_until(active, &format!("cibadmin -Q | grep 'uname=\"{standby}\"' | grep -q 'expected=\"down\"'"));
    sleep(Duration::from_secs(10));
    lab.sh(active, "grep ' both ' /var/lib/bricklayer/lockstep/data00/record");
    lab.set_hypervisor_mode("works");
    lab.wait_for_service_on(standby, SERVICE);
    for cut in cuts {
        cut.repair(lab, active);
    }
    cluster.assert_intact(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_running_service_moves_to_lockstep_fails_over_and_leaves_it() {
    takeover::move_to_lockstep_and_back();
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn without_its_only_current_replica_a_service_on_debian_13_stops_and_its_node_is_not_fenced() {
    let cluster = Cluster::deploy_on(Lab::up_with(Release::Trixie, &NODES));
    let lab = &cluster.lab;
    let (active, standby) = cluster.active_and_standby();
    let client = cluster.start_client();
    Fault::BrickDies.cause(lab, active);
    cluster.wait_for_record(standby, standby);
    sleep(STEADY_TIME);
    Fault::LinkDown("storage").cause(lab, standby);
    lab.wait_until(active, "! grep -q /gldata00 /proc/mounts && ! pidof postgres");
    lab.wait_for_service_on(standby, SERVICE);
    assert!(!lab.sh(standby, "crm_mon -1 --output-as=xml").contains("<fence_event"), "a node was fenced");
    Fault::LinkDown("storage").repair(lab, standby);
    Fault::BrickDies.repair(lab, active);
    cluster.assert_intact(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn after_a_dead_brick_and_a_power_cut_of_the_active_node_the_service_starts_by_itself() {
    let cluster = Cluster::deploy();
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    Fault::BrickDies.cause(lab, standby);
    sleep(Duration::from_millis(1500));
    Fault::PowerCut.cause(lab, active);
    lab.wait_until_fenced(standby, active);
    // The service must start before the fault is repaired.
    cluster.active_and_standby();
    Fault::BrickDies.repair(lab, standby);
    cluster.assert_intact(client);
}

/// A dirty mark would start a resync half a minute after a planned move. Only some files keep theirs after
/// they are closed, so this needs many.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_unmount_right_after_the_last_write_leaves_no_dirty_mark() {
    const AGENT: &str = "OCF_ROOT=/usr/lib/ocf OCF_RESKEY_device=localhost:/data00 OCF_RESKEY_directory=/gldata00 \
                         OCF_RESKEY_fstype=glusterfs /usr/lib/ocf/resource.d/bricklayer/lockstep";
    let Cluster { lab, spec } = Cluster::deploy();
    lab.bricklayer(&["service", "disable", SERVICE, &spec]).exits(0);
    let write = "for n in $(seq 40); do echo $n >/gldata00/file$n; done && sync /gldata00/file*";
    for _ in 0..30 {
        lab.sh("node01", &format!("{AGENT} start && {write} && {AGENT} stop"));
        for node in NODES {
            let marks = lab.sh(node, "getfattr -e hex -n trusted.afr.dirty /glvol00/brick/file* | grep = | sort -u");
            assert_eq!(marks.trim(), "trusted.afr.dirty=0x000000000000000000000000");
        }
    }
}
