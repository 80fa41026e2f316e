//! `import --live`: reads the configuration of a running cluster over SSH. It discovers all nodes from one host.

use std::collections::BTreeMap;
use std::path::Path;

use futures::future::join_all;

use crate::cli::CliError;
use crate::cli::cluster::session::login;
use crate::desired::SshSpec;
use crate::import::live::{Answers, from_nodes, missing_nodes, queries};
use crate::import::{Draft, SecretFiles};
use crate::model::{Address, Command, NodeName, Outcome};
use crate::transport::{Ssh, Transport};

/// Imports a cluster whose nodes store no spec.
pub(super) async fn import(hosts: &[String], ssh: SshSpec, secrets: SecretFiles) -> Result<Draft, CliError> {
    let addresses: Vec<&str> = hosts.iter().map(|host| host.rsplit_once('@').map_or(&**host, |(_, it)| it)).collect();
    Ok(from_nodes(&observe(&addresses, &ssh).await?, ssh, secrets)?)
}

/// Queries the first of `addresses` that answers, and then all other nodes of its cluster.
async fn observe(addresses: &[&str], ssh: &SshSpec) -> Result<Vec<Answers>, CliError> {
    let mut unreachable = None;
    for address in addresses {
        let first = match ask(address, ssh).await {
            Ok(answers) => answers,
            Err(error) => {
                unreachable = Some(error);
                continue;
            }
        };
        let mut all = vec![first];
        // If Pacemaker is stopped on the first node, only its peers in the trusted pool know the members.
        ask_missing(&mut all, ssh).await?;
        ask_missing(&mut all, ssh).await?;
        // Only one node is asked, because each query locks its volume.
        if let Some(node) = all.iter_mut().find(|node| !node.quota_queries().is_empty()) {
            let outcomes = run(&node.address, ssh, &node.quota_queries()).await?;
            node.read_quota(&outcomes);
        }
        return Ok(all);
    }
    Err(unreachable.unwrap_or_else(|| CliError::new("no host was given")))
}

async fn ask_missing(all: &mut Vec<Answers>, ssh: &SshSpec) -> Result<(), CliError> {
    for answers in join_all(missing_nodes(all).into_iter().map(|addresses| ask_any(addresses, ssh))).await {
        all.push(answers?);
    }
    Ok(())
}

/// Queries a node by the first of its addresses that answers.
async fn ask_any(addresses: Vec<String>, ssh: &SshSpec) -> Result<Answers, CliError> {
    let mut first_error = None;
    for address in &addresses {
        match ask(address, ssh).await {
            Ok(answers) => return Ok(answers),
            Err(error) => _ = first_error.get_or_insert(error),
        }
    }
    Err(first_error.unwrap_or_else(|| CliError::new("a node has no address")))
}

async fn ask(address: &str, ssh: &SshSpec) -> Result<Answers, CliError> {
    Ok(Answers::read(address, &run(address, ssh, &queries()).await?)?)
}

pub(in crate::cli::commands) async fn run(
    address: &str,
    ssh: &SshSpec,
    commands: &[Command],
) -> Result<Vec<Outcome>, CliError> {
    Address::new(address).map_err(CliError::new)?;
    // The name is only for the log. An IPv6 address is not a valid one.
    let name = NodeName::new(address).or_else(|_| NodeName::new("host")).map_err(CliError::new)?;
    let transport = login(ssh, Path::new(""))
        .and_then(|login| Ssh::new(login, BTreeMap::from([(name.clone(), address.to_owned())])))
        .map_err(|error| CliError::new(format!("cannot prepare the connection to {address}: {error}")))?;
    let outcomes = transport.run(&name, commands, None).await;
    transport.close().await;
    Ok(outcomes)
}
