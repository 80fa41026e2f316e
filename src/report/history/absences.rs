//! Finds the times when a node was not in the cluster, and their causes.

use jiff::{SignedDuration, Timestamp};

use super::cluster_logs::ClusterLogs;
use crate::model::{Absence, AbsenceCause, FenceAttempt, NodeName};
use crate::observed::PlanContext;
use crate::tools::logs::PacemakerEvent;

/// Log entries about the loss of one node within this time count as one outage. Clocks may differ a little.
const TOGETHER: SignedDuration = SignedDuration::from_secs(60);

/// How long before a node is logged as lost a fencing still belongs to that outage, as in a fence test.
const FENCED_BEFORE: SignedDuration = SignedDuration::from_secs(120);

/// A requested fencing that ends within this time after a node is logged as lost counts as the cause of the outage.
const FENCES_FOR: SignedDuration = SignedDuration::from_secs(30);

/// Identical fencing log entries within this time count as one attempt, because every member logs it.
const SAME_ATTEMPT: SignedDuration = SignedDuration::from_secs(2);

/// How long a node that reboots quickly may already be up again before the other members log it as lost.
const MISSED_WITHIN: SignedDuration = SignedDuration::from_secs(20);

/// All node outages in the logs, in chronological order, each with its cause.
pub(super) fn absences(cx: &PlanContext<'_>, logs: &ClusterLogs) -> Vec<Absence> {
    let mut absences = reported_absences(cx, logs);
    add_unreported_absences(logs, &mut absences);
    absences.sort_by_key(noticed_at);
    // What comes after the next loss of a node belongs to that loss.
    for index in 0..absences.len() {
        let next = absences[index + 1..].iter().find(|next| next.node == absences[index].node);
        let Some(next_at) = next.map(noticed_at) else { continue };
        let absence = &mut absences[index];
        absence.member_at = absence.member_at.filter(|at| *at < next_at);
        let end = absence.member_at.unwrap_or(next_at - FENCED_BEFORE);
        absence.fencing.retain(|fencing| fencing.at <= end);
        absence.on_at = absence.on_at.filter(|at| *at <= end);
    }
    for absence in &mut absences {
        absence.cause = cause_of(logs, absence);
    }
    absences
}

/// When the cluster declared the node lost, or when it failed if no other member was left to log that.
pub(super) fn noticed_at(absence: &Absence) -> Timestamp {
    absence.lost_at.unwrap_or(absence.began_at)
}

/// The node outages that other members logged, with duplicate reports merged.
fn reported_absences(cx: &PlanContext<'_>, logs: &ClusterLogs) -> Vec<Absence> {
    let mut absences: Vec<Absence> = Vec::new();
    for (at, reporter, event) in &logs.events {
        let PacemakerEvent::Lost(lost) = event else { continue };
        let Some(node) = cx.spec.nodes.keys().find(|node| node.as_str() == lost && *node != reporter) else { continue };
        let previous = absences.iter().rfind(|absence| absence.node == *node);
        let back_at = previous.and_then(|absence| absence.member_at).filter(|back_at| *back_at < *at);
        let is_recent = |absence: &Absence| at.duration_since(noticed_at(absence)) < TOGETHER;
        let known = back_at.is_none() && previous.is_some_and(is_recent);
        if !known && !is_reporter_lost(logs, reporter, node, *at) {
            absences.push(absence(logs, node, *at, back_at));
        }
    }
    absences
}

/// Adds the losses that only the node's own journal shows: a boot ended while Pacemaker was running, and no other node
/// was left to report it. That is so if all nodes lose power.
fn add_unreported_absences(logs: &ClusterLogs, absences: &mut Vec<Absence>) {
    for (node, boots) in &logs.boots {
        for (&(_, failed_at), &(on_at, _)) in boots.iter().zip(boots.iter().skip(1)) {
            let was_running = matches!(logs.last_state(node, on_at), Some(PacemakerEvent::Member(_)));
            if was_running && !absences.iter().any(|absence| absence.node == *node && is_boot_of(absence, on_at)) {
                absences.push(unreported_absence(logs, node, failed_at, on_at));
            }
        }
    }
}

/// Whether the boot at `on_at` belongs to the node outage `absence`.
fn is_boot_of(absence: &Absence, on_at: Timestamp) -> bool {
    let fenced_at = absence.fencing.iter().filter(|attempt| attempt.succeeded()).map(|attempt| attempt.at);
    let gone_at = fenced_at.fold(absence.began_at, Timestamp::min);
    gone_at - MISSED_WITHIN <= on_at && absence.member_at.is_none_or(|back_at| on_at <= back_at)
}

fn unreported_absence(logs: &ClusterLogs, node: &NodeName, failed_at: Timestamp, on_at: Timestamp) -> Absence {
    let mut fencing = fencing(logs, node);
    fencing.retain(|attempt| attempt.at >= failed_at);
    Absence {
        node: node.clone(),
        cause: AbsenceCause::Failure,
        began_at: failed_at,
        failed_at: Some(failed_at),
        lost_at: None,
        fencing,
        on_at: Some(on_at),
        member_at: return_of(logs, node, on_at, Some(on_at)),
        heals: Vec::new(),
        services: Vec::new(),
        failbacks: Vec::new(),
    }
}

/// When `node` was in the cluster again after it was lost at `lost_at` and booted at `on_at`.
fn return_of(logs: &ClusterLogs, node: &NodeName, lost_at: Timestamp, on_at: Option<Timestamp>) -> Option<Timestamp> {
    let starts_at = on_at.and_then(|on_at| logs.starts_after(node, on_at));
    logs.member_after(node, lost_at).into_iter().chain(starts_at).min()
}

fn cause_of(logs: &ClusterLogs, Absence { node, lost_at, fencing, .. }: &Absence) -> AbsenceCause {
    let Some(lost_at) = *lost_at else { return AbsenceCause::Failure };
    match fencing.iter().find(|attempt| attempt.succeeded()) {
        // A later request confirms that a node that has failed is off.
        Some(attempt) if attempt.on_request && attempt.at < lost_at + FENCES_FOR => AbsenceCause::FencedOnRequest,
        None if logs.last_state(node, lost_at) == Some(&PacemakerEvent::Stopping) => AbsenceCause::Stopped,
        _ => AbsenceCause::Failure,
    }
}

/// Whether `reporter`, which logged `other` as lost, was itself the node cut off: it was fenced, and `other` was not.
fn is_reporter_lost(logs: &ClusterLogs, reporter: &NodeName, other: &NodeName, at: Timestamp) -> bool {
    let fenced = |node: &NodeName| {
        let just_then = |attempt: &FenceAttempt| {
            let near = at.duration_since(attempt.at).abs() < FENCED_BEFORE;
            // A node that was a member again by then was fenced for an earlier loss.
            let is_earlier = logs.member_after(node, attempt.at).is_some_and(|back_at| back_at <= at);
            // If the other node was a member again before that, it was fenced for a later loss.
            let is_later = logs.member_after(other, at).is_some_and(|back_at| back_at < attempt.at);
            near && attempt.succeeded() && !is_earlier && !is_later
        };
        fencing(logs, node).iter().any(just_then)
    };
    fenced(reporter) && !fenced(other)
}

/// Reconstructs the outage in which `node` was lost at `lost_at`. `back_at` is the end of its previous one, if known.
fn absence(logs: &ClusterLogs, node: &NodeName, lost_at: Timestamp, back_at: Option<Timestamp>) -> Absence {
    let mut fencing = fencing(logs, node);
    let earliest = lost_at - FENCED_BEFORE;
    let since = back_at.map_or(earliest, |back_at| back_at.max(earliest));
    fencing.retain(|fencing| fencing.at >= since);
    // A node that is fenced on request may be on again before the others miss it.
    let cut_off = fencing.iter().filter(|attempt| attempt.succeeded()).map(|attempt| attempt.at).min();
    let gone_at = cut_off.map_or(lost_at, |at| at.min(lost_at));
    let failed_at = logs.last_sign(node, gone_at);
    let off = failed_at.unwrap_or(gone_at);
    let on_at = logs.boots.get(node).into_iter().flatten().map(|(first, _)| *first).find(|first| *first > off);
    Absence {
        node: node.clone(),
        cause: AbsenceCause::Failure,
        began_at: failed_at.unwrap_or(lost_at),
        failed_at,
        lost_at: Some(lost_at),
        fencing,
        on_at,
        member_at: return_of(logs, node, lost_at, on_at),
        heals: Vec::new(),
        services: Vec::new(),
        failbacks: Vec::new(),
    }
}

/// All logged attempts to fence `node`, with duplicates from different members merged.
fn fencing(logs: &ClusterLogs, node: &NodeName) -> Vec<FenceAttempt> {
    let mut attempts: Vec<FenceAttempt> = Vec::new();
    for (at, _, event) in &logs.events {
        let PacemakerEvent::Fenced { node: target, action, by, on_request, outcome } = event else { continue };
        if target != node.as_str() {
            continue;
        }
        let one = FenceAttempt {
            at: *at,
            action: action.clone(),
            by: by.clone(),
            on_request: *on_request,
            outcome: outcome.clone(),
        };
        let is_same = |last: &FenceAttempt| {
            FenceAttempt { at: one.at, ..last.clone() } == one && one.at.duration_since(last.at) < SAME_ATTEMPT
        };
        if !attempts.last().is_some_and(is_same) {
            attempts.push(one);
        }
    }
    attempts
}
