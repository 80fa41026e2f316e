//! Tests that `plan` shows manual changes and failures, and that `apply` repairs them.

use crate::lab::harness::{Lab, PAIR};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn plan_shows_drift_and_apply_repairs_it() {
    let lab = Lab::up(&["node01", "node02", "node03"]);
    let spec = lab.spec(&["node01", "node02"], PAIR);
    lab.apply(&spec).exits(0);
    lab.assert_pair_is_up();
    let id = volume_id(&lab);

    for drift in [
        an_option_changed_by_hand,
        a_volume_stopped_by_hand,
        a_brick_without_its_process,
        glusterd_stopped_and_disabled,
        glusterd_stopped_on_all_nodes,
        a_mount_gone,
    ] {
        drift(&lab, &spec);
        assert_eq!(lab.plan(&spec).code, 2, "plan shows no drift");
        lab.apply(&spec).exits(0);
        lab.assert_healed("data00");
        lab.assert_pair_is_up();
        assert_eq!(lab.plan(&spec).code, 0);
    }
    assert_eq!(volume_id(&lab), id, "the volume was created again");
    lab.sh("node01", "cat /data00/node01-node02 /data00/node02-node01");

    a_third_node_in_the_file(&lab);
}

fn volume_id(lab: &Lab) -> String {
    lab.gluster("volume info data00 | grep 'Volume ID'")
}

fn an_option_changed_by_hand(lab: &Lab, spec: &str) {
    // Options that are not in the spec are not managed.
    lab.gluster("volume set data00 performance.cache-size 64MB");
    assert_eq!(lab.plan(spec).code, 0);
    lab.gluster("volume set data00 network.ping-timeout 30");
    let plan = lab.plan(spec);
    plan.assert_runs(&["volume/data00/set"]).assert_change("volume/data00/set", "network.ping-timeout", "30", "7");
}

fn a_volume_stopped_by_hand(lab: &Lab, spec: &str) {
    lab.gluster("volume stop data00");
    let plan = lab.plan(spec);
    plan.assert_runs(&["volume/data00/start"]).assert_change("volume/data00/start", "state", "stopped", "started");
}

fn a_brick_without_its_process(lab: &Lab, spec: &str) {
    lab.sh("node02", "kill -9 $(cat /run/gluster/vols/data00/node02m-glvol00-brick.pid)");
    // While the process still exists, the plan would wait for the brick to start.
    lab.wait_until("node02", "! pgrep -x glusterfsd");
    let plan = lab.plan(spec);
    plan.assert_runs(&["volume/data00/serve"]);
    plan.assert_change("volume/data00/serve", "process of node02:/glvol00/brick", "none", "running");
    // These writes must be healed when the brick is back.
    lab.sh("node01", "for i in $(seq 20); do echo $i >/data00/while-away-$i; done");
}

fn glusterd_stopped_and_disabled(lab: &Lab, spec: &str) {
    lab.sh("node02", "systemctl disable --now glusterd");
    let plan = lab.plan(spec);
    assert!(plan.ids("run").contains(&"node/node02/glusterd"));
    plan.assert_change("node/node02/glusterd", "glusterd.service", "inactive", "active");
    plan.assert_change("node/node02/glusterd", "at boot", "disabled", "enabled");
    assert_eq!(plan.risky(), Vec::<&str>::new());
}

fn glusterd_stopped_on_all_nodes(lab: &Lab, spec: &str) {
    for node in ["node01", "node02"] {
        lab.sh(node, "systemctl stop glusterd");
    }
    let plan = lab.plan(spec);
    for id in ["node/node01/glusterd", "node/node02/glusterd"] {
        plan.assert_change(id, "glusterd.service", "inactive", "active");
    }
    assert_eq!(plan.risky(), Vec::<&str>::new());
}

fn a_mount_gone(lab: &Lab, spec: &str) {
    lab.sh("node01", "umount /data00");
    let plan = lab.plan(spec);
    plan.assert_runs(&["mount/data00/node01/mount"]);
    plan.assert_change("mount/data00/node01/mount", "/data00", "not mounted", "mounted");
}

fn a_third_node_in_the_file(lab: &Lab) {
    let spec = lab.spec(&["node01", "node02", "node03"], PAIR);
    let plan = lab.plan(&spec);
    let runs = plan.ids("run");
    for id in ["node/node03/glusterd", "peer/node03/join", "mount/data00/node03/replace"] {
        assert!(runs.contains(&id), "{runs:?}");
    }
    // The other nodes only store the spec, and let the volume admit the new node.
    let is_expected = |id: &&str| id.contains("/node03/") || id.starts_with("spec/") || *id == "volume/data00/set";
    assert!(runs.iter().all(is_expected), "{runs:?}");
    assert_eq!(plan.risky(), Vec::<&str>::new());
    lab.apply(&spec).exits(0);
    for node in ["node01", "node02", "node03"] {
        let peers = lab.sh(node, "gluster peer status");
        assert_eq!(peers.matches("Peer in Cluster (Connected)").count(), 2, "{peers}");
    }
    lab.assert_pair_is_up();
    assert!(lab.is_mounted("node03", "data00", "/data00"));
    lab.assert_replicates("/data00", "node01", "node03");
    assert_eq!(lab.plan(&spec).code, 0);
}
