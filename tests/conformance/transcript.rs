//! Records commands and their output as transcripts, and diffs them to compare the simulator with real nodes.

use std::fmt::Write;
use std::time::Duration;

use bricklayer::model::{Command, Lease, NodeName, Outcome, Output, Program};

use super::clusters::ComparedCluster;
use super::command_list::{EPOCH, LineAction, ListLine};
use super::normalize::OutputNormalizer;

/// How many times a wait in a conformance test polls before it gives up, at intervals of [`ATTEMPT_INTERVAL`].
const MAX_ATTEMPTS: u32 = 120;
/// A conformance test considers Pacemaker idle once its state is unchanged for this many polls in a row.
const SETTLED_AFTER: u32 = 6;
const ATTEMPT_INTERVAL: Duration = Duration::from_millis(500);

/// Runs a conformance test's command list, and returns one transcript block for each line.
pub fn record(cluster: &impl ComparedCluster, steps: &[ListLine]) -> Vec<String> {
    let mut normalizer = OutputNormalizer::default();
    // Consecutive commands for the same node are sent in one round trip, as bricklayer does.
    let together = |one: &ListLine, next: &ListLine| one.target().is_some() && one.target() == next.target();
    let parts = steps.chunk_by(|one, next| together(one, next) && !next.needs_epoch());
    parts.flat_map(|part| record_part(cluster, part, &mut normalizer)).collect()
}

fn record_part(cluster: &impl ComparedCluster, part: &[ListLine], normalizer: &mut OutputNormalizer) -> Vec<String> {
    let result = match &part[0].action {
        LineAction::Title => String::new(),
        LineAction::Manual(action) => {
            cluster.perform(action);
            String::new()
        }
        LineAction::Unchecked { node, command } => {
            cluster.run(node, std::slice::from_ref(command), None).remove(0).expect("the node answers");
            String::new()
        }
        LineAction::Until { node, command, text, expected } => wait_until(cluster, || {
            stdout_if_successful(cluster, node, command).is_some_and(|stdout| stdout.contains(text) == *expected)
        }),
        LineAction::Settle { node, command } => {
            let (mut last, mut same) = (None, 0);
            wait_until(cluster, || {
                let now =
                    stdout_if_successful(cluster, node, command).filter(|stdout| !stdout.contains(" call=\"-1\""));
                same = if now.is_some() && now == last { same + 1 } else { 0 };
                last = now;
                same == SETTLED_AFTER
            })
        }
        LineAction::Run { node, owner, .. } => return record_commands(cluster, part, node, *owner, normalizer),
    };
    vec![format!("{}\n{result}", part[0].line)]
}

/// Waits until the condition holds. Returns a line for the transcript if it never does.
fn wait_until(cluster: &impl ComparedCluster, mut condition: impl FnMut() -> bool) -> String {
    let reached = (0..MAX_ATTEMPTS).any(|_| {
        let reached = condition();
        if !reached {
            cluster.pause(ATTEMPT_INTERVAL);
        }
        reached
    });
    if reached { String::new() } else { "  never\n".to_owned() }
}

/// The normalized standard output of a command, if it succeeds.
fn stdout_if_successful(cluster: &impl ComparedCluster, node: &NodeName, command: &Command) -> Option<String> {
    let output = cluster.run(node, std::slice::from_ref(command), None).remove(0).ok().filter(Output::success)?;
    // This uses its own normalizer: the number of attempts is random and must not affect the numbering of UUIDs.
    Some(OutputNormalizer::default().normalize(command, &output).stdout)
}

fn record_commands(
    cluster: &impl ComparedCluster,
    part: &[ListLine],
    node: &NodeName,
    owner: Option<&str>,
    normalizer: &mut OutputNormalizer,
) -> Vec<String> {
    let mut commands: Vec<Command> = part.iter().filter_map(|step| step.command().cloned()).collect();
    if part[0].needs_epoch() {
        let now = epoch(cluster, node);
        commands[0].args = commands[0].args.iter().map(|arg| if arg == EPOCH { &now } else { arg }).cloned().collect();
    }
    let lease = owner.map(|owner| Lease { owner: owner.to_owned(), ttl: Duration::from_secs(600) });
    let outcomes = cluster.run(node, &commands, lease.as_ref());
    let results = part.iter().zip(&commands).zip(outcomes);
    results
        .map(|((step, command), outcome)| {
            let mut text = format!("{}\n", step.line);
            write_outcome(&mut text, &outcome.map(|output| normalizer.normalize(command, &output)));
            text
        })
        .collect()
}

/// The current epoch (configuration version) of the CIB on `node`.
fn epoch(cluster: &impl ComparedCluster, node: &NodeName) -> String {
    let query = Command::reads(Program::Tool("cibadmin"), ["-Q"]);
    let cib = cluster.run(node, &[query], None).remove(0).unwrap().stdout;
    let (_, rest) = cib.split_once(" epoch=\"").unwrap();
    rest.split('"').next().unwrap().to_owned()
}

fn write_outcome(text: &mut String, outcome: &Outcome) {
    match outcome {
        Err(failure) => _ = writeln!(text, "  {failure}"),
        Ok(output) => {
            let _ = writeln!(text, "  exit {}", output.status);
            for (prefix, stream) in [("|", &output.stdout), ("!", &output.stderr)] {
                for line in stream.split_inclusive('\n') {
                    let end = if line.ends_with('\n') { "" } else { "(no end of line)" };
                    let _ = writeln!(text, "  {prefix} {}{end}", line.trim_end_matches('\n'));
                }
            }
        }
    }
}

/// Splits a transcript into blocks, one for each step.
pub fn blocks(text: &str) -> Vec<String> {
    let mut blocks: Vec<String> = Vec::new();
    for line in text.lines().filter(|line| !line.is_empty()) {
        if line.starts_with("  ") {
            *blocks.last_mut().unwrap() += &[line, "\n"].concat();
        } else {
            blocks.push(format!("{line}\n"));
        }
    }
    blocks
}

/// Joins blocks into a transcript.
pub fn text(blocks: &[String]) -> String {
    blocks.iter().map(|block| if block.starts_with("== ") { format!("\n{block}") } else { block.clone() }).collect()
}

/// Diffs two command transcripts, block by block. Lines only in `left` start with `-`, those only in `right` with `+`.
pub fn difference(left: &[String], right: &[String]) -> String {
    let mut report = String::new();
    let mut title = "";
    let nothing = String::new();
    for number in 0..left.len().max(right.len()) {
        let (a, b) = (left.get(number).unwrap_or(&nothing), right.get(number).unwrap_or(&nothing));
        if a.starts_with("== ") {
            title = a;
        }
        if a != b {
            let _ = write!(report, "\n{title}{}", changes(a, b));
        }
    }
    report
}

/// Formats the diff of one transcript step: its command line, followed by the output lines that differ.
fn changes(a: &str, b: &str) -> String {
    let (a, b): (Vec<&str>, Vec<&str>) = (a.lines().collect(), b.lines().collect());
    let mut text = format!("{}\n", a.first().or(b.first()).copied().unwrap_or_default());
    let head = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
    let room = a.len().min(b.len()) - head;
    let tail = a.iter().rev().zip(b.iter().rev()).take(room).take_while(|(a, b)| a == b).count();
    for (prefix, lines) in [('-', &a[head..a.len() - tail]), ('+', &b[head..b.len() - tail])] {
        for line in lines {
            let _ = writeln!(text, "{prefix} {}", line.trim_start_matches("  "));
        }
    }
    text
}

/// The number of steps that differ.
pub fn count(left: &[String], right: &[String]) -> usize {
    let steps = left.len().max(right.len());
    (0..steps).filter(|number| left.get(*number) != right.get(*number)).count()
}
