//! The short text output of `status`: the situation, then services, nodes, storage and backups in plain words, then the
//! other problems and the notices.

use std::collections::BTreeSet;

use super::node_lists::list;
use super::plan_text::heading;
use super::situation::{write_row, write_situation};
use super::status::{notices, write_notice, write_problems};
use super::text::{Paint, TextStyle, WrappedText, format_age};
use crate::model::{
    BackupStatus, BrickStatus, FailoverStatus, Impact, MemberPhase, Next, NodeFailure, NodeStatus, ServicePhase,
    ServiceStatus, SpecArguments, Status, VolumePhase, VolumeStatus, human_size,
};

/// Reminders are left out if the output would have more lines than this.
const MAX_LINES: usize = 15;

type State = (Paint, String);

/// Formats the status for users who want to know whether all is well.
#[must_use]
pub fn summary(status: &Status, label: Option<&str>, arguments: &SpecArguments, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    if let Some(apply) = &status.first_command {
        let name = heading(status.cluster.as_str(), label);
        let text = format!("not set up yet; run {apply}");
        page.line(0, &[(Paint::Strong, &name), (Paint::Strong, ": "), (Paint::Warn, &text)]);
        return page.finish();
    }
    write_situation(&mut page, status, label);
    if status.situation.severity != Impact::Healthy {
        page.blank_line();
    }
    let services = status.manager.iter().flat_map(|manager| &manager.services);
    write_rows(&mut page, "Services", grouped(services.map(|it| (it.name.as_str(), service(status, it)))));
    write_rows(&mut page, "Nodes", grouped(status.nodes.iter().map(|it| (it.name.as_str(), node(status, it)))));
    let volumes = grouped(status.volumes.iter().map(|it| (it.name.as_str(), volume(status, it))));
    write_rows(&mut page, "Storage", volumes.chain(fullest(status)));
    write_rows(&mut page, "Backups", backups(status));
    write_problems(&mut page, &status.situation.other_problems);
    let details = arguments.command("status -v");
    if !status.because.is_empty() {
        if status.situation.other_problems.is_empty() {
            page.blank_line();
        }
        let repairs = format!("to plan repairs, run {}; ", arguments.suggest(Next::Plan));
        let repairs = if status.situation.action.is_none() { &repairs } else { "" };
        let hint = format!("{repairs}for details, run `{details}`");
        page.paragraph(0, 2, &[(Paint::Help, "hint:"), (Paint::Plain, &hint)]);
    }
    with_notices(&page, status, &details)
}

/// Adds all notices about events, and as many reminders as fit.
fn with_notices(page: &WrappedText, status: &Status, details: &str) -> String {
    let (mut reminders, mut events): (Vec<_>, Vec<_>) = notices(status).partition(|it| status.reminders.contains(it));
    // A problem may ask to fix the cause of such a failure.
    let place = if status.because.is_empty() { &mut reminders } else { &mut events };
    place.splice(..0, past_failures(status));
    let text = |shown: usize| {
        let mut page = page.clone();
        let more = Some(reminders.len() - shown).filter(|more| *more > 0);
        let more = more.map(|more| format!("{more} more in `{details}`"));
        for (index, notice) in events.iter().chain(&reminders[..shown]).chain(&more).enumerate() {
            if index == 0 {
                page.blank_line();
            }
            write_notice(&mut page, notice);
        }
        page.finish()
    };
    let mut texts = (1..=reminders.len().min(MAX_LINES)).rev().map(text);
    // "1 more" is hardly shorter than the reminder itself.
    texts.find(|text| text.lines().count() <= MAX_LINES).unwrap_or_else(|| text(usize::from(reminders.len() == 1)))
}

/// The failure of a service that does not run is among the problems.
fn past_failures(status: &Status) -> impl Iterator<Item = String> {
    let services = status.manager.iter().flat_map(|manager| &manager.services);
    let started = services.filter(|it| it.state == Some(ServicePhase::Started));
    started.filter_map(|it| Some(format!("service {} had a failure: {}", it.name, it.failure.as_ref()?)))
}

fn write_rows(page: &mut WrappedText, title: &str, rows: impl IntoIterator<Item = State>) {
    for (index, (paint, text)) in rows.into_iter().enumerate() {
        write_row(page, if index == 0 { title } else { "" }, (paint, &text));
    }
}

/// One row for all objects with the same state.
fn grouped<'a>(objects: impl Iterator<Item = (&'a str, State)>) -> impl Iterator<Item = State> {
    let mut groups: Vec<(Vec<&str>, State)> = Vec::new();
    for (name, state) in objects {
        match groups.iter_mut().find(|(_, other)| *other == state) {
            Some((names, _)) => names.push(name),
            None => groups.push((vec![name], state)),
        }
    }
    groups.into_iter().map(|(names, (paint, text))| (paint, format!("{}: {text}", list(names))))
}

fn service(status: &Status, service: &ServiceStatus) -> State {
    match (service.state, &service.owner) {
        (Some(ServicePhase::Started), Some(owner)) => {
            let (paint, failover) = failover(status, service);
            (paint, format!("running on {owner}{failover}"))
        }
        (Some(state), owner) => {
            let place = owner.as_ref().map(|owner| format!(" on {owner}")).unwrap_or_default();
            (if state == ServicePhase::Failed { Paint::Bad } else { Paint::Warn }, format!("{state}{place}"))
        }
        (None, _) => unknown(),
    }
}

/// The end of the row of a running service.
fn failover(status: &Status, service: &ServiceStatus) -> State {
    let all = status.manager.iter().flat_map(|manager| &manager.failover).filter(|it| it.service == service.name);
    let (ready, others): (Vec<&FailoverStatus>, Vec<_>) = all.partition(|it| it.ready == Some(true));
    let (mut paint, mut text) = (Paint::Plain, String::new());
    if !ready.is_empty() {
        text = format!(", can fail over to {}", list(ready.iter().map(|it| it.node.as_str())));
        if !ready.iter().any(|it| it.covers.contains(&NodeFailure::PulledPlug)) {
            text += ", but not after a pulled plug";
        }
    }
    for other in others {
        paint = Paint::Warn;
        text += ", ";
        // A problem does not repeat a cause that follows from another one, so this can be its only place.
        text += &if status.because.contains(&other.sentence()) { other.outlook() } else { other.verdict() };
    }
    (paint, text)
}

fn node(status: &Status, node: &NodeStatus) -> State {
    let mut members = status.manager.iter().flat_map(|manager| &manager.members);
    let (paint, text) = match members.find(|it| it.name == node.name).map(|it| it.state) {
        _ if node.stopped == Some(true) => (Paint::Warn, "stopped"),
        _ if node.drained == Some(true) => (Paint::Warn, "drained"),
        _ if !node.reachable => (Paint::Bad, "no answer"),
        None | Some(Some(MemberPhase::Online)) => (Paint::Plain, "online"),
        Some(Some(MemberPhase::Offline)) => (Paint::Bad, "switched on, but not in the cluster"),
        Some(Some(state)) => (Paint::Warn, state.word()),
        Some(None) => (Paint::Warn, "switched on, but not known to be in the cluster"),
    };
    (paint, text.to_owned())
}

fn volume(status: &Status, volume: &VolumeStatus) -> State {
    let nodes = |is_listed: &dyn Fn(&BrickStatus) -> bool| {
        let bricks = status.bricks.iter().filter(|it| it.volume == volume.name && is_listed(it));
        let nodes: BTreeSet<&str> = bricks.map(|it| it.node.as_str()).collect();
        list(nodes)
    };
    let replicas = || volume.lockstep.iter().flat_map(|it| &it.replicas);
    let is_stale = |brick: &BrickStatus| replicas().any(|it| it.node == brick.node && it.current == Some(false));
    let (offline, silent) = (nodes(&|it| it.online == Some(false)), nodes(&|it| it.online.is_none()));
    let stale = nodes(&is_stale);
    let text = match volume.state {
        None => return unknown(),
        Some(VolumePhase::Missing) => "not created".to_owned(),
        Some(VolumePhase::Stopped) => "stopped".to_owned(),
        _ if !stale.is_empty() => format!("out of date on {stale}"),
        _ if !offline.is_empty() => format!("offline on {offline}"),
        _ if !silent.is_empty() => format!("unknown on {silent}"),
        _ if volume.verification.as_ref().is_some_and(|it| it.different > 0) => "the copies differ".to_owned(),
        _ if volume.heal_pending.is_some_and(|pending| pending > 0) => "some files are out of date".to_owned(),
        _ if volume.heal_pending.is_none() || replicas().any(|it| it.current.is_none()) => {
            "not known to be up to date".to_owned()
        }
        Some(VolumePhase::Started) => return (Paint::Plain, format!("up to date on {}", nodes(&|_| true))),
    };
    (Paint::Warn, text)
}

/// The image or brick with the smallest share of free space. An image has reserved its space on the bricks.
fn fullest(status: &Status) -> Option<State> {
    let space = |brick: &BrickStatus| {
        let volume = status.volumes.iter().find(|it| it.name == brick.volume)?;
        let (free, size) = match &volume.image {
            Some(image) => (image.free?, image.size),
            None => (brick.free?, brick.size?),
        };
        Some((u128::from(free) * 1_000_000 / u128::from(size.max(1)), &volume.name, free, size))
    };
    let (_, name, free, size) = status.bricks.iter().filter_map(space).min()?;
    let which = if status.volumes.len() > 1 { format!(" in {name}, which is the fullest") } else { String::new() };
    Some((Paint::Plain, format!("{} of {} free{which}", human_size(free), human_size(size))))
}

fn backups(status: &Status) -> Option<State> {
    if status.backups.is_empty() {
        return (!status.volumes.is_empty()).then(|| (Paint::Plain, "none in the spec".to_owned()));
    }
    let state = |BackupStatus { ok, checked, last_backup, .. }: &BackupStatus| {
        let last = match (last_backup, checked) {
            (_, None) => "unknown".to_owned(),
            (None, Some(_)) => "none yet".to_owned(),
            (Some(at), Some(now)) => format!("{} ago", format_age(now.as_second() - at.as_second())),
        };
        (Paint::Plain, format!("{last}{}", if *ok == Some(false) { " (problem)" } else { "" }))
    };
    let groups = grouped(status.backups.iter().map(|it| (it.name.as_str(), state(it)))).map(|(_, text)| text);
    let paint = if status.backups.iter().all(|it| it.ok == Some(true)) { Paint::Plain } else { Paint::Warn };
    Some((paint, groups.collect::<Vec<_>>().join("; ")))
}

fn unknown() -> State {
    (Paint::Warn, "unknown".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Health;
    use crate::view::status::tests::degraded;

    fn text(status: &Status) -> String {
        summary(status, None, &SpecArguments::default(), TextStyle::plain())
    }

    #[test]
    fn problems_and_notices_differ_without_colours() {
        let mut status = degraded();
        status.situation.other_problems.push("a certificate has expired".to_owned());
        insta::assert_snapshot!(text(&status), @r"
        cluster01: at risk
          Effect    volume data00 is running
          Cause     node02 is off or disconnected
          Action    check the power and the network of node02

          Nodes     node01: online
                    node02: no answer
          Storage   data00: unknown on node02
                    5.1 GiB of 60 GiB free
          Backups   nightly: 2h ago

        problem: a certificate has expired
        hint: for details, run `bricklayer status -v`

        notice: brick node01:/glvol00/brick is nearly full (5.1 GiB of 60 GiB free)
        ");
    }

    #[test]
    fn only_reminders_are_left_out_to_save_lines() {
        let mut status = Status { health: Health::Healthy, because: Vec::new(), notices: Vec::new(), ..degraded() };
        status.situation.severity = Impact::Healthy;
        status.remind((1..=20).map(|number| format!("reminder {number}")));
        status.notices.push("a disk fails".to_owned());
        let short = text(&status);
        let end = "notice: reminder 6\nnotice: 14 more in `bricklayer status -v`\n";
        assert!(short.contains("\n\nnotice: a disk fails\nnotice: reminder 1\n") && short.ends_with(end), "{short}");

        status.notices.extend((1..=20).map(|number| format!("event {number}")));
        let long = text(&status);
        assert!(long.ends_with("notice: event 20\nnotice: 20 more in `bricklayer status -v`\n"), "{long}");
    }

    #[test]
    fn a_volume_is_up_to_date_only_with_evidence() {
        let mut status = degraded();
        status.bricks[1].online = Some(true);
        for (pending, expected) in [
            (Some(12), "some files are out of date"),
            (None, "not known to be up to date"),
            (Some(0), "up to date on node01, node02"),
        ] {
            status.volumes[0].heal_pending = pending;
            assert_eq!(volume(&status, &status.volumes[0]).1, expected);
        }
    }
}
