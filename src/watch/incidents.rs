//! Finds the start of an incident, each further problem, and its end, for `--on-incident`.
//!
//! The reasons in a status change all through a failover and the resync after it. They count as one problem.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use crate::model::{Health, NodeName, NodeStatus, ServicePhase, Status};

/// A problem is reported once it has lasted this long, and is over once it has been gone this long.
const SETTLE: SignedDuration = SignedDuration::from_secs(45);
const FAILOVER: SignedDuration = SignedDuration::from_secs(120);
/// How long a node may need to catch up after its absence.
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

/// A node that is away, or may still be catching up.
#[derive(Debug)]
struct NodeAbsence {
    last_away: Timestamp,
    /// Whether it was drained or stopped when it last answered.
    is_planned: bool,
}

#[derive(Debug, Default)]
pub(super) struct IncidentTracker {
    problems: BTreeMap<String, ProblemTimes>,
    is_open: bool,
    last_trouble: Timestamp,
    absences: BTreeMap<NodeName, NodeAbsence>,
}

impl IncidentTracker {
    pub(super) fn update(&mut self, status: &Status, now: Timestamp) -> Option<IncidentNews> {
        self.follow_absences(status, now);
        if status.health != Health::Healthy {
            self.last_trouble = now;
        }
        let present = self.present(status);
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
        let is_calm = now >= self.last_trouble + SETTLE;
        (is_calm && std::mem::take(&mut self.is_open)).then_some(IncidentNews::Ended)
    }

    fn is_planned(&self, node: &NodeStatus) -> bool {
        let is_still_off = !node.reachable && self.absences.get(&node.name).is_some_and(|it| it.is_planned);
        is_still_off || node.drained == Some(true) || node.stopped == Some(true)
    }

    fn follow_absences(&mut self, status: &Status, now: Timestamp) {
        for node in &status.nodes {
            let is_planned = self.is_planned(node);
            if is_planned || !node.reachable {
                self.absences.insert(node.name.clone(), NodeAbsence { last_away: now, is_planned });
            } else if let Some(absence) = self.absences.get_mut(&node.name) {
                absence.is_planned = false;
            }
        }
        self.absences.retain(|_, it| status.health != Health::Healthy && now < it.last_away + RESYNC);
    }

    /// A key for each problem, and how long it may last without a report.
    fn present(&self, status: &Status) -> BTreeMap<String, SignedDuration> {
        if status.nodes.iter().all(|it| self.is_planned(it)) {
            return BTreeMap::new();
        }
        let lost = status.nodes.iter().filter(|it| !it.reachable && !self.is_planned(it));
        let split = status.volumes.iter().filter(|it| it.split_brain > Some(0));
        let down = status.manager.iter().flat_map(|it| &it.services).filter(|it| {
            matches!(it.state, None | Some(ServicePhase::Starting | ServicePhase::Waiting | ServicePhase::Failed))
        });
        let key = |reason: &String| {
            // It begins with its subject, such as `volume data`.
            let subject = || reason.split(' ').take(2).collect::<Vec<_>>().join(" ");
            if status.separate_problems.contains(reason) {
                Some(without_figures(reason))
            } else {
                self.absences.is_empty().then(subject)
            }
        };
        let mut all: BTreeMap<_, _> = status.because.iter().filter_map(key).map(|it| (it, SETTLE)).collect();
        all.extend(split.map(|it| (format!("split-brain {}", it.name), SETTLE)));
        all.extend(lost.map(|it| (format!("node {}", it.name), SignedDuration::ZERO)));
        for service in down {
            // That key stands for lesser problems, such as a standby that cannot take over.
            all.remove(&format!("service {}", service.name));
            all.insert(format!("down {}", service.name), FAILOVER);
        }
        all
    }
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
            let mut status =
                Status { health, because, separate_problems, manager: None, volumes: Vec::new(), ..degraded() };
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
        assert_eq!(news(&["drained", "resync", "lost"]), [(2, IncidentNews::Begun)]);
    }
}
