//! Checks which fence devices count as fencing, what a failing one shows, and the times of each kind.

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate, without_devices};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::model::{Health, NodeFailure, Verdict};
use crate::simulation::node;
use crate::transport::simulated::FenceMode;

const VIRSH: &str = "fence_virsh, options: {ip: 192.168.8.1, username: root}";

fn with_device(device: &str) -> String {
    replaced(SMALL, VIRSH, device)
}

#[test]
fn a_new_cluster_is_refused_if_its_only_device_switches_nothing_off() {
    for (agent, reason) in [
        ("fence_kdump", "only listens for a crash kernel"),
        ("fence_scsi", "switches nothing off"),
        ("fence_dummy", "switches nothing off"),
        ("fence_heuristics_ping, options: {ping_targets: 192.168.8.1}", "switches nothing off"),
    ] {
        assert_shows(&validate(&with_device(agent)), &["ineffective-fencing", reason]);
        Cluster::blank(&with_device(agent)).assert_refused(&[reason, "`fenceLevels`"]);
    }
}

#[test]
fn an_existing_cluster_is_degraded_if_its_only_device_switches_nothing_off() {
    let deployed = Cluster::deployed(SMALL);
    for (agent, reason) in
        [("fence_kdump", "no fence device can switch node01 off"), ("fence_scsi", "fence_scsi switches nothing off")]
    {
        let mut cluster = deployed.clone();
        cluster.edit(VIRSH, agent);
        cluster.replace_in_cib(r#"type="fence_virsh""#, &format!(r#"type="{agent}""#));
        cluster.pass(30);
        assert_shows(&cluster.status_text(), &["degraded", "cannot fail over to node02", reason]);
    }
}

#[test]
fn fence_sbd_is_refused_without_the_sbd_daemon() {
    let cluster = Cluster::blank(&with_device("fence_sbd, options: {devices: /dev/disk/by-id/sample}"));
    cluster.assert_refused(&["fence_sbd needs the sbd daemon, which is not enabled on node01"]);
}

#[test]
fn a_new_cluster_that_neither_has_fencing_nor_turns_it_off_is_refused() {
    let text = without_devices("exceptions: {no-fencing: the old cluster had none}");
    Cluster::blank(&text).assert_refused(&["the spec has no fence devices", "add `smartPlugs`, a `witness` or"]);
}

#[test]
fn a_management_controller_alone_covers_a_crash_but_not_a_pulled_plug() {
    let shape = Shape(Layout::Pair { lockstep: true }, Fencing::Controller);
    assert_shows(&validate(&shape.text()), &["controller-only", "pulled plug"]);
    let cluster = shape.deployed();
    assert_shows(&cluster.status_text(), &["can fail over to node02 after a crash, but not a pulled plug"]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node02")));
    assert_eq!(cluster.node_after(NodeFailure::PulledPlug), None);
    assert!(!validate(&Shape(shape.0, Fencing::ControllerThenSwitch).text()).contains("controller-only"));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn apply_shows_the_message_of_a_failing_fence_agent_and_is_not_up_to_date() {
    for (mode, message) in [
        (FenceMode::Fails, "fence_virsh: Failed: Unable to obtain correct plug status"),
        (FenceMode::Hangs, "fence_virsh: no answer within 20 s"),
    ] {
        let cluster = PAIR.deployed();
        cluster.sim.world().fence_modes.insert("hv".to_owned(), mode);
        let report = cluster.apply();
        assert_eq!(report.verdict, Verdict::Blocked);
        assert_shows(&report_text(&report), &["node02 cannot fence node01 with hv", message]);
        assert_shows(&cluster.status_text(), &["degraded", "cannot fail over to node02", message]);
        cluster.sim.world().fence_modes.clear();
        cluster.converge();
        assert_eq!(cluster.status().health, Health::Healthy);
    }
}

#[track_caller]
fn assert_cib_has(text: &str, pairs: &[(&str, &str)]) {
    let cib = Cluster::deployed(text).run("node01", "cibadmin -Q");
    for (name, value) in pairs {
        assert!(cib.contains(&format!(r#"name="{name}" value="{value}""#)), "{name} is not {value}:\n{cib}");
    }
}

#[test]
fn each_kind_of_device_gets_its_own_timeout_and_head_start() {
    for (device, timeout, head_start) in [
        (VIRSH, "150s", "2s"),
        ("fence_apc_snmp, options: {ip: 192.168.8.2}", "150s", "15s"),
        ("fence_aws, options: {region: sample}", "900s", "30s"),
    ] {
        assert_cib_has(
            &with_device(device),
            &[("pcmk_reboot_timeout", timeout), ("priority-fencing-delay", head_start)],
        );
    }
}

#[test]
fn a_users_own_delay_and_timeout_replace_the_defaults_without_a_warning() {
    let text =
        with_device("fence_apc_snmp, options: {ip: 192.168.8.2, pcmk_delay_max: 20s, pcmk_reboot_timeout: 480s}");
    assert_eq!(validate(&text), "");
    let pairs = [("pcmk_delay_max", "20s"), ("pcmk_reboot_timeout", "480s"), ("priority-fencing-delay", "0s")];
    assert_cib_has(&text, &pairs);
}
