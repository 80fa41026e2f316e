//! Tests the fence agent of most servers on bare nodes. Debian's package does not install the program that it runs.

use crate::lab::harness::{Lab, Release};

const NODES: [&str; 2] = ["node01", "node02"];
const BODY: &str = "\
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}}
  node02: {id: 2, addresses: {management: 192.168.8.12}}
fenceDevices:
  bmc:
    agent: fence_ipmilan
    options: {ip: 192.168.8.1, username: fence, lanplus: \"1\", cipher: \"3\"}
    secrets: {password: {file: ./bmc.password}}
    perNode: {node01: {ipport: \"6231\"}, node02: {ipport: \"6232\"}}
";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_management_controller_fences_a_bare_node() {
    let lab = Lab::up_bare(Release::Bookworm, &NODES);
    lab.run(&["ipmi", "node01", "node02"]).exits(0);
    lab.run(&["admin", "sh", "-c", "umask 077; echo secret >\"$0\"", &lab.path("bmc.password")]).exits(0);
    let spec = lab.spec_from_body(BODY);
    lab.apply(&spec).exits(0);

    lab.sh("node02", "touch /run/first-boot");
    lab.bricklayer(&["fence", "test", "node02", "--yes", &spec]).exits(0).prints("and is back");
    lab.sh("node02", "test ! -e /run/first-boot");
}
