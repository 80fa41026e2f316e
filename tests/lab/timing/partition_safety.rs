//! Causes network partitions: the two nodes cannot reach each other, but clients and the hypervisor can reach both. Each
//! node considers the other lost, and one of them is fenced. Until then, only the node that ran the service may write
//! to the database's files.

use std::thread::sleep;
use std::time::{Duration, SystemTime};

use crate::lab::harness::{Client, Lab, Log, Phases, now};
use crate::lab::timing::failover::{STEADY_TIME, VIP, apply_and_assert_recovered};

/// How long a fenced node is observed after it has booted while the network is still partitioned.
pub const OBSERVATION_TIME: Duration = Duration::from_secs(8);
/// How long fencing hangs: longer than a client without lockstep would wait for the other replica.
const FENCING_HANG_TIME: Duration = Duration::from_secs(30);

/// Partitions the network while a client inserts rows, until `over` returns, and reports the outage. The cables are
/// disconnected at `winner`: the fenced node boots with its own cables connected, but still cannot reach the other
/// node.
#[track_caller]
pub fn partition_under_load(lab: &Lab, winner: &str, over: impl FnOnce(SystemTime)) -> Log {
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    let failure = now();
    lab.assert_never_two_owners(|| {
        lab.run(&["link", winner, "down", "storage", "cluster"]).exits(0);
        over(failure);
        sleep(STEADY_TIME);
    });
    let log = client.stop();
    let outage = log.longest_outage();
    Phases::of(lab, winner, failure).report(&outage);
    log
}

/// Connects the cables again and waits until the cluster matches its spec.
#[track_caller]
pub fn reconnect(lab: &Lab, spec: &str, winner: &str) {
    lab.run(&["link", winner, "up", "storage", "cluster"]).exits(0);
    apply_and_assert_recovered(lab, spec);
}

/// The start time of the database. It changes whenever the service moves or restarts.
pub fn database_start_time(lab: &Lab) -> String {
    lab.psql(VIP, "SELECT pg_postmaster_start_time()")
}

/// Lets fencing work again after a long time, in which the service must have stayed on node01, and both replicas must
/// have stayed current.
#[track_caller]
pub fn end_hang_of_fencing(lab: &Lab) {
    sleep(FENCING_HANG_TIME);
    assert!(lab.can_write_to_volume("node01") && !lab.can_write_to_volume("node02"));
    assert_eq!(lab.current_replica("node01", "data00"), "both", "node01 has continued alone");
    lab.set_hypervisor_mode("works");
}
