//! Divides a pause into phases, and finds what should not have happened, from the events that Pacemaker has logged.

use std::collections::BTreeSet;
use std::ops::Range;

use super::writes::length;
use crate::model::{DrillScenario, PausePhase, PhaseTime};
use crate::tools::logs::PacemakerEvent;

/// Pacemaker's reaction to one failure.
pub(super) struct Reaction<'a> {
    pub(super) scenario: DrillScenario,
    pub(super) victim: &'a str,
    /// The resources of the service in their order, each with whether it is a mount.
    pub(super) resources: Vec<(String, bool)>,
    /// The events since the failure, oldest first, each with the node that has logged it.
    pub(super) events: Vec<(i64, &'a str, PacemakerEvent)>,
}

impl Reaction<'_> {
    /// The phases add up to the pause. A phase during which the client could still write takes no time.
    pub(super) fn phases(&self, pause: &Range<i64>) -> Vec<PhaseTime> {
        let mut ends = self.ends();
        let rest = match self.scenario {
            // Pacemaker takes no part if GlusterFS gives up a brick, or if systemd restarts a unit.
            DrillScenario::CutStorage if ends.is_empty() => PausePhase::Detection,
            DrillScenario::KillProcess if ends.is_empty() => PausePhase::Recovery,
            _ => PausePhase::FirstWrite,
        };
        ends.push((rest, pause.end));
        let mut last = pause.start;
        let time = |(phase, end): (PausePhase, i64)| {
            let time = last..end.clamp(last, pause.end);
            last = time.end;
            PhaseTime { phase, ms: length(&time) }
        };
        ends.into_iter().map(time).collect()
    }

    fn ends(&self) -> Vec<(PausePhase, i64)> {
        let is_noticed = |event: &PacemakerEvent| match event {
            PacemakerEvent::Lost(node) => self.scenario.fences() && node == self.victim,
            PacemakerEvent::Ended { operation, resource, outcome } => {
                let has_failed = operation == "monitor" && self.has(resource) && !is_ok(outcome);
                has_failed && self.scenario == DrillScenario::KillProcess
            }
            _ => false,
        };
        let noticed = self.events.iter().find(|(.., event)| is_noticed(event)).map(|(at, ..)| *at);
        let fenced = self.fencings().find(|(_, node)| *node == self.victim).map(|(at, _)| at);
        let first_start = self.completed("start").next().map(|(at, _)| at);
        let stopped = self.completed("stop").map(|(at, _)| at).filter(|at| Some(*at) <= first_start).last();
        let started = |(id, _): &(String, bool)| self.completed("start").find(|(_, it)| it == id).map(|(at, _)| at);
        let ends = [
            (PausePhase::Detection, noticed.filter(|at| fenced.is_none_or(|fenced| *at <= fenced))),
            (PausePhase::Fencing, fenced),
            (PausePhase::Stop, stopped),
            (PausePhase::Mount, self.resources.iter().rfind(|(_, is_mount)| *is_mount).and_then(started)),
            (PausePhase::Recovery, self.resources.last().and_then(started)),
        ];
        ends.into_iter().filter_map(|(phase, end)| Some((phase, end?))).collect()
    }

    pub(super) fn surprises(&self) -> Vec<String> {
        let mut fenced: BTreeSet<&str> = self.fencings().map(|(_, node)| node).collect();
        let mut found = Vec::new();
        if self.scenario.fences() && !fenced.remove(self.victim) {
            found.push(format!("{} was not fenced", self.victim));
        }
        found.extend(fenced.iter().map(|node| format!("{node} was fenced")));
        if let Some((_, resource)) = self.completed("start").next().filter(|_| self.scenario.hits_standby()) {
            found.push(format!("{resource} was restarted, although its node did not fail"));
        }
        found.extend(self.unexpected_operations());
        found
    }

    /// A failback starts a resource again, but on another node. Its monitor may fail only before the recovery.
    fn unexpected_operations(&self) -> Vec<String> {
        let (mut started, mut restart, mut found) = (BTreeSet::new(), None, Vec::new());
        for (_, node, event) in &self.events {
            let PacemakerEvent::Ended { operation, resource, outcome } = event else { continue };
            if !self.has(resource) {
                continue;
            }
            if is_ok(outcome) {
                if operation == "start" && !started.insert((node, resource)) {
                    restart.get_or_insert_with(|| format!("{resource} was started twice on {node}"));
                }
            } else if operation != "monitor" || (started.contains(&(node, resource)) && outcome != "Cancelled") {
                found.push(format!("the {operation} of {resource} failed: {outcome}"));
            }
        }
        found.extend(restart);
        found
    }

    fn has(&self, resource: &str) -> bool {
        self.resources.iter().any(|(id, _)| id == resource)
    }

    fn fencings(&self) -> impl Iterator<Item = (i64, &str)> {
        self.events.iter().filter_map(|(at, _, event)| match event {
            PacemakerEvent::Fenced { node, outcome, .. } if is_ok(outcome) => Some((*at, node.as_str())),
            _ => None,
        })
    }

    fn completed(&self, wanted: &'static str) -> impl Iterator<Item = (i64, &str)> {
        self.events.iter().filter_map(move |(at, _, event)| match event {
            PacemakerEvent::Ended { operation, resource, outcome } if operation == wanted && is_ok(outcome) => {
                self.has(resource).then_some((*at, resource.as_str()))
            }
            _ => None,
        })
    }
}

fn is_ok(outcome: &str) -> bool {
    outcome.split(' ').next().is_some_and(|word| word.eq_ignore_ascii_case("ok"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn failover_and_failback(scenario: DrillScenario) -> Reaction<'static> {
        let ended = |operation: &str, resource: &str| PacemakerEvent::Ended {
            operation: operation.into(),
            resource: resource.into(),
            outcome: "ok".into(),
        };
        let fenced = |outcome: &str| PacemakerEvent::Fenced {
            node: "n1".into(),
            action: "reboot".into(),
            by: "n2".into(),
            on_request: false,
            outcome: outcome.into(),
        };
        let events = vec![
            (30, "n2", PacemakerEvent::Lost("n1".into())),
            (40, "n2", fenced("Error occurred")),
            (70, "n2", fenced("OK (complete)")),
            (80, "n2", ended("start", "files")),
            (100, "n2", ended("start", "server")),
            (500, "n2", ended("stop", "server")),
            (520, "n1", ended("start", "server")),
        ];
        Reaction { scenario, victim: "n1", resources: vec![("files".into(), true), ("server".into(), false)], events }
    }

    #[test]
    fn phases_count_only_the_time_in_which_the_client_waited() {
        let reaction = failover_and_failback(DrillScenario::KillCorosync);
        let times = |pause| reaction.phases(&pause).iter().map(|time| time.ms).collect::<Vec<_>>();
        assert_eq!(times(0..105), [30, 40, 10, 20, 5]);
        assert_eq!(times(60..95), [0, 10, 10, 15, 0]);
    }

    #[test]
    fn a_failover_is_a_surprise_if_only_the_storage_link_was_cut() {
        assert!(failover_and_failback(DrillScenario::PowerOffActive).surprises().is_empty());
        let surprises = failover_and_failback(DrillScenario::CutStorage).surprises();
        assert_eq!(surprises, ["n1 was fenced", "files was restarted, although its node did not fail"]);
    }

    #[test]
    fn a_second_crash_is_a_surprise() {
        let mut reaction = failover_and_failback(DrillScenario::PowerOffActive);
        for (operation, outcome) in [("monitor", "not running"), ("monitor", "Cancelled"), ("start", "ok")] {
            let (operation, outcome) = (operation.into(), outcome.into());
            reaction.events.push((600, "n1", PacemakerEvent::Ended { operation, resource: "server".into(), outcome }));
        }
        assert_eq!(
            reaction.surprises(),
            ["the monitor of server failed: not running", "server was started twice on n1"]
        );
    }
}
