//! Tests that validation refuses what `GlusterFS` and Corosync refuse, and only warns about what can work.

use super::{HEAD, THREE, messages, mounts, options, volume, with};
use crate::model::Severity;

/// Asserts that `text` has a finding with this code and severity whose message or hint contains `part`.
#[track_caller]
fn assert_reports(text: &str, severity: Severity, code: &str, part: &str) {
    let findings = crate::spec::from_bytes("test.yaml", text.into()).findings;
    let is_it = |(located, message): (&crate::model::Located, &String)| {
        (located.finding.severity, located.finding.code) == (severity, code) && message.contains(part)
    };
    assert!(findings.iter().zip(&messages(text)).any(is_it), "{text}\n{findings:#?}");
}

/// A spec with a volume on two nodes that have these management addresses.
fn addresses(first: &str, second: &str) -> String {
    format!(
        "{HEAD}nodes:\n  a: {{addresses: {{management: '{first}'}}}}\n  b: {{addresses: {{management: '{second}'}}}}\n\
         volumes: {{v: {{replica: 2, lockstep: false, bricks: [a:/b/v, b:/b/v]}}}}\n"
    )
}

#[test]
fn one_host_in_two_spellings_is_a_duplicate() {
    for (first, second) in [
        ("db", "DB"),
        ("db.example.org", "db.example.org."),
        ("fd00::1", "FD00:0::01"),
        ("10.0.0.1", "::ffff:10.0.0.1"),
    ] {
        assert_reports(&addresses(first, second), Severity::Error, "duplicate-address", "already an address of a");
    }
    assert_reports(&addresses("db", "db.example.org"), Severity::Warning, "similar-address", "same machine");
    let nodes = "nodes: {DB: {id: 1, addresses: {management: x}}, db: {id: 2, addresses: {management: y}}}";
    assert_reports(&format!("{HEAD}{nodes}\ncorosync: {{}}\n"), Severity::Error, "duplicate-node", "ignores the case");
}

#[test]
fn hosts_that_gluster_refuses_are_reported() {
    assert_reports(&addresses("0.example.org", "b"), Severity::Error, "loopback-address", "storage: ");
    for host in ["db_1", "db-.example.org", "db.example.org."] {
        assert_reports(&addresses(host, "b"), Severity::Warning, "bad-address", "peer probe");
    }
    for host in ["10.0.0.010", "10.0.0.256", "10.0.1"] {
        assert_reports(&addresses(host, "b"), Severity::Warning, "bad-address", "IPv4");
    }
}

#[test]
fn a_node_id_that_knet_refuses_gets_a_warning() {
    let text = format!("{HEAD}nodes: {{a: {{id: 1}}, b: {{id: 65536}}}}\ncorosync: {{}}\n");
    assert_reports(&text, Severity::Warning, "large-id", "65536");
}

#[test]
fn volumes_and_bricks_that_gluster_refuses_are_errors() {
    let valid = volume(&["replica: 3", THREE]);
    assert_reports(&valid.replace("data:", "all:"), Severity::Error, "reserved-name", "`all`");
    assert_reports(&valid.replace("/b/d/1", "/b/d:1"), Severity::Error, "bad-value", "colon");
    assert_reports(&valid.replace("/b/d/1", &"/long".repeat(50)), Severity::Error, "path-too-long", "255");
}

#[test]
fn options_that_volume_set_refuses_say_what_to_write() {
    for (option, severity, code, part) in [
        ("group: virt", Severity::Error, "option-group", "profile: virt"),
        ("group: samba", Severity::Error, "option-group", "/var/lib/glusterd/groups/samba"),
        ("auth.allow: 10.0.0.1 10.0.0.2", Severity::Error, "option-value", "commas"),
        ("features.scrub-freq: yearly", Severity::Error, "option-value", "monthly"),
        ("features.scrub-freq: daily", Severity::Warning, "option-without-feature", "features.bitrot: on"),
        ("cluster.quorum-count: 4", Severity::Warning, "option-of-other-type", "from 1 to 3"),
        ("cluster.brick-multiplex: on", Severity::Warning, "pool-option", "poolOptions"),
        ("nfs-ganesha: enable", Severity::Warning, "manual-option", "gluster nfs-ganesha enable"),
    ] {
        assert_reports(&options(&format!("      {option}\n")), severity, code, part);
    }
}

#[test]
fn pool_options_must_be_options_of_the_pool() {
    for (option, code, part) in [
        ("network.ping-timeout: 20", "volume-option", "each volume"),
        ("cluster.brick-multiplx: on", "unknown-option", "cluster.brick-multiplex"),
        ("cluster.server-quorum-ratio: 160", "option-value", "percentage"),
        ("cluster.enable-shared-storage: enable", "manual-option", "gluster volume set all"),
    ] {
        assert_reports(&with(&format!("poolOptions: {{{option}}}\n")), Severity::Error, code, part);
    }
    let twice = options("      cluster.brick-multiplex: on\n") + "poolOptions: {cluster.brick-multiplex: off}\n";
    assert_reports(&twice, Severity::Error, "pool-option", "only once");
}

#[test]
fn a_quota_needs_directories_and_sizes() {
    for (lines, part) in [
        ("quota: {web: 1GB}", "not a path"),
        ("quota: {/web/: 1GB}", "not a path"),
        ("quota: {/web: 0}", "not a size"),
        ("quota: {/web: 1GB}\n    options: {features.quota: off}", "turns it off"),
    ] {
        assert_reports(&volume(&["replica: 3", THREE, lines]), Severity::Error, "bad-quota", part);
    }
}

#[test]
fn mount_options_are_those_of_mount_glusterfs() {
    let with = |option: &str| mounts(&format!("  m: {{volume: data, path: /m, options: ['{option}']}}\n"));
    for good in ["xlator-option=*dht.readdir-optimize=on", "log-file=/var/log/100%.log", "context=\"u:r:t:s0\"", "x-a"]
    {
        assert_eq!(messages(&with(good)), [""; 0], "{good}");
    }
    for (bad, part) in [("loglevel=INFO", "did you mean `log-level`"), ("acl=on", "write `acl`"), ("hard", "man ")] {
        assert_reports(&with(bad), Severity::Warning, "unknown-mount-option", part);
    }
}
