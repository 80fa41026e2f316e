//! Kills `watch` while it repairs drift.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::functional::watch::{DRIFTS, deploy, watch};

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_watch_that_is_killed_and_restarted_still_repairs_the_drift() {
    let (lab, spec) = deploy();
    for (round, drift) in DRIFTS.into_iter().enumerate() {
        lab.sh(drift.0, drift.1);
        let first = watch(&lab, &spec);
        // At a different point of the run in each round.
        sleep(Duration::from_millis(300 + 450 * round as u64));
        first.signal("KILL");
        first.end().exits(137);
        let second = watch(&lab, &spec);
        lab.wait_until(drift.0, drift.2);
        // When `watch` reports that the cluster is up to date, `plan` finds nothing to change.
        lab.wait_until("node01", "gluster volume heal data00 info | grep -c 'Number of entries: 0' | grep -qx 2");
        second.signal("TERM");
        second.end().exits(0);
        lab.bricklayer(&["plan", &spec]).exits(0);
    }
    lab.assert_pair_is_up();
}
