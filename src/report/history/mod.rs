//! Reconstructs past outages for `status --history` from the logs of all nodes: which nodes were lost, how the others
//! reacted, and how long services were down.

mod absences;
mod cluster_logs;
mod heals;
mod interruptions;

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use crate::model::{Absence, History, NodeName};
use crate::observed::{PlanContext, resource_ids};
use crate::tools::logs;
use absences::absences;
use cluster_logs::ClusterLogs;
use heals::assign_heals;
use interruptions::{cause, interruptions_of};

/// How far back `status --history` reports. Older logs only show where a service ran before its first outage.
const COVERED: SignedDuration = SignedDuration::from_hours(30 * 24);

#[must_use]
pub fn history(cx: &PlanContext<'_>) -> History {
    let mut logs = ClusterLogs::default();
    let (mut unreachable_nodes, mut asked_at) = (Vec::new(), None);
    for node in cx.spec.nodes.keys() {
        match cx.query_even_if_drained(node, &logs::node_history()).known() {
            Some(past) => {
                asked_at = asked_at.max(Some(past.clock));
                logs.add(node, past);
            }
            None => unreachable_nodes.push(node.clone()),
        }
    }
    logs.events.sort_by_key(|(at, ..)| *at);
    let mut absences = absences(cx, &logs);
    let mut interruptions = Vec::new();
    for (name, service) in resource_ids::deployed(cx).present_services() {
        for interruption in interruptions_of(&logs, &absences, name, service) {
            match cause(&mut absences, &interruption) {
                Some(list) => list.push(interruption),
                None => interruptions.push(interruption),
            }
        }
    }
    assign_heals(cx, &logs, &mut absences);
    if let Some(earliest) = asked_at.map(|now| now - COVERED) {
        let last_loss: BTreeMap<NodeName, Timestamp> =
            absences.iter().map(|absence| (absence.node.clone(), absence.began_at)).collect();
        let is_away = |absence: &Absence| absence.member_at.is_none() && last_loss[&absence.node] == absence.began_at;
        absences.retain(|absence| absence.ended_at() >= earliest || is_away(absence));
        interruptions.retain(|interruption| interruption.until.is_none_or(|until| until >= earliest));
    }
    interruptions.sort_by_key(|interruption| interruption.since);
    History { cluster: cx.spec.cluster.clone(), asked_at, unreachable_nodes, absences, interruptions }
}

#[cfg(test)]
mod tests;
