//! The logs of all nodes, merged.

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::model::NodeName;
use crate::tools::logs::{HealedEntries, NodeHistory, PacemakerEvent};

#[derive(Default)]
pub(super) struct ClusterLogs {
    pub(super) boots: BTreeMap<NodeName, Vec<(Timestamp, Timestamp)>>,
    pub(super) events: Vec<(Timestamp, NodeName, PacemakerEvent)>,
    pub(super) healed: Vec<HealedEntries>,
}

impl ClusterLogs {
    pub(super) fn add(&mut self, node: &NodeName, past: &NodeHistory) {
        self.boots.insert(node.clone(), past.boots.clone());
        self.events.extend(past.events.iter().map(|(at, event)| (*at, node.clone(), event.clone())));
        self.healed.extend(past.healed.iter().cloned());
    }

    /// The time of the last entry in the journal of the boot that `node` was in at `at`, if that is before `at`.
    pub(super) fn last_sign(&self, node: &NodeName, at: Timestamp) -> Option<Timestamp> {
        let (_, last) = self.boots.get(node)?.iter().rfind(|(first, _)| *first <= at)?;
        (*last < at).then_some(*last)
    }

    /// The last event up to `at` that shows whether `node` ran Pacemaker: it joined the cluster, or stopped Pacemaker.
    pub(super) fn last_state(&self, node: &NodeName, at: Timestamp) -> Option<&PacemakerEvent> {
        let is_about_node = |(event_at, reporter, event): &&(Timestamp, NodeName, PacemakerEvent)| {
            let joins = matches!(event, PacemakerEvent::Member(member) if member == node.as_str());
            *event_at <= at && (joins || (reporter == node && *event == PacemakerEvent::Stopping))
        };
        self.events.iter().rfind(is_about_node).map(|(.., event)| event)
    }

    /// When the other nodes first reported `node` as a member again after `at`.
    pub(super) fn member_after(&self, node: &NodeName, at: Timestamp) -> Option<Timestamp> {
        let is_back = |(event_at, reporter, event): &&(Timestamp, NodeName, PacemakerEvent)| {
            *event_at > at
                && reporter != node
                && matches!(event, PacemakerEvent::Member(member) if member == node.as_str())
        };
        self.events.iter().find(is_back).map(|(event_at, ..)| *event_at)
    }

    /// When `node` first started a resource after it booted at `booted_at`. It is in the cluster then, even if no other
    /// node is there to report it as a member.
    pub(super) fn starts_after(&self, node: &NodeName, booted_at: Timestamp) -> Option<Timestamp> {
        let is_start = |(event_at, reporter, event): &&(Timestamp, NodeName, PacemakerEvent)| {
            *event_at > booted_at
                && reporter == node
                && matches!(event, PacemakerEvent::Ended { operation, outcome, .. } if operation == "start" && is_ok(outcome))
        };
        self.events.iter().find(is_start).map(|(event_at, ..)| *event_at)
    }
}

pub(super) fn is_ok(outcome: &str) -> bool {
    outcome.eq_ignore_ascii_case("ok")
}
