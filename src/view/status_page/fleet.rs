//! The start page of the status site: all clusters, worst first. Those with problems get a row with the reasons, the
//! others a tile.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::Path;

use jiff::Timestamp;
use maud::{Markup, html};

use super::widgets::{self, OverallState, Tone, badge, checked, pending, sentence, service_label, services};
use super::{ClusterView, StatusPage};
use crate::model::Status;
use crate::view::count;

/// How many problems the start page lists for a cluster. The cluster's own page has all of them.
const MAX_REASONS: usize = 3;

#[must_use]
pub fn fleet(mut clusters: Vec<ClusterView<'_>>, invalid_specs: &[&Path], now: Timestamp) -> StatusPage {
    clusters.sort_by_cached_key(|cluster| (Reverse(severity(cluster)), cluster.name));
    let mut groups: BTreeMap<OverallState, Vec<&ClusterView<'_>>> = BTreeMap::new();
    for cluster in &clusters {
        groups.entry(OverallState::of(cluster)).or_default().push(cluster);
    }
    let sizes: Vec<(OverallState, usize)> = groups.iter().map(|(state, group)| (*state, group.len())).collect();
    let headline = headline(&sizes, clusters.len());
    let mut page = StatusPage { title: format!("{headline} · bricklayer"), root: "./", now, parts: Vec::new() };
    page.add("summary", "summary", &summary(&headline, &sizes, clusters.len()));
    if !invalid_specs.is_empty() {
        let list = html! { ul { @for file in invalid_specs { li { (widgets::invalid_spec(file)) } } } };
        page.add("specs", "callout warn", &list);
    }
    for (state, group) in groups {
        page.add(&format!("group-{state:?}"), "group", &html! { h2 { (state.label().1) } });
        let class = if state.needs_attention() { "row" } else { "tile" };
        for cluster in group {
            page.add(&format!("cluster-{}", cluster.name), class, &entry(cluster, state));
        }
    }
    page
}

/// Orders clusters of the same health: outages come before lost redundancy, and that before pending changes.
fn severity(cluster: &ClusterView<'_>) -> Option<(bool, usize, usize)> {
    let observed = cluster.observed?;
    Some((has_outage(&observed.status), observed.status.because.len(), observed.pending.total()))
}

/// Whether any service is not known to be started, or any volume has entries in split-brain.
fn has_outage(status: &Status) -> bool {
    services(status).any(|service| service_label(service).0 != Tone::Good)
        || status.volumes.iter().any(|volume| volume.split_brain > Some(0))
}

fn headline(sizes: &[(OverallState, usize)], total: usize) -> String {
    let troubled: usize = sizes.iter().filter(|(state, _)| state.needs_attention()).map(|(_, size)| size).sum();
    match sizes.first().map(|(state, size)| (state.label().1, *size)) {
        None => "No cluster is watched".to_owned(),
        Some((state, _)) if total == 1 => format!("The cluster is {state}"),
        Some((state, size)) if size == total => format!("All {total} clusters are {state}"),
        Some((_, size)) if troubled > size => format!("{troubled} of {total} clusters need attention"),
        Some((state, 1)) => format!("1 of {total} clusters is {state}"),
        Some((state, size)) => format!("{size} of {total} clusters are {state}"),
    }
}

fn summary(headline: &str, sizes: &[(OverallState, usize)], total: usize) -> Markup {
    let start = |index: usize| sizes[..index].iter().map(|(_, size)| size).sum::<usize>();
    html! {
        h1 { (headline) }
        svg .shares viewBox={ "0 0 " (total) " 1" } preserveAspectRatio="none" aria-hidden="true" {
            @for (index, (state, size)) in sizes.iter().enumerate() {
                rect .(state.label().0) x=(start(index)) width=(size) height="1" {}
            }
        }
        p .facts {
            @for (state, size) in sizes {
                span { i .dot .(state.label().0) {} " " b { (size) } " " (state.label().1) }
            }
        }
    }
}

fn entry(cluster: &ClusterView<'_>, state: OverallState) -> Markup {
    let reasons = widgets::reasons(cluster);
    html! {
        a .entry .(state.label().0) href={ "clusters/" (cluster.name) } {
            div .identity {
                b { (cluster.name) }
                @if let Some(observed) = cluster.observed { (node_dots(&observed.status)) }
            }
            @if !reasons.is_empty() {
                ul {
                    @for reason in reasons.iter().take(MAX_REASONS) { li { (sentence(reason)) } }
                    @if reasons.len() > MAX_REASONS {
                        li .muted { (count(reasons.len() - MAX_REASONS, "more reason")) }
                    }
                }
            }
            div .badges {
                @for service in cluster.observed.iter().flat_map(|observed| services(&observed.status)) {
                    @let (tone, word) = service_label(service);
                    @if state != OverallState::Healthy || tone != Tone::Good {
                        (badge((tone, &format!("{} {word}", service.name))))
                    }
                }
                @if let Some(pending) = pending(cluster) { (badge((Tone::Warn, &pending))) }
            }
            small { @if cluster.is_simulated { span { "simulated," } } (checked(cluster)) }
        }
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
