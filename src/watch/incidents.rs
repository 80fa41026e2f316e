//! Finds the start of an incident, each further problem, and its end, for `--on-incident`.
//!
//! The reasons in a status change all through a failover and the resync after it. They count as one problem.

use std::collections::{BTreeMap, BTreeSet};

use jiff::{SignedDuration, Timestamp};

use crate::model::{Health, NodeName, ServicePhase, Status};

/// A problem is reported once it has lasted this long, and is over once it has been gone this long.
const SETTLE: SignedDuration = SignedDuration::from_secs(45);
const FAILOVER: SignedDuration = SignedDuration::from_secs(120);
/// How long a node may need to catch up after its maintenance.
const RESYNC: SignedDuration = SignedDuration::from_mins(30);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IncidentNews {
    Begun,
    FurtherProblem,
    Ended,
}

#[derive(Debug)]
struct ProblemTimes {
    first_seen: Timestamp,
    last_seen: Timestamp,
    is_reported: bool,
}

#[derive(Debug, Default)]
pub(super) struct IncidentTracker {
    problems: BTreeMap<String, ProblemTimes>,
    is_open: bool,
    /// When each node was last drained or stopped on purpose. A node that is off cannot report that.
    maintenance: BTreeMap<NodeName, Timestamp>,
}

impl IncidentTracker {
    pub(super) fn update(&mut self, status: &Status, now: Timestamp) -> Option<IncidentNews> {
        self.follow_maintenance(status, now);
        let present = problems(status, &self.maintenance.keys().cloned().collect());
        self.problems.retain(|key, it| present.contains_key(key) || it.is_reported && now < it.last_seen + SETTLE);
        let mut is_due = false;
        for (key, delay) in &present {
            let new = ProblemTimes { first_seen: now, last_seen: now, is_reported: false };
            let times = self.problems.entry(key.clone()).or_insert(new);
            times.last_seen = now;
            is_due |= !times.is_reported && now >= times.first_seen + *delay;
        }
        if is_due {
            // The report has all reasons. Only a service that then stays down is news.
            for (key, it) in &mut self.problems {
                it.is_reported |= present.get(key) != Some(&FAILOVER) || now >= it.first_seen + FAILOVER;
            }
            let was_open = std::mem::replace(&mut self.is_open, true);
            return Some(if was_open { IncidentNews::FurtherProblem } else { IncidentNews::Begun });
        }
        let is_calm = status.health == Health::Healthy && self.problems.is_empty();
        (is_calm && std::mem::take(&mut self.is_open)).then_some(IncidentNews::Ended)
    }

    fn follow_maintenance(&mut self, status: &Status, now: Timestamp) {
        for node in &status.nodes {
            let is_still_off = !node.reachable && self.maintenance.contains_key(&node.name);
            if is_still_off || node.drained == Some(true) || node.stopped == Some(true) {
                self.maintenance.insert(node.name.clone(), now);
            }
        }
        self.maintenance.retain(|_, last| status.health != Health::Healthy && now < *last + RESYNC);
    }
}

/// A key for each problem, and how long it may last without a report.
fn problems(status: &Status, in_maintenance: &BTreeSet<NodeName>) -> BTreeMap<String, SignedDuration> {
    let mut all: BTreeMap<_, _> = status.separate_problems.iter().map(|it| (without_figures(it), SETTLE)).collect();
    if in_maintenance.len() == status.nodes.len() {
        return all;
    }
    let lost = status.nodes.iter().filter(|it| !it.reachable && !in_maintenance.contains(&it.name));
    all.extend(lost.map(|it| (format!("node {}", it.name), SignedDuration::ZERO)));
    let down = status.manager.iter().flat_map(|it| &it.services).filter(|it| {
        matches!(it.state, None | Some(ServicePhase::Starting | ServicePhase::Waiting | ServicePhase::Failed))
    });
    all.extend(down.map(|it| (format!("service {}", it.name), FAILOVER)));
    if status.because.len() > status.separate_problems.len() && in_maintenance.is_empty() {
        all.insert("redundancy".to_owned(), SETTLE);
    }
    all
}

/// Counts and times change while a problem lasts.
fn without_figures(reason: &str) -> String {
    reason.split([' ', '(']).filter(|word| !word.starts_with(|c: char| c.is_ascii_digit())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::status::tests::degraded;

    /// The news for one status every 30 s, with their positions. Each has the reasons between `;`.
    fn news(sequence: &[&str]) -> Vec<(i64, IncidentNews)> {
        let mut tracker = IncidentTracker::default();
        let update = |(index, reasons): (i64, &&str)| {
            let because: Vec<String> = reasons.split_terminator(';').map(str::to_owned).collect();
            let separate_problems = because.iter().filter(|it| it.starts_with("backup")).cloned().collect();
            let health = if because.is_empty() { Health::Healthy } else { Health::Degraded };
            let mut status = Status { health, because, separate_problems, manager: None, ..degraded() };
            status.nodes[1].reachable = !reasons.contains("lost");
            status.nodes[1].drained = reasons.contains("drained").then_some(true);
            Some((index, tracker.update(&status, Timestamp::from_second(30 * index).unwrap())?))
        };
        (0..).zip(sequence).filter_map(update).collect()
    }

    #[test]
    fn a_power_cut_is_one_incident_whatever_its_phases() {
        let phases = ["", "lost", "lost;one replica", "joining", "resync 1", "resync 2", "", "stopping", "", "", ""];
        assert_eq!(news(&phases), [(1, IncidentNews::Begun), (9, IncidentNews::Ended)]);
    }

    #[test]
    fn a_second_problem_is_reported_once_while_the_first_lasts() {
        let lags: Vec<String> = (4..10).map(|it| format!("heal;backup lags for {it} minutes")).collect();
        let sequence: Vec<&str> = ["heal"; 3].into_iter().chain(lags.iter().map(String::as_str)).collect();
        assert_eq!(news(&sequence), [(2, IncidentNews::Begun), (5, IncidentNews::FurtherProblem)]);
    }

    #[test]
    fn a_drained_node_is_quiet_also_while_it_is_off() {
        assert_eq!(news(&["", "drained", "lost", "lost", "lost", "drained", "resync", "resync", "resync", "", ""]), []);
    }
}
