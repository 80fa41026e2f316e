//! Tests changes of volumes that glusterd refuses, on the embedded simulated cluster.

use super::replace::{EditableCluster, spec_with_shape};

#[test]
fn a_stopped_volume_gets_new_bricks_once_it_is_started() {
    let stopped = |nodes| spec_with_shape(nodes, "replica: 2, lockstep: false, state: stopped");
    let cluster = EditableCluster::new(&stopped(2));
    cluster.write_spec(&stopped(4));
    let output = cluster.bricklayer(3, &["apply", "--yes"]);
    assert!(output.contains("glusterd adds bricks to running volumes only"), "{output}");
    assert!(output.contains("set `state: started` until the volume has its new bricks"), "{output}");
    cluster.write_spec(&spec_with_shape(4, "replica: 2, lockstep: false"));
    cluster.bricklayer(0, &["apply", "--yes"]);
    cluster.write_spec(&stopped(4));
    cluster.bricklayer(0, &["apply", "--yes", "--allow", "disruptive"]);
    cluster.bricklayer(0, &["plan"]);
}
