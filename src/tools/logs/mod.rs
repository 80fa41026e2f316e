//! Reads past failures and recoveries from a node's logs: the systemd journal and the log of the `GlusterFS` self-heal
//! daemon. The logs also cover times when bricklayer was not running.

pub(crate) mod failure;
pub mod files;

use std::collections::BTreeSet;

use jiff::{SignedDuration, Timestamp};

use super::succeeded;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};

/// Reports failures and recoveries from the node's logs.
const QUERY_HISTORY: Script = script!("query-history", "query-history.sh");
const QUERY_FENCINGS: Script = script!("query-fencings", "query-fencings.sh");

/// The daemon that logs cluster membership and the results of resource operations.
const CONTROLLER: &str = "pacemaker-controld";
const FENCER: &str = "pacemaker-fenced";

/// The events in the logs of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeHistory {
    /// The node's clock at the time of the query.
    pub clock: Timestamp,
    /// The times of the first and the last journal entry of each boot, oldest boot first.
    pub boots: Vec<(Timestamp, Timestamp)>,
    /// The events that Pacemaker logged.
    pub events: Vec<(Timestamp, PacemakerEvent)>,
    pub healed: Vec<HealedEntries>,
}

/// An event that Pacemaker logged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PacemakerEvent {
    /// The named node left the cluster.
    Lost(String),
    /// The named node joined the cluster.
    Member(String),
    /// Pacemaker began to shut down on the node whose log this is, which stops all resources there.
    Stopping,
    /// An attempt to fence a node ended, with success or not.
    Fenced {
        node: String,
        /// The fencing action: `reboot` or `off`.
        action: String,
        /// The node that ran the fence agent.
        by: String,
        /// Whether a user requested the fencing with `stonith_admin`, instead of the cluster deciding on it.
        on_request: bool,
        /// Pacemaker's text for the result, such as `OK (complete)`.
        outcome: String,
    },
    /// A resource operation ended on the node that logged it.
    Ended {
        /// The resource operation: `start`, `stop` or `monitor`.
        operation: String,
        resource: String,
        /// Pacemaker's text for the result, such as `ok` or `not running`.
        outcome: String,
    },
}

/// A summary of one ten-second window in the self-heal daemon's log: how many entries of a volume it healed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HealedEntries {
    pub volume: String,
    /// When self-heal repaired the first file or directory in this window of its log.
    pub from: Timestamp,
    /// When self-heal repaired the last file or directory in this window of its log.
    pub to: Timestamp,
    pub entries: u64,
}

/// Reads a node's boots, Pacemaker events and self-heals from its logs.
#[must_use]
pub fn node_history() -> Query<NodeHistory> {
    Query { command: Command::reads(Program::Script(QUERY_HISTORY), [] as [&str; 0]), read }
}

/// The nodes that were fenced, according to the journal of a node.
pub(crate) fn fenced_nodes() -> Query<BTreeSet<String>> {
    let read = |output: &Output| {
        let target = |line| match parse_event(FENCER, line)? {
            PacemakerEvent::Fenced { node, by, .. } if by != super::pacemaker::CONFIRMED_BY => Some(node),
            _ => None,
        };
        succeeded(output, "systemd").map(|()| output.stdout.lines().filter_map(target).collect())
    };
    Query { command: Command::reads(Program::Script(QUERY_FENCINGS), [] as [&str; 0]), read }
}

fn read(output: &Output) -> Result<NodeHistory, ReadError> {
    succeeded(output, "journalctl")?;
    let mut past = NodeHistory::default();
    for line in output.stdout.lines() {
        let fields: Vec<&str> = line.split('\t').collect();
        match fields[..] {
            ["clock", now] => past.clock = parse_epoch(now)?,
            ["boot", first, last] => past.boots.push((parse_epoch(first)?, parse_epoch(last)?)),
            ["event", at, daemon, text] => {
                if let Some(event) = parse_event(daemon, text) {
                    past.events.push((parse_epoch(at)?, event));
                }
            }
            ["healed", volume, from, to, entries] => past.healed.push(HealedEntries {
                volume: volume.to_owned(),
                from: parse_timestamp(from)?,
                to: parse_timestamp(to)?,
                entries: entries.parse().map_err(|_| garbled(entries))?,
            }),
            _ => return Err(garbled(line)),
        }
    }
    past.boots.sort_unstable();
    past.events.sort_by_key(|(at, _)| *at);
    past.healed.sort_by_key(|healed| healed.from);
    Ok(past)
}

fn garbled(text: &str) -> ReadError {
    ReadError::Garbled(format!("`{text}` in the node's history"))
}

/// Parses seconds since the epoch. journalctl(1) and date(1) print different numbers of decimal places.
fn parse_epoch(text: &str) -> Result<Timestamp, ReadError> {
    let (seconds, digits) = text.split_once('.').unwrap_or((text, "0"));
    let micros: i64 = format!("{digits:0<6.6}").parse().map_err(|_| garbled(text))?;
    let seconds = seconds.parse().map_err(|_| garbled(text))?;
    let at = Timestamp::from_second(seconds).map_err(|_| garbled(text))?;
    at.checked_add(SignedDuration::from_micros(micros)).map_err(|_| garbled(text))
}

fn parse_timestamp(text: &str) -> Result<Timestamp, ReadError> {
    text.parse().map_err(|_| garbled(text))
}

/// Parses a log message of a Pacemaker daemon. Other messages give `None`. The messages are those of Pacemaker 2.1
/// (`update_peer_state_iter` in lib/cluster, `remote_op_done` in daemons/fenced, `log_executor_event` and
/// `crm_shutdown` in daemons/controld).
fn parse_event(daemon: &str, text: &str) -> Option<PacemakerEvent> {
    if let Some(rest) = text.strip_prefix("Node ").filter(|_| daemon == CONTROLLER) {
        let (node, state) = rest.split_once(" state is now ")?;
        return match state.split(' ').next()? {
            "lost" => Some(PacemakerEvent::Lost(node.to_owned())),
            "member" => Some(PacemakerEvent::Member(node.to_owned())),
            _ => None,
        };
    }
    if text.starts_with("Initiating controller shutdown") && daemon == CONTROLLER {
        return Some(PacemakerEvent::Stopping);
    }
    if let Some(rest) = text.strip_prefix("Result of ").filter(|_| daemon == CONTROLLER) {
        let (operation, rest) = rest.split_once(" operation for ")?;
        let (resource, rest) = rest.split_once(" on ")?;
        let (_, outcome) = rest.split_once(": ")?;
        return Some(PacemakerEvent::Ended {
            operation: operation.to_owned(),
            resource: resource.to_owned(),
            outcome: without_debug_details(outcome),
        });
    }
    // The result of a single fence device starts with `Operation 'reboot' [PID] targeting …`. It does not match here,
    // because only the result of the whole operation counts.
    let rest = text.strip_prefix("Operation '").filter(|_| daemon == FENCER)?;
    let (action, rest) = rest.split_once("' targeting ")?;
    let (node, rest) = rest.split_once(" by ")?;
    let (by, rest) = rest.split_once(" for ")?;
    // Requests that arrive during a fencing are merged into it, and each logs its result again.
    let (client, outcome) = rest.split_once(": ").filter(|(client, _)| !client.ends_with(" (merged)"))?;
    Some(PacemakerEvent::Fenced {
        node: node.to_owned(),
        action: action.to_owned(),
        by: by.to_owned(),
        on_request: client.starts_with("stonith_admin"),
        outcome: without_debug_details(outcome),
    })
}

/// Removes the details that Pacemaker adds for its developers after ` | `.
fn without_debug_details(text: &str) -> String {
    text.split(" | ").next().unwrap_or(text).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::recorded_output;

    #[test]
    fn parses_the_logs_of_a_real_power_loss() {
        let survivor = read(&recorded_output::read("95-history/survivor.txt")).unwrap();
        let lost: Vec<&str> = survivor
            .events
            .iter()
            .filter_map(|(_, event)| if let PacemakerEvent::Lost(node) = event { Some(node.as_str()) } else { None })
            .collect();
        assert_eq!(lost, ["node01"]);
        let (at, fencing) =
            survivor.events.iter().find(|(_, event)| matches!(event, PacemakerEvent::Fenced { .. })).unwrap();
        assert_eq!(at.to_string(), "2026-11-27T13:23:41.927012Z");
        let PacemakerEvent::Fenced { node, action, by, on_request, outcome } = fencing else { unreachable!() };
        assert_eq!([node, action, by, outcome], ["node01", "reboot", "node02", "OK (complete)"]);
        assert!(!on_request);
        let lost_node = read(&recorded_output::read("95-history/lost.txt")).unwrap();
        assert_eq!(lost_node.boots.len(), 2, "one boot before the power loss and one after it");
        assert_eq!(survivor.healed.last().unwrap().entries, 38);
    }

    #[test]
    fn unknown_log_messages_are_ignored_and_malformed_lines_are_errors() {
        let output = |stdout: &str| Output { status: 0, stdout: stdout.into(), stderr: String::new() };
        let unknown = "event\t1795785818.8\tpacemaker-controld\tNode node01 state is now in two minds\n";
        assert_eq!(read(&output(unknown)).unwrap(), NodeHistory::default());
        assert!(read(&output("healed\tdata00\tyesterday\ttoday\t3\n")).is_err());
        assert!(read(&Output { status: 127, ..output("") }).is_err());
    }
}
