//! Checks what `status` makes of a rehearsal.

use super::PROGRAM;
use crate::simulation::failover::cluster::{Cluster, assert_shows, replaced};
use crate::simulation::failover::shapes::PAIR;

fn with_standby() -> (Cluster, &'static str) {
    let in_network = |text: String, n| {
        replaced(&text, &format!("{{storage: node0{n}m"), &format!("{{management: 192.168.7.1{n}, storage: node0{n}m"))
    };
    let cluster = Cluster::deployed(&[1, 2].into_iter().fold(PAIR.text(), in_network));
    let standby = if cluster.active_node().unwrap().as_str() == "node01" { "node02" } else { "node01" };
    (cluster, standby)
}

#[test]
fn a_standby_that_fails_its_rehearsal_or_cannot_run_it_takes_nothing_over_until_apply() {
    for (path, reason) in
        [("/usr/local/lib/bricklayer/lockstep", "its start would fail on"), (PROGRAM, "cannot rehearse")]
    {
        let (cluster, standby) = with_standby();
        cluster.change_node(standby, |it| it.files.remove(path)).unwrap();
        assert_shows(&cluster.status_text(), &[&format!("cannot fail over to {standby}"), reason, path]);
        cluster.converge();
        assert_shows(&cluster.status_text(), &[&format!("can fail over to {standby}")]);
    }
}

#[test]
fn a_closed_port_counts_only_if_the_active_node_has_it_open() {
    let (cluster, standby) = with_standby();
    cluster.change_node(standby, |it| it.closed_ports.insert("5432/tcp".into()));
    assert_shows(&cluster.status_text(), &["cannot fail over", &format!("open 5432/tcp on {standby}")]);
    cluster.change_nodes(|it| _ = it.closed_ports.insert("5432/tcp".into()));
    assert!(!cluster.status_text().contains("open 5432/tcp"));
}
