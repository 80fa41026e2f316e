//! Tests the plans for a quorum device that is added, removed, changed or not voting.

use super::*;

const IN_CLEAR: &str = "QNetd host:\tqd1:5403\nTLS:\tUnsupported\nAlgorithm:\tFifty-Fifty split\nState:\tConnected";
const START_1: &str = "quorum-device/c1/node01/start";
const RETIRE_1: &str = "quorum-device/c1/node01/retire";
const RETIRE_2: &str = "quorum-device/c1/node02/retire";

fn with_device(tls: &str) -> String {
    format!("{FILE}quorumDevice: {{host: qd1, algorithm: ffsplit, tls: {tls}}}\n")
}

/// A running two-node test cluster with a quorum device. `tls` is the device's TLS setting in the spec.
fn running(tls: &str) -> TestCluster {
    TestCluster::running(&with_device(tls)).with_all(|node| {
        node.device = Some((IN_CLEAR, true));
        node.at_boot.push("corosync-qdevice.service");
        node.uptime = 1000;
    })
}

fn alone(cluster: TestCluster) -> TestCluster {
    cluster
        .with("node01", |node| node.runs = node.runs.take().map(|(text, _)| (text, vec![1])))
        .with("node02", |node| (node.runs, node.device) = (None, None))
}

#[test]
fn a_running_cluster_gets_a_device_by_one_reload_and_then_its_daemons() {
    let cluster = TestCluster::running(FILE).with_spec(&with_device("off"));
    // It takes two votes where it took one, for a node that boots with the file as well.
    for id in [CONF_1, CONF_2, RELOAD] {
        assert_eq!(cluster.plan().blocked(id).0, Cause::NotAllowed, "{id}");
    }
    let plan = cluster.plan_with(&allowed());
    let starts = [START_1, "quorum-device/c1/node02/start"].map(|id| format!("{id}*"));
    assert_eq!(plan.runs(), [CONF_1, CONF_2, &format!("{RELOAD}*"), &starts[0], &starts[1]]);
    assert!(plan.why(RELOAD).contains(&"quorum.expected_votes: - → 3".to_owned()), "{:?}", plan.why(RELOAD));
    let reloaded = |node: &mut FakeNode| {
        node.runs = Some((conf(&with_device("off")), vec![1, 2]));
        node.files.insert(corosync::CONF.to_owned(), conf(&with_device("off")));
    };
    let plan = cluster.with_all(reloaded).plan();
    assert_eq!(plan.runs(), [START_1, "quorum-device/c1/node02/start"]);
    assert_eq!(plan.command(START_1), "systemctl enable --now corosync-qdevice.service");
    assert_eq!(running("off").plan().ids(), [""; 0]);
}

#[test]
fn the_daemon_starts_only_after_the_members_have_met_or_failed_to() {
    let text = conf(&with_device("off"));
    let cluster = TestCluster::running(&with_device("off"))
        .with("node01", |node| node.runs = Some((text.clone(), vec![1])))
        .with("node02", |node| node.runs = Some((text.clone(), vec![2])));
    let plan = cluster.plan();
    assert!(!plan.has(START_1), "{:?}", plan.ids());
    let stalled = [plan.step("quorum-device/c1/node01/settle").id.clone()].into();
    assert!(cluster.plan_with(&Intent { stalled, ..Intent::default() }).runs().contains(&START_1.to_owned()));
}

#[test]
fn a_device_stays_until_it_is_absent_and_its_daemons_stop_before_the_reload() {
    let plan = running("off").with_spec(FILE).plan_with(&allowed());
    assert_eq!((plan.runs(), plan.blocked(CONF_1).1), (Vec::new(), "the quorum device is no longer in the spec"));
    let absent = format!("{FILE}quorumDevice: {{state: absent}}\n");
    let plan = running("off").with_spec(&absent).plan();
    assert_eq!(plan.runs(), [CONF_1, CONF_2, &format!("{RETIRE_1}*"), &format!("{RETIRE_2}*"), &format!("{RELOAD}*")]);
    assert_eq!(plan.command(RETIRE_1), "systemctl disable --now corosync-qdevice.service");
    let StepState::After(after) = &plan.step(RELOAD).state else { panic!() };
    assert!([RETIRE_1, RETIRE_2].iter().all(|id| after.iter().any(|on| on.0 == *id)), "{after:?}");
    let plan = alone(running("off")).with_spec(&absent).plan_with(&allowed());
    assert!(plan.blocked(CONF_1).1.contains("node02 is not a member"), "node01 lives by the device's vote");
    assert!(plan.runs().contains(&"member/c1/node02/start".to_owned()), "{:?}", plan.runs());
}

#[test]
fn without_certificates_no_file_has_a_device_that_needs_them() {
    let plan = TestCluster::empty(&with_device("required")).with("node01", |node| node.certificate = Some("c1")).plan();
    let (cause, because) = plan.blocked("quorum-device/c1/node02/certify");
    assert_eq!((cause, because), (Cause::Refused, "node02 has no certificate signed by qd1"));
    let Work::Blocked(blocked) = &plan.step("quorum-device/c1/node02/certify").work else { panic!() };
    let certify = "`corosync-qdevice-net-certutil -Q -n c1 qd1 node01 node02`";
    assert!(blocked.hint.as_ref().unwrap().starts_with(certify), "{blocked:?}");
    for id in [CONF_1, CONF_2, "member/c1/node01/start", START_1] {
        assert!(plan.blocked_on(id).contains(&"quorum-device/c1/node02/certify"), "{id}");
    }
    let foreign =
        TestCluster::running(FILE).with_spec(&with_device("on")).with_all(|node| node.certificate = Some("other"));
    assert!(foreign.plan().blocked("quorum-device/c1/node01/certify").1.contains("for cluster other"));
    assert!(!foreign.plan().runs().contains(&CONF_1.to_owned()), "what runs is left as it is");
    let certified = foreign.with_all(|node| node.certificate = Some("c1"));
    assert!(certified.plan_with(&allowed()).runs().contains(&format!("{START_1}*")));
}

#[test]
fn a_daemon_with_other_settings_is_restarted_on_one_node_after_the_other() {
    let cluster = running("required").with_all(|node| node.certificate = Some("c1"));
    let (first, second) = ("quorum-device/c1/node01/restart", "quorum-device/c1/node02/restart");
    let plan = cluster.plan();
    assert_eq!(plan.runs(), [first.to_owned(), format!("{second}*")]);
    assert_eq!(plan.why(first), ["tls: off → required"]);
    assert_eq!(plan.command(first), "systemctl restart corosync-qdevice.service");
    assert_eq!(alone(cluster).plan().blocked(first).0, Cause::Unsafe);
}

#[test]
fn a_device_that_does_not_vote_is_waited_for_and_then_reported() {
    let silent = running("off").with("node02", |node| node.device = Some((IN_CLEAR, false)));
    let vote = "quorum-device/c1/node02/vote";
    assert!(silent.plan().blocked(vote).1.contains("qd1 does not vote for node02: connected"));
    let plan = silent.with("node02", |node| node.uptime = 3).plan();
    assert!(matches!(plan.step(vote).work, Work::Wait(_)));
    let disabled = running("off").with("node01", |node| node.at_boot.retain(|unit| !unit.contains("qdevice")));
    assert_eq!(disabled.plan().runs(), ["quorum-device/c1/node01/enable"]);
}

#[test]
fn a_single_node_is_a_member_only_with_the_vote_of_the_device() {
    let join = "member/c1/node01/join";
    assert!(!alone(running("off")).plan().has(join));
    let silent =
        |cluster: TestCluster| cluster.with_all(|node| node.device = node.device.map(|(state, _)| (state, false)));
    let plan = silent(alone(running("off"))).plan();
    assert!(plan.step(join).summary.contains("no quorum without node02 and qd1"), "{:?}", plan.ids());
    let plan = silent(running("off")).with_all(|node| node.waits_for_all = true).plan();
    assert!(plan.step(join).summary.contains("waits for qd1 to join first"));
}
