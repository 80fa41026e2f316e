//! Restores full redundancy after a failure, and removes what a drill has put on the nodes.

use std::time::Duration;

use tokio::time::Instant;

use super::client;
use super::faults::{self, NodeRoles};
use super::nodes::{BRIEFLY, DrillNodes};
use crate::model::{Command, NodeName, Request};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::run::direct::DirectCommands;
use crate::run::procedure::Procedure;

/// A failback begins a moment after the cluster has become healthy.
const SETTLES_WITHIN: Duration = Duration::from_secs(3);
/// How long a request waits before the status is checked again.
const REQUEST_WAIT: Duration = Duration::from_secs(20);

/// Runs the stored repairs until the service can fail over again. Returns since when it can.
///
/// With `may_undo_stop`, they enable a disabled service or resume a drained node, but only once.
pub(super) async fn restore(
    nodes: &DrillNodes<'_>,
    repairs: &mut Procedure,
    mut may_undo_stop: bool,
) -> Result<Instant, String> {
    nodes.announce("restore full redundancy");
    let attempt = async || {
        let mut repaired = Ok(());
        for request in repairs.left() {
            if !may_undo_stop && let Some(stop) = nodes.read(|cx| undone_stop(cx, request)).await? {
                return Ok(Err(stop));
            }
            repaired = repaired.and(nodes.request(request.clone(), REQUEST_WAIT).await);
        }
        may_undo_stop &= repaired.is_err();
        let (first, since) = (roles(nodes).await?, nodes.reconciler.transport.now());
        repaired?;
        nodes.pause(SETTLES_WITHIN).await;
        if roles(nodes).await? == first { Ok(Ok(since)) } else { Err("the service is moving".to_owned()) }
    };
    let since = nodes.retry(nodes.reconciler.limit, attempt).await;
    let since = since.map_err(|why| format!("full redundancy did not return: {why}"))??;
    forget(repairs)?;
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

/// Stops the clients, and deletes their data. Returns the node of the service.
pub(super) async fn remove_clients(nodes: &DrillNodes<'_>) -> Result<NodeName, String> {
    let attempt = async || {
        let mut commands = nodes.commands();
        let stopped = on_all(nodes, &mut commands, &client::stop()).await;
        let removed = async {
            let owner = owner(nodes).await?;
            commands.run(&owner, &nodes.client(&owner).await?.command("remove")).await?;
            stopped?;
            // The folders go last, because they show that something is left.
            on_all(nodes, &mut commands, &client::end()).await?;
            Ok(owner)
        };
        let removed = removed.await;
        commands.release().await;
        removed
    };
    nodes.retry(BRIEFLY, attempt).await.map_err(|why| format!("data of the drill may be left: {why}"))
}

/// Ends a drill that was killed, or that could not restore the cluster. Returns the result as a sentence.
pub(crate) async fn clean(nodes: &DrillNodes<'_>, repairs: &mut Procedure) -> Result<&'static str, String> {
    let spec = nodes.reconciler.spec;
    if !spec.present_services().any(|(name, it)| name == nodes.service && it.volumes(spec).next().is_some()) {
        abandon(nodes, repairs).await?;
        return Ok("the clients are removed; the test data stays, because the service no longer uses its volume");
    }
    // This comes first, because it also ends a cut of the storage link that `status` does not show yet.
    let removed = remove_clients(nodes).await;
    restore(nodes, repairs, true).await?;
    if removed.is_err() {
        remove_clients(nodes).await?;
    }
    Ok("the cluster is healthy, and the test data is removed")
}

/// Ends the drill of a service through which its data can no longer be reached.
async fn abandon(nodes: &DrillNodes<'_>, repairs: &mut Procedure) -> Result<(), String> {
    for request in repairs.left().filter(|request| matches!(request, Request::Resume(_))) {
        nodes.request(request.clone(), nodes.reconciler.limit).await?;
    }
    forget(repairs)?;
    let mut commands = nodes.commands();
    let ended = async {
        on_all(nodes, &mut commands, &client::stop()).await?;
        on_all(nodes, &mut commands, &client::end()).await
    };
    let ended = ended.await;
    commands.release().await;
    ended
}

fn forget(repairs: &mut Procedure) -> Result<(), String> {
    if repairs.left().next().is_some() { repairs.set([]).map_err(|error| error.to_string()) } else { Ok(()) }
}

/// Goes on after a node has failed.
async fn on_all(nodes: &DrillNodes<'_>, commands: &mut DirectCommands<'_>, command: &Command) -> Result<(), String> {
    let mut result = Ok(());
    for node in nodes.all() {
        result = result.and(commands.run(node, command).await.map(drop));
    }
    Ok(result?)
}
