//! Removes what a drill has put on the nodes, also after it was killed.

use std::time::Duration;

use super::client;
use super::nodes::{BRIEFLY, DrillNodes};
use super::recovery::{owner, restore};
use crate::model::{Command, NodeName, Request};
use crate::run::direct::DirectCommands;
use crate::run::procedure::Procedure;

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
    restore(nodes, repairs, true, async || ()).await?;
    if removed.is_err() {
        remove_clients(nodes).await?;
    }
    Ok("the cluster is healthy, and the test data is removed")
}

/// Ends the drill of a service through which its data can no longer be reached.
async fn abandon(nodes: &DrillNodes<'_>, repairs: &mut Procedure) -> Result<(), String> {
    for request in repairs.left().filter(|request| matches!(request, Request::Resume(_))) {
        nodes.request(request.clone(), Duration::MAX).await?;
    }
    repairs.set([]).map_err(|error| error.to_string())?;
    let mut commands = nodes.commands();
    let ended = async {
        on_all(nodes, &mut commands, &client::stop()).await?;
        on_all(nodes, &mut commands, &client::end()).await
    };
    let ended = ended.await;
    commands.release().await;
    ended
}

/// Goes on after a node has failed.
async fn on_all(nodes: &DrillNodes<'_>, commands: &mut DirectCommands<'_>, command: &Command) -> Result<(), String> {
    let mut result = Ok(());
    for node in nodes.all() {
        result = result.and(commands.run(node, command).await.map(drop));
    }
    Ok(result?)
}
