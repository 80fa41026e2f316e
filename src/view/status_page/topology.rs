//! Draws the nodes with their services, and each volume as a line that connects its bricks.

use maud::{Markup, html};

use super::last_known::VolumeSpace;
use super::state::Tone;
use super::widgets::{badge, fold, membership, moment, node_label, sentence, service_label, services, usage};
use crate::model::{
    BrickStatus, MemberPhase, NodeStatus, ServicePhase, ServiceStatus, Status, VolumePhase, VolumeStatus, human_size,
};
use crate::view::metrics::last_fenced;

/// The nodes in one line, for the first screen.
pub fn servers(status: &Status) -> Markup {
    html! {
        h2 { "Servers" }
        @for node in &status.nodes { span { b { (node.name) } " " (badge(node_label(status, node))) } }
    }
}

pub fn nodes(status: &Status) -> Markup {
    let has_no_node = |service: &&ServiceStatus| !status.nodes.iter().any(|node| runs_on(service, node));
    html! {
        @for without_node in services(status).filter(has_no_node) { (service(status, without_node)) }
        div .nodes { @for each in &status.nodes { (node(status, each)) } }
    }
}

fn runs_on(service: &ServiceStatus, node: &NodeStatus) -> bool {
    service.owner.as_deref() == Some(node.name.as_str())
}

fn node(status: &Status, node: &NodeStatus) -> Markup {
    let (tone, word) = node_label(status, node);
    let manager = status.manager.as_ref();
    let is_dc = manager.and_then(|manager| manager.coordinator.as_deref()) == Some(node.name.as_str());
    html! {
        article .card .node .(tone) id={ "node-" (node.name) } {
            div .title {
                (icon("M4 4h16v6H4zM4 14h16v6H4zM7.5 7h.01M7.5 17h.01"))
                h3 { (node.name) }
                (badge((tone, word)))
            }
            p .facts {
                @if let Some(state) = membership(status, node).filter(|state| state.word() != word) {
                    span {
                        @if state == MemberPhase::ToBeFenced { "to be switched off by the cluster (fenced)" }
                        @else { (state) }
                    }
                }
                @if let Some(os) = &node.os { span { (os) } }
                @if is_dc { span { "coordinates the cluster (DC)" } }
                @if let Some(at) = manager.and_then(|manager| last_fenced(manager, node.name.as_str())) {
                    span { "last switched off by the cluster (fenced): " (moment(at)) }
                }
            }
            @for running in services(status).filter(|service| runs_on(service, node)) { (service(status, running)) }
        }
    }
}

fn service(status: &Status, service: &ServiceStatus) -> Markup {
    let (tone, word) =
        (service_label(Some(status), &service.name).0, service.state.map_or("unknown", ServicePhase::word));
    html! {
        div .service .(tone) {
            div .spread { span { span .kind { "service " } b { (service.name) } } " " span .state { (word) } }
            @if let Some(reason) = &service.waits_for { (fold(&format!("wait-{}", service.name), "Why", [reason])) }
            @if let Some(failure) = &service.failure { p { "last failure: " (sentence(failure)) } }
        }
    }
}

pub fn volume(status: &Status, volume: &VolumeStatus, heal_chart: &Markup) -> Markup {
    let (tone, word) = match volume.state {
        Some(state @ VolumePhase::Started) => (Tone::Good, state.word()),
        Some(state) => (Tone::Warn, state.word()),
        None => (Tone::Unknown, "unknown"),
    };
    html! {
        div .title {
            h3 { span .kind { "volume " } (volume.name) span .kind { ", " (volume.shape) } }
            @if let Some(entries @ 1..) = volume.split_brain {
                (badge((Tone::Bad, &format!("{entries} with conflicting copies (split-brain)"))))
            }
            (badge((tone, &word.to_lowercase())))
        }
        div .bricks { @for each in status.bricks.iter().filter(|brick| brick.volume == volume.name) { (brick(each)) } }
        @if let Some(resync) = volume.resync() { p { (sentence(&resync.to_string())) } }
        (heal_chart)
    }
}

fn brick(brick: &BrickStatus) -> Markup {
    let (tone, word) = match brick.online {
        Some(true) => (Tone::Good, "online"),
        Some(false) => (Tone::Bad, "offline"),
        None => (Tone::Unknown, "unknown"),
    };
    html! {
        div .brick .(tone) {
            div .link { (icon("M5 6a7 3 0 0 0 14 0A7 3 0 0 0 5 6v12a7 3 0 0 0 14 0V6M5 12a7 3 0 0 0 14 0")) }
            p { b { (brick.node) } " " span .state { (word) } }
            small { (brick.path) }
            @if let (Some(free), Some(size @ 1..)) = (brick.free, brick.size) {
                (usage(VolumeSpace { free, size }))
                small { "server's disk: " (human_size(free)) " of " (human_size(size)) " free" }
            }
            @if let Some(entries @ 1..) = brick.pending { small .state .warn { (entries) " to copy from here" } }
        }
    }
}

fn icon(path: &str) -> Markup {
    html! { svg .icon viewBox="0 0 24 24" aria-hidden="true" { path d=(path) {} } }
}
