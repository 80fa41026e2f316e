//! Checks that a change of a volume which cannot be made is refused at once, and that nothing else follows from it.

use std::time::Duration;

use super::failover::cluster::{Cluster, assert_shows, report_text};
use super::node;
use crate::features::lockstep::program as lockstep;
use crate::model::{Request, Verdict};

const SHAPES: [&str; 9] = [
    "replica: 2, lockstep: true, bricks: [n1:/a/data/b, n2:/a/data/b]",
    "replica: 2, lockstep: false, bricks: [n1:/a/data/b, n2:/a/data/b]",
    "replica: 3, bricks: [n1:/a/data/b, n2:/a/data/b, n3:/a/data/b]",
    "replica: 3, bricks: [n1:/a/data/b, n2:/a/data/b, n3:/a/data/b, n1:/c/data/b, n2:/c/data/b, n3:/c/data/b]",
    "replica: 3, arbiter: 1, bricks: [n1:/a/data/b, n2:/a/data/b, n3:/a/data/b]",
    "replica: 2, lockstep: true, bricks: [n1:/a/data/b, n4:/a/data/b]",
    "replica: 2, lockstep: false, bricks: [n1:/a/data/b, n4:/a/data/b]",
    "replica: 3, bricks: [n1:/a/data/b, n2:/a/data/b, n4:/a/data/b]",
    "disperse: 3, redundancy: 1, bricks: [n1:/a/data/b, n2:/a/data/b, n3:/a/data/b]",
];

fn spec(shape: &str) -> String {
    format!(
        "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {{n1: {{id: 1}}, n2: {{id: 2}}, n3: {{id: 3}}, n4: {{id: 4}}}}
volumes:
  data: {{{shape}}}
mounts:
  data: {{image: false, volume: data, path: /data}}
fenceDevices:
  hv: {{agent: fence_virsh, options: {{ip: 192.168.8.1, username: root}}, plugs: {{n1: a, n2: b, n3: c, n4: d}}}}
services:
  db:
    resources: [{{ip: {{address: 192.168.7.99/24}}}}, {{mount: data}}]
"
    )
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn no_step_follows_from_a_refused_change_of_a_volume() {
    // The deployed shape, and those that it cannot be changed to.
    let cases: [(usize, &[usize]); 4] = [(0, &[5, 6, 8]), (1, &[5, 6, 8]), (2, &[0, 1, 4, 5, 7, 8]), (3, &[2, 0])];
    for (deployed, refused) in cases {
        let deployed = Cluster::deployed(&spec(SHAPES[deployed]));
        for shape in refused.iter().map(|index| SHAPES[*index]) {
            let mut cluster = deployed.clone();
            cluster.set_spec(&spec(shape));
            let plan = cluster.plan();
            assert!(
                !plan.can_proceed() && plan.findings.is_empty(),
                "{shape}\n{:?}\n{}",
                plan.findings,
                cluster.plan_text()
            );
            cluster.assert_refused(&["set the existing ones in the spec"]);
        }
    }
}

#[test]
fn a_spare_node_does_not_take_the_brick_of_a_lost_one() {
    let mut cluster = Cluster::deployed(&spec(SHAPES[2]));
    cluster.sim.world().cut_power(&node("n3"), None);
    cluster.set_spec(&spec(SHAPES[7]));
    let report = cluster.request(Request::Replace(node("n4")));
    let text = report_text(&report);
    assert!(
        report.verdict == Verdict::Blocked && report.done.is_empty() && report.took < Duration::from_secs(30),
        "{text}"
    );
    assert_shows(&text, &["a new machine takes the name of the lost node"]);
}

#[test]
fn a_refused_change_of_one_volume_does_not_block_the_repairs_that_another_one_needs() {
    let text = spec(SHAPES[0])
        .replace("volumes:\n", "volumes:\n  www: {replica: 2, lockstep: true, bricks: [n1:/a/www/b, n2:/a/www/b]}\n");
    let text = text.replace("mounts:\n", "mounts:\n  www: {volume: www, path: /www}\n")
        + "  web: {resources: [{mount: www}]}\n";
    let mut cluster = Cluster::deployed(&text);
    cluster.edit("n2:/a/www/b", "n3:/a/www/b");
    cluster.change_node("n2", |node| node.files.remove(lockstep::AGENT_FILE));
    assert_eq!(cluster.apply().verdict, Verdict::Blocked);
    assert!(cluster.file("n2", lockstep::AGENT_FILE).is_some());
    assert_eq!(cluster.file("n3", &lockstep::unit_file("www")), None);
}

#[test]
fn the_first_plan_to_delete_a_volume_takes_it_out_of_the_unit_that_waits_for_its_heal() {
    let old = "  old: {replica: 2, lockstep: false, bricks: [n1:/a/old/b, n2:/a/old/b]}\n";
    let text = spec(SHAPES[2]).replace("volumes:\n", &format!("corosync: {{start: afterHeal}}\nvolumes:\n{old}"));
    let mut cluster = Cluster::deployed(&text);
    cluster.edit(old, "  old: {state: absent}\n");
    assert_shows(&cluster.plan_text(), &["delete volume old", "bricklayer-join.service on n1, n2"]);
}
