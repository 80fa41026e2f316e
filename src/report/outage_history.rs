//! Reconstructs past outages for `status --history` from the logs of all nodes: which nodes were lost, how the others
//! reacted, and how long services were down.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use crate::desired::{Service, pacemaker_ids};
use crate::model::{
    Absence, AbsenceCause, FenceAttempt, Heal, History, Interruption, NodeName, Reason, ServiceName, VolumeName,
};
use crate::observed::PlanContext;
use crate::tools::logs::{self, HealedEntries, NodeHistory, PacemakerEvent};

/// Log entries about the loss of one node within this time count as one outage. Clocks may differ a little.
const TOGETHER: SignedDuration = SignedDuration::from_secs(60);

/// How long before a node is logged as lost a fencing still belongs to that outage, as in a fence test.
const FENCED_BEFORE: SignedDuration = SignedDuration::from_secs(120);

/// A requested fencing that ends within this time after a node is logged as lost counts as the cause of the outage.
const FENCES_FOR: SignedDuration = SignedDuration::from_secs(30);

/// A service stop at most this long before its node leaves cleanly is attributed to that drain or shutdown.
const STOPS_BEFORE: SignedDuration = SignedDuration::from_mins(10);

/// Identical fencing log entries within this time count as one attempt, because every member logs it.
const SAME_ATTEMPT: SignedDuration = SignedDuration::from_secs(2);

/// How long a node that reboots quickly may already be up again before the other members log it as lost.
const MISSED_WITHIN: SignedDuration = SignedDuration::from_secs(20);

/// How far back `status --history` reports. Older logs only show where a service ran before its first outage.
const COVERED: SignedDuration = SignedDuration::from_hours(30 * 24);

/// The gap in the self-heal log that separates one heal from the next.
const PAUSE: SignedDuration = SignedDuration::from_secs(20);

#[must_use]
pub fn history(cx: &PlanContext<'_>) -> History {
    let mut logs = ClusterLogs::default();
    let (mut unreachable_nodes, mut asked_at) = (Vec::new(), None);
    for node in cx.spec.nodes.keys() {
        match cx.query_even_if_drained(node, &logs::node_history()).known() {
            Some(past) => {
                asked_at = asked_at.max(Some(past.clock));
                logs.add(node, past);
            }
            None => unreachable_nodes.push(node.clone()),
        }
    }
    logs.events.sort_by_key(|(at, ..)| *at);
    let mut absences = absences(cx, &logs);
    let mut interruptions = Vec::new();
    for (name, service) in cx.spec.present_services() {
        for interruption in interruptions_of(&logs, &absences, name, service) {
            match cause(&mut absences, &interruption) {
                Some(list) => list.push(interruption),
                None => interruptions.push(interruption),
            }
        }
    }
    assign_heals(cx, &logs, &mut absences);
    if let Some(earliest) = asked_at.map(|now| now - COVERED) {
        let last_loss: BTreeMap<NodeName, Timestamp> =
            absences.iter().map(|absence| (absence.node.clone(), absence.began_at)).collect();
        let is_away = |absence: &Absence| absence.member_at.is_none() && last_loss[&absence.node] == absence.began_at;
        absences.retain(|absence| absence.ended_at() >= earliest || is_away(absence));
        interruptions.retain(|interruption| interruption.until.is_none_or(|until| until >= earliest));
    }
    interruptions.sort_by_key(|interruption| interruption.since);
    History { cluster: cx.spec.cluster.clone(), asked_at, unreachable_nodes, absences, interruptions }
}

/// Adds each heal to the last outage before it of a node that has a brick of the volume.
fn assign_heals(cx: &PlanContext<'_>, logs: &ClusterLogs, absences: &mut [Absence]) {
    for heal in heals(logs) {
        let has_brick = |absence: &&mut Absence| {
            let volume = cx.spec.volumes.get(&heal.volume);
            volume.is_some_and(|volume| volume.bricks.iter().any(|brick| brick.node == absence.node))
        };
        if let Some(absence) = absences.iter_mut().rev().filter(|a| a.began_at <= heal.from).find(has_brick) {
            absence.heals.push(heal);
        }
    }
}

#[derive(Default)]
struct ClusterLogs {
    boots: BTreeMap<NodeName, Vec<(Timestamp, Timestamp)>>,
    events: Vec<(Timestamp, NodeName, PacemakerEvent)>,
    healed: Vec<HealedEntries>,
}

impl ClusterLogs {
    fn add(&mut self, node: &NodeName, past: &NodeHistory) {
        self.boots.insert(node.clone(), past.boots.clone());
        self.events.extend(past.events.iter().map(|(at, event)| (*at, node.clone(), event.clone())));
        self.healed.extend(past.healed.iter().cloned());
    }

    /// The time of the last entry in the journal of the boot that `node` was in at `at`, if that is before `at`.
    fn last_sign(&self, node: &NodeName, at: Timestamp) -> Option<Timestamp> {
        let (_, last) = self.boots.get(node)?.iter().rfind(|(first, _)| *first <= at)?;
        (*last < at).then_some(*last)
    }

    /// The last event up to `at` that shows whether `node` ran Pacemaker: it joined the cluster, or stopped Pacemaker.
    fn last_state(&self, node: &NodeName, at: Timestamp) -> Option<&PacemakerEvent> {
        let is_about_node = |(event_at, reporter, event): &&(Timestamp, NodeName, PacemakerEvent)| {
            let joins = matches!(event, PacemakerEvent::Member(member) if member == node.as_str());
            *event_at <= at && (joins || (reporter == node && *event == PacemakerEvent::Stopping))
        };
        self.events.iter().rfind(is_about_node).map(|(.., event)| event)
    }

    /// When the other nodes first reported `node` as a member again after `at`.
    fn member_after(&self, node: &NodeName, at: Timestamp) -> Option<Timestamp> {
        let is_back = |(event_at, reporter, event): &&(Timestamp, NodeName, PacemakerEvent)| {
            *event_at > at
                && reporter != node
                && matches!(event, PacemakerEvent::Member(member) if member == node.as_str())
        };
        self.events.iter().find(is_back).map(|(event_at, ..)| *event_at)
    }

    /// When `node` first started a resource after it booted at `booted_at`. It is in the cluster then, even if no other
    /// node is there to report it as a member.
    fn starts_after(&self, node: &NodeName, booted_at: Timestamp) -> Option<Timestamp> {
        let is_start = |(event_at, reporter, event): &&(Timestamp, NodeName, PacemakerEvent)| {
            *event_at > booted_at
                && reporter == node
                && matches!(event, PacemakerEvent::Ended { operation, outcome, .. } if operation == "start" && is_ok(outcome))
        };
        self.events.iter().find(is_start).map(|(event_at, ..)| *event_at)
    }
}

fn is_ok(outcome: &str) -> bool {
    outcome.eq_ignore_ascii_case("ok")
}

/// All node outages in the logs, in chronological order, each with its cause.
fn absences(cx: &PlanContext<'_>, logs: &ClusterLogs) -> Vec<Absence> {
    let mut absences = reported_absences(cx, logs);
    add_unreported_absences(logs, &mut absences);
    absences.sort_by_key(noticed_at);
    // What comes after the next loss of a node belongs to that loss.
    for index in 0..absences.len() {
        let next = absences[index + 1..].iter().find(|next| next.node == absences[index].node);
        let Some(next_at) = next.map(noticed_at) else { continue };
        let absence = &mut absences[index];
        absence.member_at = absence.member_at.filter(|at| *at < next_at);
        let end = absence.member_at.unwrap_or(next_at - FENCED_BEFORE);
        absence.fencing.retain(|fencing| fencing.at <= end);
        absence.on_at = absence.on_at.filter(|at| *at <= end);
    }
    for absence in &mut absences {
        absence.cause = cause_of(logs, absence);
    }
    absences
}

/// When the cluster declared the node lost, or when it failed if no other member was left to log that.
fn noticed_at(absence: &Absence) -> Timestamp {
    absence.lost_at.unwrap_or(absence.began_at)
}

/// The node outages that other members logged, with duplicate reports merged.
fn reported_absences(cx: &PlanContext<'_>, logs: &ClusterLogs) -> Vec<Absence> {
    let mut absences: Vec<Absence> = Vec::new();
    for (at, reporter, event) in &logs.events {
        let PacemakerEvent::Lost(lost) = event else { continue };
        let Some(node) = cx.spec.nodes.keys().find(|node| node.as_str() == lost && *node != reporter) else { continue };
        let previous = absences.iter().rfind(|absence| absence.node == *node);
        let back_at = previous.and_then(|absence| absence.member_at).filter(|back_at| *back_at < *at);
        let is_recent = |absence: &Absence| at.duration_since(noticed_at(absence)) < TOGETHER;
        let known = back_at.is_none() && previous.is_some_and(is_recent);
        if !known && !is_reporter_lost(logs, reporter, node, *at) {
            absences.push(absence(logs, node, *at, back_at));
        }
    }
    absences
}

/// Adds the losses that only the node's own journal shows: a boot ended while Pacemaker was running, and no other node
/// was left to report it. That is so if all nodes lose power.
fn add_unreported_absences(logs: &ClusterLogs, absences: &mut Vec<Absence>) {
    for (node, boots) in &logs.boots {
        for (&(_, failed_at), &(on_at, _)) in boots.iter().zip(boots.iter().skip(1)) {
            let was_running = matches!(logs.last_state(node, on_at), Some(PacemakerEvent::Member(_)));
            if was_running && !absences.iter().any(|absence| absence.node == *node && is_boot_of(absence, on_at)) {
                absences.push(unreported_absence(logs, node, failed_at, on_at));
            }
        }
    }
}

/// Whether the boot at `on_at` belongs to the node outage `absence`.
fn is_boot_of(absence: &Absence, on_at: Timestamp) -> bool {
    let fenced_at = absence.fencing.iter().filter(|attempt| attempt.succeeded()).map(|attempt| attempt.at);
    let gone_at = fenced_at.fold(absence.began_at, Timestamp::min);
    gone_at - MISSED_WITHIN <= on_at && absence.member_at.is_none_or(|back_at| on_at <= back_at)
}

fn unreported_absence(logs: &ClusterLogs, node: &NodeName, failed_at: Timestamp, on_at: Timestamp) -> Absence {
    let mut fencing = fencing(logs, node);
    fencing.retain(|attempt| attempt.at >= failed_at);
    Absence {
        node: node.clone(),
        cause: AbsenceCause::Failure,
        began_at: failed_at,
        failed_at: Some(failed_at),
        lost_at: None,
        fencing,
        on_at: Some(on_at),
        member_at: return_of(logs, node, on_at, Some(on_at)),
        heals: Vec::new(),
        services: Vec::new(),
        failbacks: Vec::new(),
    }
}

/// When `node` was in the cluster again after it was lost at `lost_at` and booted at `on_at`.
fn return_of(logs: &ClusterLogs, node: &NodeName, lost_at: Timestamp, on_at: Option<Timestamp>) -> Option<Timestamp> {
    let starts_at = on_at.and_then(|on_at| logs.starts_after(node, on_at));
    logs.member_after(node, lost_at).into_iter().chain(starts_at).min()
}

fn cause_of(logs: &ClusterLogs, Absence { node, lost_at, fencing, .. }: &Absence) -> AbsenceCause {
    let Some(lost_at) = *lost_at else { return AbsenceCause::Failure };
    match fencing.iter().find(|attempt| attempt.succeeded()) {
        // A later request confirms that a node that has failed is off.
        Some(attempt) if attempt.on_request && attempt.at < lost_at + FENCES_FOR => AbsenceCause::FencedOnRequest,
        None if logs.last_state(node, lost_at) == Some(&PacemakerEvent::Stopping) => AbsenceCause::Stopped,
        _ => AbsenceCause::Failure,
    }
}

/// Whether `reporter`, which logged `other` as lost, was itself the node cut off: it was fenced, and `other` was not.
fn is_reporter_lost(logs: &ClusterLogs, reporter: &NodeName, other: &NodeName, at: Timestamp) -> bool {
    let fenced = |node: &NodeName| {
        let just_then = |attempt: &FenceAttempt| {
            let near = at.duration_since(attempt.at).abs() < FENCED_BEFORE;
            // A node that was a member again by then was fenced for an earlier loss.
            let is_earlier = logs.member_after(node, attempt.at).is_some_and(|back_at| back_at <= at);
            // If the other node was a member again before that, it was fenced for a later loss.
            let is_later = logs.member_after(other, at).is_some_and(|back_at| back_at < attempt.at);
            near && attempt.succeeded() && !is_earlier && !is_later
        };
        fencing(logs, node).iter().any(just_then)
    };
    fenced(reporter) && !fenced(other)
}

/// Reconstructs the outage in which `node` was lost at `lost_at`. `back_at` is the end of its previous one, if known.
fn absence(logs: &ClusterLogs, node: &NodeName, lost_at: Timestamp, back_at: Option<Timestamp>) -> Absence {
    let mut fencing = fencing(logs, node);
    let earliest = lost_at - FENCED_BEFORE;
    let since = back_at.map_or(earliest, |back_at| back_at.max(earliest));
    fencing.retain(|fencing| fencing.at >= since);
    // A node that is fenced on request may be on again before the others miss it.
    let cut_off = fencing.iter().filter(|attempt| attempt.succeeded()).map(|attempt| attempt.at).min();
    let gone_at = cut_off.map_or(lost_at, |at| at.min(lost_at));
    let failed_at = logs.last_sign(node, gone_at);
    let off = failed_at.unwrap_or(gone_at);
    let on_at = logs.boots.get(node).into_iter().flatten().map(|(first, _)| *first).find(|first| *first > off);
    Absence {
        node: node.clone(),
        cause: AbsenceCause::Failure,
        began_at: failed_at.unwrap_or(lost_at),
        failed_at,
        lost_at: Some(lost_at),
        fencing,
        on_at,
        member_at: return_of(logs, node, lost_at, on_at),
        heals: Vec::new(),
        services: Vec::new(),
        failbacks: Vec::new(),
    }
}

/// All logged attempts to fence `node`, with duplicates from different members merged.
fn fencing(logs: &ClusterLogs, node: &NodeName) -> Vec<FenceAttempt> {
    let mut attempts: Vec<FenceAttempt> = Vec::new();
    for (at, _, event) in &logs.events {
        let PacemakerEvent::Fenced { node: target, action, by, on_request, outcome } = event else { continue };
        if target != node.as_str() {
            continue;
        }
        let one = FenceAttempt {
            at: *at,
            action: action.clone(),
            by: by.clone(),
            on_request: *on_request,
            outcome: outcome.clone(),
        };
        let is_same = |last: &FenceAttempt| {
            FenceAttempt { at: one.at, ..last.clone() } == one && one.at.duration_since(last.at) < SAME_ATTEMPT
        };
        if !attempts.last().is_some_and(is_same) {
            attempts.push(one);
        }
    }
    attempts
}

/// When a service was down. It is up from the start of its last resource until that resource stops, any resource fails,
/// or its node is lost.
fn interruptions_of(
    logs: &ClusterLogs,
    absences: &[Absence],
    name: &ServiceName,
    service: &Service,
) -> Vec<Interruption> {
    let members = pacemaker_ids::members(name, service);
    let Some(last) = members.last() else { return Vec::new() };
    let mut found: Vec<Interruption> = Vec::new();
    let mut up: Option<&NodeName> = None;
    let mut pending = absences.iter().peekable();
    for (at, reporter, event) in &logs.events {
        // No log has the failure of a node. Its last log entry can be the start of a service.
        while let Some(absence) = pending.next_if(|absence| noticed_at(absence) < *at) {
            if up == Some(&absence.node) {
                found.push(node_lost(name, absence));
                up = None;
            }
        }
        let PacemakerEvent::Ended { operation, resource, outcome } = event else { continue };
        let ok = is_ok(outcome);
        match operation.as_str() {
            "start" if ok && resource == last => {
                if let Some(open) = found.last_mut().filter(|open| open.until.is_none()) {
                    up_again(open, *at, reporter);
                }
                up = Some(reporter);
            }
            "stop" if up == Some(reporter) && resource == last => {
                found.push(down(name, reporter, *at, Reason::Stopped));
                up = None;
            }
            "monitor" if !ok && up == Some(reporter) && members.contains(resource) => {
                let cause = Reason::Failed { resource: resource.clone(), outcome: outcome.clone() };
                found.push(down(name, reporter, *at, cause));
                up = None;
            }
            _ => {}
        }
    }
    let gone = pending.find(|absence| up == Some(&absence.node));
    found.extend(gone.map(|gone| node_lost(name, gone)));
    found
}

fn node_lost(service: &ServiceName, absence: &Absence) -> Interruption {
    down(service, &absence.node, absence.began_at, Reason::NodeLost)
}

fn down(service: &ServiceName, from: &NodeName, since: Timestamp, cause: Reason) -> Interruption {
    let service = service.clone();
    Interruption { service, from: from.clone(), cause, since, until: None, to: None, down_ms: None }
}

fn up_again(interruption: &mut Interruption, until: Timestamp, to: &NodeName) {
    interruption.down_ms = u64::try_from(until.duration_since(interruption.since).as_millis()).ok();
    interruption.until = Some(until);
    interruption.to = Some(to.clone());
}

/// Finds the node outage that explains an interruption of a service, and returns its list of interruptions. The node
/// was lost, was stopped afterwards, or came back and took the service back.
fn cause<'a>(absences: &'a mut [Absence], interruption: &Interruption) -> Option<&'a mut Vec<Interruption>> {
    let is_service = |other: &Interruption| other.service == interruption.service;
    match interruption.cause {
        Reason::NodeLost => {
            let is_cause =
                |absence: &&mut Absence| absence.node == interruption.from && absence.began_at == interruption.since;
            absences.iter_mut().find(is_cause).map(|absence| &mut absence.services)
        }
        Reason::Stopped => {
            let leaves = |absence: &Absence| {
                let left_at = noticed_at(absence);
                absence.node == interruption.from
                    && absence.cause == AbsenceCause::Stopped
                    && (left_at - STOPS_BEFORE..=left_at).contains(&interruption.since)
            };
            if let Some(index) = absences.iter().position(leaves) {
                return Some(&mut absences[index].services);
            }
            let (until, to) = (interruption.until?, interruption.to.as_ref()?);
            let last = absences.iter_mut().rfind(|absence| absence.node == *to && noticed_at(absence) <= until)?;
            let returns = last.services.iter().any(is_service) && !last.failbacks.iter().any(is_service);
            (returns && interruption.from != *to).then_some(&mut last.failbacks)
        }
        Reason::Failed { .. } => None,
    }
}

/// The heals in the logs of all nodes. Merges log records of one volume that are close in time.
fn heals(logs: &ClusterLogs) -> Vec<Heal> {
    let mut pieces: Vec<&HealedEntries> = logs.healed.iter().collect();
    pieces.sort_by_key(|piece| (&piece.volume, piece.from));
    let mut heals: Vec<Heal> = Vec::new();
    for HealedEntries { volume, from, to, entries } in pieces {
        let follows = |heal: &&mut Heal| heal.volume.as_str() == volume && from.duration_since(heal.to) < PAUSE;
        if let Some(heal) = heals.last_mut().filter(follows) {
            heal.to = heal.to.max(*to);
            heal.entries += entries;
        } else if let Ok(volume) = VolumeName::new(volume.clone()) {
            heals.push(Heal { volume, from: *from, to: *to, entries: *entries });
        }
    }
    heals
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{Answer, Facts, Intent, Output};
    use crate::tools::recorded_output;

    fn history_of(answers: &[(&str, Output)]) -> History {
        let text = include_bytes!("../../specs/postgres-ha-tuned.yaml").to_vec();
        let spec = crate::spec::from_bytes("postgres-ha-tuned.yaml", text).spec.unwrap();
        let mut facts = Facts::default();
        for (node, output) in answers {
            let answer = Answer::new(Ok(output.clone()), Timestamp::UNIX_EPOCH);
            facts.record(&NodeName::new(*node).unwrap(), logs::node_history().command, answer);
        }
        history(&PlanContext::new(&spec, &facts, &Intent::default()))
    }

    fn lines(lines: &[&str]) -> Output {
        Output {
            status: 0,
            stdout: lines.iter().map(|line| line.replace(' ', "\t").replace('_', " ") + "\n").collect(),
            stderr: String::new(),
        }
    }

    #[test]
    fn a_recorded_power_cut_is_reported_from_the_last_log_entry_to_the_failback() {
        let past = history_of(&[
            ("node01", recorded_output::read("95-history/lost.txt")),
            ("node02", recorded_output::read("95-history/survivor.txt")),
        ]);
        let [absence] = &past.absences[..] else { panic!("{past:#?}") };
        assert_eq!(absence.node.as_str(), "node01");
        assert_eq!(past.unreachable_nodes, []);
        insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
        cluster01-tuned: outages in the last 30 days
          - service01 was down for 15.8 s in total

        service01 was down (2026-11-27 13:23:25.3, UTC): stopped on node02, started
          again on node01 after 2.2 s

        node01 was offline for 12.1 s (2026-11-27, UTC)
          13:23:35.1 last journal entry
          13:23:38.8 declared lost by the cluster
          13:23:41.9 fenced by node02 (reboot)
          13:23:41.9 booted
          13:23:46.5 service01 started on node02 after 11.3 s of downtime
          13:23:47.3 rejoined the cluster
          13:23:48.1 self-heal of data00 started
          13:23:49.4 self-heal of data00 healed 38 entries
          13:23:59.4 service01 moved back to node01 after 2.2 s of downtime
        ");
    }

    #[test]
    fn a_node_that_is_fenced_on_request_may_be_on_again_before_the_others_miss_it() {
        let fenced =
            "event 108 pacemaker-fenced Operation_'reboot'_targeting_node02_by_node01_for_x@node01:_OK_(complete)";
        let past = history_of(&[
            ("node01", lines(&["boot 1 200", fenced, "event 110 pacemaker-controld Node_node02_state_is_now_lost"])),
            ("node02", lines(&["boot 1 107", "boot 109 200"])),
        ]);
        let absence = &past.absences[0];
        let at = |seconds| Some(Timestamp::from_second(seconds).unwrap());
        assert_eq!((absence.failed_at, absence.on_at), (at(107), at(109)));
    }

    #[test]
    fn of_two_nodes_that_lose_their_connection_the_fenced_one_counts_as_lost() {
        let fenced =
            "event 109 pacemaker-fenced Operation_'reboot'_targeting_node01_by_node02_for_x@node02:_OK_(complete)";
        let past = history_of(&[
            (
                "node01",
                lines(&["boot 1 108", "boot 110 200", "event 104 pacemaker-controld Node_node02_state_is_now_lost"]),
            ),
            ("node02", lines(&["boot 1 200", "event 103 pacemaker-controld Node_node01_state_is_now_lost", fenced])),
        ]);
        let [absence] = &past.absences[..] else { panic!("{past:#?}") };
        assert_eq!((absence.node.as_str(), absence.failed_at), ("node01", None), "it lived on until it was fenced");
    }

    fn controller(at: u32, node: &str, state: &str) -> String {
        format!("event {at} pacemaker-controld Node_{node}_state_is_now_{state}")
    }

    fn fenced(at: u32, node: &str, by: &str) -> String {
        format!("event {at} pacemaker-fenced Operation_'reboot'_targeting_{node}_by_{by}_for_x@{by}:_OK_(complete)")
    }

    #[test]
    fn a_drained_node_and_a_fence_test_are_no_outages() {
        let mut node01 = log(&[
            "boot 1 400".to_owned(),
            database(20, "start", "node01"),
            database(90, "stop", "node01"),
            "event 99 pacemaker-controld Initiating_controller_shutdown_sequence".to_owned(),
            fenced(150, "node02", "node01"),
            controller(151, "node02", "lost"),
            database(160, "start", "node01"),
            controller(170, "node02", "member"),
        ]);
        node01.stdout = node01.stdout.replace(" for x@", " for stonith_admin.7@");
        let node02 = log(&[
            "boot 1 148".to_owned(),
            "boot 155 400".to_owned(),
            database(93, "start", "node02"),
            controller(101, "node01", "lost"),
            controller(130, "node01", "member"),
        ]);
        let past = history_of(&[("node01", node01), ("node02", node02)]);
        insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
        cluster01-tuned: no unplanned outages in the last 30 days
          - service01 was down for 15.0 s in total

        node01 was offline for 29.0 s, stopped cleanly (1970-01-01, UTC)
          00:01:33.0 service01 started on node02 after 3.0 s of downtime
          00:01:41.0 left the cluster
          00:02:10.0 rejoined the cluster

        node02 was offline for 22.0 s, fenced on request (1970-01-01, UTC)
          00:02:28.0 last journal entry
          00:02:30.0 fenced by node01 (reboot)
          00:02:31.0 declared lost by the cluster
          00:02:35.0 booted
          00:02:40.0 service01 started on node01 after 12.0 s of downtime
          00:02:50.0 rejoined the cluster
        ");
    }

    #[test]
    fn two_outages_of_a_node_half_a_minute_apart_are_reported_as_two() {
        let survivor = [
            "boot 1 200".to_owned(),
            controller(104, "node01", "lost"),
            fenced(106, "node01", "node02"),
            controller(115, "node01", "member"),
            controller(134, "node01", "lost"),
            fenced(136, "node01", "node02"),
            controller(145, "node01", "member"),
        ];
        let past = history_of(&[
            ("node01", lines(&["boot 1 100", "boot 110 130", "boot 140 200"])),
            ("node02", lines(&survivor.each_ref().map(String::as_str))),
        ]);
        let at = |seconds| Timestamp::from_second(seconds).unwrap();
        let times = |absence: &Absence| {
            let [attempt] = &absence.fencing[..] else { panic!("{absence:#?}") };
            (absence.failed_at, absence.lost_at, attempt.at, absence.on_at, absence.member_at)
        };
        let first = (Some(at(100)), Some(at(104)), at(106), Some(at(110)), Some(at(115)));
        let second = (Some(at(130)), Some(at(134)), at(136), Some(at(140)), Some(at(145)));
        assert_eq!(past.absences.iter().map(times).collect::<Vec<_>>(), [first, second]);
    }

    #[test]
    fn a_node_that_is_lost_half_a_minute_after_another_was_fenced_has_its_own_outage() {
        let first =
            [controller(104, "node01", "lost"), fenced(106, "node01", "node02"), controller(115, "node01", "member")];
        let second = controller(134, "node02", "lost");
        let past = history_of(&[
            ("node01", lines(&["boot 1 100", "boot 110 200", &second])),
            ("node02", lines(&["boot 1 130", &first[0], &first[1], &first[2]])),
        ]);
        let lost: Vec<&str> = past.absences.iter().map(|absence| absence.node.as_str()).collect();
        assert_eq!(lost, ["node01", "node02"]);
    }

    fn database(at: u32, operation: &str, node: &str) -> String {
        format!("event {at} pacemaker-controld Result_of_{operation}_operation_for_service01-postgresql_on_{node}:_ok")
    }

    fn log(events: &[String]) -> Output {
        lines(&events.iter().map(String::as_str).collect::<Vec<_>>())
    }

    #[test]
    fn a_power_loss_of_all_nodes_is_an_outage_although_no_node_reported_it() {
        let [first, second] = ["boot 1 100".to_owned(), "boot 700 900".to_owned()];
        let past = history_of(&[
            (
                "node01",
                log(&[
                    first.clone(),
                    second.clone(),
                    controller(10, "node02", "member"),
                    database(20, "start", "node01"),
                    controller(710, "node02", "member"),
                    database(730, "start", "node01"),
                ]),
            ),
            ("node02", log(&[first, second, controller(10, "node01", "member"), controller(710, "node01", "member")])),
        ]);
        insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
        cluster01-tuned: outages in the last 30 days
          - service01 was down for 10 min in total

        node01 was offline for 10 min (1970-01-01, UTC)
          00:01:40.0 last journal entry
          00:11:40.0 booted
          00:11:50.0 rejoined the cluster
          00:12:10.0 service01 started on node01 after 10 min of downtime

        node02 was offline for 10 min (1970-01-01, UTC)
          00:01:40.0 last journal entry
          00:11:40.0 booted
          00:11:50.0 rejoined the cluster
        ");
    }

    #[test]
    fn a_node_that_fails_while_the_other_one_is_off_has_an_outage() {
        let node01 = [
            "boot 1 100".to_owned(),
            "boot 125 900".to_owned(),
            controller(10, "node02", "member"),
            database(20, "start", "node01"),
            controller(710, "node02", "member"),
            database(730, "start", "node01"),
        ];
        let node02 = [
            "boot 1 120".to_owned(),
            "boot 700 900".to_owned(),
            controller(10, "node01", "member"),
            controller(104, "node01", "lost"),
            fenced(106, "node01", "node02"),
            database(115, "start", "node02"),
            controller(710, "node01", "member"),
        ];
        let past = history_of(&[("node01", log(&node01)), ("node02", log(&node02))]);
        insta::assert_snapshot!(crate::view::outage_history::history(&past, None, crate::view::TextStyle::plain()), @r"
        cluster01-tuned: outages in the last 30 days
          - service01 was down for 10 min in total

        node01 was offline for 10 min (1970-01-01, UTC)
          00:01:40.0 last journal entry
          00:01:44.0 declared lost by the cluster
          00:01:46.0 fenced by node02 (reboot)
          00:01:55.0 service01 started on node02 after 15.0 s of downtime
          00:02:05.0 booted
          00:11:50.0 rejoined the cluster

        node02 was offline for 9 min (1970-01-01, UTC)
          00:02:00.0 last journal entry
          00:11:40.0 booted
          00:11:50.0 rejoined the cluster
          00:12:10.0 service01 started on node01 after 10 min of downtime
        ");
    }

    #[test]
    fn a_node_that_served_alone_and_failed_again_has_two_outages() {
        let node01 = [
            "boot 1 100".to_owned(),
            "boot 200 300".to_owned(),
            "boot 400 900".to_owned(),
            controller(10, "node01", "member"),
            database(20, "start", "node01"),
            controller(210, "node01", "member"),
            database(220, "start", "node01"),
            controller(410, "node01", "member"),
            database(420, "start", "node01"),
        ];
        let past = history_of(&[("node01", log(&node01))]);
        let down: Vec<_> =
            past.absences.iter().flat_map(|absence| &absence.services).map(|outage| outage.down_ms).collect();
        assert_eq!(down, [Some(120_000), Some(120_000)]);
    }

    #[test]
    fn a_clean_reboot_and_a_boot_before_the_installation_are_no_failures() {
        let node01 = [
            "boot 1 5".to_owned(),
            "boot 8 100".to_owned(),
            "boot 110 900".to_owned(),
            controller(10, "node01", "member"),
            "event 99 pacemaker-controld Initiating_controller_shutdown_sequence".to_owned(),
            controller(120, "node01", "member"),
        ];
        assert_eq!(history_of(&[("node01", log(&node01))]).absences, []);
    }

    #[test]
    fn an_outage_of_a_service_that_started_months_ago_is_found_and_older_outages_are_left_out() {
        const DAY: u32 = 24 * 3600;
        let node01 = [
            format!("clock {}", 100 * DAY),
            "boot 1 100".to_owned(),
            format!("boot 200 {}", 99 * DAY),
            format!("boot {} {}", 99 * DAY + 600, 100 * DAY),
            controller(10, "node01", "member"),
            database(20, "start", "node01"),
            controller(210, "node01", "member"),
            database(220, "start", "node01"),
            controller(99 * DAY + 610, "node01", "member"),
            database(99 * DAY + 620, "start", "node01"),
        ];
        let past = history_of(&[("node01", log(&node01))]);
        let [absence] = &past.absences[..] else { panic!("{past:#?}") };
        assert_eq!(absence.services[0].down_ms, Some(620_000));
    }
}
