//! Simulates the logs of a machine that the script `query-history` reads: boots, messages of Pacemaker, and self-heals.

use std::fmt::Write;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::call_and_output::{Call, printed};
use super::node_state::Node;
use super::world::World;
use crate::{NodeName, Output};

/// The daemon that logs changes of membership and the results of operations.
pub const CONTROLLER: &str = "pacemaker-controld";
/// The daemon that logs the results of fencing.
pub const FENCER: &str = "pacemaker-fenced";
/// A heal within this time after the previous one of the same volume is added to its log entry.
const MERGE_MS: u64 = 10_000;
/// How many log entries of each kind are kept. The size of a real journal is limited, too.
const MAX_ENTRIES: usize = 500;

/// The logs of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeLogs {
    /// The start and end of each boot before the current one.
    pub boots: Vec<(u64, u64)>,
    /// Messages of Pacemaker: time, daemon and text.
    pub events: Vec<(u64, String, String)>,
    /// Self-heals: start, end, volume and number of healed entries.
    pub healed: Vec<(u64, u64, String, u64)>,
}

impl Node {
    /// Logs the end of the current boot.
    pub(crate) fn end_boot(&mut self, now: u64) {
        self.journal.boots.push((self.booted_ms, now));
    }
}

/// Logs a message of one of Pacemaker's daemons.
pub(crate) fn log(world: &mut World, at: &NodeName, daemon: &str, text: String) {
    let now = world.clock_ms;
    if let Some(node) = world.nodes.get_mut(at) {
        node.journal.events.push((now, daemon.to_owned(), text));
        keep_last(&mut node.journal.events);
    }
}

/// Logs that a node's self-heal daemon has healed entries of a volume.
pub(crate) fn log_heal(world: &mut World, at: &NodeName, volume: &str, entries: u64) {
    let now = world.clock_ms;
    let Some(node) = world.nodes.get_mut(at) else { return };
    let healed = &mut node.journal.healed;
    match healed.last_mut() {
        Some((_, end, last, sum)) if last == volume && now < *end + MERGE_MS => {
            (*end, *sum) = (now, *sum + entries);
        }
        _ => healed.push((now, now, volume.to_owned(), entries)),
    }
    keep_last(healed);
}

fn keep_last<T>(entries: &mut Vec<T>) {
    entries.drain(..entries.len().saturating_sub(MAX_ENTRIES));
}

/// Simulates `query-history`.
pub fn query_history(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let node_clock = |ms: u64| World::since_1970(ms).saturating_add_signed(node.clock_offset_ms);
    let epoch = |ms: u64| format!("{}.{:03}000", node_clock(ms) / 1000, node_clock(ms) % 1000);
    let date = |ms: u64| {
        let timestamp = i64::try_from(node_clock(ms)).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        timestamp.unwrap_or(Timestamp::UNIX_EPOCH).strftime("%Y-%m-%dT%H:%M:%S%.6fZ").to_string()
    };
    let mut text = format!("clock\t{}\n", epoch(world.clock_ms));
    for (first, last) in node.journal.boots.iter().chain([&(node.booted_ms, world.clock_ms)]) {
        let _ = writeln!(text, "boot\t{}\t{}", epoch(*first), epoch(*last));
    }
    for (logged_ms, daemon, message) in &node.journal.events {
        let _ = writeln!(text, "event\t{}\t{daemon}\t{message}", epoch(*logged_ms));
    }
    for (start, end, volume, entries) in &node.journal.healed {
        let _ = writeln!(text, "healed\t{volume}\t{}\t{}\t{entries}", date(*start), date(*end));
    }
    printed(text)
}
