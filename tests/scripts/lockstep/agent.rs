//! Tests the resource agent that mounts a volume once the lockstep daemon permits it.

use std::fs;

use super::node::{GROUP, LockstepNode, VOLATILE};

const PERMIT: &str = "daemon permits";
const MOUNT: &str = "mount /var/run/glusterd.socket:/vol transport=unix,acl";
const END_CLIENT: &str = "KILL glusterfs";

fn with_crashed_client() -> LockstepNode {
    let node = LockstepNode::new();
    node.write(&format!("{GROUP}/cgroup.procs"), "");
    node
}

fn unmounted() -> LockstepNode {
    let node = with_crashed_client();
    node.write("proc/mounts", "");
    node
}

/// Reads a file that the agent leaves for the daemon.
fn note(node: &LockstepNode, name: &str) -> Option<String> {
    node.read(&format!("{VOLATILE}/{name}"))
}

#[test]
fn a_start_mounts_in_the_control_group_after_the_permission() {
    let mut node = unmounted();
    assert_eq!(node.run_agent("start", &[]), 0);
    assert_eq!(node.effects(), [PERMIT, MOUNT]);
    assert_eq!(note(&node, "request"), None);
}

#[test]
fn a_start_keeps_a_working_mount_and_replaces_one_without_a_client() {
    for (mut node, effects) in
        [(LockstepNode::new(), vec![]), (with_crashed_client(), vec!["Filesystem stop", PERMIT, MOUNT])]
    {
        assert_eq!(node.run_agent("start", &[]), 0);
        assert_eq!(node.effects(), effects);
    }
}

#[test]
fn a_start_without_a_daemon_fails_at_a_closed_gate_despite_an_old_permission() {
    let mut node = unmounted();
    node.write(&format!("{VOLATILE}/granted"), "1.1");
    // Another program has the daemon's process id now, and must get no signal.
    node.write("proc/5000006/comm", "sshd");
    assert_eq!(node.run_agent("start", &[]), 1);
    assert_eq!(node.effects(), [""; 0]);
    assert!(note(&node, "disturbed").is_some());
}

#[test]
fn after_a_failed_mount_the_agent_ends_the_client_and_needs_a_new_permission() {
    let mut node = unmounted();
    assert_eq!(node.run_agent("start", &[("FAIL_AT", "2")]), 0);
    assert_eq!(node.effects(), [PERMIT, MOUNT, END_CLIENT, PERMIT, MOUNT]);
}

#[test]
fn a_mount_that_times_out_is_tried_ten_times_and_a_wrong_configuration_once() {
    for (mount_status, status, tries) in [("137", 1, 10), ("6", 6, 1)] {
        let mut node = unmounted();
        assert_eq!(node.run_agent("start", &[("MOUNT_STATUS", mount_status)]), status);
        assert_eq!(node.effects(), [END_CLIENT, PERMIT, MOUNT].repeat(tries)[1..]);
        assert_eq!(note(&node, "request"), None);
    }
}

#[test]
fn a_stop_waits_a_limited_time_for_clean_files_and_ends_the_client_last() {
    for (checks, marks) in [("3", vec!["dirty mark is 1", "dirty mark is 0"]), ("999", vec!["dirty mark is 1"])] {
        let mut node = LockstepNode::new();
        node.write("brick/.glusterfs/indices/dirty/01234567-89ab-cdef", "");
        node.write("dirty-checks", checks);
        assert_eq!(node.run_agent("stop", &[]), 0);
        assert_eq!(node.effects(), [marks, vec!["Filesystem stop", END_CLIENT]].concat());
        assert!(node.0.read("calls").contains("trusted.afr.dirty ./brick/.glusterfs/01/23/01234567-89ab-cdef\n"));
        assert_eq!(note(&node, "unmounted").unwrap(), "db-mount");
    }
}

#[test]
fn a_failed_unmount_fails_the_stop_and_keeps_the_client() {
    let mut node = LockstepNode::new();
    assert_eq!(node.run_agent("stop", &[("FAIL_AT", "1")]), 1);
    assert_eq!(node.effects(), ["Filesystem stop"]);
    assert_eq!(note(&node, "unmounted"), None);
}

#[test]
fn a_stop_ends_only_the_programs_on_a_broken_mount_and_reports_a_crashed_client() {
    for (mut node, ended) in [(LockstepNode::new(), vec![END_CLIENT]), (with_crashed_client(), vec![])] {
        let neighbour = fs::canonicalize(node.0.path("")).unwrap().join("mnt2");
        std::os::unix::fs::symlink(neighbour, node.0.path("proc/5000005/cwd")).unwrap();
        fs::remove_dir_all(node.0.path("mnt")).unwrap();
        assert_eq!(node.run_agent("stop", &[]), 0);
        assert_eq!(note(&node, "suspect").is_some(), ended.is_empty());
        assert_eq!(node.effects(), [vec!["KILL postgres"], ended, vec!["unmount lazily", "Filesystem stop"]].concat());
    }
}

#[test]
fn a_monitor_needs_both_a_client_and_a_working_mount() {
    let mut node = LockstepNode::new();
    assert_eq!(node.run_agent("monitor", &[]), 0);
    assert_eq!(node.effects(), ["Filesystem monitor"]);
    assert_eq!(note(&node, "monitored").unwrap(), "db-mount");
    assert_eq!(node.run_agent("monitor", &[("FAIL_AT", "1")]), 1);
    assert_eq!(with_crashed_client().run_agent("monitor", &[]), 1);
}
