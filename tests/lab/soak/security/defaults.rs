//! Deploys the shortest spec on bare nodes, and checks each protection that it does not ask for.

use super::clients::{QUERY, READ, is_open_to, on_admin_host};
use crate::lab::harness::{Lab, Release};
use crate::lab::timing::failover::NODES;

const SHORTEST: &str = "\
nodes:
  node01: {id: 1, disk: /glvol00, addresses: {management: 192.168.8.11}}
  node02: {id: 2, disk: /glvol00, addresses: {management: 192.168.8.12}}
fenceDevices:
  host:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    secrets: {identity_file: {file: FENCE_KEY}}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}
services:
  data00:
    storage: 1GiB
    resources:
      - postgresql: {}
";

fn sql(lab: &Lab, node: &str, statement: &str) -> String {
    lab.sh(node, &format!("cd / && runuser -u postgres -- psql -XqAt -c '{statement}'")).trim().to_owned()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_shortest_spec_is_closed_encrypted_and_compared_without_a_warning() {
    let lab = Lab::up_bare(Release::Bookworm, &NODES);
    let spec = lab.spec_from_body(&SHORTEST.replace("FENCE_KEY", &lab.ssh_dir().join("fence_key").to_string_lossy()));
    lab.bricklayer(&["validate", &spec]).exits(0).prints("no problems found");
    let apply = lab.apply(&spec);
    assert!([&apply.exits(0).stdout, &apply.stderr].iter().all(|text| !text.contains("warning")));

    for command in [QUERY, READ] {
        assert_ne!(on_admin_host(&lab, "", &command.replace("node01m", "192.168.8.11")).code, 0);
    }
    assert_eq!(["root", "nobody", "postgres"].map(|user| is_open_to(&lab, user)), [true, false, false]);
    let active = lab.owner("node01", "data00").expect("the database runs");
    assert_eq!(sql(&lab, &active, "SHOW ssl"), "on");
    assert!(lab.is_in_lockstep("data00"));
    lab.sh("node01", "systemctl is-active bricklayer-verify-data00.timer");

    sql(&lab, &active, "CREATE TABLE kept AS SELECT 42");
    let other = NODES.into_iter().find(|node| *node != active).unwrap();
    lab.run(&["cut", &active]).exits(0);
    lab.wait_for_service_on(other, "data00");
    assert_eq!(sql(&lab, other, "TABLE kept"), "42");
}
