//! Tests of reading a spec: the findings for each kind of mistake, and their positions.

mod follow_ups;
mod pacemaker;
mod real_programs;
mod spellings;
mod unknown_keys;

use std::fmt::Write as _;

use proptest::prelude::*;

use super::*;

const HEAD: &str = "apiVersion: bricklayer/v1\ncluster: c\ntransport: {ssh: {user: root}}\n";
const NODES: &str = "nodes:\n  node01: {}\n  node02: {}\n  node03: {}\n";

/// A valid start of a spec in lines 1 to 7, and `rest` from line 8.
fn with(rest: &str) -> String {
    format!("{HEAD}{NODES}{rest}")
}

fn findings(text: &str) -> Vec<(usize, usize, &'static str)> {
    let loaded = from_bytes("test.yaml", text.as_bytes().to_vec());
    loaded.findings.iter().map(|l| (l.at.line, l.at.column, l.finding.code)).collect()
}

/// Asserts that `text` has exactly these findings, each as `line:column code`.
#[track_caller]
fn assert_findings(text: &str, expected: &[&str]) {
    let findings: Vec<String> =
        findings(text).iter().map(|(line, column, code)| format!("{line}:{column} {code}")).collect();
    assert_eq!(findings, expected, "\n{text:.2000}");
}

fn messages(text: &str) -> Vec<String> {
    let loaded = from_bytes("test.yaml", text.as_bytes().to_vec());
    loaded
        .findings
        .into_iter()
        .map(|l| format!("{} ({})", l.finding.message, l.finding.hint.unwrap_or_default()))
        .collect()
}

/// A spec with a volume that has these lines.
fn volume(lines: &[&str]) -> String {
    let lines: Vec<String> = lines.iter().map(|line| format!("    {line}\n")).collect();
    with(&format!("volumes:\n  data:\n{}", lines.concat()))
}

const THREE: &str = "bricks: [node01:/b/d/1, node02:/b/d/2, node03:/b/d/3]";

fn options(lines: &str) -> String {
    with(&format!("volumes:\n  data:\n    replica: 3\n    {THREE}\n    options:\n{lines}"))
}

fn mounts(lines: &str) -> String {
    with(&format!("volumes:\n  data: {{replica: 3, {THREE}}}\nmounts:\n{lines}"))
}

#[test]
fn an_exception_with_a_reason_turns_an_error_into_a_warning() {
    let text = |exceptions: &str| {
        let bricks = "bricks: [node01:/b/d/1, node01:/b/d/2, node03:/b/d/3]";
        volume(&["replica: 3", bricks]) + exceptions
    };
    let load = |exceptions: &str| from_bytes("test.yaml", text(exceptions).into_bytes());
    assert!(load("").spec.is_none());
    let accepted = load("exceptions: {set-on-one-node: the second machine is ordered}\n");
    assert!(accepted.spec.is_some(), "{:?}", accepted.findings);
    let [warning] = &accepted.findings[..] else { panic!("{:?}", accepted.findings) };
    assert!(warning.finding.message.ends_with("accepted because: the second machine is ordered"), "{warning:?}");
    assert!(load("exceptions: {set-on-one-node: ''}\n").spec.is_none(), "without a reason");
    assert!(load("exceptions: {unfilled-set: why not}\n").spec.is_none(), "glusterd would reject it");
}

#[test]
fn a_valid_spec_has_no_findings() {
    let loaded = from_bytes("good.yaml", volume(&["replica: 3", THREE]).into_bytes());
    assert_eq!(loaded.findings, []);
    assert_eq!(loaded.spec.unwrap().nodes.len(), 3);
}

#[test]
fn option_values_remain_exactly_as_written() {
    let text = options(
        "      user.a: on\n      user.b: 010\n      user.c: 1GB\n      user.d: yes\n      user.e: 1e3\n      user.f: '12:30'\n      user.g: 0x1F\n      user.h: 1_000\n",
    );
    let spec = from_bytes("test.yaml", text.into_bytes()).spec.unwrap();
    let values: Vec<&str> = spec.volumes.values().next().unwrap().options.values().map(String::as_str).collect();
    assert_eq!(values, ["on", "010", "1GB", "yes", "1e3", "12:30", "0x1F", "1_000"]);
}

#[test]
fn files_that_are_not_valid_text_are_rejected_with_a_position() {
    assert_findings("", &["1:1 empty"]);
    assert_findings("# only a comment\n", &["1:1 empty"]);
    assert_findings("a: b\0", &["1:5 control-character"]);
    assert_findings(&"x".repeat(MAX_SIZE + 1), &["1:1 too-large"]);
    let loaded = from_bytes("test.yaml", b"cluster: c\nname: \xff\n".to_vec());
    assert_eq!((loaded.findings[0].at.line, loaded.findings[0].at.column), (2, 7));
    assert_eq!(loaded.findings[0].finding.code, "not-utf8");
}

#[test]
fn invalid_yaml_is_rejected_with_a_position() {
    assert_findings("cluster: [a, b\nnodes: {}\n", &["2:6 yaml"]);
    assert_findings("cluster: c\n\tnodes: {}\n", &["2:1 yaml"]);
    assert_findings("cluster: c\nnodes:\n  a: {}\n\tb: {}\n", &["4:1 yaml"]);
    assert_findings("just a sentence\n", &["1:1 wrong-type"]);
    assert_findings("- a\n- b\n", &["1:1 wrong-type"]);
}

#[test]
fn surprising_features_of_yaml_are_rejected() {
    assert_findings(&with("volumes: {}\nnodes: {}\n"), &["1:1 nothing-to-do", "9:1 duplicate-key"]);
    assert_findings(&volume(&["replica: 3", "replica: 3", THREE]), &["11:5 duplicate-key"]);
    assert_findings(&volume(&["replica: !vault 3", THREE]), &["10:14 tag"]);
    assert_findings(&volume(&["replica: !!seq 3", THREE]), &["10:14 tag"]);
    assert_findings(&volume(&["<<: {replica: 3}", THREE]), &["10:5 merge-key", "10:5 unknown-key"]);
    assert_findings(&format!("{}---\na: b\n", volume(&["replica: 3", THREE])), &["12:1 second-document"]);
    assert_findings(&"- ".repeat(200), &["1:33 too-deep"]);
    // The YAML parser has its own limit, which applies first here.
    assert_findings(&"[".repeat(10_000), &["1:256 yaml"]);
    assert_findings(&"a: {".repeat(10_000), &["1:64 too-deep"]);
}

#[test]
fn an_alias_bomb_is_rejected_quickly() {
    let mut bomb = "a0: &a0 [x, x, x, x, x, x, x, x, x]\n".to_owned();
    for level in 1..=9 {
        let items = vec![format!("*a{}", level - 1); 9].join(", ");
        writeln!(bomb, "a{level}: &a{level} [{items}]").unwrap();
    }
    assert_eq!(findings(&bomb).iter().filter(|(.., code)| *code == "alias").count(), 1);
}

#[test]
fn one_mistake_does_not_hide_others() {
    let text = "apiVersion: bricklayer/v1\ncluster: c\nnodes:\n  node01: {id: one}\n  node02: {adresses: {}}\n  node03: {}\nvolumes:\n  bad: {replica: two, brick: []}\n  data: {replica: 3, bricks: [node01:/b/d/1, node02:/b/d/2, node04:/b/d/3]}\nmounts:\n  data: {volume: dat, path: data}\n  more: {volume: dta, path: /more}\n  bad: {volume: bad, path: /bad}\n";
    assert_findings(
        text,
        &[
            "1:1 missing-key",
            "4:16 wrong-type",
            "5:12 unknown-key",
            "8:18 wrong-type",
            "9:61 unknown-node",
            "11:29 bad-value",
            "12:10 unknown-volume",
        ],
    );
    assert!(messages(text)[2].ends_with("(did you mean `addresses`?)"), "{:?}", messages(text));
    assert!(from_bytes("test.yaml", text.as_bytes().to_vec()).spec.is_none());
}

#[test]
fn version_cluster_and_transport_are_required_and_checked() {
    assert_findings("cluster: c\n", &["1:1 missing-key", "1:1 missing-key", "1:1 missing-key", "1:1 nothing-to-do"]);
    let spec = |from: &str, to: &str| volume(&["replica: 3", THREE]).replace(from, to);
    assert_findings(&spec("transport: {ssh: {user: root}}\n", ""), &["1:1 missing-key"]);
    assert_findings(&spec("bricklayer/v1", "bricklayer/v2"), &["1:13 bad-value"]);
    assert_findings(&spec("{ssh: {user: root}}", "telnet"), &["3:12 bad-value"]);
    assert_findings(&spec("{ssh: {user: root}}", "{ssh: {}, local: {}}"), &["3:1 bad-value"]);
    assert_findings(&spec("user: root", "usr: root"), &["3:19 unknown-key"]);
    assert_findings(&spec("user: root", "user: -oProxyCommand=x"), &["3:19 bad-name"]);
    assert_findings(&spec("user: root", "port: 0"), &["3:19 bad-value"]);
    assert_findings(&spec("user: root", "identityFile: -x"), &["3:19 bad-value"]);
    assert_findings(&spec("cluster: c", "cluster: ../c"), &["2:10 bad-value"]);
    assert_findings(&spec("cluster: c", "cluster:"), &["2:1 wrong-type"]);
}

#[test]
fn future_sections_are_distinguished_from_typos() {
    assert_findings(&with("manager: rgmanager\nvolmes: {}\n"), &["8:1 not-managed-yet", "9:1 unknown-key"]);
    assert!(messages(&with("volmes: {}\n"))[0].contains("did you mean `volumes`?"));
}

#[test]
fn names_that_could_be_options_or_shell_words_are_rejected() {
    for bad in ["-rf", "'a b'", "'a;b'", "'$(x)'", "'`x`'", "'a''b'", "'a\"b'", "'a%b'", "'a:b'", "knötchen"] {
        assert_findings(
            &format!("{HEAD}nodes:\n  {bad}: {{}}\n"),
            &["1:1 nothing-to-do", "4:1 no-nodes", "5:3 bad-name"],
        );
    }
    let long = "v".repeat(256);
    assert_findings(&with(&format!("volumes:\n  {long}: {{}}\n")), &["9:3 bad-name"]);
}

#[test]
fn numbers_must_be_whole_and_without_quotes() {
    assert_findings(&volume(&["replica: ~", THREE]), &["10:5 wrong-type"]);
    for bad in ["two", "'3'", "03", "+03", "0x", "0x+3", "-0x3", "3.0", "-3", "1e1", "4294967296", "yes", "[3]", "{}"] {
        assert_findings(&volume(&[&format!("replica: {bad}"), THREE]), &["10:14 wrong-type"]);
    }
}

#[test]
fn brick_paths_must_be_absolute_and_without_dots() {
    for bad in ["b", "/", "/b/../c", "/b/./c", "//", "b/", "/b c", "/ä", "/b;c", "/$(x)"] {
        let text = volume(&["replica: 2", &format!("bricks: ['node01:{bad}', node02:/b/d]")]);
        assert_findings(&text, &["11:14 bad-value"]);
    }
    assert_findings(&volume(&["bricks: [node01]"]), &["10:14 bad-value"]);
    assert_findings(&volume(&["bricks: [{node: node01}]"]), &["10:14 missing-key"]);
    assert_findings(&volume(&["bricks: [{node: node01, path: /a/b, filesystem: xfs}]"]), &["10:14 bad-value"]);
    assert_findings(&volume(&["bricks: node01:/a/b"]), &["10:13 wrong-type"]);
}

#[test]
fn nodes_need_different_ids_and_addresses() {
    let nodes = |nodes: &str| format!("{HEAD}nodes:\n{nodes}volumes: {{d: {{disperse: 3, bricks: []}}}}\n");
    let end = |line: usize| format!("{line}:28 no-bricks");
    assert_findings(&format!("{HEAD}nodes:\n"), &["1:1 nothing-to-do", "4:1 no-nodes"]);
    assert_findings(&nodes("  a: {id: 1}\n  b: {id: 1}\n"), &["6:7 duplicate-id", &end(7)]);
    assert_findings(&nodes("  a: {id: 0}\n"), &["5:7 bad-value", &end(6)]);
    let same =
        "  a: {addresses: {management: 10.0.0.1}}\n  b: {addresses: {management: 10.0.0.2, storage: 10.0.0.1}}\n";
    assert_findings(&nodes(same), &["6:41 duplicate-address", &end(7)]);
    assert_findings(&nodes("  a: {}\n  b: {addresses: {storage: a}}\n"), &["6:19 duplicate-address", &end(7)]);
    assert_findings(&nodes("  a: {addresses: {storage: '10.0.0.1:22'}}\n"), &["5:28 bad-value", &end(6)]);
    assert_findings(&nodes("  a: {addresses: {storage: {name: a, ip: 10.0.0.256}}}\n"), &["5:42 bad-value", &end(6)]);
    let loopback = "  a: {addresses: {storage: localhost}}\n  b: {addresses: {management: 127.0.0.1}}\n";
    assert_findings(&nodes(loopback), &["5:19 loopback-address", "6:19 loopback-address", &end(7)]);
}

#[test]
fn managed_hosts_need_an_ip_address_for_every_name() {
    let text =
        volume(&["replica: 3", THREE]).replace("node01: {}", "node01: {addresses: {cluster: n1h, storage: 10.0.0.1}}");
    let text = text.replace("node02: {}", "node02: {addresses: {storage: {name: n2, ip: 10.0.0.2}}}");
    assert_findings(&format!("{text}hosts: managed\n"), &["5:24 hosts-need-ip", "7:3 hosts-need-ip"]);
}

#[test]
fn the_local_transport_allows_only_one_node() {
    let text = volume(&["replica: 3", THREE]).replace("{ssh: {user: root}}", "local");
    assert_findings(&text, &["3:1 local-with-many-nodes"]);
}

#[test]
fn unknown_names_are_reported_with_the_most_similar_one_that_is_not_in_use() {
    let text = volume(&["replica: 3", "bricks: [node01:/b/d/1, node02:/b/d/2, node04:/b/d/3]"]);
    assert_findings(&text, &["11:44 unknown-node"]);
    assert_eq!(messages(&text), ["there is no node `node04` (did you mean `node03`?)"]);
    assert_findings(&mounts("  m: {volume: dta, path: /m}\n"), &["11:7 unknown-volume"]);
    assert_findings(&mounts("  m: {volume: data, path: /m, nodes: [node01, nod02]}\n"), &["11:47 unknown-node"]);
    assert_findings(&mounts("  m: {volume: data, path: /m, nodes: []}\n"), &["11:31 no-nodes"]);
}

#[test]
fn bricks_must_form_complete_sets_on_different_nodes() {
    assert_findings(&volume(&["replica: 3", "bricks: [node01:/b/d/1, node02:/b/d/2]"]), &["11:5 unfilled-set"]);
    assert_findings(
        &volume(&["replica: 3", "bricks: [node01:/b/d/1, node02:/b/d/2, node01:/b/d/3]"]),
        &["11:44 set-on-one-node"],
    );
    assert_findings(
        &volume(&["disperse: 3", "bricks: [node01:/b/d/1, node01:/b/d/2, node03:/b/d/3]"]),
        &["11:29 set-on-one-node"],
    );
    assert_findings(&volume(&["replica: 3", "bricks: []"]), &["11:5 no-bricks"]);
    assert_findings(&volume(&["replica: 3"]), &["9:3 no-bricks"]);
}

#[test]
fn impossible_volume_layouts_are_rejected() {
    assert_findings(&volume(&["replica: 1", THREE]), &["10:5 replica-of-one"]);
    assert_findings(&volume(&["replica: 0", THREE]), &["10:5 replica-of-one"]);
    assert_findings(&volume(&["replica: 3", "arbiter: 2", THREE]), &["11:5 arbiter-arity"]);
    assert_findings(&volume(&["arbiter: 1", "disperse: 3", THREE]), &["10:5 arbiter-arity"]);
    assert_findings(&volume(&["replica: 3", "disperse: 3", THREE]), &["11:5 replica-and-disperse"]);
    assert_findings(&volume(&["replica: 3", "redundancy: 1", THREE]), &["11:5 redundancy-alone"]);
    assert_findings(&volume(&["disperse: 3", "redundancy: 0", THREE]), &["11:5 redundancy-range"]);
    assert_findings(&volume(&["disperse: 3", "redundancy: 2", THREE]), &["11:5 redundancy-range"]);
    assert_findings(&volume(&["disperse: 2", THREE]), &["10:5 redundancy-range"]);
}

#[test]
fn paths_must_not_overlap_on_a_node() {
    let bricks = |bricks: &str| volume(&["disperse: 3", &format!("bricks: [{bricks}]")]);
    assert_findings(
        &bricks("node01:/b/d, node02:/b/d, node01:/b/d"),
        &["11:40 duplicate-brick", "11:40 set-on-one-node"],
    );
    assert_findings(&bricks("node01:/b/d/x, node02:/b/d, node03:/b/d"), &[]);
    let other = |brick: &str| {
        format!(
            "{}  more:\n    disperse: 3\n    bricks: [{brick}, node02:/m/m, node03:/m/m]\n",
            volume(&["replica: 3", THREE])
        )
    };
    assert_findings(&other("node01:/b/d/1"), &["14:14 duplicate-brick"]);
    assert_findings(&other("node01:/b/d/1/more"), &["14:14 brick-in-brick"]);
    assert_findings(&other("node01:/b/d"), &["11:14 brick-in-brick"]);
    assert_findings(&other("node01:/b/d/10"), &[]);
    assert_findings(
        &mounts("  m: {volume: data, path: /b}\n"),
        &["9:31 brick-in-mount", "9:46 brick-in-mount", "9:61 brick-in-mount"],
    );
    assert_findings(&mounts("  m: {volume: data, path: /b/d/1/m}\n"), &["11:21 mount-in-brick"]);
    assert_findings(
        &mounts("  m: {volume: data, path: /m}\n  n: {volume: data, path: /m}\n"),
        &["12:21 duplicate-mount"],
    );
    assert_findings(
        &mounts("  m: {volume: data, path: /m}\n  n: {volume: data, path: /m/n}\n"),
        &["12:21 mount-in-mount"],
    );
    assert_findings(
        &mounts("  m: {volume: data, path: /m, nodes: [node01]}\n  n: {volume: data, path: /m, nodes: [node02]}\n"),
        &[],
    );
    assert_findings(&mounts("  m: {volume: data, path: /etc/m}\n"), &["11:21 system-path"]);
    assert_findings(&mounts("  m: {volume: data, path: /m, state: absent}\n  n: {volume: data, path: /m}\n"), &[]);
}

#[test]
fn a_device_needs_a_single_mount_point_other_than_the_root() {
    let bricks = |first: &str| {
        volume(&["disperse: 3", "bricks:", &format!("  - {first}"), "  - node02:/b/d", "  - node03:/b/d"])
    };
    assert_findings(&bricks("node01:/b"), &["12:9 brick-at-root"]);
    assert_findings(&bricks("{node: node01, path: /b, device: /dev/vdb}"), &["12:9 brick-at-root"]);
    assert_findings(&bricks("{node: node01, path: /b/d, device: vdb}"), &["12:44 bad-value"]);
    let two = |first: &str, second: &str| {
        format!(
            "{}  more:\n    disperse: 3\n    bricks:\n      - {second}\n      - node02:/m/m\n      - node03:/m/m\n",
            bricks(first)
        )
    };
    let brick = |path: &str, device: &str| format!("{{node: node01, path: {path}, device: {device}}}");
    assert_findings(&two(&brick("/b/d", "/dev/vdb"), &brick("/b/e", "/dev/vdb")), &[]);
    assert_findings(&two(&brick("/b/d", "/dev/vdb"), &brick("/b/e", "/dev/vdc")), &["18:9 duplicate-device"]);
    assert_findings(&two(&brick("/b/d", "/dev/vdb"), &brick("/c/e", "/dev/vdb")), &["18:9 duplicate-device"]);
}

#[test]
fn volume_options_need_their_full_names() {
    assert_findings(&options("      network.pingtimeout: 20\n"), &["13:7 unknown-option"]);
    assert_findings(&options("      ping-timeout: 20\n"), &["13:7 short-option"]);
    assert_findings(&options("      cluster.brick-multiplex: on\n"), &["13:7 pool-option"]);
    assert_findings(&options("      user.bricklayer.options: x\n"), &["13:7 reserved-option"]);
    assert_findings(&options("      '-x': 1\n      'a b': 1\n"), &["13:7 bad-name", "14:7 bad-name"]);
    assert_findings(&options("      user.mine: anything at all\n"), &[]);
    assert!(messages(&options("      network.pingtimeout: 20\n"))[0].contains("did you mean `network.ping-timeout`?"));
}

#[test]
fn volume_options_only_accept_values_that_glusterd_accepts() {
    for bad in [
        "performance.io-cache: maybe",
        "client.event-threads: 33",
        "client.event-threads: many",
        "network.ping-timeout: 2000",
        "performance.write-behind-window-size: 1KB",
        "cluster.quorum-type: majority",
        "cluster.min-free-disk: plenty",
        "auth.allow: \"\"",
        "auth.allow: -x",
        "auth.allow: \"a\\nb\"",
    ] {
        assert_findings(&options(&format!("      {bad}\ntls: false\n")), &["13:7 option-value"]);
    }
    assert_findings(&options("      auth.allow:\n"), &["13:7 wrong-type"]);
    assert_findings(
        &options("      storage.owner-uid: -1\n      performance.cache-size: 1GB\n      features.shard: yes\n"),
        &[],
    );
}

#[test]
fn very_short_and_very_long_ping_timeouts_are_reported() {
    for (value, error) in [("0", true), ("1", true), ("2", false), ("9", false), ("43", false)] {
        let text = options(&format!("      network.ping-timeout: {value}\n"));
        assert_findings(&text, &["13:7 ping-timeout"]);
        assert_eq!(from_bytes("t", text.into_bytes()).spec.is_none(), error, "{value}");
    }
    assert_findings(&options("      network.ping-timeout: 10\n"), &[]);
    assert_findings(&options("      network.ping-timeout: 42\n"), &[]);
}

#[test]
fn the_writeback_cache_of_the_kernel_gets_a_warning() {
    let with = |value| mounts(&format!("  m: {{volume: data, path: /m, options: [kernel-writeback-cache={value}]}}\n"));
    assert_findings(&with("yes"), &["11:41 writeback-cache"]);
    assert_findings(&with("no"), &[]);
}

#[test]
fn every_mount_option_is_a_single_word() {
    for bad in ["'a,b'", "'a b'", "-o", "''", r"'a\b'", "\"a\\nb\"", "'a\"b'"] {
        let text = mounts(&format!("  m: {{volume: data, path: /m, options: [log-level=WARNING, {bad}]}}\n"));
        assert_findings(&text, &["11:60 mount-option"]);
    }
}

#[test]
fn a_mount_point_must_not_be_too_long_for_the_name_of_a_unit() {
    let mount = |letters: usize| mounts(&format!("  m: {{volume: data, path: /{}}}\n", "m".repeat(letters)));
    assert_findings(&mount(255 - ".mount".len()), &[]);
    assert_findings(&mount(256 - ".mount".len()), &["11:21 path-too-long"]);
}

#[test]
fn stopped_and_deleted_volumes_cannot_be_mounted() {
    let state = |state: &str| {
        mounts("  m: {volume: data, path: /m}\n").replace("replica: 3,", &format!("replica: 3, state: {state},"))
    };
    assert_findings(&state("stopped"), &["11:7 mount-of-stopped-volume"]);
    assert_findings(&state("absent"), &["11:7 mount-of-absent-volume"]);
    assert_findings(&state("gone"), &["9:29 bad-value"]);
    assert_findings(&with("volumes:\n  data: {state: absent}\n"), &[]);
}

#[test]
fn risky_configurations_cause_warnings() {
    assert_findings(&volume(&["replica: 2", "bricks: [node01:/b/d, node02:/b/d]"]), &["10:5 replica-2"]);
    assert_findings(&volume(&["bricks: [node01:/b/d]"]), &["10:5 no-redundancy"]);
    assert_findings(&volume(&["replica: 3", THREE, "allowRootPartition: true"]), &["12:5 root-partition"]);
    let even = volume(&["replica: 3", THREE, "profile: virt"]).replace("  node03", "  node04: {}\n  node03");
    assert_findings(&even, &["13:5 even-pool"]);
    let loaded = from_bytes("t", volume(&["bricks: [node01:/b/d]"]).into_bytes());
    assert!(loaded.spec.is_some(), "a spec with warnings can be used");
}

#[test]
fn the_starter_spec_has_no_findings() {
    let loaded = from_bytes("bricklayer.yaml", three_nodes("shop").into_bytes());
    assert_eq!(loaded.findings, []);
    assert_eq!(loaded.spec.unwrap().cluster.as_str(), "shop");
}

#[test]
fn a_spec_with_two_thousand_nodes_and_volumes_is_valid() {
    let mut text = format!("{HEAD}nodes:\n");
    for node in 0..2_000 {
        writeln!(text, "  n{node}: {{id: {}}}", node + 1).unwrap();
    }
    text.push_str("volumes:\n");
    for volume in 0..2_000 {
        let bricks: Vec<String> = (0..3).map(|i| format!("n{}:/b/v{volume}/d", (volume + i) % 2_000)).collect();
        writeln!(text, "  v{volume}: {{replica: 3, bricks: [{}]}}", bricks.join(", ")).unwrap();
    }
    assert_findings(&text, &[]);
}

proptest! {
    #[test]
    fn no_bytes_make_the_loader_panic(bytes in prop::collection::vec(any::<u8>(), 0..400)) {
        let _ = from_bytes("any.yaml", bytes);
    }

    #[test]
    fn no_yaml_like_text_makes_the_loader_panic(text in "([a-z]{1,4}|[\\[\\]{}:,#&*!|>'\"%@`?~-]|\n| |<<: |\t|ä|nodes:\n  )*") {
        let loaded = from_bytes("any.yaml", text.clone().into_bytes());
        for located in &loaded.findings {
            prop_assert!(text.get(located.at.start..located.at.end).is_some(), "{located:?}");
        }
    }

    #[test]
    fn a_damaged_spec_never_makes_the_loader_panic(from in 0usize..1500, len in 0usize..40, put in "[a-z:{\\[\n ]{0,3}") {
        let mut text = include_str!("../../../specs/arbiter.yaml").to_owned();
        let from = from.min(text.len());
        let to = (from + len).min(text.len());
        text.replace_range(from..to, &put);
        let _ = from_bytes("any.yaml", text.into_bytes());
    }
}
