//! The queries and the command with which an existing service moves to lockstep.

use std::time::Duration;

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::succeeded;
use crate::tools::xml::Element;

/// Reports what a node lacks for the lockstep daemon.
const QUERY_LOCKSTEP_SUPPORT: Script =
    script!("query-lockstep-support", "../../../tools/node/kernel.sh", "query-support.sh");
/// Reports the clients of a volume that keep it from moving to lockstep.
const QUERY_LOCKSTEP_CLIENTS: Script = script!("query-lockstep-clients", "query-clients.sh");
/// Gives the mount of a running service to the lockstep agent.
const HAND_OVER: Script = script!("hand-over", "hand-over.sh");

/// What the node lacks to run the daemon. `None` if it has everything.
#[must_use]
pub fn missing_support() -> Query<Option<String>> {
    fn read(output: &Output) -> Result<Option<String>, ReadError> {
        succeeded(output, "coreutils")?;
        Ok(output.stdout.lines().next().map(str::to_owned))
    }
    Query { command: Command::reads(Program::Script(QUERY_LOCKSTEP_SUPPORT), [""; 0]), read }
}

/// A client of a volume that lockstep would disturb.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientProblem {
    /// The node has also mounted the volume on this path.
    OtherMount(String),
    /// A machine with this address is connected to a brick.
    OtherMachine(String),
    /// The service's client is not connected to all bricks.
    Disconnected,
}

/// `hosts` are those of the bricks.
#[must_use]
pub fn client_problems(volume: &str, mount_point: &str, hosts: &[&str]) -> Query<Vec<ClientProblem>> {
    fn read(output: &Output) -> Result<Vec<ClientProblem>, ReadError> {
        succeeded(output, "coreutils")?;
        let problem = |line: &str| match line.split_once(' ') {
            Some(("mount", path)) => Ok(ClientProblem::OtherMount(path.to_owned())),
            Some(("client", address)) => Ok(ClientProblem::OtherMachine(address.to_owned())),
            None if line == "disconnected" => Ok(ClientProblem::Disconnected),
            _ => Err(ReadError::Garbled(line.to_owned())),
        };
        output.stdout.lines().map(problem).collect()
    }
    let args = [volume, mount_point].into_iter().chain(hosts.iter().copied());
    Query { command: Command::reads(Program::Script(QUERY_LOCKSTEP_CLIENTS), args), read }
}

/// Replaces the resource of `group` that has the id of `mount`, and restarts nothing.
#[must_use]
pub fn hand_over(group: &str, mount: &Element) -> Command {
    let command = Command::changes(Program::Script(HAND_OVER), [group, mount.id()]);
    command.within(Duration::from_secs(180)).with_input(mount.to_string())
}

/// The mounts whose [`hand_over`] was interrupted, and has left their group in maintenance.
pub fn interrupted_hand_overs(group: &Element) -> impl Iterator<Item = &str> {
    let sets = group.each("meta_attributes").filter(|set| !set.children.is_empty());
    sets.filter_map(|set| set.id().strip_prefix("bricklayer-hand-over-"))
}
