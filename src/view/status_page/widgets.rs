//! Small elements that several parts of the status page share.

use std::path::Path;

use jiff::Timestamp;
use maud::{Markup, html};

use super::ClusterView;
use super::last_known::VolumeSpace;
use super::state::Tone;
use crate::model::{BackupStatus, Experience, MemberPhase, NodeStatus, ServiceName, ServiceStatus, Status};
use crate::view::{clean, count};

pub fn badge((tone, word): (Tone, &str)) -> Markup {
    html! { span .badge .(tone) { (word) } }
}

/// Renders a terminal message as HTML, with text in backticks as `<code>`.
pub fn sentence(text: &str) -> Markup {
    html! {
        @for (index, piece) in clean(text).split('`').enumerate() {
            @if index % 2 == 1 { code { (piece) } } @else { (piece) }
        }
    }
}

/// A list that the reader has to open. `page.js` keeps it open by its `id`.
pub fn fold<'a>(id: &str, title: &str, items: impl IntoIterator<Item = &'a String>) -> Markup {
    html! { details id=(id) { summary { (title) } ul { @for item in items { li { (sentence(item)) } } } } }
}

pub fn usage(space: VolumeSpace) -> Markup {
    html! { svg .usage aria-hidden="true" { rect width={ (space.used_percent()) "%" } height="100%" {} } }
}

/// The text for a page that gets no updates from `host`.
pub fn offline(host: &str) -> Markup {
    html! {
        p { strong { "The current state is unknown" } }
        p { "This page gets no updates from " (host) ". The services may still work, but all that follows is outdated." }
    }
}

pub fn invalid_spec(file: &Path) -> Markup {
    html! { code { (file.display()) } " cannot be used; the log of " code { "watch" } " has the reason" }
}

pub fn checked(cluster: &ClusterView<'_>) -> Markup {
    html! { @if let Some(at) = cluster.reconciles.last_end { span { "checked " (age(at)) } } }
}

/// `page.js` turns the time into an age, so the server need not send it again.
pub fn age(at: Timestamp) -> Markup {
    html! { time .age datetime=(at) title=(at.strftime("%F %T UTC")) { (at.strftime("%b %-d, %H:%M")) } }
}

pub fn moment(at: Timestamp) -> Markup {
    html! { time datetime=(at) { (at.strftime("%b %-d, %H:%M")) } }
}

/// The label for a cluster's pending changes, such as `2 changes pending`. `None` if there are none.
pub fn pending(cluster: &ClusterView<'_>) -> Option<String> {
    let total = cluster.current()?.pending.total();
    (total > 0).then(|| format!("{} pending", count(total, "change")))
}

pub fn services(status: &Status) -> impl Iterator<Item = &ServiceStatus> {
    status.manager.iter().flat_map(|manager| &manager.services)
}

/// What users of the service notice. The details have its phase in the cluster.
pub fn service_label(status: Option<&Status>, name: &ServiceName) -> (Tone, &'static str) {
    match status.and_then(|it| it.situation.experiences.get(name.as_str())) {
        Some(Experience::Running) => (Tone::Good, "running"),
        Some(Experience::Down) => (Tone::Bad, "down"),
        Some(Experience::ReadOnly) => (Tone::Bad, "cannot save"),
        Some(Experience::Stopped) => (Tone::Paused, "stopped"),
        Some(Experience::Unknown) | None => (Tone::Unknown, "unknown"),
    }
}

/// Whether it is known that no backup is complete. A node that does not answer may have made one.
pub fn awaits_first(status: &Status, backup: &BackupStatus) -> bool {
    backup.ok.is_none() && backup.last_backup.is_none() && has_all_reports(status, backup)
}

pub fn has_all_reports(status: &Status, backup: &BackupStatus) -> bool {
    backup.checked.is_some() && status.nodes.iter().all(|node| node.reachable && node.drained != Some(true))
}

/// The state of the node according to the cluster manager.
pub fn membership(status: &Status, node: &NodeStatus) -> Option<MemberPhase> {
    status.manager.as_ref()?.members.iter().find(|member| member.name == node.name)?.state
}

pub fn node_label(status: &Status, node: &NodeStatus) -> (Tone, &'static str) {
    match membership(status, node) {
        _ if !node.reachable => (Tone::Bad, "no answer"),
        _ if node.stopped == Some(true) => (Tone::Paused, "stopped"),
        _ if node.drained == Some(true) => (Tone::Paused, "out of service"),
        Some(MemberPhase::Online) => (Tone::Good, "online"),
        Some(MemberPhase::Offline | MemberPhase::ToBeFenced) => (Tone::Bad, "on, but not in the cluster"),
        Some(MemberPhase::Joining) => (Tone::Warn, "on, and waiting"),
        Some(state) => (Tone::Warn, state.word()),
        None if status.manager.is_some() => (Tone::Unknown, "on"),
        None => (Tone::Good, "on"),
    }
}
