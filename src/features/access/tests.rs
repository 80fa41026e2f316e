//! The access to volumes on simulated clusters.

use super::options::{ADDRESSES, ANY_PORT, NAMES};
use crate::simulation::failover::cluster::{Cluster, assert_shows, replaced, validate};
use crate::simulation::failover::shapes::PAIR;

fn with(keys: &str) -> String {
    replaced(&PAIR.text(), "replica: 2", &format!("replica: 2, {keys}"))
}

fn option(cluster: &Cluster, name: &str) -> String {
    cluster.sim.world().volume("data").unwrap().option(name).unwrap_or("unset").to_owned()
}

#[test]
fn the_new_volume_of_a_database_admits_only_root_on_the_nodes_and_the_listed_clients() {
    let with = |keys| with(keys) + "tls: false\n";
    let mut cluster = Cluster::deployed(&with("options: {}"));
    assert_eq!([ADDRESSES, ANY_PORT].map(|name| option(&cluster, name)), ["node01m,node02m", "off"]);
    cluster.set_spec(&with("clients: [App01, 10.1.0.0/16]"));
    assert_eq!(cluster.plan().blocked().count(), 0);
    cluster.converge();
    cluster.set_spec(&with("options: {}"));
    cluster.converge();
    assert_eq!(option(&cluster, ADDRESSES), "10.1.0.0/16,app01,node01m,node02m");
    cluster.set_spec(&with("clients: [app01]"));
    assert_shows(&cluster.plan_text(), &["it is disruptive: the volume no longer admits 10.1.0.0/16"]);
}

#[test]
fn an_open_volume_is_closed_only_when_allowed_and_holds_up_nothing() {
    let mut cluster = Cluster::deployed(&with("clients: ['*']"));
    assert!(!cluster.status_text().contains("can read and write"));
    cluster.set_spec(&with("options: {user.team: sales}"));
    assert_shows(&cluster.status_text(), &["can read and write volume data", "--allow disruptive"]);
    assert_shows(&cluster.plan_text(), &["close volume data", "write `clients: [\"*\"]` in volume data"]);
    assert_eq!(cluster.apply_safe_steps().left.steps.len(), 1);
    assert_eq!([ADDRESSES, "user.team"].map(|name| option(&cluster, name)), ["unset", "sales"]);
    cluster.converge();
    assert_eq!([ADDRESSES, NAMES].map(|name| option(&cluster, name)), ["node01m,node02m", "node01,node02"]);
    assert!(!cluster.status_text().contains("can read and write"));
}

#[test]
fn a_new_volume_without_a_service_admits_only_root_on_the_nodes() {
    let cluster = Cluster::deployed(&crate::spec::three_nodes("test"));
    assert_eq!([NAMES, ANY_PORT].map(|name| option(&cluster, name)), ["node01,node02,node03", "off"]);
}

#[test]
fn the_bricks_accept_any_port_before_quota_is_turned_on() {
    let mut cluster = PAIR.deployed();
    cluster.set_spec(&with("options: {features.quota: on}"));
    let done: Vec<String> =
        cluster.apply().done.into_iter().map(|it| it.id.0).filter(|id| id.starts_with("volume")).collect();
    assert_eq!(done, ["volume/data/set", "volume/data/set-features.quota"]);
    assert_eq!(option(&cluster, ANY_PORT), "on");
}

#[test]
fn a_list_that_would_admit_the_wrong_machines_is_an_error() {
    for (keys, tls, message) in [
        ("clients: [10.0.0.0/20]", false, "GlusterFS cannot match the network"),
        ("clients: ['fd00::/16']", false, "GlusterFS cannot match the network"),
        ("clients: ['a,b']", false, "write one client in each item"),
        ("clients: [10.0.0]", false, "is not a host name"),
        ("clients: [], options: {auth.allow: a}", false, "`clients` already sets `auth.allow`"),
        ("clients: [10.0.0.0/8]", true, "the certificate of a client counts"),
        ("options: {auth.allow: a}", true, "can lock the nodes out"),
    ] {
        assert_shows(&validate(&format!("{}tls: {tls}\n", with(keys))), &["error", message]);
    }
}
