//! The program on the nodes, and its command lines. `README.md` describes them.

use std::time::Duration;

use crate::desired::resources::mount::IMAGE_PROGRAM;
use crate::desired::sections::verify::{ReadRate, VerifySchedule};
use crate::model::{
    Command, Next, NodeName, Observed, Output, Program, Query, ReadError, ReplicaDifference, Script, VolumeName, script,
};
use crate::observed::PlanContext;
use crate::plan::installation::install_agent;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::{Runtime, RuntimeState, agent_launcher};
use crate::tools::{node, succeeded};

pub(crate) const FILE: &str = "/usr/local/lib/bricklayer/verify";
const REMOVE: Script = script!("remove-verify", "remove-verify.sh");

const LAUNCHER: OwnFile = OwnFile::program(FILE, agent_launcher!("verify"));
pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "[compare and repair replicas](verify.md)",
    files: &[LAUNCHER],
    units: &["bricklayer-verify-*", "bricklayer-compare-*"],
    state: &["/var/lib/bricklayer/verify"],
    ends_with_membership: true,
    ..Installation::NOTHING
};

/// The commands that install the program for a comparison that no plan has prepared. The error is a message with a hint.
pub(crate) fn install(cx: &PlanContext<'_>, node: &NodeName) -> Result<Vec<Command>, (String, String)> {
    let agent = match cx.query_even_if_drained(node, &Runtime::Agent.query()) {
        Observed::Known(report) if report.state == RuntimeState::Complete => None,
        Observed::Known(report) => Some(install_agent(cx, node, &report.machine)?),
        Observed::Pending(condition) => return Err((format!("not yet: {condition}"), apply_first(cx))),
        Observed::Unknown(why) => return Err((why.to_string(), apply_first(cx))),
    };
    Ok(agent.into_iter().chain([node::write_program(FILE, LAUNCHER.text)]).collect())
}

fn apply_first(cx: &PlanContext<'_>) -> String {
    format!("run {} first", cx.suggest(Next::Apply))
}

/// Starts a job. `task` is empty for a comparison.
pub(crate) fn start(volume: &VolumeName, is_quick: bool, rate: ReadRate, task: &[String]) -> Command {
    let args = ["start", volume.as_str(), if is_quick { "quick" } else { "full" }, &rate.bytes().to_string()];
    Command::changes(Program::Tool(FILE), args.into_iter().chain(task.iter().map(String::as_str)))
}

/// For each difference, the files of the image that it is in. `None` unless the node has the image mounted.
pub(crate) fn image_files(volume: &VolumeName, all: &[ReplicaDifference]) -> Query<Option<Vec<Option<Vec<String>>>>> {
    let ranges = all.iter().map(|it| serde_json::json!(it.image_ranges).to_string());
    let args = ["files".to_owned(), volume.to_string()].into_iter().chain(ranges);
    let read = |output: &Output| {
        succeeded(output, "image")?;
        serde_json::from_str(&output.stdout).map_err(|error| ReadError::Garbled(error.to_string()))
    };
    Query { command: Command::reads(Program::Tool(IMAGE_PROGRAM), args).within(Duration::from_secs(120)), read }
}

/// A schedule as the node stores it.
pub(super) fn settings(VerifySchedule { schedule, rate }: &VerifySchedule) -> String {
    format!("{} {} {}", schedule.period, schedule.offset, rate.unwrap_or_default().bytes())
}

pub(super) fn schedule(volume: &VolumeName, verify: &VerifySchedule) -> Command {
    Command::changes(Program::Tool(FILE), ["schedule", volume.as_str()].into_iter().chain(settings(verify).split(' ')))
}

pub(super) fn unschedule(volume: &VolumeName) -> Command {
    Command::changes(Program::Script(REMOVE), [volume.as_str(), "schedule"])
}

pub(super) fn remove(volume: &VolumeName) -> Command {
    Command::changes(Program::Script(REMOVE), [volume.as_str(), "all"])
}
