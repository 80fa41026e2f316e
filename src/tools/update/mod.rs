//! Runs a user's update command on a node, and reboots the node. Both continue without bricklayer.

use super::{rows, succeeded};
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};

const RUN_UPDATE: Script = script!("run-update", "../node/put.sh", "run-update.sh");
const REBOOT_NODE: Script = script!("reboot-node", "../node/put.sh", "reboot-node.sh");
const QUERY_UPDATE: Script = script!("query-update", "query-update.sh");

const FOLDER: &str = "/var/lib/bricklayer/update";
/// The output of the last update.
pub const LOG: &str = "/var/lib/bricklayer/update/log";

/// How far the update with one ID has come on a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpdateState {
    New,
    Running,
    /// The command has ended without an exit status, for example because the node has crashed.
    Interrupted,
    /// The exit status, and the last line of the output.
    Failed(u8, Option<String>),
    Succeeded,
    Rebooting,
    Rebooted,
}

#[must_use]
pub fn state(id: &str) -> Query<UpdateState> {
    Query { command: Command::reads(Program::Script(QUERY_UPDATE), [FOLDER, id]), read: read_state }
}

fn read_state(output: &Output) -> Result<UpdateState, ReadError> {
    succeeded(output, "systemd")?;
    let garbled = || ReadError::Garbled(format!("`{}` is no state of an update", output.stdout.trim()));
    let [[state, line]] = rows(&output.stdout)?[..] else { return Err(garbled()) };
    Ok(match state {
        "new" => UpdateState::New,
        "running" => UpdateState::Running,
        "interrupted" => UpdateState::Interrupted,
        "0" => UpdateState::Succeeded,
        "rebooting" => UpdateState::Rebooting,
        "rebooted" => UpdateState::Rebooted,
        status => UpdateState::Failed(status.parse().map_err(|_| garbled())?, super::field(line)?),
    })
}

/// Starts `command` in the background.
#[must_use]
pub fn run(id: &str, command: &str) -> Command {
    Command::changes(Program::Script(RUN_UPDATE), [FOLDER, id]).with_input(format!("{command}\n"))
}

#[must_use]
pub fn reboot(id: &str) -> Command {
    Command::changes(Program::Script(REBOOT_NODE), [FOLDER, id])
}
