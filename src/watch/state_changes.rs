//! Finds what has changed in the state of a cluster, for `--on-change` and `--on-incident`.
//!
//! # Guarantees
//! - The first known state is not a change, so a restart of `watch` reports only an incident again.
//! - A node or service whose state is unknown for a while has changed only if it has another state afterwards.

use std::collections::BTreeMap;

use jiff::{Timestamp, Unit};
use serde::Serialize;

use super::incidents::{IncidentNews, IncidentTracker};
use crate::model::{ClusterName, Health, NodeName, ServiceName, ServicePhase, Status};

/// A change of a cluster's health, a node's reachability or a service's state. `--on-change` gets it as JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct StateChange {
    pub cluster: ClusterName,
    /// When `watch` saw the change.
    pub at: Timestamp,
    /// The change in one sentence.
    pub text: String,
    #[serde(flatten)]
    pub new: NewState,
}

/// The new state of a cluster, node or service, as reported to the `--on-change` command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase", tag = "changed")]
pub enum NewState {
    Cluster { health: Health, because: Vec<String> },
    Node { node: NodeName, reachable: bool },
    Service { service: ServiceName, state: ServicePhase, owner: Option<String> },
}

/// What one reconcile has to report.
#[derive(Debug, Default)]
pub struct HookInput {
    pub changes: Vec<StateChange>,
    pub incident: Option<StateChange>,
}

/// The last known state of a cluster.
#[derive(Debug, Default)]
pub struct KnownState {
    health: Option<Health>,
    incidents: IncidentTracker,
    reachable: BTreeMap<NodeName, bool>,
    /// The state and the owner of each service.
    services: BTreeMap<ServiceName, (ServicePhase, Option<String>)>,
}

impl KnownState {
    /// Remembers `status`, and returns how health, nodes and services differ from the last known state.
    pub fn update(&mut self, status: &Status, at: Timestamp) -> HookInput {
        let news = self.incidents.update(status, at);
        let of_cluster = || NewState::Cluster { health: status.health, because: status.because.clone() };
        let mut changes = Vec::new();
        if self.health.replace(status.health).is_some_and(|former| former != status.health)
            || news == Some(IncidentNews::FurtherProblem)
        {
            changes.push(of_cluster());
        }
        for node in &status.nodes {
            let former = self.reachable.insert(node.name.clone(), node.reachable);
            if former.is_some_and(|former| former != node.reachable) {
                changes.push(NewState::Node { node: node.name.clone(), reachable: node.reachable });
            }
        }
        for service in status.manager.iter().flat_map(|manager| &manager.services) {
            let Some(state) = service.state else { continue };
            let new = (state, service.owner.clone());
            let former = self.services.insert(service.name.clone(), new.clone());
            if former.is_some_and(|former| former != new) {
                let (state, owner) = new;
                changes.push(NewState::Service { service: service.name.clone(), state, owner });
            }
        }
        let (cluster, at) = (&status.cluster, at.round(Unit::Second).unwrap_or(at));
        let change = |new: NewState| StateChange { cluster: cluster.clone(), at, text: new.text(cluster), new };
        HookInput { changes: changes.into_iter().map(change).collect(), incident: news.map(|_| change(of_cluster())) }
    }
}

impl NewState {
    fn text(&self, cluster: &ClusterName) -> String {
        match self {
            Self::Cluster { health: Health::Healthy, .. } => format!("{cluster} is healthy again"),
            Self::Cluster { health: Health::Degraded, because } => {
                format!("{cluster} is degraded: {}", because.join("; "))
            }
            Self::Cluster { health: Health::Unknown, because } => {
                format!("{cluster} could not be checked completely: {}", because.join("; "))
            }
            Self::Node { node, reachable: false } => format!("{node} of {cluster} does not answer"),
            Self::Node { node, reachable: true } => format!("{node} of {cluster} answers again"),
            Self::Service { service, state, owner } => {
                let owner = owner.as_ref().map(|owner| format!(" on {owner}")).unwrap_or_default();
                format!("service {service} of {cluster} is {state}{owner}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{ManagerStatus, ServiceStatus};
    use crate::view::status::tests::degraded;

    /// The change messages for a service `db` that goes through this sequence of states and owners.
    fn texts(sequence: &[(Option<ServicePhase>, Option<&str>)]) -> Vec<String> {
        let mut known = KnownState::default();
        let mut texts = Vec::new();
        for &(state, owner) in sequence {
            let service = ServiceStatus {
                name: ServiceName::new("db").unwrap(),
                owner: owner.map(str::to_owned),
                state,
                waits_for: None,
                failure: None,
            };
            let manager = ManagerStatus { services: vec![service], ..ManagerStatus::default() };
            let status = Status { manager: Some(manager), ..degraded() };
            texts.extend(known.update(&status, Timestamp::UNIX_EPOCH).changes.into_iter().map(|change| change.text));
        }
        texts
    }

    #[test]
    fn only_another_known_state_or_owner_of_a_service_is_a_change() {
        let on = |node| (Some(ServicePhase::Started), Some(node));
        assert!(texts(&[on("n1"), on("n1"), (None, None), on("n1")]).is_empty());
        assert_eq!(texts(&[on("n1"), (None, None), on("n2")]), ["service db of cluster01 is started on n2"]);
        assert_eq!(texts(&[on("n1"), (Some(ServicePhase::Failed), None)]), ["service db of cluster01 is failed"]);
    }

    #[test]
    fn each_change_of_health_and_reachability_is_reported_once_as_json() {
        let mut known = KnownState::default();
        let mut healthy = Status { health: Health::Healthy, because: vec![], ..degraded() };
        healthy.nodes[1].reachable = true;
        let mut update = |status: &Status| known.update(status, Timestamp::UNIX_EPOCH).changes;
        assert!(update(&healthy).is_empty());
        let changes = update(&degraded());
        assert!(update(&degraded()).is_empty());
        let json: Vec<String> = changes.iter().map(|change| serde_json::to_string(change).unwrap()).collect();
        assert_eq!(json.len(), 2);
        assert_eq!(
            json[1],
            r#"{"cluster":"cluster01","at":"1970-01-01T00:00:00Z","text":"node02 of cluster01 does not answer","changed":"node","node":"node02","reachable":false}"#
        );
        assert_eq!(update(&healthy)[0].text, "cluster01 is healthy again");
    }
}
