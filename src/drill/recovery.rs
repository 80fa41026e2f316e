//! Restores full redundancy after a failure.

use std::time::Duration;

use tokio::time::Instant;

use super::faults::{self, NodeRoles};
use super::nodes::DrillNodes;
use crate::model::{NodeName, Request};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::run::deadline::Deadline;
use crate::run::procedure::Procedure;

/// A failback begins a moment after the cluster has become healthy.
const SETTLES_WITHIN: Duration = Duration::from_secs(3);
/// How long a request waits before the status is checked again.
const REQUEST_WAIT: Duration = Duration::from_secs(20);

/// Runs the stored repairs until the service can fail over again. Returns since when it can.
///
/// With `may_undo_stop`, they enable a disabled service or resume a drained node, but only once.
/// `before_overtime` runs whenever the progress of a resync prolongs the wait, each time by the limit at most.
pub(super) async fn restore(
    nodes: &DrillNodes<'_>,
    repairs: &mut Procedure,
    mut may_undo_stop: bool,
    before_overtime: impl AsyncFn(),
) -> Result<Instant, String> {
    nodes.announce("restore full redundancy");
    let now = || nodes.reconciler.transport.now();
    let mut attempt = async |deadline: &mut Deadline| {
        let mut repaired = Ok(());
        for request in repairs.left() {
            if !may_undo_stop && let Some(stop) = nodes.read(|cx| undone_stop(cx, request)).await? {
                return Ok(Err(stop));
            }
            repaired = repaired.and(nodes.request(request.clone(), REQUEST_WAIT).await);
        }
        may_undo_stop &= repaired.is_err();
        let (plan, status) = nodes.observe().await;
        deadline.follow(&plan, now());
        let (first, since) = (NodeRoles::of(&status, nodes.service).map_err(|reasons| reasons.join("; "))?, now());
        repaired?;
        nodes.pause(SETTLES_WITHIN).await;
        if roles(nodes).await? == first { Ok(Ok(since)) } else { Err("the service is moving".to_owned()) }
    };
    let mut deadline = Deadline::new(nodes.reconciler.limit, now());
    let since = loop {
        match nodes.retry(deadline.time_left(now()), async || attempt(&mut deadline).await).await {
            Err(_) if now() < deadline.at => Box::pin(before_overtime()).await,
            result => break result,
        }
    };
    let since = since.map_err(|why| format!("full redundancy did not return: {why}"))??;
    repairs.set([]).map_err(|error| error.to_string())?;
    Ok(since)
}

/// The decision of a user that `repair` would undo. Fails if that is unknown.
fn undone_stop(cx: &PlanContext<'_>, repair: &Request) -> Result<Option<String>, String> {
    Ok(match repair {
        Request::Enable(service) => {
            let seen = PacemakerState::observed(cx);
            let cib = &seen.known().ok_or("the state of Pacemaker is unknown")?.cib;
            cib.is_disabled(service.as_str()).then(|| format!("service {service} was disabled during the drill"))
        }
        Request::Resume(node) => {
            let is_drained = cx.is_drained(node).ok_or_else(|| format!("{node} does not answer"))?;
            is_drained.then(|| format!("{node} was drained during the drill"))
        }
        _ => None,
    })
}

/// Fails with the reasons unless the service can fail over.
pub(super) async fn roles(nodes: &DrillNodes<'_>) -> Result<NodeRoles, String> {
    NodeRoles::of(&nodes.observe().await.1, nodes.service).map_err(|reasons| reasons.join("; "))
}

pub(super) async fn owner(nodes: &DrillNodes<'_>) -> Result<NodeName, String> {
    let (_, status) = nodes.observe().await;
    faults::owner(&status, nodes.service).ok_or_else(|| format!("service {} is not running", nodes.service))
}
