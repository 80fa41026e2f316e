//! Tests a powered-off node: its state is unknown, so nothing is planned for it.

use crate::lab::harness::{Lab, PAIR};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_state_of_a_powered_off_node_is_unknown_and_it_heals_after_booting() {
    let lab = Lab::up(&["node01", "node02"]);
    let spec = lab.spec(&["node01", "node02"], PAIR);
    lab.apply(&spec).exits(0);
    lab.assert_pair_is_up();

    lab.run(&["cut", "node02"]).exits(0);
    lab.sh("node01", "for i in $(seq 30); do echo $i >/data00/while-off-$i; done");
    let marks = || lab.sh("node01", "cat /var/log/glusterfs/cmd_history.log; gluster volume info");
    let (journal, before) = (lab.journal(), marks());

    lab.bricklayer(&["plan", &spec]).exits(3).prints("query node02 blocked: cannot be reached");
    let plan = lab.plan(&spec);
    assert_eq!((plan.ids("run"), plan.ids("blocked")), (vec![], vec!["node/node02/look"]));
    let applied = lab.bricklayer(&["apply", "--yes", "--allow", "disruptive,destructive", &spec]);
    applied.exits(3).prints("query node02 blocked: cannot be reached");
    lab.bricklayer(&["status", "-v", &spec]).exits(2).prints("node02 does not answer");
    assert_eq!(lab.journal(), journal, "a step ran although node02 is off");
    assert_eq!(marks(), before);

    lab.run(&["boot", "node02"]).exits(0);
    lab.apply(&spec).exits(0);
    lab.assert_healed("data00");
    let files = "cd /glvol00/brick && cat $(ls while-off-* | sort -V) | sha256sum";
    assert_eq!(lab.sh("node01", files), lab.sh("node02", files));
    assert_eq!(lab.sh("node02", "ls /glvol00/brick | grep -c while-off").trim(), "30");
    lab.assert_pair_is_up();
    lab.bricklayer(&["status", &spec]).exits(0);
}
