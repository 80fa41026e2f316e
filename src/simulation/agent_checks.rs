//! Tests that bricklayer refuses the agents, parameters and ids that the programs on a node refuse, and no others.

use super::failover::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate};
use crate::model::Verdict;

const EXPORT: &str =
    "      - ocf: {agent: heartbeat:exportfs, parameters: {clientspec: a, directory: /srv, fsid: 1}}\n";
const NO_FSID: &str = "heartbeat:exportfs requires the parameter `fsid`";

fn with_export() -> String {
    format!("{SMALL}{EXPORT}")
}

#[test]
fn a_resource_without_a_required_parameter_is_refused_before_the_first_change() {
    let without_fsid = with_export().replace(", fsid: 1", "");
    for before in [SMALL, &with_export()] {
        let mut cluster = Cluster::deployed(before);
        cluster.set_spec(&format!("{without_fsid}corosync: {{token: 5s}}\n"));
        cluster.assert_refused(&[NO_FSID, "add `fsid` below `services.db.resources.1.ocf.parameters`"]);
        cluster.set_spec(&format!("{without_fsid}exceptions: {{missing-parameter: our own agent}}\n"));
        assert_shows(&cluster.plan_text(), &[&format!("{NO_FSID}; accepted because: our own agent")]);
    }
}

#[test]
fn on_new_nodes_a_resource_without_a_required_parameter_never_reaches_pacemaker() {
    let mut cluster = Cluster::blank(&with_export().replace(", fsid: 1", ""));
    let report = cluster.apply();
    assert_eq!(report.verdict, Verdict::Blocked, "{}", report_text(&report));
    assert_shows(&report_text(&report), &[NO_FSID]);
    assert!(!cluster.run("node01", "cibadmin -Q").contains("exportfs"));
    cluster.set_spec(&with_export());
    cluster.converge();
    assert!(cluster.plan().findings.is_empty(), "{}", cluster.plan_text());
}

#[test]
fn a_deployed_resource_without_a_required_parameter_gets_only_a_warning() {
    // The simulated agent would not start.
    let text = replaced(&with_export(), "  db:\n", "  db:\n    state: stopped\n").replace(", fsid: 1", "");
    let mut cluster = Cluster::deployed(&format!("{text}exceptions: {{missing-parameter: an earlier release}}\n"));
    cluster.set_spec(&text.replace("clientspec: a", "clientspec: b"));
    cluster.converge();
    assert_shows(&cluster.plan_text(), &[NO_FSID]);
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
}

#[test]
fn an_unknown_parameter_gets_a_warning_with_the_right_name() {
    let cluster = Cluster::deployed(&with_export().replace("fsid: 1", "fsid: 1, optoins: rw, trace_ra: 1"));
    assert_shows(&cluster.plan_text(), &["has no parameter `optoins`", "did you mean `options`?"]);
    assert_eq!(cluster.plan().findings.len(), 1);
}

#[test]
fn a_fence_agent_that_no_package_has_is_refused_until_it_is_on_all_nodes() {
    let cluster = Cluster::blank(&SMALL.replace("fence_virsh", "fence_delay"));
    let install = |name| cluster.change_node(name, |node| node.put("/usr/sbin/fence_delay", "#!/bin/sh\n", "755"));
    cluster.assert_refused(&["fence_delay is not installed on node01, node02"]);
    install("node01");
    cluster.assert_refused(&["fence_delay is not installed on node02"]);
    install("node02");
    cluster.converge();
}

#[test]
fn a_node_whose_name_starts_with_a_digit_has_fence_levels() {
    let levels = "fenceLevels: {node01: [[hv]], node02: [[hv]]}\n";
    let cluster = Cluster::deployed(&format!("{SMALL}{levels}").replace("node02", "2nd"));
    assert_shows(&cluster.run("node01", "cibadmin -Q"), &["id=\"node01-level-1\"", "id=\"_2nd-level-1\""]);
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
}

#[test]
fn a_database_does_not_start_with_an_access_line_that_refers_to_a_missing_file() {
    let text =
        include_str!("../../tests/specs/quickstart.yaml").replace(", identity_file: /etc/cluster/fence_virsh_key", "");
    let report = Cluster::blank(&replaced(&text, "/pgsql}", "/pgsql, access: [host all @admins all md5]}")).apply();
    assert_shows(&report_text(&report), &["could not load pg_hba.conf"]);
}

#[test]
fn an_interface_that_gives_its_link_monitor_an_invalid_id_is_refused() {
    let text = replaced(SMALL, "/24}", "/24, interface: eth0.7@eth0}");
    assert_shows(&validate(&text), &["error[bad-id]", "write only the part before `@`"]);
}
