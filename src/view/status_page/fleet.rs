//! The start page of the status site: all clusters, worst first. Those that are not healthy get a row with the effect,
//! the cause and the action, the others a tile.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use jiff::Timestamp;
use maud::{Markup, html};

use super::headline::{cause_and_action, situation};
use super::state::{OverallState, Tone};
use super::widgets::{self, badge, checked, pending, sentence};
use super::{ClusterView, ShellPlace, StatusPage};
use crate::model::Status;

#[must_use]
pub fn fleet(
    mut clusters: Vec<ClusterView<'_>>,
    invalid_specs: &[&Path],
    shell: &ShellPlace,
    now: Timestamp,
) -> StatusPage {
    clusters.sort_by_cached_key(|cluster| (Reverse(severity(cluster)), cluster.name));
    let mut groups: BTreeMap<OverallState, Vec<&ClusterView<'_>>> = BTreeMap::new();
    for cluster in &clusters {
        groups.entry(cluster.state()).or_default().push(cluster);
    }
    let sizes: Vec<(OverallState, usize)> = groups.iter().map(|(state, group)| (*state, group.len())).collect();
    let headline = headline(&sizes, clusters.len());
    let worst = sizes.first().map(|(state, _)| *state).unwrap_or_default();
    let mut page = StatusPage::new(worst, &headline, "bricklayer", "./", now);
    page.add("offline", "callout", &widgets::offline(&shell.host));
    page.add("summary", "summary", &summary(&headline, &sizes, clusters.len()));
    if !invalid_specs.is_empty() {
        let list = html! { ul { @for file in invalid_specs { li { (widgets::invalid_spec(file)) } } } };
        page.add("specs", "callout warn", &list);
    }
    for (state, group) in groups {
        page.add(&format!("group-{state:?}"), "group", &html! { h2 { (state.word()) } });
        for cluster in group {
            let (class, content) = match state {
                OverallState::Healthy | OverallState::NotChecked => ("tile", tile(cluster, state)),
                _ => ("row", row(cluster, state)),
            };
            page.add(&format!("cluster-{}", cluster.name), class, &content);
        }
    }
    page
}

/// Orders clusters in the same state.
fn severity(cluster: &ClusterView<'_>) -> Option<(usize, usize)> {
    cluster.current().map(|observed| (observed.status.because.len(), observed.pending.total()))
}

fn headline(sizes: &[(OverallState, usize)], total: usize) -> String {
    let troubled: usize = sizes.iter().filter(|(state, _)| state.needs_attention()).map(|(_, size)| size).sum();
    let Some((state, size)) = sizes.first().map(|(state, size)| (state.word(), *size)) else {
        return "No cluster is watched".to_owned();
    };
    let worst = match size {
        _ if total == 1 => format!("The cluster is {state}"),
        _ if size == total => format!("All {total} clusters are {state}"),
        1 => format!("1 of {total} clusters is {state}"),
        _ => format!("{size} of {total} clusters are {state}"),
    };
    match troubled.saturating_sub(size) {
        0 => worst,
        1 => format!("{worst}, and 1 more needs attention"),
        more => format!("{worst}, and {more} more need attention"),
    }
}

fn summary(headline: &str, sizes: &[(OverallState, usize)], total: usize) -> Markup {
    let start = |index: usize| sizes[..index].iter().map(|(_, size)| size).sum::<usize>();
    html! {
        h1 { (headline) }
        svg .shares viewBox={ "0 0 " (total) " 1" } preserveAspectRatio="none" aria-hidden="true" {
            @for (index, (state, size)) in sizes.iter().enumerate() {
                rect .(state.tone()) x=(start(index)) width=(size) height="1" {}
            }
        }
        p .facts {
            @for (state, size) in sizes {
                span .identity { (state.mark()) span { b { (size) } " " (state.word()) } }
            }
        }
    }
}

fn tile(cluster: &ClusterView<'_>, state: OverallState) -> Markup {
    html! {
        a .entry .(state.tone()) href={ "clusters/" (cluster.name) } {
            div .identity { (state.mark()) b { (cluster.name) } }
            (footnote(cluster))
        }
    }
}

/// Only its name is a link, so that the rest can be selected.
fn row(cluster: &ClusterView<'_>, state: OverallState) -> Markup {
    let situation = situation(cluster);
    html! {
        div .entry .(state.tone()) {
            div {
                div .identity {
                    (state.mark())
                    a href={ "clusters/" (cluster.name) } { b { (cluster.name) } }
                    @if let Some(observed) = cluster.current() { (node_dots(&observed.status)) }
                }
                (footnote(cluster))
            }
            div { h3 { (sentence(&situation.effect)) } (cause_and_action(cluster, &situation)) }
        }
    }
}

fn footnote(cluster: &ClusterView<'_>) -> Markup {
    html! {
        @if let Some(pending) = pending(cluster) { div .badges { (badge((Tone::Warn, &pending))) } }
        small .footnote { @if cluster.is_simulated { span { "simulated," } } (checked(cluster)) }
    }
}

fn node_dots(status: &Status) -> Markup {
    html! {
        span .dots {
            @for node in &status.nodes {
                @let (tone, word) = widgets::node_label(status, node);
                i .dot .(tone) role="img" title={ (node.name) ": " (word) } {}
            }
        }
    }
}
