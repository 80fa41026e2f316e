//! The top of a cluster's page: the effect, one cause and one action, as `status` derives them.

use maud::{Markup, html};

use super::ClusterView;
use super::state::OverallState;
use super::widgets::{self, sentence};
use crate::model::{NodeName, Remedy, RemedyCommand, Situation};
use crate::view::count;

/// That of the last check, or else why there is no usable check.
pub fn situation(cluster: &ClusterView<'_>) -> Situation {
    if let Some(observed) = cluster.current() {
        return observed.status.situation.clone();
    }
    let cause = match cluster.failure {
        Some(why) => format!("the last check has failed: {why}"),
        None if cluster.is_overdue => "the current check takes unusually long".to_owned(),
        None => return Situation { effect: "the first check is running".to_owned(), ..Situation::default() },
    };
    let command = cluster.served_by.map(|node| RemedyCommand {
        line: "journalctl -u bricklayer-watch -n 20".to_owned(),
        node: Some(node.to_string()),
    });
    Situation {
        effect: "it is not known whether the services work".to_owned(),
        cause: Some(cause),
        action: Some(Remedy { advice: "read the log of `watch`".to_owned(), command }),
        ..Situation::default()
    }
}

pub fn headline(cluster: &ClusterView<'_>, state: OverallState) -> Markup {
    let situation = situation(cluster);
    html! {
        div .effect {
            (state.mark())
            div {
                p .eyebrow { b { (cluster.name) } " " span .word { (state.word()) } }
                h1 { (sentence(&situation.effect)) }
            }
        }
        @if situation.cause.is_some() || situation.action.is_some() {
            div .explanation { (cause_and_action(cluster, &situation)) (fold(cluster, &situation)) }
        }
    }
}

pub fn cause_and_action(cluster: &ClusterView<'_>, situation: &Situation) -> Markup {
    html! {
        dl {
            @if let Some(cause) = &situation.cause { dt { "Cause" } dd .cause { (sentence(cause)) } }
            @if let Some(Remedy { advice, command }) = &situation.action {
                dt { "What to do" }
                dd .action {
                    (sentence(advice))
                    @if let Some(command) = command { (command_box(cluster, command)) }
                }
            }
        }
    }
}

fn command_box(cluster: &ClusterView<'_>, command: &RemedyCommand) -> Markup {
    let node = command.node.as_deref().or(cluster.served_by.map(NodeName::as_str));
    html! {
        div .command { code { (command.line) } button type="button" { "Copy" } }
        small .place {
            @if let Some(node) = node { "Type it as root on " b { (node) } "." }
            @else { "Type it on " b { (cluster.shell.host) } ", in the folder " code { (cluster.shell.folder) } "." }
        }
    }
}

fn fold(cluster: &ClusterView<'_>, situation: &Situation) -> Markup {
    let others = &situation.other_problems;
    let reasons = cluster.current().into_iter().flat_map(|it| &it.status.because).filter(|it| !others.contains(it));
    let reasons: Vec<&String> = reasons.filter(|it| situation.cause.as_ref() != Some(it)).collect();
    html! {
        @if !others.is_empty() { (widgets::fold("other-problems", &count(others.len(), "other problem"), others)) }
        @if !reasons.is_empty() { (widgets::fold("reasons", "Technical details", reasons)) }
    }
}
