//! The text output of `drill`: what it is going to do, and a bar chart of each pause.

use std::time::Duration;

use super::plan_text::heading;
use super::text::{Paint, TextStyle, WrappedText, count};
use crate::model::{
    DrillOutcome, DrillReport, DrillScenario, DrillStatus, PausePhase, PhaseTime, ScenarioResult, SkippedScenario,
};

/// The columns before a bar.
const LABEL_WIDTH: usize = 26;
const MAX_BAR_WIDTH: usize = 50;

#[must_use]
pub fn agenda(
    title: &str,
    scenarios: &[DrillScenario],
    skipped: &[SkippedScenario],
    effects: &str,
    style: TextStyle,
) -> String {
    let mut page = WrappedText::new(style);
    page.paragraph(0, 2, &[(Paint::Strong, title)]);
    for scenario in scenarios {
        page.line(2, &[(Paint::Plain, &format!("{:<19}{}", scenario.word(), scenario.description()))]);
    }
    write_skipped(&mut page, skipped);
    page.paragraph(0, 0, &[(Paint::Warn, effects)]);
    page.finish()
}

#[must_use]
pub fn report(report: &DrillReport, label: Option<&str>, style: TextStyle) -> String {
    let DrillReport { cluster, service, at: _, outcome, scenarios, skipped, restored, owner, notes } = report;
    let mut page = WrappedText::new(style);
    page.paragraph(
        0,
        2,
        &[(Paint::Strong, &format!("{}: drill of service {service}", heading(cluster.as_str(), label)))],
    );
    let scale = scenarios.iter().filter_map(|result| result.pause_ms).max().unwrap_or(0).max(1);
    for result in scenarios {
        page.blank_line();
        write_scenario(&mut page, result, scale);
    }
    page.blank_line();
    write_skipped(&mut page, skipped);
    for note in notes {
        page.paragraph(0, 2, &[(Paint::Warn, "note:"), (Paint::Plain, note)]);
    }
    let verdict = format!("Drill {}:", outcome.word());
    page.paragraph(0, 2, &[(paint(*outcome), &verdict), (Paint::Plain, &summary(&DrillStatus::of(report)))]);
    if let Some(owner) = owner.as_ref().filter(|_| *restored) {
        page.paragraph(0, 2, &[(Paint::Plain, &format!("The test data is removed, and {service} runs on {owner}."))]);
    }
    page.finish()
}

fn write_skipped(page: &mut WrappedText, skipped: &[SkippedScenario]) {
    for SkippedScenario { scenario, because } in skipped {
        page.paragraph(0, 2, &[(Paint::Warn, &format!("{} is skipped:", scenario.word())), (Paint::Plain, because)]);
    }
}

fn write_scenario(page: &mut WrappedText, result: &ScenarioResult, scale: u64) {
    let fault = result.fault.as_deref().unwrap_or("not run");
    page.paragraph(0, 2, &[(Paint::Strong, &format!("{}:", result.scenario.word())), (Paint::Plain, fault)]);
    if result.fault.is_some() {
        write_time(page, "pause", result.pause_ms, result.previous.map(|it| it.pause_ms));
        write_bars(page, result, scale);
        write_time(page, "later pause", result.later_pause_ms, None);
        write_time(page, "redundant in", result.redundancy_ms, result.previous.map(|it| it.redundancy_ms));
    }
    if let (Some(acknowledged), Some(lost)) = (result.acknowledged_writes, result.lost_writes) {
        let paint = if lost == 0 { Paint::Good } else { Paint::Bad };
        let writes = format!("{:<14}{acknowledged:>6} acknowledged, ", "writes");
        page.line(2, &[(Paint::Plain, &writes), (paint, &format!("{lost} lost"))]);
    }
    if let (Some(phase), Some(advice)) = (result.longest_phase, &result.advice) {
        page.paragraph(2, 2, &[(Paint::Help, &format!("Longest phase: {}.", name(phase))), (Paint::Plain, advice)]);
    }
    for surprise in &result.surprises {
        page.paragraph(2, 4, &[(Paint::Bad, "surprise:"), (Paint::Plain, surprise)]);
    }
}

fn write_time(page: &mut WrappedText, label: &str, ms: Option<u64>, previous: Option<u64>) {
    let change = ms.zip(previous).map(|(now, then)| match now.abs_diff(then) {
        ..50 => "as in the last drill".to_owned(),
        by => format!("{} {} than in the last drill", seconds(Some(by)), if now > then { "longer" } else { "shorter" }),
    });
    page.line(2, &[(Paint::Plain, &format!("{label:<14}{:>8}  {}", seconds(ms), change.unwrap_or_default()))]);
}

/// Each bar begins where the previous one ends. All scenarios have the same scale.
fn write_bars(page: &mut WrappedText, result: &ScenarioResult, scale: u64) {
    let width = page.style().width.saturating_sub(LABEL_WIDTH + 1).min(MAX_BAR_WIDTH);
    let column = |ms: u64| usize::try_from((ms * width as u64 + scale / 2) / scale).unwrap_or(width);
    let mut elapsed = 0;
    for &PhaseTime { phase, ms } in &result.phases {
        let (from, to) = (column(elapsed), column(elapsed + ms));
        elapsed += ms;
        let label = format!("{:<12}{:>8}  {}", name(phase), seconds(Some(ms)), " ".repeat(from));
        let paint = if result.longest_phase == Some(phase) { Paint::Warn } else { Paint::Dim };
        page.line(4, &[(Paint::Plain, &label), (paint, &"█".repeat(to - from))]);
    }
}

fn name(phase: PausePhase) -> &'static str {
    match phase {
        PausePhase::Detection => "detection",
        PausePhase::Fencing => "fencing",
        PausePhase::Stop => "stop",
        PausePhase::Mount => "mount",
        PausePhase::Recovery => "recovery",
        PausePhase::FirstWrite => "first write",
    }
}

pub(super) fn paint(outcome: DrillOutcome) -> Paint {
    match outcome {
        DrillOutcome::Passed => Paint::Good,
        DrillOutcome::Failed => Paint::Bad,
        DrillOutcome::Interrupted => Paint::Warn,
    }
}

/// `6 scenarios, longest pause 12.1 s, no write lost`
pub(super) fn summary(drill: &DrillStatus) -> String {
    let (scenarios, pause) = (count(drill.scenarios, "scenario"), seconds(drill.longest_pause_ms));
    format!("{scenarios}, longest pause {pause}, {}", losses(drill.lost_writes))
}

/// The progress line at the end of a scenario.
#[must_use]
pub fn progress(result: &ScenarioResult) -> String {
    let mark = if result.surprises.is_empty() { '✓' } else { '✗' };
    format!("{mark} pause {}, {}", seconds(result.pause_ms), losses(result.lost_writes))
}

fn losses(lost: Option<u64>) -> String {
    match lost {
        None => "writes not checked".to_owned(),
        Some(0) => "no write lost".to_owned(),
        Some(1) => "1 write lost".to_owned(),
        Some(lost) => format!("{lost} writes lost"),
    }
}

fn seconds(ms: Option<u64>) -> String {
    ms.map_or_else(|| "unknown".to_owned(), |ms| format!("{:.1} s", Duration::from_millis(ms).as_secs_f64()))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::model::{ClusterName, NodeName, ScenarioTimes, ServiceName};

    pub(in crate::view) fn sample_drill() -> DrillReport {
        use PausePhase::{Detection, Fencing, FirstWrite, Mount, Recovery};
        let phases = [(Detection, 3600), (Fencing, 4100), (Mount, 900), (Recovery, 2200), (FirstWrite, 200)];
        let previous = ScenarioTimes { pause_ms: 12_400, redundancy_ms: 60_000 };
        let result = ScenarioResult {
            fault: Some("switch node01 off with bmc".into()),
            pause_ms: Some(11_000),
            phases: phases.map(|(phase, ms)| PhaseTime { phase, ms }).into(),
            longest_phase: Some(Fencing),
            advice: Some("Use a faster fence device.".into()),
            later_pause_ms: Some(2100),
            acknowledged_writes: Some(1204),
            lost_writes: Some(3),
            redundancy_ms: Some(74_000),
            surprises: vec!["the service has lost 3 of its acknowledged writes".into()],
            ..ScenarioResult::new(DrillScenario::PowerOffActive, Some(previous))
        };
        let because = "node02 lacks the package nftables".into();
        DrillReport {
            cluster: ClusterName::new("cluster01").unwrap(),
            service: ServiceName::new("db").unwrap(),
            at: "2026-01-04T00:00:10Z".parse().unwrap(),
            outcome: DrillOutcome::Failed,
            scenarios: vec![result],
            skipped: vec![SkippedScenario { scenario: DrillScenario::CutStorage, because }],
            restored: true,
            owner: NodeName::new("node02").ok(),
            notes: Vec::new(),
        }
    }

    #[test]
    fn a_report_has_bars_changes_and_lost_writes() {
        insta::assert_snapshot!(report(&sample_drill(), None, TextStyle::plain()));
    }
}
