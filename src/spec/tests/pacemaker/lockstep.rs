//! Tests of the rules for `lockstep: true`, and of its default. Each makes one mistake in `specs/postgres-ha.yaml`.

use super::*;

const KEY: &str = "    lockstep: true\n";
const REPLICA: &str = "    replica: ";
const BRICKS: &str = "node02:/glvol00/brick]";

fn uses_lockstep(text: &str) -> bool {
    let spec = from_bytes("test.yaml", text.into()).spec;
    spec.is_some_and(|spec| spec.volumes.values().any(crate::desired::Volume::uses_lockstep))
}

/// Asserts all findings of the lockstep rules, each as `code @ underlined text`. Without the key, there are none, and
/// the volume uses lockstep only if it can.
#[track_caller]
fn assert_refused(replacements: &[(&str, &str)], expected: &[&str]) {
    let text =
        replacements.iter().fold(POSTGRES_HA.replace(REPLICA, &format!("{KEY}{REPLICA}")), |text, (from, to)| {
            assert!(text.contains(from), "the spec does not contain {from}");
            text.replacen(from, to, 1)
        });
    let own = |text: &str| findings_in(text).into_iter().filter(|it| it.starts_with("lockstep-")).collect::<Vec<_>>();
    assert_eq!(own(&text), expected, "\n{text}");
    let by_default = text.replace(KEY, "");
    assert_eq!((own(&by_default), uses_lockstep(&by_default)), (vec![], expected.is_empty()), "\n{text}");
}

#[test]
fn lockstep_has_no_minimum_ping_timeout() {
    let options = "    options: {network.ping-timeout: 10, cluster.quorum-type: fixed, cluster.quorum-count: 2}\n";
    let text = POSTGRES_HA.replace(REPLICA, &format!("{KEY}{options}{REPLICA}"));
    assert_eq!(from_bytes("test.yaml", text.into_bytes()).findings, []);
}

#[test]
fn the_default_is_not_saved_in_the_cib() {
    let volumes = from_bytes("test.yaml", POSTGRES_HA.into()).spec.unwrap().volumes;
    assert!(uses_lockstep(POSTGRES_HA) && !serde_json::to_string(&volumes).unwrap().contains("lockstep"));
}

#[test]
fn a_node_without_a_brick_does_not_end_the_default() {
    assert!(uses_lockstep(&with_nodes(3)) && uses_lockstep(&with_nodes(3).replace("restricted: true, ", "")));
}

#[test]
fn lockstep_requires_two_replicas_on_the_same_two_nodes() {
    let third = ("\nnodes:\n", "\nnodes:\n  node03: {id: 3}\n");
    let three = [third, ("replica: 2", "replica: 3"), (BRICKS, "node02:/glvol00/brick, node03:/glvol00/brick]")];
    assert_refused(&three, &["lockstep-shape @ lockstep: true"]);
    let other_pair = (BRICKS, "node02:/glvol00/brick, node01:/b/2, node03:/b/2]");
    assert_refused(&[third, other_pair], &["lockstep-shape @ node03:/b/2"]);
    assert_refused(&[(BRICKS, "node01:/b/2]")], &["lockstep-shape @ node01:/b/2"]);
    assert_refused(&[(BRICKS, "node02:/glvol00/brick, node02:/b/2, node01:/b/2]")], &[]);
    let elsewhere = ("nodes: {node01: 1, node02: 2}", "nodes: {node03: 1}");
    assert_refused(&[third, elsewhere], &["lockstep-nodes @ failoverDomain: dom01"]);
}

#[test]
fn lockstep_requires_fencing_and_a_strict_heal_gate() {
    let devices =
        &POSTGRES_HA[POSTGRES_HA.find("fenceDevices:").unwrap()..POSTGRES_HA.find("failoverDomains:").unwrap()];
    assert_refused(&[(devices, "fencing: {none: a test}\n")], &["lockstep-fencing @ lockstep: true"]);
    let open = ("    resources:", "    healGate: prefer\n    acceptDataLoss: a cache\n    resources:");
    assert_refused(&[open], &["lockstep-gate @ healGate: prefer"]);
}

#[test]
fn lockstep_requires_exactly_one_mount_in_one_service() {
    let mount = "      - mount: gldata00\n";
    assert_refused(&[(mount, "")], &["lockstep-mount @ lockstep: true"]);
    let second = ("mounts:\n", "mounts:\n  backup: {volume: data00, path: /backup}\n");
    assert_refused(&[second], &["lockstep-mount @ volume: data00"]);
    assert_refused(&[second, (mount, &format!("{mount}      - mount: backup\n"))], &["lockstep-mount @ mount: backup"]);
}

#[test]
fn lockstep_refuses_options_that_change_quorum_or_heal() {
    for option in [
        "cluster.quorum-type: auto",
        "cluster.quorum-count: 1",
        "cluster.server-quorum-type: server",
        "cluster.self-heal-daemon: on",
        "cluster.data-self-heal: on",
        "cluster.metadata-self-heal: on",
        "cluster.entry-self-heal: on",
        "cluster.ensure-durability: off",
        "cluster.favorite-child-policy: mtime",
        "cluster.brick-multiplex: on",
    ] {
        let options = format!("{KEY}    options: {{{option}}}\n");
        assert_refused(&[(KEY, &options)], &[&format!("lockstep-option @ {option}")]);
    }
    assert_refused(&[("profile: postgresql", "profile: virt")], &["lockstep-option @ profile: virt"; 2]);
    for option in ["backup-volfile-servers=node02m", "xlator-option=x.quorum-count=1"] {
        assert_refused(&[("log-level=WARNING", option)], &[&format!("lockstep-option @ {option}")]);
    }
}
