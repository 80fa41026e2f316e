//! The page of one cluster: its health, its nodes, failovers and volumes, pending changes, and recoveries.

use jiff::Timestamp;
use maud::{Markup, html};

use super::widgets::{self, OverallState, Tone, badge, sentence};
use super::{ClusterView, StatusPage, recent_outages, topology};
use crate::model::{
    BackupStatus, DrillOutcome, DrillStatus, FailoverStatus, NodeFailure, PlannedStep, Status, StepState, Work,
};
use crate::view::metrics::ClusterSample;
use crate::view::{count, drill};

#[must_use]
pub fn cluster(cluster: &ClusterView<'_>, now: Timestamp) -> StatusPage {
    let state = OverallState::of(cluster);
    let title = format!("{} is {} · bricklayer", cluster.name, state.label().1);
    let mut page = StatusPage { title, root: "../", now, parts: Vec::new() };
    page.add("summary", "summary", &summary(cluster, state));
    let reasons = widgets::reasons(cluster);
    if !reasons.is_empty() {
        let class = if state.label().0 == Tone::Bad { "callout bad" } else { "callout warn" };
        let text = html! {
            ul { @for reason in reasons { li { (sentence(reason)) } } }
            @if let Some(node) = cluster.served_by {
                p { "Type commands as root on " (node) ". " code { "bricklayer status" } " shows the current state." }
            }
        };
        page.add("reasons", class, &text);
    }
    if let Some(file) = cluster.invalid_spec {
        let text = html! { (widgets::invalid_spec(file)) ". Its last valid version remains in use." };
        page.add("specs", "callout warn", &text);
    }
    let Some(observed @ ClusterSample { status, .. }) = cluster.observed else { return page };
    page.add("nodes", "plain", &topology::nodes(status));
    if let Some(manager) = status.manager.as_ref().filter(|manager| !manager.failover.is_empty()) {
        page.add("failover", "card", &failover(&manager.failover));
    }
    if let Some(manager) = status.manager.as_ref().filter(|manager| !manager.drills.is_empty()) {
        page.add("drills", "card", &drills(&manager.drills));
    }
    for volume in &status.volumes {
        let chart = cluster.heal_counts.chart(volume, now);
        page.add(&format!("volume-{}", volume.name), "card", &topology::volume(status, volume, &chart));
    }
    if !status.backups.is_empty() {
        page.add("backups", "card", &backups(&status.backups));
    }
    // Only Pacemaker logs outages.
    let has_history = status.manager.as_ref().is_some_and(|manager| !manager.rgmanager);
    page.add("pending", if has_history { "card half" } else { "card" }, &pending_changes(observed));
    if has_history {
        page.add("recoveries", "card half", &recent_outages::recoveries(cluster.history));
    }
    if !status.notices.is_empty() || !status.omitted.is_empty() {
        page.add("notices", "card", &notices(status));
    }
    page
}

/// The 404 page for a cluster name that no valid spec defines.
#[must_use]
pub fn not_watched(name: &str, now: Timestamp) -> StatusPage {
    let mut page =
        StatusPage { title: format!("{name} is not watched · bricklayer"), root: "../", now, parts: vec![] };
    let text = html! { (back()) h1 { (name) " is not watched" } p .facts { "No valid spec defines this cluster." } };
    page.add("summary", "summary", &text);
    page
}

fn back() -> Markup {
    html! { a .back href="../" { "← All clusters" } }
}

fn summary(cluster: &ClusterView<'_>, state: OverallState) -> Markup {
    let manager = cluster.observed.and_then(|observed| observed.status.manager.as_ref());
    html! {
        @if cluster.served_by.is_none() { (back()) }
        h1 { (cluster.name) " " (badge(state.label())) }
        p .facts {
            @if cluster.is_simulated { span { "simulated" } }
            @if let Some(node) = cluster.served_by { span { "seen from " (node) } }
            @match manager.map(|manager| manager.quorate) {
                Some(Some(true)) => span { "quorate" },
                Some(Some(false)) => b { "no quorum" },
                Some(None) => span { "quorum unknown" },
                None => {}
            }
            @if let Some(pending) = widgets::pending(cluster) { a href="#pending" { (pending) } }
            (widgets::checked(cluster))
        }
    }
}

fn failover(verdicts: &[FailoverStatus]) -> Markup {
    let label = |verdict: &FailoverStatus| match verdict.ready {
        Some(true) if verdict.covers == NodeFailure::ALL => (Tone::Good, "ready"),
        Some(true) => (Tone::Warn, "partly ready"),
        Some(false) => (Tone::Bad, "not ready"),
        None => (Tone::Unknown, "unknown"),
    };
    html! {
        h2 { "Failover" }
        ul .list {
            @for verdict in verdicts {
                li {
                    div .spread {
                        span { b { (verdict.service) } " " (sentence(&verdict.verdict())) }
                        (badge(label(verdict)))
                    }
                }
            }
        }
    }
}

fn drills(drills: &[DrillStatus]) -> Markup {
    let tone = |outcome| match outcome {
        DrillOutcome::Passed => Tone::Good,
        DrillOutcome::Failed => Tone::Bad,
        DrillOutcome::Interrupted => Tone::Warn,
    };
    html! {
        h2 { "Last drill" }
        ul .list {
            @for last in drills {
                li {
                    div .spread {
                        span { b { (last.service) } " " (widgets::moment(last.at)) }
                        (badge((tone(last.outcome), last.outcome.word())))
                    }
                    p .muted { (drill::summary(last)) }
                }
            }
        }
    }
}

fn backups(backups: &[BackupStatus]) -> Markup {
    let label = |backup: &BackupStatus| match backup.ok {
        Some(true) => (Tone::Good, "works"),
        Some(false) => (Tone::Bad, "failing"),
        None => (Tone::Unknown, "none yet"),
    };
    let time = |at: Option<Timestamp>| at.map_or_else(|| html! { "never" }, widgets::moment);
    html! {
        h2 { "Backups" }
        ul .list {
            @for backup in backups {
                li {
                    div .spread { span { b { (backup.name) } " of " (backup.source) } (badge(label(backup))) }
                    p .muted {
                        "Last backup: " (time(backup.last_backup)) ". Verified: " (time(backup.verified)) "."
                        @if let Some(lag) = backup.archive_lag_seconds { " Archive lag: " (lag) " s." }
                    }
                }
            }
        }
    }
}

fn pending_changes(observed: &ClusterSample) -> Markup {
    let more = observed.pending.total() - observed.first_steps.len();
    html! {
        h2 { "Pending changes" }
        @if observed.first_steps.is_empty() { p .muted { "None. The cluster matches its spec." } }
        ul .list {
            @for step in &observed.first_steps { li { (pending_step(step)) } }
            @if more > 0 { li .muted { (count(more, "more step")) } }
        }
    }
}

fn pending_step(step: &PlannedStep) -> Markup {
    let label = match step.work {
        _ if step.is_stuck() => (Tone::Warn, "blocked"),
        Work::Run(_) if step.state == StepState::Ready => (Tone::Unknown, "ready"),
        _ => (Tone::Unknown, "waiting"),
    };
    html! {
        div .spread {
            b { @if let Work::Wait(_) = step.work { "wait for " } (sentence(&step.summary)) }
            (badge(label))
        }
        @if let Work::Blocked(blocked) = &step.work {
            p { (sentence(&blocked.because)) }
            @if let Some(hint) = &blocked.hint { p .muted { (sentence(hint)) } }
        }
    }
}

fn notices(status: &Status) -> Markup {
    html! {
        h2 { "Notices" }
        ul .list {
            @for notice in &status.notices { li { (sentence(notice)) } }
            @for finding in &status.omitted {
                li {
                    (sentence(&finding.message))
                    @if let Some(hint) = &finding.hint { p .muted { (sentence(hint)) } }
                }
            }
        }
    }
}
