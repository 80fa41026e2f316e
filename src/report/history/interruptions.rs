//! Finds the times when a service was down, and the absence of a node that explains each.

use jiff::{SignedDuration, Timestamp};

use super::absences::noticed_at;
use super::cluster_logs::{ClusterLogs, is_ok};
use crate::desired::{Service, pacemaker_ids};
use crate::model::{Absence, AbsenceCause, Interruption, NodeName, Reason, ServiceName};
use crate::tools::logs::PacemakerEvent;

/// A service stop at most this long before its node leaves cleanly is attributed to that drain or shutdown.
const STOPS_BEFORE: SignedDuration = SignedDuration::from_mins(10);

/// A move to a node at most this long after its return is the end of its outage.
const RETURNS_WITHIN: SignedDuration = SignedDuration::from_mins(10);

/// When a service was down. It is up from the start of its last resource until that resource stops, any resource fails,
/// or its node is lost.
pub(super) fn interruptions_of(
    logs: &ClusterLogs,
    absences: &[Absence],
    name: &ServiceName,
    service: &Service,
) -> Vec<Interruption> {
    let members = pacemaker_ids::members(name, service);
    let Some(last) = members.last() else { return Vec::new() };
    let mut found: Vec<Interruption> = Vec::new();
    let mut up: Option<&NodeName> = None;
    let mut pending = absences.iter().peekable();
    for (at, reporter, event) in &logs.events {
        // No log has the failure of a node. Its last log entry can be the start of a service.
        while let Some(absence) = pending.next_if(|absence| noticed_at(absence) < *at) {
            if up == Some(&absence.node) {
                found.push(node_lost(name, absence));
                up = None;
            }
        }
        let PacemakerEvent::Ended { operation, resource, outcome } = event else { continue };
        let ok = is_ok(outcome);
        match operation.as_str() {
            "start" if ok && resource == last => {
                if let Some(open) = found.last_mut().filter(|open| open.until.is_none()) {
                    up_again(open, *at, reporter);
                }
                up = Some(reporter);
            }
            "stop" if up == Some(reporter) && resource == last => {
                found.push(down(name, reporter, *at, Reason::Stopped));
                up = None;
            }
            "monitor" if !ok && up == Some(reporter) && members.contains(resource) => {
                let cause = Reason::Failed { resource: resource.clone(), outcome: outcome.clone() };
                found.push(down(name, reporter, *at, cause));
                up = None;
            }
            _ => {}
        }
    }
    let gone = pending.find(|absence| up == Some(&absence.node));
    found.extend(gone.map(|gone| node_lost(name, gone)));
    found
}

fn node_lost(service: &ServiceName, absence: &Absence) -> Interruption {
    down(service, &absence.node, absence.began_at, Reason::NodeLost)
}

fn down(service: &ServiceName, from: &NodeName, since: Timestamp, cause: Reason) -> Interruption {
    let service = service.clone();
    Interruption { service, from: from.clone(), cause, since, until: None, to: None, down_ms: None }
}

fn up_again(interruption: &mut Interruption, until: Timestamp, to: &NodeName) {
    interruption.down_ms = u64::try_from(until.duration_since(interruption.since).as_millis()).ok();
    interruption.until = Some(until);
    interruption.to = Some(to.clone());
}

/// Finds the node outage that explains an interruption of a service, and returns its list of interruptions. The node
/// was lost, was stopped afterwards, or came back and took the service back.
pub(super) fn cause<'a>(absences: &'a mut [Absence], interruption: &Interruption) -> Option<&'a mut Vec<Interruption>> {
    let is_service = |other: &Interruption| other.service == interruption.service;
    match interruption.cause {
        Reason::NodeLost => {
            let is_cause =
                |absence: &&mut Absence| absence.node == interruption.from && absence.began_at == interruption.since;
            absences.iter_mut().find(is_cause).map(|absence| &mut absence.services)
        }
        Reason::Stopped => {
            let leaves = |absence: &Absence| {
                let left_at = noticed_at(absence);
                absence.node == interruption.from
                    && absence.cause == AbsenceCause::Stopped
                    && (left_at - STOPS_BEFORE..=left_at).contains(&interruption.since)
            };
            if let Some(index) = absences.iter().position(leaves) {
                return Some(&mut absences[index].services);
            }
            let (until, to) = (interruption.until?, interruption.to.as_ref()?);
            let last = absences.iter_mut().rfind(|absence| absence.node == *to && noticed_at(absence) <= until)?;
            let returns = last.services.iter().any(is_service) && !last.failbacks.iter().any(is_service);
            let is_recent = last.member_at.is_none_or(|back_at| interruption.since <= back_at + RETURNS_WITHIN);
            (returns && is_recent && interruption.from != *to).then_some(&mut last.failbacks)
        }
        Reason::Failed { .. } => None,
    }
}
