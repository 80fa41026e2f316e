//! Checks changes that do no harm at once, but would at the next boot of a node or the next start of a service.

use std::time::Duration;

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, with_three_nodes};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::model::{Health, NodeFailure, Request, SpecArguments, Verdict};
use crate::simulation::node;
use crate::tools::corosync;
use crate::view::TextStyle;
use crate::view::status_summary::summary;

#[test]
fn a_retired_node_leaves_pacemaker_so_that_a_cold_start_does_not_wait_for_it() {
    let mut cluster = Cluster::deployed(&with_three_nodes());
    cluster.run("node03", "systemctl stop pacemaker corosync");
    cluster.pass(10);
    cluster.set_spec(SMALL);
    assert_shows(&cluster.status_text(), &["Pacemaker still knows node03", "`node03: {state: absent}`"]);

    cluster.edit("node02: {id: 2}", "node02: {id: 2}, node03: {state: absent}");
    cluster.converge();
    assert!(!cluster.run("node01", "cibadmin -Q").contains(r#"uname="node03""#));
    for (name, back_ms) in [("node01", Some(5000)), ("node02", Some(5000)), ("node03", None)] {
        cluster.sim.world().cut_power(&node(name), back_ms);
    }
    cluster.pass(120);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
}

#[test]
fn a_retired_node_takes_its_fence_levels_with_it() {
    let levels = "fenceLevels: {node01: [[hv]], node02: [[hv]], node03: [[hv]]}\n";
    let mut cluster = Cluster::deployed(&(with_three_nodes() + levels));
    cluster.run("node03", "systemctl stop pacemaker corosync");
    cluster.pass(10);
    cluster.set_spec(&format!("{SMALL}{}", levels.replace(", node03: [[hv]]", "")));
    cluster.edit("node02: {id: 2}", "node02: {id: 2}, node03: {state: absent}");
    cluster.converge();
    assert!(!cluster.run("node01", "cibadmin -Q").contains("node03-level-1"));
}

fn with_addresses() -> Cluster {
    let text = replaced(SMALL, "{id: 1}", "{id: 1, addresses: {management: 192.168.8.11}}");
    Cluster::deployed(&replaced(&text, "{id: 2}", "{id: 2, addresses: {management: 192.168.8.12}}"))
}

#[test]
fn an_address_that_is_only_in_the_file_of_corosync_is_reported_and_corrected() {
    let cluster = with_addresses();
    let text = cluster.file("node02", corosync::CONF).unwrap().replace("192.168.8.12", "192.168.8.22");
    cluster.change_node("node02", |node| node.put(corosync::CONF, &text, "644"));
    assert_shows(&cluster.status_text(), &["degraded", "on node02 differs from the running Corosync"]);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
fn ssl_without_a_certificate_is_refused_and_the_database_still_fails_over() {
    let mut cluster = Cluster::deployed(&(PAIR.text() + "tls: false\n"));
    cluster.edit("dataDir: /data/pgsql", "dataDir: /data/pgsql, settings: {ssl: 'on'}");
    let report = cluster.apply();
    assert_eq!(report.verdict, Verdict::Blocked);
    assert_shows(&report_text(&report), &["ssl_cert_file \"server.crt\""]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node02")));
}

#[test]
fn a_relocation_ends_as_soon_as_the_start_fails_and_shows_the_message_of_postgresql() {
    let cluster = Cluster::deployed(&(PAIR.text() + "tls: false\n"));
    let path = crate::features::postgresql::lookups::settings_file(&node("db"));
    let settings = cluster.file("node02", &path).unwrap();
    let write = |text: String| cluster.change_node("node02", |node| node.files.get_mut(&path).unwrap().text = text);
    write(format!("{settings}ssl = on\n"));
    assert_shows(&cluster.status_text(), &["cannot fail over to node02: PostgreSQL rejects its settings on node02"]);

    let relocate = || cluster.request(Request::Relocate(node("db"), node("node02")));
    let report = relocate();
    let message = "start of db-postgresql failed on node02: could not load server certificate file \"server.crt\"";
    assert_shows(&report_text(&report), &[message]);
    assert!(report.verdict == Verdict::Blocked && report.took < Duration::from_secs(60), "{}", report_text(&report));
    assert_eq!(cluster.active_node(), Some(node("node01")));
    assert_shows(&cluster.status_text(), &[message]);
    assert_shows(&summary(&cluster.status(), None, &SpecArguments::default(), TextStyle::plain()), &[message]);

    write(settings);
    assert!(cluster.plan().is_empty(), "the constraint of the relocation is gone:\n{}", cluster.plan_text());
    let report = relocate();
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    assert_eq!(cluster.active_node(), Some(node("node02")));
}

#[test]
fn a_unit_of_a_service_that_also_starts_at_boot_is_reported_and_disabled() {
    let cluster = PAIR.deployed();
    cluster.change_node("node02", |node| {
        node.units.get_mut("nginx.service").unwrap().wanted_by = Some("multi-user.target".to_owned());
    });
    assert_shows(&cluster.status_text(), &["degraded", "node02 starts nginx.service at boot"]);
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy);

    let started_ms = || cluster.change_node("node01", |node| node.resources["db-nginx"].since_ms);
    let before = started_ms();
    cluster.sim.world().cut_power(&node("node02"), Some(5000));
    cluster.pass(120);
    assert_eq!(started_ms(), before);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_daemon_that_does_not_start_at_boot_is_reported_and_enabled() {
    let with_device = Shape(Layout::PairWithQuorumDevice { lockstep: true }, Fencing::Hypervisor);
    let cases: [(&[&str], &str); 4] = [
        (&["glusterd.service"], "glusterd"),
        (&["bricklayer-lockstep-data.service"], "the lockstep daemon of volume data"),
        (&["pacemaker.service", "bricklayer-join.service"], "Pacemaker"),
        (&["corosync-qdevice.service"], "corosync-qdevice"),
    ];
    for (units, daemon) in cases {
        let cluster = with_device.deployed();
        cluster.change_node("node02", |node| {
            node.units
                .iter_mut()
                .filter(|(name, _)| units.contains(&name.as_str()))
                .for_each(|(_, it)| it.wanted_by = None);
        });
        assert_shows(&cluster.status_text(), &["degraded", &format!("node02 does not start {daemon} at boot")]);
        cluster.converge();
        cluster.sim.world().cut_power(&node("node02"), Some(5000));
        cluster.pass(180);
        assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    }
}
