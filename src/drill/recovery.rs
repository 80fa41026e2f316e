//! Restores full redundancy after a failure, and removes what a drill has put on the nodes.

use std::time::Duration;

use tokio::time::Instant;

use super::client;
use super::faults::{self, NodeRoles};
use super::nodes::{BRIEFLY, DrillNodes};
use crate::model::NodeName;
use crate::run::procedure::Procedure;

/// A failback begins a moment after the cluster has become healthy.
const SETTLES_WITHIN: Duration = Duration::from_secs(3);
/// How long a request waits before the status is checked again.
const REQUEST_WAIT: Duration = Duration::from_secs(20);

/// Runs the stored repairs until the service can fail over again. Returns since when it can.
pub(super) async fn restore(nodes: &DrillNodes<'_>, repairs: &mut Procedure) -> Result<Instant, String> {
    nodes.announce("restore full redundancy");
    let roles = async || NodeRoles::of(&nodes.observe().await.1, nodes.service).map_err(|reasons| reasons.join("; "));
    let attempt = async || {
        let mut repaired = Ok(());
        for request in repairs.left() {
            repaired = repaired.and(nodes.request(request.clone(), REQUEST_WAIT).await);
        }
        let (first, since) = (roles().await?, nodes.reconciler.transport.now());
        repaired?;
        nodes.pause(SETTLES_WITHIN).await;
        if roles().await? == first { Ok(since) } else { Err("the service is moving".to_owned()) }
    };
    let since = nodes.retry(nodes.reconciler.limit, attempt).await;
    let since = since.map_err(|why| format!("full redundancy did not return: {why}"))?;
    if repairs.left().next().is_some() {
        repairs.set([]).map_err(|error| error.to_string())?;
    }
    Ok(since)
}

pub(super) async fn owner(nodes: &DrillNodes<'_>) -> Result<NodeName, String> {
    let (_, status) = nodes.observe().await;
    faults::owner(&status, nodes.service).ok_or_else(|| format!("service {} is not running", nodes.service))
}

/// Stops the clients, and deletes their data. Returns the node of the service.
pub(super) async fn remove_clients(nodes: &DrillNodes<'_>) -> Result<NodeName, String> {
    let attempt = async || {
        let (mut commands, mut ended) = (nodes.commands(), Ok(()));
        for node in nodes.all() {
            ended = ended.and(commands.run(node, &client::end()).await.map(drop));
        }
        let removed = async {
            let owner = owner(nodes).await?;
            commands.run(&owner, &nodes.client(&owner).await?.command("remove")).await?;
            Ok(owner)
        };
        let removed = removed.await;
        commands.release().await;
        ended.map_err(String::from).and(removed)
    };
    nodes.retry(BRIEFLY, attempt).await.map_err(|why| format!("data of the drill may be left: {why}"))
}

/// Ends a drill that was killed, or that could not restore the cluster.
pub(crate) async fn clean(nodes: &DrillNodes<'_>, repairs: &mut Procedure) -> Result<(), String> {
    // This comes first, because it also ends a cut of the storage link that `status` does not show yet.
    let removed = remove_clients(nodes).await;
    restore(nodes, repairs).await?;
    if removed.is_err() {
        remove_clients(nodes).await?;
    }
    Ok(())
}
