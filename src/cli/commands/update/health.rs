//! Decides between two nodes whether the cluster is well enough to go on.

use std::time::Duration;

use crate::cli::Interrupt;
use crate::model::{FailoverStatus, FencedStatus, Status};
use crate::run::cluster::Cluster;

const PAUSE: Duration = Duration::from_secs(3);
/// How often to check. Fence devices and heal gates report their state some time after a node has joined.
const CHECKS: u32 = 30;

/// Waits until two checks in a row find the cluster healthy, because a failback begins a moment after the resume.
/// Returns the last status.
pub(super) async fn settled_status(cluster: &mut dyn Cluster, interrupt: &Interrupt) -> Status {
    let mut was_healthy = false;
    for _ in 0..CHECKS {
        let status = cluster.status().await;
        let is_healthy = problems(&status).is_empty();
        if (was_healthy && is_healthy) || interrupt.is_requested() {
            return status;
        }
        was_healthy = is_healthy;
        cluster.pause(PAUSE).await;
    }
    cluster.status().await
}

/// Why the cluster is not healthy, except for the risks of its setup, and the failovers that only the upgrade of the other
/// nodes brings back.
pub(super) fn problems(status: &Status) -> Vec<String> {
    let expected =
        status.manager.iter().flat_map(|manager| &manager.failover).filter(|failover| failover.awaits_upgrade);
    let expected: Vec<String> = expected.map(FailoverStatus::sentence).collect();
    status
        .because
        .iter()
        .filter(|reason| !expected.contains(reason) && !status.standing_risks.contains(reason))
        .cloned()
        .collect()
}

/// Why the cluster is not healthy `now`, and the nodes that were fenced since `before`, one sentence each.
pub(super) fn surprises(before: &Status, now: &Status) -> Vec<String> {
    let count = |status, node: &str| fencings(status).filter(|event| event.node == node).count();
    let nodes = now.nodes.iter().map(|node| node.name.as_str());
    let fenced = nodes.filter(|node| count(now, node) > count(before, node));
    problems(now).into_iter().chain(fenced.map(|node| format!("{node} was fenced"))).collect()
}

fn fencings(status: &Status) -> impl Iterator<Item = &FencedStatus> {
    status.manager.iter().flat_map(|manager| &manager.fenced)
}
