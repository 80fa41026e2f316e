//! The status page of `watch`, as HTML: a list of all clusters, and a page for each one.
//!
//! A page is a list of parts. While a browser shows it, `page.js` replaces the parts that have changed. `maud` escapes
//! all text, so a node cannot add markup. All links are relative, so that a reverse proxy can use any path.

mod cluster_page;
mod fleet;
mod headline;
mod heal_chart;
mod last_known;
mod recent_outages;
mod service_table;
mod state;
mod topology;
mod widgets;

use std::collections::BTreeMap;
use std::path::Path;

use jiff::Timestamp;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use serde_json::json;

pub use cluster_page::{cluster, not_watched};
pub use fleet::fleet;
pub use heal_chart::HealCounts;
pub use last_known::LastKnown;

use super::metrics::{ClusterSample, Reconciles};
use crate::model::{ClusterName, History, Impact, NodeName};
use state::OverallState;

/// The files that every page loads: path, content type and content.
pub const ASSETS: [(&str, &str, &str); 3] = [
    ("/page.css", "text/css; charset=utf-8", include_str!("page.css")),
    ("/page.js", "text/javascript; charset=utf-8", include_str!("page.js")),
    ("/icon.svg", "image/svg+xml", include_str!("icon.svg")),
];

/// Where `watch` was started. The paths in the suggested commands are valid there.
#[derive(Clone, Debug, Default)]
pub struct ShellPlace {
    pub host: String,
    pub folder: String,
}

/// Everything that the HTML status pages show about one cluster.
#[derive(Clone, Copy, Debug)]
pub struct ClusterView<'a> {
    pub name: &'a ClusterName,
    pub is_simulated: bool,
    /// The node that serves the page. It then has no other cluster.
    pub served_by: Option<&'a NodeName>,
    pub shell: &'a ShellPlace,
    /// The path of the cluster's spec file, set only while that file is invalid.
    pub invalid_spec: Option<&'a Path>,
    /// The last observed status and pending changes. `None` before the first reconcile, and after one that could not
    /// observe the nodes.
    pub observed: Option<&'a ClusterSample>,
    /// Why the last reconcile could not observe the nodes.
    pub failure: Option<&'a str>,
    /// Whether `observed` is too old to count as the current state.
    pub is_overdue: bool,
    pub last_known: &'a LastKnown,
    pub reconciles: &'a Reconciles,
    pub heal_counts: &'a HealCounts,
    /// The past outages from the nodes' logs. `None` until `watch` has read them.
    pub history: Option<&'a History>,
}

impl<'a> ClusterView<'a> {
    fn current(&self) -> Option<&'a ClusterSample> {
        self.observed.filter(|_| !self.is_overdue)
    }

    fn state(&self) -> OverallState {
        match self.current().map(|observed| observed.status.situation.severity) {
            Some(Impact::Down) => OverallState::Down,
            Some(Impact::AtRisk) => OverallState::AtRisk,
            Some(Impact::Stopped) => OverallState::Stopped,
            Some(Impact::Healthy) => OverallState::Healthy,
            None if self.failure.is_none() && !self.is_overdue => OverallState::NotChecked,
            Some(Impact::Unknown) | None => OverallState::Unknown,
        }
    }
}

/// A rendered status page, split into HTML sections so that a browser can be sent only the changed ones.
#[derive(Clone, Debug, Default)]
pub struct StatusPage {
    title: String,
    /// The title while the browser gets no updates.
    offline_title: String,
    state: OverallState,
    /// The link from this page to the list of clusters.
    root: &'static str,
    now: Timestamp,
    /// The id and the HTML of each part, in order.
    parts: Vec<(String, String)>,
}

impl StatusPage {
    /// A narrow tab shows only the first words of its title, so the `headline` comes first.
    fn new(state: OverallState, headline: &str, subject: &str, root: &'static str, now: Timestamp) -> Self {
        let (title, offline_title) = (format!("{headline} · {subject}"), format!("not connected · {subject}"));
        Self { title, offline_title, state, root, now, parts: Vec::new() }
    }

    fn add(&mut self, id: &str, class: &str, content: &Markup) {
        self.parts.push((id.to_owned(), html! { section id=(id) class=(class) { (content) } }.into_string()));
    }

    #[must_use]
    pub fn document(&self) -> String {
        let Self { title, offline_title, state, root, now, parts } = self;
        let document = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (title) }
                    link rel="icon" href=(state.icon());
                    link rel="stylesheet" href={ (root) "page.css" };
                    script defer src={ (root) "page.js" } {}
                }
                body data-now=(now) data-offline-title=(offline_title) data-offline-icon=(OverallState::Unknown.icon()) {
                    header {
                        a .brand href=(root) { img src={ (root) "icon.svg" } alt=""; "bricklayer" }
                        span #connection role="status" {}
                    }
                    main { @for (_, part) in parts { (PreEscaped(part)) } }
                    footer { "bricklayer " (env!("CARGO_PKG_VERSION")) " · read-only · times are in UTC" }
                }
            }
        };
        document.into_string()
    }

    /// The server-sent event that turns the page `shown` into this one.
    #[must_use]
    pub fn event_since(&self, shown: &Self) -> String {
        let known = shown.parts_by_id();
        let mut parts = self.parts_by_id();
        parts.retain(|id, part| known.get(id) != Some(part));
        let order = Some(self.ids()).filter(|ids| *ids != shown.ids());
        let icon = (shown.parts.is_empty() || shown.state != self.state).then(|| self.state.icon());
        let event = json!({"now": self.now, "title": self.title, "icon": icon, "parts": parts, "order": order});
        // JSON has no line break, which would end the event.
        format!("data: {event}\n\n")
    }

    fn ids(&self) -> Vec<&String> {
        self.parts.iter().map(|(id, _)| id).collect()
    }

    fn parts_by_id(&self) -> BTreeMap<&String, &String> {
        self.parts.iter().map(|(id, part)| (id, part)).collect()
    }
}

#[cfg(test)]
mod tests;
