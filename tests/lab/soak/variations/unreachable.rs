//! Tests a first `apply` with a node whose address does not answer.

use crate::lab::harness::{Lab, PAIR};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_unreachable_node_blocks_only_the_steps_that_need_it() {
    let lab = Lab::up(&["node01"]);
    let nodes =
        "node01: {addresses: {storage: node01m}}, node02: {addresses: {management: 192.168.8.99, storage: node02m}}";
    // With TLS, glusterd would need that node too, because it may already have a certificate authority.
    let spec = lab.spec_from_body(&format!("tls: false\nnodes: {{{nodes}}}\n{PAIR}"));
    let blocked = "query node02 blocked: cannot be reached";
    lab.bricklayer(&["plan", &spec]).exits(2).prints(blocked);
    lab.apply(&spec).exits(3).prints(blocked);
    assert_eq!(lab.sh("node01", "systemctl is-active glusterd").trim(), "active");
    assert!(lab.gluster("volume list 2>&1").contains("No volumes present"));
}
