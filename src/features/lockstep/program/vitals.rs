//! What a daemon's report cannot show: that the daemon still runs its rounds, and why its resync does not end.

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{field, succeeded};

const QUERY_LOCKSTEP_DAEMON: Script = script!("query-lockstep-daemon", "query-daemon.sh");

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vitals {
    /// Whether the daemon has missed its heartbeat. Pacemaker keeps its last report all the same.
    pub hangs: bool,
    pub resync_problem: Option<String>,
}

#[must_use]
pub fn vitals(volume: &str) -> Query<Vitals> {
    fn read(output: &Output) -> Result<Vitals, ReadError> {
        succeeded(output, "coreutils")?;
        let (hangs, problem) =
            output.stdout.trim_end().split_once('\t').ok_or_else(|| ReadError::Garbled(output.stdout.clone()))?;
        Ok(Vitals { hangs: field(hangs)? != Some(false), resync_problem: field(problem)? })
    }
    Query { command: Command::reads(Program::Script(QUERY_LOCKSTEP_DAEMON), [volume]), read }
}
