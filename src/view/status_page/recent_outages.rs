//! The latest outages from which a cluster has recovered, with the same durations as `status --history`.

use std::cmp::Reverse;

use jiff::Timestamp;
use maud::{Markup, html};

use super::widgets::moment;
use crate::model::{Absence, History, Interruption};
use crate::view::outage_history::{cause_suffix, downtime, length};

const MAX_RECOVERIES: usize = 5;

pub fn recoveries(history: Option<&History>) -> Markup {
    let latest = history.map(latest).unwrap_or_default();
    html! {
        h2 { "Recoveries" }
        @if latest.is_empty() { p .muted { "None seen since " code { "watch" } " started." } }
        ul .list {
            @for (at, text) in latest { li .spread { div { (text) } small { (moment(at)) } } }
            @for node in history.iter().flat_map(|history| &history.unreachable_nodes) {
                li .muted { (node) " did not answer: events that only it logged are missing" }
            }
        }
    }
}

fn latest(history: &History) -> Vec<(Timestamp, Markup)> {
    let nodes = history.absences.iter().filter_map(|absence| Some((absence.began_at, of_node(absence)?)));
    let services = history.interruptions.iter().filter_map(|outage| Some((outage.since, of_service(outage)?)));
    let mut all: Vec<_> = nodes.chain(services).collect();
    all.sort_by_key(|(at, _)| Reverse(*at));
    all.truncate(MAX_RECOVERIES);
    all
}

/// The HTML entry for a node outage and the service downtime it caused. `None` if the node has not rejoined.
fn of_node(absence: &Absence) -> Option<Markup> {
    let offline = length(absence.member_at?.duration_since(absence.began_at));
    Some(html! {
        p { b { (absence.node) } " was offline for " b .duration { (offline) } (cause_suffix(absence.cause)) }
        @for text in absence.services.iter().chain(&absence.failbacks).filter_map(of_service) { (text) }
    })
}

/// The HTML entry for a service outage. `None` if the service has not started again.
fn of_service(outage: &Interruption) -> Option<Markup> {
    let node = outage.to.as_ref()?;
    Some(html! {
        p {
            b { (outage.service) } " was down for " b .duration { (downtime(outage)) }
            span .muted { ", then ran on " (node) }
        }
    })
}
