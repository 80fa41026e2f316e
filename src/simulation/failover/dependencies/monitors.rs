//! `gateway` and `needsMounts`.

use super::{app, deployed, peer};
use crate::model::Request;
use crate::simulation::failover::cluster::{Cluster, assert_shows, with_three_nodes};
use crate::simulation::node;

const GATEWAY: &str = "192.168.7.1";
const SHARED: &str = "\
volumes:
  data: {replica: 3, bricks: [node01:/b/data/brick, node02:/b/data/brick, node03:/b/data/brick]}
mounts:
  data: {volume: data, path: /srv/data}
";

fn with_shared_mount(keys: &str) -> Cluster {
    Cluster::deployed(&[&with_three_nodes(), &app(keys), SHARED].concat())
}

#[test]
fn a_service_leaves_a_node_without_its_gateway_only_for_a_node_with_it() {
    let cluster = deployed(&format!("gateway: {GATEWAY}"));
    let (before, first) = (cluster.started("app-ip"), cluster.host("app-ip"));
    cluster.is_well();
    cluster.change_nodes(|node| _ = node.lost_gateways.insert(GATEWAY.to_owned()));
    cluster.completes(Request::Drain(node(peer(&first))));
    cluster.completes(Request::Resume(node(peer(&first))));
    assert_eq!(cluster.started("app-ip"), before);
    assert_shows(&cluster.status_text(), &["degraded", "node01 does not reach the gateway 192.168.7.1"]);

    cluster.change_node(peer(&first), |node| node.lost_gateways.clear());
    cluster.pass(60);
    assert_eq!(cluster.host("app-ip"), peer(&first));
    cluster.refuses(Request::Relocate(node("app"), node(&first)), &["no answer from the gateway"]);
}

#[test]
fn adding_and_removing_dependencies_that_hold_restarts_nothing() {
    let mut cluster = with_shared_mount("autostart: true");
    let before = cluster.started("app-ip");
    let keys = "after: [db], apartFrom: [db], needsMounts: [data], gateway: 'fd00::1'";
    for (from, to) in [("autostart: true", keys), (keys, "autostart: true")] {
        cluster.edit(from, to);
        cluster.converge();
        cluster.is_well();
        cluster.pass(60);
        assert_eq!(cluster.started("app-ip"), before);
        assert_eq!(cluster.run("node01", "cibadmin -Q").contains("app-mounted-data"), to == keys);
    }
}

#[test]
fn a_service_runs_only_where_its_mount_is() {
    let cluster = with_shared_mount("needsMounts: [data]");
    let unmount = || {
        let host = cluster.host("app-ip");
        cluster.run(&host, "systemctl stop -- srv-data.mount");
        cluster.pass(30);
        host
    };
    let (first, _) = (unmount(), unmount());
    let reason = format!("/srv/data is not mounted on {first}");
    cluster.refuses(Request::Relocate(node("app"), node(&first)), &[&reason]);
    cluster.refuses(Request::Drain(node(&cluster.host("app-ip"))), &[&reason]);
    unmount();
    assert_shows(&cluster.status_text(), &["service app is waiting: /srv/data is not mounted"]);
    cluster.refuses(Request::Enable(node("app")), &["is not mounted", "bricklayer apply"]);
    cluster.converge();
    cluster.is_well();
}

#[test]
fn a_service_is_stopped_while_its_mount_is_replaced() {
    for (from, to) in [("volumes:", "tls: false\nvolumes:"), ("path: /srv/data", "path: /srv/data, options: [acl]")] {
        let mut cluster = with_shared_mount("needsMounts: [data]");
        let unaffected = cluster.started("db-ip");
        cluster.edit(from, to);
        let report = cluster.apply();
        let ids = report.done.iter().map(|done| &*done.id.0);
        let ids: Vec<&str> = ids.filter(|id| id.contains("mount") || id.starts_with("service/")).collect();
        let [pause, _, _, _, .., resume] = ids[..] else { panic!("{ids:?}") };
        assert!(pause.contains("pause") && resume.contains("resume"), "{ids:?}");
        assert_eq!(ids.iter().filter(|id| id.contains("resume")).count(), 1, "{ids:?}");
        assert_eq!(cluster.started("db-ip"), unaffected);
        cluster.is_well();
    }
}
