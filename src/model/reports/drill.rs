//! The result of `drill`, and the part of it that the cluster keeps.

use std::collections::BTreeMap;

use jiff::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model::{ClusterName, NodeName, ServiceName};

/// What a client of a service saw during the failures of a drill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DrillReport {
    /// The name of the cluster.
    pub cluster: ClusterName,
    /// The name of the service.
    pub service: ServiceName,
    /// When the drill began.
    #[schemars(with = "String")]
    pub at: Timestamp,
    /// How the drill ended.
    pub outcome: DrillOutcome,
    /// The scenarios that ran, in order.
    pub scenarios: Vec<ScenarioResult>,
    /// The scenarios that are not possible in this cluster.
    pub skipped: Vec<SkippedScenario>,
    /// Whether all failures of the drill are repaired, and its data is removed.
    pub restored: bool,
    /// The node that runs the service afterwards. Null if that is unknown.
    pub owner: Option<NodeName>,
    /// What went wrong after the last scenario, one sentence each.
    pub notes: Vec<String>,
}

/// How a drill ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum DrillOutcome {
    /// All scenarios ran without a surprise.
    Passed,
    /// The drill stopped at a surprise.
    Failed,
    /// The user ended the drill early.
    Interrupted,
}

impl DrillOutcome {
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Failed => "failed",
            Self::Interrupted => "interrupted",
        }
    }
}

/// A failure that a drill causes.
// They run in this order. The failovers come last, so that they read the replica that was stale before.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum DrillScenario {
    Move,
    KillProcess,
    CutStorage,
    PowerOffStandby,
    KillCorosync,
    PowerOffActive,
}

impl DrillScenario {
    pub const ALL: [Self; 6] = [
        Self::Move,
        Self::KillProcess,
        Self::CutStorage,
        Self::PowerOffStandby,
        Self::KillCorosync,
        Self::PowerOffActive,
    ];

    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Move => "move",
            Self::KillProcess => "kill-process",
            Self::CutStorage => "cut-storage",
            Self::PowerOffStandby => "power-off-standby",
            Self::KillCorosync => "kill-corosync",
            Self::PowerOffActive => "power-off-active",
        }
    }

    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Move => "Relocate the service, or drain its node",
            Self::KillProcess => "Kill the processes of the service",
            Self::CutStorage => "Cut the storage link of the standby node",
            Self::PowerOffStandby => "Switch the standby node off",
            Self::KillCorosync => "Kill Corosync, so that the active node is fenced",
            Self::PowerOffActive => "Switch the active node off",
        }
    }

    /// Whether the node that fails has to be fenced.
    #[must_use]
    pub fn fences(self) -> bool {
        matches!(self, Self::PowerOffStandby | Self::KillCorosync | Self::PowerOffActive)
    }

    #[must_use]
    pub fn hits_standby(self) -> bool {
        matches!(self, Self::CutStorage | Self::PowerOffStandby)
    }
}

/// A scenario that is not possible.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct SkippedScenario {
    /// The scenario.
    pub scenario: DrillScenario,
    /// The reason, in one sentence.
    pub because: String,
}

/// The measurements of one scenario. A value that could not be measured is null.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScenarioResult {
    /// The scenario.
    pub scenario: DrillScenario,
    /// What was done to which node. Null if the scenario could not begin.
    pub fault: Option<String>,
    /// The longest time between two acknowledged writes, until the service was back. Zero if it was below 200 ms.
    pub pause_ms: Option<u64>,
    /// The parts of the pause, in order.
    pub phases: Vec<PhaseTime>,
    /// The longest part of the pause.
    pub longest_phase: Option<PausePhase>,
    /// What would shorten the longest phase.
    pub advice: Option<String>,
    /// The longest pause while redundancy was restored, as in a resync or a failback.
    pub later_pause_ms: Option<u64>,
    /// The writes that were acknowledged since the previous scenario.
    pub acknowledged_writes: Option<u64>,
    /// The acknowledged writes of this drill that the service no longer has.
    pub lost_writes: Option<u64>,
    /// The time from the failure until the cluster was healthy, and the service could fail over again.
    pub redundancy_ms: Option<u64>,
    /// The times of the last drill that passed this scenario. Null if there was none.
    pub previous: Option<ScenarioTimes>,
    /// What should not have happened, one sentence each.
    pub surprises: Vec<String>,
}

impl ScenarioResult {
    #[must_use]
    pub fn new(scenario: DrillScenario, previous: Option<ScenarioTimes>) -> Self {
        Self {
            scenario,
            fault: None,
            pause_ms: None,
            phases: Vec::new(),
            longest_phase: None,
            advice: None,
            later_pause_ms: None,
            acknowledged_writes: None,
            lost_writes: None,
            redundancy_ms: None,
            previous,
            surprises: Vec::new(),
        }
    }
}

/// The times of a scenario in an earlier drill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ScenarioTimes {
    /// The pause of the client.
    pub pause_ms: u64,
    /// The time until full redundancy.
    pub redundancy_ms: u64,
}

/// How long one phase of a pause took.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PhaseTime {
    /// The phase.
    pub phase: PausePhase,
    /// Its milliseconds, without those in which the client could write.
    pub ms: u64,
}

/// A part of a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PausePhase {
    /// Until the cluster has noticed the failure.
    Detection,
    /// Until the lost node is fenced.
    Fencing,
    /// Until the service has stopped.
    Stop,
    /// Until the volume is mounted.
    Mount,
    /// Until the last resource of the service has started.
    Recovery,
    /// Until a write is acknowledged.
    FirstWrite,
}

/// The last drill of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DrillStatus {
    /// The name of the service.
    pub service: ServiceName,
    /// When the drill began.
    #[schemars(with = "String")]
    pub at: Timestamp,
    /// How the drill ended.
    pub outcome: DrillOutcome,
    /// How many scenarios ran.
    pub scenarios: usize,
    /// The longest pause of the client. Null if a scenario could not be measured.
    pub longest_pause_ms: Option<u64>,
    /// The acknowledged writes that were lost. Null if a scenario could not be measured.
    pub lost_writes: Option<u64>,
}

impl DrillStatus {
    #[must_use]
    pub fn of(report: &DrillReport) -> Self {
        let results = || report.scenarios.iter().filter(|result| result.fault.is_some());
        Self {
            service: report.service.clone(),
            at: report.at,
            outcome: report.outcome,
            scenarios: results().count(),
            longest_pause_ms: results().try_fold(0, |max: u64, it| Some(max.max(it.pause_ms.max(it.later_pause_ms)?))),
            lost_writes: results().map(|result| result.lost_writes).sum(),
        }
    }
}

/// What the CIB keeps about the drills of a service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DrillRecord {
    format_version: u64,
    pub last: DrillStatus,
    pub times: BTreeMap<DrillScenario, ScenarioTimes>,
}

impl DrillRecord {
    const FORMAT_VERSION: u64 = 1;

    /// The name of the cluster property.
    #[must_use]
    pub fn property(service: &ServiceName) -> String {
        format!("drill-{service}")
    }

    #[must_use]
    pub fn after(previous: Option<Self>, report: &DrillReport) -> Self {
        let mut times = previous.map(|record| record.times).unwrap_or_default();
        times.extend(report.scenarios.iter().filter(|it| it.surprises.is_empty()).filter_map(|it| {
            Some((it.scenario, ScenarioTimes { pause_ms: it.pause_ms?, redundancy_ms: it.redundancy_ms? }))
        }));
        Self { format_version: Self::FORMAT_VERSION, last: DrillStatus::of(report), times }
    }

    /// `None` if the record is damaged or from a newer release.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        serde_json::from_str(text).ok().filter(|record: &Self| record.format_version == Self::FORMAT_VERSION)
    }

    #[must_use]
    pub fn is_newer(text: &str) -> bool {
        let record = serde_json::from_str::<serde_json::Value>(text).unwrap_or_default();
        record["formatVersion"].as_u64() > Some(Self::FORMAT_VERSION)
    }

    #[must_use]
    pub fn text(&self) -> String {
        serde_json::json!(self).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_of_version_1_opens_and_a_newer_one_is_recognised() {
        let stored = r#"{"formatVersion":1,"times":{"move":{"pauseMs":2400,"redundancyMs":9000}},"last":{"service":"db",
            "at":"2026-01-04T00:00:10Z","outcome":"passed","scenarios":1,"longestPauseMs":2400,"lostWrites":0}}"#;
        assert_eq!(DrillRecord::parse(stored).unwrap().times[&DrillScenario::Move].pause_ms, 2400);
        let newer = stored.replacen('1', "2", 1);
        assert!(DrillRecord::parse(&newer).is_none());
        assert_eq!([stored, &newer, "damaged"].map(DrillRecord::is_newer), [false, true, false]);
    }
}
