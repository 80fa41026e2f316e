//! The status page of `watch`, as HTML: a list of all clusters, and a page for each one.
//!
//! A page is a list of parts. While a browser shows it, `page.js` replaces the parts that have changed. `maud` escapes
//! all text, so a node cannot add markup. All links are relative, so that a reverse proxy can use any path.

mod fleet;
mod heal_chart;
mod recent_outages;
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

use super::metrics::{ClusterSample, Reconciles};
use crate::model::{ClusterName, History, NodeName};

/// The files that every page loads: path, content type and content.
pub const ASSETS: [(&str, &str, &str); 3] = [
    ("/page.css", "text/css; charset=utf-8", include_str!("page.css")),
    ("/page.js", "text/javascript; charset=utf-8", include_str!("page.js")),
    ("/icon.svg", "image/svg+xml", include_str!("icon.svg")),
];

/// Everything that the HTML status pages show about one cluster.
#[derive(Clone, Copy, Debug)]
pub struct ClusterView<'a> {
    pub name: &'a ClusterName,
    pub is_simulated: bool,
    /// The node that serves the page. It then has no other cluster.
    pub served_by: Option<&'a NodeName>,
    /// The path of the cluster's spec file, set only while that file is invalid.
    pub invalid_spec: Option<&'a Path>,
    /// The last observed status and pending changes. `None` before the first reconcile, and after one that could not
    /// observe the nodes.
    pub observed: Option<&'a ClusterSample>,
    pub reconciles: &'a Reconciles,
    pub heal_counts: &'a HealCounts,
    /// The past outages from the nodes' logs. `None` until `watch` has seen the cluster recover from one.
    pub history: Option<&'a History>,
}

/// A rendered status page, split into HTML sections so that a browser can be sent only the changed ones.
#[derive(Clone, Debug, Default)]
pub struct StatusPage {
    title: String,
    /// The link from this page to the list of clusters.
    root: &'static str,
    now: Timestamp,
    /// The id and the HTML of each part, in order.
    parts: Vec<(String, String)>,
}

impl StatusPage {
    fn add(&mut self, id: &str, class: &str, content: &Markup) {
        self.parts.push((id.to_owned(), html! { section id=(id) class=(class) { (content) } }.into_string()));
    }

    #[must_use]
    pub fn document(&self) -> String {
        let Self { title, root, now, parts } = self;
        let document = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    title { (title) }
                    link rel="icon" href={ (root) "icon.svg" };
                    link rel="stylesheet" href={ (root) "page.css" };
                    script defer src={ (root) "page.js" } {}
                }
                body data-now=(now) {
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
        // JSON has no line break, which would end the event.
        format!("data: {}\n\n", json!({"now": self.now, "title": self.title, "parts": parts, "order": order}))
    }

    fn ids(&self) -> Vec<&String> {
        self.parts.iter().map(|(id, _)| id).collect()
    }

    fn parts_by_id(&self) -> BTreeMap<&String, &String> {
        self.parts.iter().map(|(id, part)| (id, part)).collect()
    }
}

mod cluster_page;
#[cfg(test)]
mod tests;
