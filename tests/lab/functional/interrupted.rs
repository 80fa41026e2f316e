//! Tests interrupted runs of `apply`: the next run completes the work.

use std::thread;
use std::time::Duration;

use crate::lab::harness::{Lab, PAIR, Running, random_number, report, seed};

/// A lease that is not renewed expires after this time.
const LEASE_SECONDS: f64 = 60.0;
/// A first deployment has at least this many steps.
const STEPS: u64 = 10;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn after_a_sigkill_at_any_step_the_next_apply_completes_the_deployment() {
    let random = random_number(seed());
    let lab = Lab::up(&["node01", "node02"]);
    let spec = lab.spec(&["node01", "node02"], PAIR);
    let (step, pause) = (1 + random % STEPS, Duration::from_millis((random >> 32) % 400));
    report(&format!("SIGKILL {pause:?} after the start of step {step}"));

    let mut run = lab.start(&["apply", "--yes", &spec]);
    wait_for_step(&lab, &mut run, step);
    thread::sleep(pause);
    run.signal("KILL");
    run.end().exits(137);

    let next = lab.apply(&spec);
    next.exits(0);
    report(&format!("killed in step {step}, the next run took {:.1} s", next.seconds));
    lab.assert_pair_is_up();
    let created = |node| lab.sh(node, "grep -c 'volume create.*SUCCESS' /var/log/glusterfs/cmd_history.log || :");
    let created = ["node01", "node02"].map(created);
    assert_eq!(created.iter().filter_map(|count| count.trim().parse::<u32>().ok()).sum::<u32>(), 1);
    assert_eq!(lab.plan(&spec).code, 0);

    // If the killed run had left nothing to change, its lease still exists. It must not delay the next run.
    lab.gluster("volume set data00 network.ping-timeout 30");
    let repaired = lab.apply(&spec);
    repaired.exits(0);
    assert!(repaired.seconds < LEASE_SECONDS / 2.0, "it waited for the lease to expire");
    lab.assert_pair_is_up();
    lab.assert_no_lease();
}

/// Waits until bricklayer's journal shows that `apply` has started this many steps.
#[track_caller]
pub fn wait_for_step(lab: &Lab, run: &mut Running, steps: u64) {
    while started_steps(lab) < steps {
        assert!(!run.has_ended(), "it ended before step {steps}");
        thread::sleep(Duration::from_millis(5));
    }
}

pub fn started_steps(lab: &Lab) -> u64 {
    lab.journal().iter().filter(|line| line["outcome"].is_null()).count() as u64
}
