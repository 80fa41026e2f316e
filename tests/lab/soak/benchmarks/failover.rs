//! Measures the failover of the README's spec: the pause of a client, and the time until the next failover is possible.

use std::thread::sleep;
use std::time::{Duration, Instant};

use crate::lab::harness::{Client, Lab, now, random_number, report, seed};
use crate::lab::timing::failover::{NODES, STEADY_TIME, VIP};

const CUTS: u64 = 10;
/// A cut after a random part of this time may hit a checkpoint, a monitor, or an idle moment.
const MAX_DELAY_MS: u64 = 6000;
/// Only ends a hang.
const RECOVERY: Duration = Duration::from_secs(420);
const BOTH_ARE_CURRENT: &str = "grep -q '^1 [0-9]* both ' /var/lib/bricklayer/lockstep/db/record";

/// Changes only what differs between machines, and lets the client log in.
fn deploy() -> (Lab, String) {
    let lab = Lab::up(&NODES);
    for node in NODES {
        lab.place_fence_key(node);
    }
    let spec = lab.spec_from(
        "quickstart.yaml",
        &[
            ("transport: simulated", &format!("transport: {{ssh: {}}}", lab.ssh_login("known_hosts"))),
            ("/data1", "/glvol00"),
            ("vm01, node02: vm02", "RHCSvm01-gluster, node02: RHCSvm02-gluster"),
            ("postgresql: {}", "postgresql: {access: [host all all 192.168.7.0/24 trust]}"),
        ],
    );
    lab.apply(&spec).exits(0);
    (lab, spec)
}

fn report_sorted(what: &str, times: impl Iterator<Item = Duration>) {
    let mut times: Vec<_> = times.collect();
    times.sort_unstable();
    report(&format!("RESULT {what}: {times:.1?}"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn power_cuts_of_the_active_node() {
    let ((lab, spec), seed) = (deploy(), seed());
    let client = Client::start(&lab, VIP);
    let cut = |round| {
        sleep(STEADY_TIME + Duration::from_millis(random_number(seed + round) % MAX_DELAY_MS));
        let active = lab.owner(NODES[0], "db").expect("the database runs");
        let standby = NODES.into_iter().find(|node| *node != active).unwrap();
        let (began, start) = (now(), Instant::now());
        lab.run(&["cut", &active]).exits(0);
        lab.wait_until_within(RECOVERY, standby, &format!("! {BOTH_ARE_CURRENT}"));
        lab.wait_for_service_on(standby, "db");
        let moved = now();
        lab.wait_until_within(RECOVERY, standby, BOTH_ARE_CURRENT);
        let resynced = start.elapsed();
        lab.apply(&spec).exits(0);
        (began, moved, resynced)
    };
    let cuts: Vec<_> = (0..CUTS).map(cut).collect();
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    report_sorted("pause", cuts.iter().map(|(began, moved, _)| log.longest_outage_between(*began, *moved).duration));
    report_sorted("from the cut until both replicas are current", cuts.iter().map(|(.., resynced)| *resynced));
}
