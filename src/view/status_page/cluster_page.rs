//! The page of one cluster. Its first part is for all readers, and has none of the terms of Pacemaker or GlusterFS.
//! The details follow: nodes, failovers, volumes and pending changes.

use jiff::Timestamp;
use maud::{Markup, html};

use super::service_table::ServiceTable;
use super::state::{OverallState, Tone};
use super::widgets::{self, badge, sentence};
use super::{ClusterView, StatusPage, headline, recent_outages, topology};
use crate::model::{
    BackupStatus, DrillOutcome, DrillStatus, FailoverStatus, NodeFailure, PlannedStep, Status, StepState, Work,
};
use crate::view::metrics::ClusterSample;
use crate::view::{count, drill};

#[must_use]
pub fn cluster(cluster: &ClusterView<'_>, now: Timestamp) -> StatusPage {
    let state = cluster.state();
    let mut page = StatusPage::new(state, state.word(), cluster.name.as_str(), "../", now);
    page.add("offline", "callout", &offline(cluster));
    page.add("context", "context", &context(cluster));
    page.add("summary", &format!("headline {}", state.tone().class()), &headline::headline(cluster, state));
    if let Some(file) = cluster.invalid_spec {
        let text = html! { (widgets::invalid_spec(file)) ". Its last valid version remains in use." };
        page.add("specs", "callout warn", &text);
    }
    let status = cluster.current().map(|it| &it.status);
    if let Some(table) = (ServiceTable { status, known: cluster.last_known }).render() {
        page.add("services", "card table", &table);
    }
    if let Some(status) = status {
        page.add("servers", "card servers", &topology::servers(status));
    }
    // Only Pacemaker logs outages.
    if cluster.history.is_some() || status.and_then(|it| it.manager.as_ref()).is_some_and(|it| !it.rgmanager) {
        page.add("outages", "card", &recent_outages::outages(cluster.history));
    }
    if let Some(observed) = cluster.current() {
        add_details(&mut page, cluster, observed);
    }
    page
}

fn add_details(page: &mut StatusPage, cluster: &ClusterView<'_>, observed: &ClusterSample) {
    let status = &observed.status;
    page.add("details", "divider", &details_heading(status));
    if !status.notices.is_empty() || !status.omitted.is_empty() {
        page.add("notices", "card", &notices(status));
    }
    page.add("nodes", "plain", &topology::nodes(status));
    if let Some(manager) = status.manager.as_ref().filter(|manager| !manager.failover.is_empty()) {
        page.add("failover", "card", &failover(&manager.failover));
    }
    if let Some(manager) = status.manager.as_ref().filter(|manager| !manager.drills.is_empty()) {
        page.add("drills", "card", &drills(&manager.drills));
    }
    for volume in &status.volumes {
        let chart = cluster.heal_counts.chart(volume, page.now);
        page.add(&format!("volume-{}", volume.name), "card", &topology::volume(status, volume, &chart));
    }
    if !status.backups.is_empty() {
        page.add("backups", "card", &backups(status));
    }
    page.add("pending", "card", &pending_changes(observed));
}

/// The 404 page for a cluster name that no valid spec defines.
#[must_use]
pub fn not_watched(name: &str, now: Timestamp) -> StatusPage {
    let mut page = StatusPage::new(OverallState::Unknown, "not watched", name, "../", now);
    let text = html! { (back()) h1 { (name) " is not watched" } p .facts { "No valid spec defines this cluster." } };
    page.add("summary", "summary", &text);
    page
}

fn back() -> Markup {
    html! { a .back href="../" { "← All clusters" } }
}

/// `page.js` shows this while the server sends nothing. If that is a node, it may be the one that has failed.
fn offline(cluster: &ClusterView<'_>) -> Markup {
    let others = cluster.last_known.overview.pages.iter().filter(|(node, _)| cluster.served_by != Some(node));
    html! {
        (widgets::offline(cluster.served_by.map_or(cluster.shell.host.as_str(), |node| node.as_str())))
        @for (node, url) in others { p { a href=(url) { "Open the page of " (node) } } }
    }
}

fn context(cluster: &ClusterView<'_>) -> Markup {
    let notices = cluster.current().map_or(0, |it| it.status.notices.len() + it.status.omitted.len());
    html! {
        @if cluster.served_by.is_none() { (back()) }
        p .facts {
            @if cluster.is_simulated { span { "simulated" } }
            @if let Some(node) = cluster.served_by { span { "seen from " (node) } }
            (widgets::checked(cluster))
            @if notices > 0 { a href="#notices" { (count(notices, "notice")) } }
            @if let Some(pending) = widgets::pending(cluster) { a href="#pending" { (pending) } }
        }
    }
}

fn details_heading(status: &Status) -> Markup {
    html! {
        h2 { "Details for administrators" }
        p .muted {
            @match status.manager.as_ref().map(|manager| manager.quorate) {
                Some(Some(true)) => "Enough nodes are in contact to run services (quorum).",
                Some(Some(false)) => "Too few nodes are in contact to run services (no quorum).",
                Some(None) => "It is unknown whether enough nodes are in contact to run services (quorum).",
                None => {}
            }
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

fn backups(status: &Status) -> Markup {
    let label = |backup: &BackupStatus| match backup.ok {
        Some(true) => (Tone::Good, "works"),
        Some(false) => (Tone::Bad, "failing"),
        None if widgets::awaits_first(status, backup) => (Tone::Unknown, "none yet"),
        None => (Tone::Unknown, "unknown"),
    };
    let time = |at: Option<Timestamp>, is_known: bool| {
        at.map_or_else(|| html! { (if is_known { "none yet" } else { "unknown" }) }, widgets::moment)
    };
    html! {
        h2 { "Backups" }
        ul .list {
            @for backup in &status.backups {
                li {
                    div .spread { span { b { (backup.name) } " of " (backup.source) } (badge(label(backup))) }
                    p .muted {
                        "Last backup: " (time(backup.last_backup, widgets::awaits_first(status, backup)))
                        ". Last test restore: " (time(backup.verified, widgets::has_all_reports(status, backup))) "."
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
