//! Follows the first four steps of `docs/first-cluster.md` on bare nodes, with the real agents for IPMI and for a power
//! switch. Then the survivor of a pulled plug works without the operator. `soak/first_guide.rs` follows all steps.

use crate::lab::harness::{FinishedCommand, Lab, Release};
use crate::lab::soak::controls;

const NODES: [&str; 2] = ["node01", "node02"];
const READY: &str = "after a crash or a pulled plug";

fn sql(lab: &Lab, query: &str) -> FinishedCommand {
    let (connect, _) = Lab::guide_commands(3..=3).into_iter().find(|(it, _)| it.starts_with("psql ")).unwrap();
    lab.shell(&format!("PGPASSWORD=$(cat app.password) {connect} -XqAt -c '{query}'"))
}

/// Follows the guide from the spec that `init` wrote up to its tests of the fence devices.
pub fn deploy_and_test_fencing(lab: &Lab) {
    std::fs::write(lab.path("db.yaml"), lab.prepare_guide()).unwrap();
    for (command, _) in &Lab::guide_commands(1..=4) {
        match command.split(' ').take(2).collect::<Vec<_>>()[..] {
            ["psql", _] => sql(lab, "CREATE TABLE kept AS SELECT 42").exits(0),
            [_, "validate"] => lab.shell(command).exits(0).prints("no problems found"),
            [_, "plan"] => lab.shell(command).exits(2),
            [_, "status"] => {
                lab.shell(command).exits(0).prints(", can fail over to node0");
                lab.shell(&format!("{command} -v")).exits(0).prints(READY);
                continue;
            }
            [_, "fence"] => lab.shell(command).exits(0).prints("and is back"),
            _ => lab.shell(command).exits(0),
        };
    }
    for node in NODES {
        lab.sh(node, "test $(journalctl -q --list-boots | wc -l) -ge 2");
    }
    lab.shell("bricklayer status -v db.yaml").exits(0).prints(READY);
}

/// Returns the node of the database, which is then off, and the other one.
pub fn pull_the_plug(lab: &Lab) -> (String, &'static str) {
    let active = lab.owner("node01", "db").expect("the database runs");
    let other = NODES.into_iter().find(|node| *node != active).unwrap();
    lab.run(&["unplug", &active]).exits(0);
    lab.wait_for_service_on(other, "db");
    assert_eq!(sql(lab, "TABLE kept").exits(0).stdout.trim(), "42");
    (active, other)
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_guide_works_from_bare_nodes_to_a_pulled_plug() {
    let lab = Lab::up_bare(Release::Bookworm, &NODES);
    lab.init("db.yaml").exits(0).prints("node02: 192.168.8.12, debian 12, 1 GiB free on /glvol00");
    deploy_and_test_fencing(&lab);
    controls::assert_private(&lab, "node01");
    controls::import(&lab, "node02");

    let (active, other) = pull_the_plug(&lab);
    lab.try_sh(other, "bricklayer status").exits(2).prints(&active);
    controls::assert_page_shows(&lab, other, &["at risk", "What to do"]);
    controls::kill_brick_and_await_it(&lab, other);
}
