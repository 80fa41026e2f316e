//! The queries that show whether an existing service can move to lockstep.

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::succeeded;

/// Reports what a node lacks for the lockstep daemon.
const QUERY_LOCKSTEP_SUPPORT: Script =
    script!("query-lockstep-support", "../../../tools/node/kernel.sh", "query-support.sh");
/// Reports the clients of a volume that keep it from moving to lockstep.
const QUERY_LOCKSTEP_CLIENTS: Script = script!("query-lockstep-clients", "query-clients.sh");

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
}

/// `hosts` are those of the bricks.
#[must_use]
pub fn client_problems(volume: &str, mount_point: &str, hosts: &[&str]) -> Query<Vec<ClientProblem>> {
    fn read(output: &Output) -> Result<Vec<ClientProblem>, ReadError> {
        succeeded(output, "coreutils")?;
        let problem = |line: &str| match line.split_once(' ') {
            Some(("mount", path)) => Ok(ClientProblem::OtherMount(path.to_owned())),
            Some(("client", address)) => Ok(ClientProblem::OtherMachine(address.to_owned())),
            _ => Err(ReadError::Garbled(line.to_owned())),
        };
        output.stdout.lines().map(problem).collect()
    }
    let args = [volume, mount_point].into_iter().chain(hosts.iter().copied());
    Query { command: Command::reads(Program::Script(QUERY_LOCKSTEP_CLIENTS), args), read }
}
