//! The latest outages of a cluster, with the same durations as `status --history`.

use std::cmp::Reverse;

use jiff::Timestamp;
use maud::{Markup, html};

use super::widgets::moment;
use crate::model::{Absence, AbsenceCause, History, Interruption};
use crate::view::outage_history::{downtime, length};

const MAX_OUTAGES: usize = 5;

pub fn outages(history: Option<&History>) -> Markup {
    let latest = history.map(latest).unwrap_or_default();
    html! {
        h2 { "Recent outages" }
        ul .list {
            @match history {
                None => li .muted { "Not known yet. They are read from the logs of the servers." },
                Some(it) if latest.is_empty() && it.unreachable_nodes.is_empty() => li .muted { "None in the last 30 days." },
                Some(_) => {}
            }
            @for (at, text) in latest { li .spread { div { (text) } small { (moment(at)) } } }
            @for node in history.iter().flat_map(|history| &history.unreachable_nodes) {
                li .muted { (node) " did not answer: events that only it logged are missing" }
            }
        }
    }
}

fn latest(history: &History) -> Vec<(Timestamp, Markup)> {
    let nodes = history.absences.iter().map(|absence| (absence.began_at, of_node(absence)));
    let services = history.interruptions.iter().map(|outage| (outage.since, of_service(outage)));
    let mut all: Vec<_> = nodes.chain(services).collect();
    all.sort_by_key(|(at, _)| Reverse(*at));
    all.truncate(MAX_OUTAGES);
    all
}

/// The outage of a node, and the downtime of its services.
fn of_node(absence: &Absence) -> Markup {
    html! {
        p {
            b { (absence.node) }
            @match absence.member_at {
                Some(back) => { " was offline for " b .duration { (length(back.duration_since(absence.began_at))) } }
                None => " went offline",
            }
            @match absence.cause {
                AbsenceCause::Failure => {}
                AbsenceCause::FencedOnRequest => ", switched off or declared off on request",
                AbsenceCause::Stopped => ", stopped cleanly",
            }
        }
        @for outage in absence.services.iter().chain(&absence.failbacks) { (of_service(outage)) }
    }
}

fn of_service(outage: &Interruption) -> Markup {
    html! {
        p {
            b { (outage.service) }
            @match &outage.to {
                Some(node) => {
                    " was down for " b .duration { (downtime(outage)) }
                    span .muted { ", then ran on " (node) }
                }
                None => " went down",
            }
        }
    }
}
