//! Tests the validation of settings that depend on each other, such as the ping-timeout and the fencing time.

use super::*;

const PROFILE: &str = "profile: postgresql";
const MOUNT: &str = "- mount: gldata00";
const DATA: &str = "dataDir: /gldata00/pgsql";

fn option(option: &str) -> String {
    format!("{PROFILE}\n    options: {{{option}}}")
}

#[test]
fn a_volume_that_is_removed_does_not_limit_the_token() {
    let spec = |state: &str| {
        format!(
            "apiVersion: bricklayer/v1\ncluster: c\ntransport: ssh\nnodes: {{a: {{id: 1}}, b: {{id: 2}}}}\n\
             corosync: {{token: 17m}}\nfenceDevices: {{d: {{agent: fence_virsh, plugs: {{a: a, b: b}}}}}}\n\
             volumes: {{v: {{state: {state}, replica: 2, bricks: ['a:/b/v/brick', 'b:/b/v/brick']}}}}\n\
             mounts: {{v: {{volume: v, path: /v, state: absent}}}}\n"
        )
    };
    let is_reported = |state| findings_in(&spec(state)).iter().any(|finding| finding.starts_with("token-too-long"));
    assert!(is_reported("started") && !is_reported("absent"));
}

#[test]
fn a_ping_timeout_shorter_than_detection_and_fencing_is_an_error_that_shows_the_sum() {
    assert_findings_after(
        PROFILE,
        &option("network.ping-timeout: 25"),
        &["ping-timeout-bound @ network.ping-timeout: 25"],
    );
    assert!(is_rejected(PROFILE, &option("network.ping-timeout: 25")));
    assert_eq!(
        message(&[(PROFILE, &option("network.ping-timeout: 25"))], "ping-timeout-bound"),
        "a node that loses contact continues alone after 25 s, but may be fenced only after 20 s token + 2 s consensus \
         + 2 s fence delay + 4 s fencing + 2 s margin = 30 s: its writes in between are lost (remove the option, or \
         write 31 or more; a shorter Corosync token allows a shorter time)"
    );
    assert_findings_after(
        PROFILE,
        &option("network.ping-timeout: 30"),
        &["ping-timeout-bound @ network.ping-timeout: 30"],
    );
    assert_findings_after(PROFILE, &option("network.ping-timeout: 31"), &[]);
    assert_findings_after(PROFILE, &option("network.ping-timeout: 43"), &[]);
    let longer = postgres_ha_with(&[WITHOUT_LOCKSTEP, (PROFILE, &option("network.ping-timeout: 44"))]);
    assert_eq!(findings_in(&longer), ["ping-timeout @ network.ping-timeout: 44"]);
    let tuned = |ping: u32| {
        let option = option(&format!("network.ping-timeout: {ping}"));
        findings_in(&postgres_ha_with(&[WITHOUT_LOCKSTEP, ("token: 20s", "token: 3s"), (PROFILE, &option)]))
    };
    assert_eq!(tuned(11), ["ping-timeout-bound @ network.ping-timeout: 11"]);
    assert_eq!(tuned(12), [""; 0]);
}

#[test]
fn the_ping_timeout_needs_a_minimum_only_without_client_quorum() {
    let low = "network.ping-timeout: 20";
    let quorums = [
        ("none", true),
        ("fixed, cluster.quorum-count: 1", true),
        ("fixed, cluster.quorum-count: 2", false),
        ("auto", false),
    ];
    for (quorum, has_minimum) in quorums {
        let text = postgres_ha_with(&[(PROFILE, &option(&format!("{low}, cluster.quorum-type: {quorum}")))]);
        assert_eq!(
            findings_in(&text).iter().any(|finding| finding.starts_with("ping-timeout-bound")),
            has_minimum,
            "{quorum}"
        );
    }
    let arbiter = |option: &str| {
        let text = with_nodes(3);
        let text = text.replace("replica: 2", "replica: 3\n    arbiter: 1");
        let text = text.replace("node02:/glvol00/brick]", "node02:/glvol00/brick, node03:/glvol00/brick]");
        findings_in(&text.replace(PROFILE, option).replace("    path:", "    image: false\n    path:"))
    };
    assert_eq!(arbiter(&option(low)), [""; 0]);
    let without = arbiter(&option(&format!("{low}, cluster.quorum-type: none")));
    assert_eq!(without, ["ping-timeout-bound @ network.ping-timeout: 20"]);
}

#[test]
fn fence_delays_increase_the_minimum_ping_timeout() {
    let text = postgres_ha_with(&[
        ("username: root", "username: root, pcmk_delay_base: 5s"),
        (PROFILE, &option("network.ping-timeout: 40")),
    ]);
    let loaded = from_bytes("test.yaml", text.into_bytes());
    let located = loaded.findings.iter().find(|located| located.finding.code == "ping-timeout-bound").unwrap();
    assert!(located.finding.message.contains("+ 15 s fence delay + 4 s fencing + 2 s margin = 43 s"), "{located:?}");
}

#[test]
fn operations_must_last_longer_than_two_ping_timeouts() {
    let slow = (PROFILE, option("network.ping-timeout: 42"));
    for (from, head, tail) in
        [(MOUNT, "- mount: {name: gldata00, ".to_owned(), "}"), (DATA, format!("{DATA}\n          "), "")]
    {
        for operation in ["start", "stop", "monitor"] {
            let to = |seconds: u32| format!("{head}timeouts: {{{operation}: {seconds}s}}{tail}");
            let written = |seconds: u32| postgres_ha_with(&[(slow.0, &slow.1), (from, &to(seconds))]);
            assert_eq!(findings_in(&written(103)), [format!("operation-timeout @ {operation}: 103s")]);
            assert!(from_bytes("t", written(103).into_bytes()).spec.is_none(), "{from} {operation}");
            let message = message(&[(slow.0, &slow.1), (from, &to(103))], "operation-timeout");
            assert!(message.contains("2 x 42 s ping-timeout + 20 s = 104 s"), "{message}");
            assert_eq!(findings_in(&written(104)), [""; 0]);
        }
    }
    let message = message(&[(MOUNT, "- mount: {name: gldata00, timeouts: {stop: 20s}}")], "operation-timeout");
    assert!(message.contains("2 x 43 s ping-timeout + 20 s = 106 s"), "{message}");
    assert!(message.contains("Pacemaker fences a healthy node"), "{message}");
}

#[test]
fn short_timeouts_of_other_resources_cause_warnings() {
    let more = |resource: &str| format!("{MOUNT}\n      - {resource}");
    let lsb = more("lsb: {script: x, timeouts: {stop: 60s}}");
    assert_eq!(findings_in(&postgres_ha_with(&[WITHOUT_LOCKSTEP, (MOUNT, &lsb)])), ["operation-timeout @ stop: 60s"]);
    assert!(!is_rejected(MOUNT, &lsb), "the script may not access files");
    let short = "- ip: {address: 192.168.7.99/24, timeouts: {stop: 5s}}";
    assert_findings_after("- ip: {address: 192.168.7.99/24}", short, &["short-timeout @ stop: 5s"]);
    let alone = |resource: &str| findings_in(&format!("{POSTGRES_HA}  s2: {{resources: [{resource}]}}\n"));
    assert_eq!(alone("{systemd: {unit: nginx, timeouts: {stop: 60s}}}"), ["short-timeout @ stop: 60s"]);
    assert_eq!(alone("{systemd: {unit: nginx, timeouts: {stop: 91s, start: 30s}}}"), [""; 0]);
    let stop = format!("{DATA}\n          timeouts: {{stop: 70s}}");
    let tuned = postgres_ha_with(&[("token: 20s", "token: 3s"), (DATA, &stop)]);
    assert_eq!(
        findings_in(&tuned),
        ["short-timeout @ stop: 70s"],
        "the timeout is long enough for the volume, but not for the server"
    );
}

#[test]
fn a_mount_must_be_available_on_the_nodes_of_its_service() {
    let nodes = |nodes: &str| format!("path: /gldata00\n    nodes: [{nodes}]\n");
    assert_findings_after("path: /gldata00\n", &nodes("node01, node02"), &[]);
    assert_findings_after("path: /gldata00\n", &nodes("node01"), &["mount-not-everywhere @ mount: gldata00"]);
    let text = postgres_ha_with(&[("path: /gldata00\n", &nodes("node01")), ("node01: 1, node02: 2", "node02: 2")]);
    assert_eq!(findings_in(&text), ["mount-outside-domain @ mount: gldata00"]);
    let text = text.replace("restricted: true", "restricted: false");
    assert_eq!(findings_in(&text), ["mount-outside-domain @ mount: gldata00"]);
}

#[test]
fn failback_needs_a_strict_heal_gate_or_a_start_after_the_heal() {
    let failback = ("restricted: true", "restricted: true, ordered: true, failback: true");
    assert_findings_after(failback.0, failback.1, &[]);
    let open = ("    autostart: false\n", "    autostart: false\n    healGate: prefer\n    acceptDataLoss: a cache\n");
    let found = postgres_ha_with(&[failback, open]);
    assert_eq!(findings_in(&found), ["failback-before-heal @ failback: true"]);
    let message = message(&[failback, open], "failback-before-heal");
    assert!(message.contains("volume data00"), "{message}");
    assert!(
        message.ends_with("(remove `healGate` from the service, or write `start: afterHeal` in `corosync`)"),
        "{message}"
    );
    let after = postgres_ha_with(&[failback, open, ("token: 20s", "token: 20s, start: afterHeal")]);
    assert_eq!(findings_in(&after), [""; 0]);
    let other = postgres_ha_with(&[failback, open, ("    failoverDomain: dom01\n", "")]);
    assert_eq!(findings_in(&other), [""; 0], "the domain has no services");
}

#[test]
fn a_database_needs_a_strict_heal_gate_or_a_reason_to_accept_data_loss() {
    let autostart = "    autostart: false\n";
    let with = |lines: &str| format!("{autostart}{lines}");
    assert_findings_after(autostart, &with("    healGate: strict\n"), &[]);
    for gate in ["prefer", "off"] {
        let written = format!("    healGate: {gate}\n");
        assert_findings_after(autostart, &with(&written), &[&format!("open-heal-gate @ healGate: {gate}")]);
        assert_findings_after(autostart, &with(&(written + "    acceptDataLoss: a cache\n")), &[]);
    }
    assert_findings_after(
        autostart,
        &with("    acceptDataLoss: a cache\n"),
        &["accept-data-loss-alone @ acceptDataLoss: a cache"],
    );
    let mute = "    healGate: off\n    acceptDataLoss: \" \"\n";
    assert_findings_after(autostart, &with(mute), &["no-reason @ acceptDataLoss: \" \""]);
    let message = message(&[(autostart, &with("    healGate: off\n"))], "open-heal-gate");
    assert!(message.contains("volume data00") && message.contains("two different histories"), "{message}");
}

#[test]
fn a_database_needs_a_volume_with_suitable_options() {
    let policy = "cluster.favorite-child-policy: mtime";
    assert_findings_after(PROFILE, &option(policy), &[&format!("favorite-child @ {policy}")]);
    assert!(is_rejected(PROFILE, &option(policy)));
    assert_findings_after(PROFILE, &option("cluster.favorite-child-policy: none"), &[]);
    assert_findings_after(&format!("    {PROFILE}\n"), "", &[]);
    assert_findings_after(PROFILE, "profile: none", &[]);
    assert_findings_after(PROFILE, "options: {performance.write-behind: on}", &["database-profile @ data00"]);
    assert_findings_after(PROFILE, &option("performance.write-behind: on"), &["database-profile @ data00"]);
    let both = option("performance.write-behind: on, performance.stat-prefetch: on");
    assert!(message(&[(PROFILE, &both)], "database-profile").contains("unexpected data beyond EOF"));
    let message = message(&[(PROFILE, &option("performance.write-behind: on"))], "database-profile");
    assert!(message.contains("`performance.write-behind`"), "{message}");
}

#[test]
fn two_replicas_with_client_quorum_prevent_a_failover() {
    let message = message(&[WITHOUT_LOCKSTEP, (PROFILE, &option("cluster.quorum-type: auto"))], "replica-2");
    assert!(message.contains("no service can fail over"), "{message}");
}
