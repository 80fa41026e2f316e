//! Small elements that several parts of the status page share.

use std::path::Path;

use jiff::Timestamp;
use maud::{Markup, Render, html};

use super::ClusterView;
use crate::model::{Health, MemberPhase, NodeStatus, ServicePhase, ServiceStatus, Status};
use crate::view::{clean, count};

/// The CSS class that gives an element the colour of its state. The state is always written in words, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    Good,
    Warn,
    Bad,
    Unknown,
}

impl Render for Tone {
    fn render_to(&self, buffer: &mut String) {
        buffer.push_str(match self {
            Self::Good => "good",
            Self::Warn => "warn",
            Self::Bad => "bad",
            Self::Unknown => "unknown",
        });
    }
}

/// The state of a cluster in one word, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum OverallState {
    /// No node answers. The health is unknown, but everything may be down.
    Unreachable,
    Degraded,
    Unknown,
    NotChecked,
    Healthy,
}

impl OverallState {
    pub fn of(cluster: &ClusterView<'_>) -> Self {
        if cluster.observed.is_some_and(|observed| observed.status.nodes.iter().all(|node| !node.reachable)) {
            return Self::Unreachable;
        }
        match cluster.observed.map(|observed| observed.status.health) {
            Some(Health::Healthy) => Self::Healthy,
            Some(Health::Degraded) => Self::Degraded,
            None if cluster.reconciles.failed == 0 => Self::NotChecked,
            Some(Health::Unknown) | None => Self::Unknown,
        }
    }

    pub fn needs_attention(self) -> bool {
        self <= Self::Unknown
    }

    pub fn label(self) -> (Tone, &'static str) {
        match self {
            Self::Unreachable => (Tone::Bad, "unreachable"),
            Self::Degraded => (Tone::Bad, "degraded"),
            Self::Unknown => (Tone::Warn, "unknown"),
            Self::NotChecked => (Tone::Unknown, "not checked yet"),
            Self::Healthy => (Tone::Good, "healthy"),
        }
    }
}

/// Why the cluster is not healthy.
pub fn reasons<'a>(cluster: &ClusterView<'a>) -> Vec<&'a str> {
    match cluster.observed {
        Some(observed) => observed.status.because.iter().map(String::as_str).collect(),
        None if cluster.reconciles.failed > 0 => vec!["the last check failed; the log of `watch` has the reason"],
        None => Vec::new(),
    }
}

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

pub fn invalid_spec(file: &Path) -> Markup {
    html! { code { (file.display()) } " cannot be used; the log of " code { "watch" } " has the reason" }
}

/// Renders the time of the cluster's last check. `page.js` turns it into an age, so the server need not resend it.
pub fn checked(cluster: &ClusterView<'_>) -> Markup {
    html! {
        @if let Some(at) = cluster.reconciles.last_end {
            span { "checked " time .age datetime=(at) { (at.strftime("at %H:%M:%S")) } }
        }
    }
}

pub fn moment(at: Timestamp) -> Markup {
    html! { time datetime=(at) { (at.strftime("%b %-d, %H:%M")) } }
}

/// The label for a cluster's pending changes, such as `2 changes pending`. `None` if there are none.
pub fn pending(cluster: &ClusterView<'_>) -> Option<String> {
    let total = cluster.observed?.pending.total();
    (total > 0).then(|| format!("{} pending", count(total, "change")))
}

pub fn services(status: &Status) -> impl Iterator<Item = &ServiceStatus> {
    status.manager.iter().flat_map(|manager| &manager.services)
}

pub fn service_label(service: &ServiceStatus) -> (Tone, &str) {
    match service.state {
        Some(state @ ServicePhase::Started) => (Tone::Good, state.word()),
        Some(state @ ServicePhase::Failed) => (Tone::Bad, state.word()),
        Some(state) => (Tone::Warn, state.word()),
        None => (Tone::Unknown, "unknown"),
    }
}

/// The state of the node according to the cluster manager.
pub fn membership(status: &Status, node: &NodeStatus) -> Option<MemberPhase> {
    status.manager.as_ref()?.members.iter().find(|member| member.name == node.name)?.state
}

pub fn node_label(status: &Status, node: &NodeStatus) -> (Tone, &'static str) {
    match membership(status, node) {
        _ if !node.reachable => (Tone::Bad, "no answer"),
        _ if node.stopped == Some(true) => (Tone::Warn, "stopped"),
        _ if node.drained == Some(true) => (Tone::Warn, "drained"),
        Some(state @ MemberPhase::Online) => (Tone::Good, state.word()),
        Some(state @ (MemberPhase::Offline | MemberPhase::ToBeFenced)) => (Tone::Bad, state.word()),
        Some(state) => (Tone::Warn, state.word()),
        None if status.manager.is_some() => (Tone::Unknown, "reachable"),
        None => (Tone::Good, "reachable"),
    }
}
