//! Tests `hosts: managed`, which maintains one block in `/etc/hosts` and changes nothing else there.

use crate::lab::harness::Lab;

const BODY: &str = "\
hosts: managed
nodes:
  node01: {addresses: {storage: {name: store01, ip: 192.168.9.11}}}
  node02: {addresses: {storage: {name: store02, ip: 192.168.9.12}}}
volumes:
  data00: {replica: 2, lockstep: false, bricks: [node01:/glvol00/brick, node02:/glvol00/brick]}
";
const BLOCK: &str = "\
# bricklayer lab: begin
192.168.9.11\tstore01
192.168.9.12\tstore02
# bricklayer lab: end
";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn managed_hosts_change_only_their_own_block_in_etc_hosts() {
    let lab = Lab::up(&["node01", "node02"]);
    let hosts = |node| lab.sh(node, "cat /etc/hosts");
    // Irregular whitespace and a comment, which a rewrite of the whole file would change.
    lab.sh("node01", "printf '\\n#  mine\\n10.0.0.1\\t \\telsewhere\\n\\n' >>/etc/hosts");
    let before = ["node01", "node02"].map(hosts);
    let spec = lab.spec_from_body(BODY);

    lab.apply(&spec).exits(0);
    assert_eq!(["node01", "node02"].map(hosts), before.clone().map(|text| text + BLOCK));
    assert_eq!(lab.sh("node01", "stat -c '%a %U' /etc/hosts").trim(), "644 root");
    // Peers and bricks use these names, which only the managed block resolves.
    let info = lab.gluster("volume info data00");
    assert!(info.contains("store01:/glvol00/brick") && info.contains("store02:/glvol00/brick"), "{info}");
    let peers = lab.sh("node02", "gluster peer status");
    assert!(peers.contains("store01") && peers.contains("Connected"), "{peers}");

    lab.sh("node01", "sed -i 's/192.168.9.12\\tstore02/192.168.9.99\\tstore02/' /etc/hosts");
    lab.plan(&spec).assert_runs(&["node/node01/hosts"]);
    lab.apply(&spec).exits(0);
    assert_eq!(hosts("node01"), before[0].clone() + BLOCK);
    assert_eq!(lab.plan(&spec).code, 0);
}
