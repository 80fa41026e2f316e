//! The progress output of a run: a line for each completed step. On a terminal, there are also lines that update in
//! place for everything that runs now.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::Ui;
use super::text::{Paint, TextStyle, WrappedText, clean, count, format_elapsed};
use crate::model::{NodeName, Phrase, Place, Plan, RunEvent, Sentence, StepId, Work};

/// How often the spinners move.
const TICK: Duration = Duration::from_millis(100);

/// Without a terminal, a wait is printed after this time, and then again after each [`WAIT_REMINDER`].
const LONG_WAIT: Duration = Duration::from_secs(3);
const WAIT_REMINDER: Duration = Duration::from_secs(60);

/// Whether completed steps are printed to standard output or to standard error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepStream {
    /// Standard output, because the steps are part of the result.
    Data,
    /// Standard error, because standard output has another format.
    Messages,
}

/// Prints the progress of one run.
pub struct RunView {
    steps_to: StepStream,
    // Events only have the ids of steps. Users recognize them by their summaries.
    summaries: BTreeMap<StepId, Sentence>,
    running: BTreeMap<StepId, NodeName>,
    // The width of the column for nodes.
    node_width: usize,
    waits: WaitLog,
    /// The progress of each resync that the last plan waits for.
    resyncs: Vec<String>,
    live: Option<LiveProgress>,
}

/// Progress that updates in place: one line for the whole run, and one line for each running step.
struct LiveProgress {
    lines: MultiProgress,
    overall: ProgressBar,
    /// These sentences are too long for the line of the whole run.
    resyncs: ProgressBar,
    steps: BTreeMap<StepId, ProgressBar>,
    done: usize,
    remaining: usize,
}

/// Limits how often "waiting for" lines are printed when there is no live progress display.
struct WaitLog {
    started: Instant,
    /// When the next "waiting for" line is due, relative to `started`. `None` while steps run.
    due: Option<Duration>,
}

impl WaitLog {
    /// Whether a "waiting for" line should be printed at `now`. If so, schedules the next one.
    fn is_due(&mut self, now: Duration) -> bool {
        let due = *self.due.get_or_insert(now + LONG_WAIT);
        if now >= due {
            self.due = Some(now + WAIT_REMINDER);
        }
        now >= due
    }
}

impl RunView {
    /// Prepares progress output for the terminal of `ui`.
    #[must_use]
    pub fn on(ui: &Ui, steps_to: StepStream) -> Self {
        let live = ui.has_live_progress().then(LiveProgress::start);
        let waits = WaitLog { started: Instant::now(), due: None };
        Self {
            steps_to,
            summaries: BTreeMap::new(),
            running: BTreeMap::new(),
            node_width: 0,
            waits,
            resyncs: Vec::new(),
            live,
        }
    }

    pub fn print(&mut self, ui: &mut Ui, event: &RunEvent) {
        self.remember(event);
        if let Some(live) = &mut self.live {
            live.update(event, &self.summaries, self.node_width);
            let mut page = WrappedText::new(ui.message_style());
            write_resyncs(&mut page, &self.resyncs);
            live.resyncs.set_message(page.finish().trim_end().to_owned());
        }
        let is_result = matches!(event, RunEvent::Ran { .. }) && self.steps_to == StepStream::Data;
        let style = if is_result { ui.data_style() } else { ui.message_style() };
        let Some(line) = self.line(style, event) else { return };
        let mut print = || {
            if is_result {
                // If standard output cannot be written, the report at the end of the run fails, too.
                let _ = ui.data(&line);
            } else {
                ui.message(&line);
            }
        };
        match &self.live {
            Some(terminal) => terminal.lines.suspend(print),
            None => print(),
        }
    }

    fn remember(&mut self, event: &RunEvent) {
        match event {
            RunEvent::Planned(plan) => {
                self.summaries.extend(plan.steps.iter().map(|s| (s.id.clone(), s.summary.clone())));
                self.node_width = self.node_width.max(widest_node(plan));
                self.resyncs = plan.resyncs().map(ToString::to_string).collect();
            }
            RunEvent::Started { id, summary, node } => {
                self.summaries.insert(id.clone(), summary.clone());
                self.running.insert(id.clone(), node.clone());
                self.waits.due = None;
            }
            RunEvent::Observing
            | RunEvent::Ran { .. }
            | RunEvent::Retrying { .. }
            | RunEvent::Failed { .. }
            | RunEvent::Waiting { .. } => {}
        }
    }

    /// The text for `event`, or `None` if the event is not printed. Failures are in the report at the end of the run.
    fn line(&mut self, style: TextStyle, event: &RunEvent) -> Option<String> {
        let mut page = WrappedText::new(style);
        match event {
            RunEvent::Observing | RunEvent::Planned(_) | RunEvent::Started { .. } | RunEvent::Failed { .. } => {
                return None;
            }
            RunEvent::Ran { id: _, summary, node, took } => {
                self.write_completed(&mut page, summary, node.as_str(), *took);
            }
            RunEvent::Retrying { id, why, pause } => {
                let summary = without_node(&self.summary(id), self.node(id));
                let retry = format!("failed, next try in {}: {why}", format_elapsed(*pause));
                let node = format!("{}:", self.node(id));
                page.paragraph(
                    0,
                    4,
                    &[(Paint::Warn, "!"), (Paint::Strong, &node), (Paint::Plain, &summary), (Paint::Warn, &retry)],
                );
            }
            RunEvent::Waiting { on } => {
                let now = self.waits.started.elapsed();
                if self.live.is_some() || !self.waits.is_due(now) {
                    return None;
                }
                page.paragraph(0, 4, &[(Paint::Plain, "waiting for"), (Paint::Plain, &waiting(on, &self.summaries))]);
                write_resyncs(&mut page, &self.resyncs);
            }
        }
        Some(page.finish())
    }

    fn write_completed(&self, page: &mut WrappedText, summary: &Sentence, node: &str, took: Duration) {
        // Most steps take no time worth reading.
        let took =
            if took < Duration::from_millis(100) { String::new() } else { format!("  {}", format_elapsed(took)) };
        let width = page.style().width.saturating_sub("✓   ".chars().count() + self.node_width + took.len());
        let summary = shorten(&without_node(summary, node), width);
        let node = pad(node, self.node_width);
        page.line(
            0,
            &[
                (Paint::Good, "✓ "),
                (Paint::Strong, &node),
                (Paint::Plain, "  "),
                (Paint::Plain, &summary),
                (Paint::Dim, &took),
            ],
        );
    }

    fn summary(&self, id: &StepId) -> Sentence {
        self.summaries.get(id).cloned().unwrap_or_else(|| Sentence::new(&id.0))
    }

    fn node(&self, id: &StepId) -> &str {
        self.running.get(id).map_or("", NodeName::as_str)
    }

    /// Removes the lines that update in place.
    pub fn end(self) {
        if let Some(live) = self.live {
            let _ = live.lines.clear();
        }
    }
}

fn write_resyncs(page: &mut WrappedText, resyncs: &[String]) {
    for resync in resyncs {
        page.paragraph(2, 4, &[(Paint::Plain, resync)]);
    }
}

/// The width of the longest name of a node on which a step of `plan` runs.
fn widest_node(plan: &Plan) -> usize {
    let places = plan.steps.iter().filter_map(|step| match &step.work {
        Work::Run(run) => Some(&run.place),
        Work::Wait(_) | Work::Blocked(_) => None,
    });
    let widths = places.map(|place| match place {
        Place::On(node) => node.as_str().len(),
        Place::AnyOf(nodes) => nodes.iter().map(|node| node.as_str().len()).max().unwrap_or_default(),
    });
    widths.max().unwrap_or_default()
}

fn pad(text: &str, width: usize) -> String {
    format!("{text:width$}")
}

/// Removes `on NODE`, or the destination of a copy, from a summary that is printed next to the name of the node. Also
/// removes the address of a node if it is its name: `add node02 to the pool as node02`.
fn without_node(summary: &Sentence, node: &str) -> Sentence {
    summary.without(|part| match part {
        Phrase::Place(_, place) => place.as_str() == node,
        Phrase::Address(address) => summary.names(address),
        _ => false,
    })
}

/// Shortens the list in a sentence so that it fits: `install corosync, pacemaker and 7 more`.
fn shorten(sentence: &Sentence, width: usize) -> Sentence {
    let fits = |sentence: &Sentence| sentence.chars().count() <= width;
    let list =
        sentence.parts().iter().find_map(|part| if let Phrase::List(entries) = part { Some(entries) } else { None });
    let Some(entries) = list.filter(|entries| entries.len() >= 3 && !fits(sentence)) else { return sentence.clone() };
    let start = |kept: usize| -> Sentence {
        let short = Phrase::Words(format!("{} and {} more", entries[..kept].join(", "), entries.len() - kept));
        sentence
            .parts()
            .iter()
            .map(|part| if matches!(part, Phrase::List(_)) { &short } else { part })
            .cloned()
            .collect()
    };
    (1..entries.len() - 1).rev().map(start).find(fits).unwrap_or_else(|| start(1))
}

fn waiting(on: &[(StepId, String)], summaries: &BTreeMap<StepId, Sentence>) -> String {
    let waits = on.iter().map(|(id, details)| {
        let summary = summaries.get(id).map_or(&*id.0, |summary| summary);
        if details.is_empty() { summary.to_owned() } else { format!("{summary}: {details}") }
    });
    waits.collect::<Vec<_>>().join("; ")
}

impl LiveProgress {
    fn start() -> Self {
        let lines = MultiProgress::with_draw_target(ProgressDrawTarget::stderr());
        let overall = lines.add(ProgressBar::new_spinner().with_style(style("{spinner} {wide_msg} {elapsed}")));
        overall.enable_steady_tick(TICK);
        let resyncs = lines.add(ProgressBar::new_spinner().with_style(style("{msg}")));
        Self { lines, overall, resyncs, steps: BTreeMap::new(), done: 0, remaining: 0 }
    }

    fn update(&mut self, event: &RunEvent, summaries: &BTreeMap<StepId, Sentence>, node_width: usize) {
        match event {
            RunEvent::Observing => self.overall.set_message("querying the nodes"),
            RunEvent::Planned(plan) => {
                self.remaining = plan.changes().count();
                self.overall.set_message(self.summary());
            }
            RunEvent::Started { id, summary, node } => {
                let line = ProgressBar::new_spinner().with_style(style("{spinner} {prefix}  {wide_msg} {elapsed}"));
                let (node, summary) = (pad(node.as_str(), node_width), clean(&without_node(summary, node.as_str())));
                let line = self.lines.add(line.with_prefix(node).with_message(summary));
                line.enable_steady_tick(TICK);
                self.steps.insert(id.clone(), line);
                self.overall.set_message(self.summary());
            }
            RunEvent::Ran { id, .. } => {
                self.done += 1;
                self.remaining = self.remaining.saturating_sub(1);
                self.remove_line(id);
                self.overall.set_message(self.summary());
            }
            RunEvent::Retrying { id, .. } | RunEvent::Failed { id, .. } => self.remove_line(id),
            RunEvent::Waiting { on } => {
                let text = format!("waiting for {}", waiting(on, summaries));
                self.overall.set_message(clean(&text));
            }
        }
    }

    fn summary(&self) -> String {
        format!("{} done, {} remaining", count(self.done, "step"), self.remaining)
    }

    fn remove_line(&mut self, id: &StepId) {
        if let Some(line) = self.steps.remove(id) {
            line.finish_and_clear();
            self.lines.remove(&line);
        }
    }
}

fn style(template: &'static str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the templates are valid constants")
}

#[cfg(test)]
mod tests {
    use super::super::plan_text::tests::plan_with_every_step_type;
    use super::super::testing;
    use super::*;

    #[test]
    fn without_a_terminal_each_completed_step_is_one_line() {
        let (mut ui, out, err) = testing::ui(None);
        let plan = plan_with_every_step_type();
        let [start, create, heal] = [0, 1, 2].map(|i| plan.steps[i].step.clone());
        let node = NodeName::new("node01").unwrap();
        let packages = ["corosync", "fence-agents", "pacemaker", "pacemaker-cli-utils", "attr", "glusterfs-client"];
        let ran = |summary: Sentence, ms| RunEvent::Ran {
            id: start.id.clone(),
            summary,
            node: node.clone(),
            took: Duration::from_millis(ms),
        };
        let events = [
            RunEvent::Observing,
            RunEvent::Planned(plan.clone()),
            ran(Sentence::new("start glusterd").on(&node), 812),
            ran(
                Sentence::new("add")
                    .node(&"node02".to_owned().try_into().unwrap())
                    .words("to the pool")
                    .with(Phrase::Address("node02".into())),
                20,
            ),
            ran(Sentence::new("install").with(Phrase::List(packages.map(String::from).into())), 72_000),
            RunEvent::Started { id: create.id.clone(), summary: create.summary.clone(), node: node.clone() },
            RunEvent::Retrying {
                id: create.id.clone(),
                why: "Another transaction is in progress".into(),
                pause: Duration::from_secs(2),
            },
            RunEvent::Failed { id: create.id.clone(), why: "brick is already part of a volume".into() },
            RunEvent::Waiting { on: vec![(heal.id.clone(), "12 entries left".into())] },
        ];
        let mut progress = RunView::on(&ui, StepStream::Data);
        for event in &events {
            progress.print(&mut ui, event);
        }
        progress.end();
        insta::assert_snapshot!(out.text(), @r"
        ✓ node01  start glusterd  0.8s
        ✓ node01  add node02 to the pool
        ✓ node01  install corosync, fence-agents, pacemaker and 3 more  1m 12s
        ");
        insta::assert_snapshot!(err.text(), @r"
        ! node01: create volume data00 (replica 2) failed, next try in 2.0s: Another
            transaction is in progress
        ");
    }

    #[test]
    fn a_log_mentions_only_long_waits_and_repeats_them_rarely() {
        let mut waits = WaitLog { started: Instant::now(), due: None };
        let printed = (100..250).filter(|now| waits.is_due(Duration::from_secs(*now)));
        assert_eq!(printed.collect::<Vec<_>>(), [103, 163, 223]);
    }
}
