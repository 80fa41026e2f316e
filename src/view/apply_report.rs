//! The text output of `apply` and of one-time requests: what failed, what is blocked and what remains. The completed
//! steps were printed when they ended (see `progress`).

use super::plan_text;
use super::text::{Paint, TextStyle, WrappedText, count, format_elapsed};
use crate::model::{Failed, Plan, Report, Verdict};

/// How many of the remaining steps are listed.
const LISTED: usize = 5;

/// Formats a report for users. The last sentence says how the run ended.
#[must_use]
pub fn report(report: &Report, label: Option<&str>, style: TextStyle) -> String {
    let Report { verdict, done, failed, left, took } = report;
    let mut page = WrappedText::new(style);
    for failed in failed {
        write_failed(&mut page, failed, left);
    }
    write_remaining(&mut page, left, failed);
    page.blank_line();
    let name = plan_text::heading(left.cluster.as_str(), label);
    let paint = match verdict {
        Verdict::UpToDate => Paint::Good,
        Verdict::Failed => Paint::Bad,
        Verdict::Unfinished | Verdict::Blocked => Paint::Warn,
    };
    let steps = if done.is_empty() { "no steps".to_owned() } else { count(done.len(), "step") };
    let work = format!("{steps} done in {}", format_elapsed(*took));
    let adopted = done.iter().map(|step| step.adopted).sum::<Option<usize>>().unwrap_or(0);
    let sentence = match verdict {
        Verdict::UpToDate if done.is_empty() => "up to date, no changes".to_owned(),
        Verdict::UpToDate if adopted > 0 => format!("adopted {}, restarted 0 services", count(adopted, "object")),
        // A plan can have more steps than were necessary in the end, so their number would only confuse.
        Verdict::UpToDate => format!("up to date after {}", format_elapsed(*took)),
        Verdict::Failed => format!("{} failed; {work}", count(failed.len(), "step")),
        Verdict::Unfinished if left.needs_approval() => {
            format!("some steps are not in the approved plan; {work}")
        }
        Verdict::Unfinished => format!("not finished yet; {work}"),
        Verdict::Blocked => {
            format!("{} blocked; {work}", count(plan_text::Tally::of(left).blocked, "change"))
        }
    };
    page.paragraph(0, 2, &[(Paint::Strong, &format!("{name}:")), (paint, &sentence)]);
    if let Some(hint) = advice(*verdict, left) {
        page.paragraph(0, 2, &[(Paint::Help, "hint:"), (Paint::Plain, hint)]);
    }
    page.finish()
}

/// Formats the result of a successful request: one sentence.
#[must_use]
pub fn result(sentence: &str, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    page.paragraph(0, 2, &[(Paint::Plain, sentence)]);
    page.finish()
}

/// Formats commands to try next, each with what it does. The commands are not wrapped, so that they can be pasted.
#[must_use]
pub fn suggestions(commands: &[(String, String)], style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    page.paragraph(0, 2, &[(Paint::Strong, "Try next:")]);
    for (purpose, command) in commands {
        page.paragraph(2, 4, &[(Paint::Plain, purpose)]);
        page.line(4, &[(Paint::Help, command)]);
    }
    page.finish()
}

fn write_failed(page: &mut WrappedText, failed: &Failed, left: &Plan) {
    let Failed { id, summary, why } = failed;
    page.blank_line();
    page.paragraph(0, 2, &[(Paint::Bad, "✗"), (Paint::Strong, summary)]);
    for line in why.lines() {
        page.paragraph(2, 4, &[(Paint::Plain, line)]);
    }
    plan_text::write_dependents(page, 2, &short_list(&plan_text::dependents(left, id)));
}

/// Prints what is left after an `apply` run: blocked steps not already listed as failed, and steps that can still run.
fn write_remaining(page: &mut WrappedText, left: &Plan, failed: &[Failed]) {
    for step in left.blocked().filter(|step| !failed.iter().any(|failed| failed.id == step.id)) {
        plan_text::write_blocked_step(page, 0, step);
        plan_text::write_dependents(page, 2, &short_list(&plan_text::dependents(left, &step.id)));
    }
    let remaining: Vec<&str> = left.ready().chain(left.waiting()).map(|step| &*step.summary).collect();
    if !remaining.is_empty() {
        page.blank_line();
        page.paragraph(0, 2, &[(Paint::Plain, "remaining:"), (Paint::Plain, &short_list(&remaining))]);
    }
}

/// A failure early in a first deployment blocks a hundred steps, which would push its cause off the screen.
fn short_list(summaries: &[&str]) -> String {
    match summaries.split_at_checked(LISTED) {
        Some((listed, rest)) if !rest.is_empty() => format!("{}; and {} more", listed.join("; "), rest.len()),
        _ => summaries.join("; "),
    }
}

/// The hint that ends the report of a failed or unfinished run. Blocked changes have their own hints.
fn advice(verdict: Verdict, left: &Plan) -> Option<&'static str> {
    match verdict {
        Verdict::UpToDate | Verdict::Blocked => None,
        Verdict::Unfinished if left.needs_approval() => None,
        Verdict::Failed => Some("fix the cause, then run the same command again"),
        Verdict::Unfinished => Some("run the same command again: it continues from the current state"),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::time::Duration;

    use super::super::plan_text::tests::plan_with_every_step_type;
    use super::*;
    use crate::model::{Done, NodeName, StepId};

    /// The report of a run with a completed, a failed, a blocked and a remaining step.
    pub(crate) fn sample_report() -> Report {
        let done = |node: &str, summary: &str, ms| Done {
            id: StepId(format!("test/{summary}")),
            summary: summary.into(),
            node: NodeName::new(node).unwrap(),
            took: Duration::from_millis(ms),
            adopted: None,
        };
        Report {
            verdict: Verdict::Failed,
            done: vec![done("node01", "start glusterd", 812), done("node02x", "install glusterfs-server", 72_000)],
            failed: vec![Failed {
                id: StepId("volume/data00/create".into()),
                summary: "create volume data00 (replica 2)".into(),
                why: "gluster said:\n\x1b[31mvolume create: data00: failed: Host node02m is not in 'Peer in Cluster' state".into(),
            }],
            left: plan_with_every_step_type(),
            took: Duration::from_secs(75),
        }
    }

    #[test]
    fn a_report_lists_failed_blocked_and_remaining_steps_but_not_completed_ones() {
        insta::assert_snapshot!(report(&sample_report(), Some("simulated"), TextStyle::plain()), @r"
        ✗ create volume data00 (replica 2)
          gluster said:
          volume create: data00: failed: Host node02m is not in 'Peer in Cluster' state

        ! add brick node03m:/glvol00/brick to volume data00
          blocked: node03 cannot be reached: no route to host
          hint: switch it on, or remove it from the spec
          also blocks: set options of data00

        remaining: start glusterd on node01

        cluster01 (simulated): 1 step failed; 2 steps done in 1m 15s
        hint: fix the cause, then run the same command again
        ");
    }

    #[test]
    fn a_long_list_of_steps_ends_with_the_number_of_the_others() {
        assert!(!short_list(&["a"; LISTED]).contains("more"));
        assert_eq!(short_list(&["a"; LISTED + 90]), format!("{}and 90 more", "a; ".repeat(LISTED)));
    }

    #[test]
    fn the_last_sentence_depends_on_the_verdict() {
        let empty = Plan { steps: vec![], findings: vec![], ..plan_with_every_step_type() };
        let last_sentence = |verdict, left: Plan| {
            let text = report(
                &Report { verdict, done: vec![], failed: vec![], left, took: Duration::ZERO },
                None,
                TextStyle::plain(),
            );
            text.lines().find(|line| line.starts_with("cluster01")).unwrap().to_owned()
        };
        assert_eq!(last_sentence(Verdict::UpToDate, empty), "cluster01: up to date, no changes");
        let blocked = last_sentence(Verdict::Blocked, plan_with_every_step_type());
        assert_eq!(blocked, "cluster01: 2 changes blocked; no steps done in 0.0s");
        let unfinished = last_sentence(Verdict::Unfinished, plan_with_every_step_type());
        assert_eq!(unfinished, "cluster01: not finished yet; no steps done in 0.0s");
    }
}
