//! Tests of the sections for Corosync and Pacemaker. Each test makes one mistake in `specs/postgres-ha.yaml` and checks
//! the findings.

mod cross_checks;
mod derived_timeouts;
mod fencing;
mod lockstep;
mod services;

use super::*;

/// A valid spec without warnings.
const POSTGRES_HA: &str = include_str!("../../../../specs/postgres-ha.yaml");
/// The replacement after which the safety of the volume depends on timeouts.
const WITHOUT_LOCKSTEP: (&str, &str) = ("replica: 2", "replica: 2\n    lockstep: false");

/// The text of `postgres-ha.yaml` after these replacements. Each old text must exist.
#[track_caller]
fn postgres_ha_with(replacements: &[(&str, &str)]) -> String {
    let mut text = POSTGRES_HA.to_owned();
    for (from, to) in replacements {
        assert!(text.contains(from), "the spec does not contain {from}");
        text = text.replace(from, to);
    }
    text
}

/// All findings except `replica-2`, each as `code @ underlined text`.
fn findings_in(text: &str) -> Vec<String> {
    let loaded = from_bytes("test.yaml", text.as_bytes().to_vec());
    let others = loaded.findings.iter().filter(|located| located.finding.code != "replica-2");
    others.map(|located| format!("{} @ {}", located.finding.code, &text[located.at.start..located.at.end])).collect()
}

/// Asserts the validation findings for `postgres-ha.yaml` with the text `from` replaced by `to`.
#[track_caller]
fn assert_findings_after(from: &str, to: &str, expected: &[&str]) {
    let text = postgres_ha_with(&[(from, to)]);
    assert_eq!(findings_in(&text), expected, "\n{text}");
}

/// The message and the hint of the only finding with this code.
#[track_caller]
fn message(replacements: &[(&str, &str)], code: &str) -> String {
    let loaded = from_bytes("test.yaml", postgres_ha_with(replacements).into_bytes());
    let mut found = loaded.findings.into_iter().map(|located| located.finding).filter(|finding| finding.code == code);
    let finding = found.next().unwrap_or_else(|| panic!("there is no {code}"));
    assert_eq!(found.next(), None);
    format!("{} ({})", finding.message, finding.hint.unwrap_or_default())
}

/// Whether `postgres-ha.yaml` becomes invalid when the text `from` is replaced by `to`.
#[track_caller]
fn is_rejected(from: &str, to: &str) -> bool {
    let findings = from_bytes("test.yaml", postgres_ha_with(&[(from, to)]).into_bytes()).findings;
    findings.iter().any(|located| located.finding.severity != Severity::Warning)
}

const TWO_NODES: &str =
    "  node02: {id: 2, addresses: {management: 192.168.8.12, cluster: node02h, storage: node02m}}\n";
const PLUGS: &str = "plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster}";

/// The text of `postgres-ha.yaml` extended to `count` nodes, each with a plug in the fence device.
fn with_nodes(count: usize) -> String {
    let mut nodes = TWO_NODES.to_owned();
    let mut plugs = PLUGS.trim_end_matches('}').to_owned();
    for n in 3..=count {
        writeln!(nodes, "  node0{n}: {{id: {n}}}").unwrap();
        write!(plugs, ", node0{n}: vm{n}").unwrap();
    }
    plugs.push('}');
    postgres_ha_with(&[(TWO_NODES, &nodes), (PLUGS, &plugs)])
}

#[test]
fn two_replicas_run_in_lockstep_or_the_spec_says_that_they_do_not() {
    let article = include_str!("../../../../specs/article.yaml");
    for text in [POSTGRES_HA, &postgres_ha_with(&[WITHOUT_LOCKSTEP]), &with_nodes(3), article] {
        assert_eq!(from_bytes("test.yaml", text.into()).findings, []);
    }
    let shared = postgres_ha_with(&[("mounts:\n", "mounts:\n  shared: {volume: data00, path: /shared}\n")]);
    let one_node = with_nodes(3).replace("{node01: 1, node02: 2}", "{node01: 1, node03: 2}");
    for text in [article.replace("    lockstep: false\n", ""), shared, one_node] {
        let findings = from_bytes("test.yaml", text.into()).findings;
        let found: Vec<_> = findings.iter().map(|it| (it.finding.code, it.finding.severity)).collect();
        assert_eq!(found, [("replica-2", Severity::ErrorIfNew)]);
    }
}

#[test]
fn every_node_needs_its_own_id() {
    assert_findings_after("node02: {id: 2, ", "node02: {", &["missing-id @ node02"]);
    assert!(
        message(&[("node02: {id: 2, ", "node02: {")], "missing-id")
            .ends_with("(write `id: 2`, and do not change it later)")
    );
    assert_findings_after("node02: {id: 2, ", "node02: {id: 1, ", &["duplicate-id @ id: 1"]);
    let without = "apiVersion: bricklayer/v1\ncluster: c\ntransport: ssh\nnodes: {a: {}, b: {}}\n";
    assert_eq!(findings_in(without), ["nothing-to-do @ "], "ids are only needed for Corosync");
}

#[test]
fn every_node_needs_its_own_cluster_address() {
    assert_findings_after("cluster: node01h", "cluster: 127.0.0.1", &["loopback-address @ cluster: 127.0.0.1"]);
    assert_findings_after("cluster: node01h", "cluster: node02h", &["duplicate-address @ cluster: node02h"]);
}

#[test]
fn a_cluster_with_a_single_node_is_reported() {
    let one = "apiVersion: bricklayer/v1\ncluster: c\ntransport: T\nnodes: {a: {id: 1}}\ncorosync: {}\n";
    assert_eq!(findings_in(&one.replace('T', "ssh")), ["one-node @ nodes"]);
    assert_eq!(findings_in(&one.replace('T', "local")), ["local-with-manager @ transport: local"]);
}

#[test]
fn a_token_needs_a_unit_and_a_reasonable_length() {
    for bad in ["20", "0s", "-3s", "3 s", "25h", "three"] {
        assert_findings_after("token: 20s", &format!("token: {bad}"), &[&format!("bad-value @ {bad}")]);
    }
    assert_findings_after("token: 20s", "token: 100ms", &["token-too-short @ token: 100ms"]);
    assert_findings_after("token: 20s", "token: 1500ms", &["short-token @ token: 1500ms"]);
    assert!(message(&[("token: 20s", "token: 1500ms")], "short-token").contains("lost after 1.8 s"));
    assert_findings_after("token: 20s", "token: 17m", &["token-too-long @ token: 17m"]);
    let long = message(&[("token: 20s", "token: 17m")], "token-too-long");
    assert!(long.contains("1020 s token + 2 s consensus") && long.contains("1013 s"), "{long}");
}

#[test]
fn only_an_even_number_of_nodes_needs_a_quorum_device() {
    assert_eq!(findings_in(&with_nodes(3)), [""; 0]);
    assert_eq!(findings_in(&with_nodes(4)), ["even-votes @ nodes"]);
    let device = |count: usize, device: &str| {
        findings_in(&format!("{}quorumDevice: {{tls: off, {device}}}\n", with_nodes(count)))
    };
    assert_eq!(device(4, "host: qd1"), [""; 0]);
    assert_eq!(device(2, "host: qd1"), [""; 0]);
    assert_eq!(device(3, "host: qd1"), ["odd-votes @ quorumDevice"]);
    assert_eq!(device(3, "host: qd1, algorithm: lms"), [""; 0]);
    for host in ["node01", "NODE01", "node02m", "node01h", "192.168.8.12"] {
        assert_eq!(device(2, &format!("host: {host}")), [format!("quorum-device-on-node @ host: {host}")]);
    }
    assert_eq!(device(2, "host: 'a b'"), ["bad-value @ 'a b'"]);
    assert_eq!(device(2, "algorithm: ffsplit"), ["missing-key @ quorumDevice"]);
}

#[test]
fn a_quorum_device_needs_tls_or_an_explicit_decision_against_it() {
    let device = |tls: &str| findings_in(&format!("{}quorumDevice: {{host: qd1{tls}}}\n", with_nodes(2)));
    assert_eq!(device(""), ["quorum-device-in-clear @ quorumDevice"]);
    assert_eq!(device(", tls: on"), ["quorum-device-may-be-in-clear @ tls: on"]);
    for tls in ["off", "required"] {
        assert_eq!(device(&format!(", tls: {tls}")), [""; 0]);
    }
    assert_eq!(device(", tls: yes"), ["bad-value @ yes"]);
}

#[test]
fn failover_domains_need_existing_nodes_with_valid_priorities() {
    let nodes = "nodes: {node01: 1, node02: 2}";
    assert_findings_after(nodes, "nodes: {}", &["empty-domain @ nodes"]);
    assert_findings_after(nodes, "nodes: {node01: 1, nod02: 2}", &["unknown-node @ nod02: 2"]);
    assert_findings_after(
        nodes,
        "nodes: {node01: 0, node02: 101}",
        &["priority-range @ node01: 0", "priority-range @ node02: 101"],
    );
    assert_findings_after(nodes, "nodes: {node01: -1}", &["wrong-type @ -1"]);
    assert_findings_after(nodes, "ordered: true, nodes: {node01: 1, node02: 1}", &["equal-priorities @ node02: 1"]);
    assert!(!is_rejected(nodes, "ordered: true, nodes: {node01: 1, node02: 1}"), "it is a warning");
    assert_findings_after("restricted: true", "restricted: maybe", &["wrong-type @ maybe"]);
    let text = postgres_ha_with(&[
        ("restricted: true", "restricted: true, failback: true"),
        ("20s}", "20s, start: afterHeal}"),
    ]);
    assert_eq!(findings_in(&text), ["failback-unordered @ failback: true"]);
}
