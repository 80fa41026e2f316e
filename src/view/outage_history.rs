//! The text output of `status --history`: a timeline for each lost node, and the other outages of services.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

use super::plan_text::heading;
use super::text::{Paint, TextStyle, WrappedText};
use crate::model::{Absence, AbsenceCause, FenceAttempt, History, Interruption, NodeName, Reason, ServiceName};

/// Formats the outage history for `status --history`. The newest outage is last, where a terminal shows it.
#[must_use]
pub fn history(history: &History, label: Option<&str>, style: TextStyle) -> String {
    let History { cluster, asked_at: _, unreachable_nodes, absences, interruptions } = history;
    let mut page = WrappedText::new(style);
    let has_outages = !interruptions.is_empty() || absences.iter().any(|it| it.cause == AbsenceCause::Failure);
    let summary = match (has_outages, unreachable_nodes.is_empty()) {
        (true, _) => "outages in the last 30 days",
        (false, true) if !absences.is_empty() => "no unplanned outages in the last 30 days",
        (false, true) => "no outages in the last 30 days",
        (false, false) => "no known outages in the last 30 days",
    };
    let name = heading(cluster.as_str(), label);
    page.paragraph(0, 2, &[(Paint::Strong, &format!("{name}:")), (Paint::Plain, summary)]);
    for node in unreachable_nodes {
        let text = format!("{node} did not answer: events that only it logged are missing");
        page.paragraph(2, 4, &[(Paint::Warn, "-"), (Paint::Plain, &text)]);
    }
    for (service, total) in downtimes(history) {
        let text = format!("{service} was down for {total} in total");
        page.paragraph(2, 4, &[(Paint::Plain, "-"), (Paint::Plain, &text)]);
    }
    let mut entries: Vec<(Timestamp, HistoryEntry<'_>)> = Vec::new();
    entries.extend(absences.iter().map(|absence| (absence.began_at, HistoryEntry::Absence(absence))));
    entries.extend(interruptions.iter().map(|outage| (outage.since, HistoryEntry::Interruption(outage))));
    entries.sort_by_key(|(at, _)| *at);
    for (_, entry) in entries {
        page.blank_line();
        match entry {
            HistoryEntry::Absence(absence) => write_absence(&mut page, absence, unreachable_nodes),
            HistoryEntry::Interruption(outage) => write_interruption(&mut page, outage, unreachable_nodes),
        }
    }
    page.finish()
}

/// The total downtime of each service that was down.
fn downtimes(history: &History) -> BTreeMap<&ServiceName, String> {
    let of_nodes = history.absences.iter().flat_map(|absence| absence.services.iter().chain(&absence.failbacks));
    let mut totals: BTreeMap<&ServiceName, (SignedDuration, bool)> = BTreeMap::new();
    for outage in of_nodes.chain(&history.interruptions) {
        // A node that did not answer may have started the service again.
        let until = outage.until.or(history.asked_at.filter(|_| history.unreachable_nodes.is_empty()));
        let (total, is_complete) = totals.entry(&outage.service).or_insert((SignedDuration::ZERO, true));
        match until {
            Some(until) => *total += until.duration_since(outage.since),
            None => *is_complete = false,
        }
    }
    let text = |(total, is_complete)| format!("{}{}", if is_complete { "" } else { "at least " }, length(total));
    totals.into_iter().map(|(service, total)| (service, text(total))).collect()
}

/// Formats the node outages whose last event is at most `lately` ago. `apply` prints them after waiting for a node.
#[must_use]
pub fn latest(history: &History, lately: Duration, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    let lately = SignedDuration::try_from(lately).unwrap_or(SignedDuration::MAX);
    let is_recent =
        |absence: &&Absence| history.asked_at.is_some_and(|now| now.duration_since(absence.ended_at()) < lately);
    for absence in history.absences.iter().filter(is_recent) {
        page.blank_line();
        write_absence(&mut page, absence, &history.unreachable_nodes);
    }
    page.finish()
}

enum HistoryEntry<'a> {
    Absence(&'a Absence),
    Interruption(&'a Interruption),
}

/// Writes one outage of a node as a heading and a timeline.
fn write_absence(page: &mut WrappedText, absence: &Absence, unreachable_nodes: &[NodeName]) {
    let begin = absence.began_at;
    let state = match absence.member_at {
        Some(back) => format!("was offline for {}", length(back.duration_since(begin))),
        None => "is offline".to_owned(),
    };
    let cause = cause_suffix(absence.cause);
    let heading = format!("{} {state}{cause}", absence.node);
    page.paragraph(0, 2, &[(Paint::Strong, &heading), (Paint::Plain, &format!("({}, UTC)", day(begin)))]);
    for (at, text) in timeline(absence, unreachable_nodes) {
        page.paragraph(2, 13, &[(Paint::Dim, &moment(at, begin)), (Paint::Plain, &text)]);
    }
}

/// The cause of a node outage as a suffix for its heading, such as ", stopped cleanly". Empty for a failure.
fn cause_suffix(cause: AbsenceCause) -> &'static str {
    match cause {
        AbsenceCause::Failure => "",
        AbsenceCause::FencedOnRequest => ", fenced on request",
        AbsenceCause::Stopped => ", stopped cleanly",
    }
}

/// The events of one node outage, such as fencing, boot and self-heal, oldest first.
fn timeline(absence: &Absence, unreachable_nodes: &[NodeName]) -> Vec<(Timestamp, String)> {
    let Absence { node, cause, began_at: _, failed_at, lost_at, fencing, on_at, member_at, heals, services, failbacks } =
        absence;
    let mut lines: Vec<(Timestamp, String)> = Vec::new();
    lines.extend(failed_at.map(|at| (at, "last journal entry".to_owned())));
    let left = if *cause == AbsenceCause::Stopped { "left the cluster" } else { "declared lost by the cluster" };
    lines.extend(lost_at.map(|at| (at, left.to_owned())));
    lines.extend(fencing_lines(fencing));
    for outage in services {
        lines.push(match (&outage.until, &outage.to) {
            (Some(until), Some(to)) => {
                (*until, format!("{} started on {to} after {} of downtime", outage.service, downtime(outage)))
            }
            _ => (outage.since, format!("{} went down; {}", outage.service, not_started(unreachable_nodes))),
        });
    }
    lines.extend(on_at.map(|at| (at, "booted".to_owned())));
    lines.extend(member_at.map(|at| (at, "rejoined the cluster".to_owned())));
    for heal in heals {
        lines.push((heal.from, format!("self-heal of {} started", heal.volume)));
        let entries = if heal.entries == 1 { "1 entry".to_owned() } else { format!("{} entries", heal.entries) };
        lines.push((heal.to, format!("self-heal of {} healed {entries}", heal.volume)));
    }
    for back in failbacks {
        let at = back.until.unwrap_or(back.since);
        lines.push((at, format!("{} moved back to {node} after {} of downtime", back.service, downtime(back))));
    }
    lines.sort_by_key(|(at, _)| *at);
    lines
}

/// The timeline entries for fencing attempts: one per success, and one for all failures with the same result. Pacemaker
/// retries until it succeeds, which can be hundreds of times.
fn fencing_lines(attempts: &[FenceAttempt]) -> Vec<(Timestamp, String)> {
    let mut lines = Vec::new();
    let mut failures: Vec<(&FenceAttempt, Timestamp, usize)> = Vec::new();
    for attempt in attempts {
        let FenceAttempt { at, action, by, on_request: _, outcome } = attempt;
        let is_same = |(first, ..): &&mut (&FenceAttempt, Timestamp, usize)| {
            (&first.action, &first.by, &first.outcome) == (action, by, outcome)
        };
        if attempt.succeeded() {
            lines.push((*at, format!("fenced by {by} ({action})")));
        } else if let Some((_, last_at, count)) = failures.iter_mut().find(is_same) {
            (*last_at, *count) = (*at, *count + 1);
        } else {
            failures.push((attempt, *at, 1));
        }
    }
    lines.extend(failures.into_iter().map(|(FenceAttempt { at, action, by, outcome, .. }, last_at, count)| {
        let times = match count {
            1 => String::new(),
            _ => format!(" {count} times until {}", moment(last_at, *at)),
        };
        (*at, format!("fencing by {by} failed{times} ({action}): {outcome}"))
    }));
    lines
}

/// Writes an outage of a service that does not belong to the loss of a node.
fn write_interruption(page: &mut WrappedText, outage: &Interruption, unreachable_nodes: &[NodeName]) {
    let Interruption { service, from, cause, since, until: _, to, down_ms: _ } = outage;
    let why = match cause {
        Reason::Failed { resource, outcome } => format!("{resource} failed on {from} ({outcome})"),
        Reason::NodeLost => format!("{from} was lost"),
        Reason::Stopped => format!("stopped on {from}"),
    };
    let end = match to {
        Some(to) => format!("started again on {to} after {}", downtime(outage)),
        None => not_started(unreachable_nodes),
    };
    let begin = format!("{service} was down");
    let when = format!("({} {}, UTC)", day(*since), time(*since));
    page.paragraph(0, 2, &[(Paint::Strong, &begin), (Paint::Plain, &format!("{when}: {why}, {end}"))]);
}

/// The text "not started again" for a service outage. It names the unreachable nodes, because only the node on which a
/// service starts logs the start.
fn not_started(unreachable_nodes: &[NodeName]) -> String {
    let names: Vec<&str> = unreachable_nodes.iter().map(NodeName::as_str).collect();
    match names.len() {
        0 => "not started again".to_owned(),
        _ => format!("not started again, unless on {}", names.join(" or ")),
    }
}

pub(super) fn downtime(outage: &Interruption) -> String {
    outage
        .down_ms
        .map_or_else(|| "?".to_owned(), |ms| length(SignedDuration::from_millis(ms.try_into().unwrap_or(i64::MAX))))
}

/// Formats a duration: with tenths of a second below two minutes, in whole minutes or hours above.
pub(super) fn length(time: SignedDuration) -> String {
    let tenths = u64::try_from(time.as_millis().max(0) / 100).unwrap_or(u64::MAX);
    match tenths / 10 {
        seconds @ 0..120 => format!("{seconds}.{} s", tenths % 10),
        seconds @ 120..7200 => format!("{} min", seconds / 60),
        seconds => format!("{} h", seconds / 3600),
    }
}

/// Formats a time, with its date if that is not the day of `begin`. A heal can take days.
fn moment(at: Timestamp, begin: Timestamp) -> String {
    if day(at) == day(begin) { time(at) } else { format!("{} {}", day(at), time(at)) }
}

fn day(at: Timestamp) -> String {
    at.strftime("%Y-%m-%d").to_string()
}

fn time(at: Timestamp) -> String {
    at.strftime("%H:%M:%S%.1f").to_string()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::model::{ClusterName, Heal, VolumeName};

    /// A history with a node that lost power and came back, and a database that failed once.
    pub(crate) fn eventful() -> History {
        let at = |seconds: i64| Timestamp::from_millisecond(1_795_785_000_000 + seconds * 100).unwrap();
        let node = |name: &str| NodeName::new(name).unwrap();
        let down = |cause, since: i64, until: Option<i64>, from: &str, to: Option<&str>| Interruption {
            service: ServiceName::new("service01").unwrap(),
            from: node(from),
            cause,
            since: at(since),
            until: until.map(at),
            to: to.map(node),
            down_ms: until.map(|until| (until - since).unsigned_abs() * 100),
        };
        let attempt = |seconds, outcome: &str| FenceAttempt {
            at: at(seconds),
            action: "reboot".into(),
            by: "node02".into(),
            on_request: false,
            outcome: outcome.into(),
        };
        let absence = Absence {
            node: node("node01"),
            cause: AbsenceCause::Failure,
            began_at: at(8152),
            failed_at: Some(at(8152)),
            lost_at: Some(at(8188)),
            fencing: vec![attempt(8204, "Error occurred (No route to host)"), attempt(8219, "OK (complete)")],
            on_at: Some(at(8219)),
            member_at: Some(at(8273)),
            heals: vec![Heal { volume: VolumeName::new("data00").unwrap(), from: at(8281), to: at(8294), entries: 38 }],
            services: vec![down(Reason::NodeLost, 8152, Some(8265), "node01", Some("node02"))],
            failbacks: vec![down(Reason::Stopped, 8371, Some(8402), "node02", Some("node01"))],
        };
        let failed = Reason::Failed { resource: "service01-postgresql".into(), outcome: "not running".into() };
        History {
            cluster: ClusterName::new("cluster01").unwrap(),
            asked_at: Some(at(9100)),
            unreachable_nodes: vec![node("node03")],
            absences: vec![absence],
            interruptions: vec![
                down(failed, 2000, Some(2041), "node01", Some("node01")),
                down(Reason::Stopped, 9000, None, "node01", None),
            ],
        }
    }

    #[test]
    fn an_empty_history_says_whether_all_nodes_answered() {
        let quiet = History { absences: Vec::new(), interruptions: Vec::new(), ..eventful() };
        insta::assert_snapshot!(history(&quiet, None, TextStyle::plain()), @r"
        cluster01: no known outages in the last 30 days
          - node03 did not answer: events that only it logged are missing
        ");
        let complete = History { unreachable_nodes: Vec::new(), ..quiet };
        insta::assert_snapshot!(history(&complete, None, TextStyle::plain()), @"cluster01: no outages in the last 30 days");
    }

    #[test]
    fn repeated_failures_to_fence_a_node_are_one_line() {
        let mut past = eventful();
        let fencing = &mut past.absences[0].fencing;
        let first = fencing[0].clone();
        let again = |index: i64| FenceAttempt { at: first.at + SignedDuration::from_secs(20 * index), ..first.clone() };
        *fencing = (0..300).map(again).collect();
        let text = history(&past, None, TextStyle { width: 120, ..TextStyle::plain() });
        let lines: Vec<&str> = text.lines().filter(|line| line.contains("fencing by")).collect();
        assert_eq!(
            lines,
            [
                "  13:23:40.4 fencing by node02 failed 300 times until 15:03:20.4 (reboot): Error occurred (No route to host)"
            ]
        );
    }

    #[test]
    fn a_history_shows_each_lost_node_with_a_timeline() {
        let recent = |seconds| latest(&eventful(), Duration::from_secs(seconds), TextStyle::plain());
        assert!(recent(60).is_empty());
        assert!(recent(80).starts_with("node01 was offline for 12.1 s"), "{}", recent(80));
        insta::assert_snapshot!(history(&eventful(), None, TextStyle::plain()), @r"
        cluster01: outages in the last 30 days
          - node03 did not answer: events that only it logged are missing
          - service01 was down for at least 18.5 s in total

        service01 was down (2026-11-27 13:13:20.0, UTC): service01-postgresql failed on
          node01 (not running), started again on node01 after 4.1 s

        node01 was offline for 12.1 s (2026-11-27, UTC)
          13:23:35.2 last journal entry
          13:23:38.8 declared lost by the cluster
          13:23:40.4 fencing by node02 failed (reboot): Error occurred (No route to
                     host)
          13:23:41.9 fenced by node02 (reboot)
          13:23:41.9 booted
          13:23:46.5 service01 started on node02 after 11.3 s of downtime
          13:23:47.3 rejoined the cluster
          13:23:48.1 self-heal of data00 started
          13:23:49.4 self-heal of data00 healed 38 entries
          13:24:00.2 service01 moved back to node01 after 3.1 s of downtime

        service01 was down (2026-11-27 13:25:00.0, UTC): stopped on node01, not started
          again, unless on node03
        ");
    }
}
