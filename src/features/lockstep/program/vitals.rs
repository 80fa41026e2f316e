//! What a daemon's report cannot show: that the daemon still runs its rounds, and how its resync is going.

use super::disk::DiskHealth;
use crate::model::{Command, NodeName, Output, Program, Query, ReadError, ResyncPhase, Script, script};
use crate::tools::{field, succeeded};

const QUERY_LOCKSTEP_DAEMON: Script = script!("query-lockstep-daemon", "query-daemon.sh");
const QUERY_LOCKSTEP_START: Script = script!("query-lockstep-start", "query-start.sh");
/// The rate of a phase that has run for fewer seconds predicts too little.
const SHORTEST_SAMPLE: u64 = 5;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Vitals {
    /// Whether the daemon has missed its heartbeat. Pacemaker keeps its last report all the same.
    pub hangs: bool,
    pub resync_problem: Option<String>,
    /// Why the resync compares the contents of all files.
    pub full_because: Option<String>,
    pub disk: DiskHealth,
    /// `PHASE DONE TOTAL SECONDS`
    progress: Option<String>,
}

impl Vitals {
    /// The phase that the daemon on `node` runs. An invalid line counts as none, so that it cannot hide the heartbeat.
    #[must_use]
    pub fn phase(&self, node: &NodeName) -> Option<ResyncPhase> {
        let mut words = self.progress.as_ref()?.split_whitespace();
        let name = words.next()?.to_owned();
        let mut number = || words.next()?.parse::<u64>().ok();
        let (done, total, seconds) = (number()?, number()?, number()?);
        let scaled = |value: u64, times: u64, per: u64| (u128::from(value) * u128::from(times)).checked_div(per.into());
        // The total is an estimate. Once the work exceeds it, the rest is unknown.
        let left = total.checked_sub(done);
        let percent = left.and_then(|_| scaled(done, 100, total)?.try_into().ok());
        let predictable = left.filter(|left| *left > 0 && seconds >= SHORTEST_SAMPLE);
        let seconds_left = predictable.and_then(|left| scaled(left, seconds, done)?.max(1).try_into().ok());
        Some(ResyncPhase { name, node: node.clone(), percent, seconds_left, done })
    }
}

#[must_use]
pub fn vitals(volume: &str) -> Query<Vitals> {
    fn read(output: &Output) -> Result<Vitals, ReadError> {
        succeeded(output, "coreutils")?;
        let mut lines = output.stdout.lines().filter_map(|line| line.split_once('\t'));
        let (hangs, problem) = lines.next().ok_or_else(|| ReadError::Garbled(output.stdout.clone()))?;
        let value = |name: &str| lines.clone().find(|(key, _)| *key == name).map(|(_, value)| value.to_owned());
        Ok(Vitals {
            hangs: field(hangs)? != Some(false),
            resync_problem: field(problem)?,
            full_because: value("reason"),
            progress: value("progress"),
            disk: DiskHealth::of(lines.clone()),
        })
    }
    Query { command: Command::reads(Program::Script(QUERY_LOCKSTEP_DAEMON), [volume]), read }
}

/// Whether the daemon has worked for a moment since its last start.
#[must_use]
pub fn has_settled(volume: &str) -> Query<bool> {
    let read = |output: &Output| succeeded(output, "coreutils").map(|()| output.stdout.trim() == "settled");
    Query { command: Command::reads(Program::Script(QUERY_LOCKSTEP_START), [volume]), read }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_phase_shows_only_the_figures_that_are_known() {
        for (line, shown) in [
            ("copying 25 100 10", Some("copying on n1: 25% of this phase, about 30s left")),
            ("sorting 1 3 600 more", Some("sorting on n1: 33% of this phase, about 20m left")),
            (
                "copying 9000000000000000000 18000000000000000000 7260",
                Some("copying on n1: 50% of this phase, about 2h 1m left"),
            ),
            ("copying 25 100 1", Some("copying on n1: 25% of this phase")),
            ("copying 0 100 60", Some("copying on n1: 0% of this phase")),
            ("checking 0 0 60", Some("checking on n1")),
            ("checking 101 100 60", Some("checking on n1")),
            ("checking -1 100 60", None),
            ("checking 1", None),
        ] {
            let vitals = Vitals { progress: Some(line.into()), ..Vitals::default() };
            assert_eq!(vitals.phase(&NodeName::new("n1").unwrap()).map(|it| it.to_string()).as_deref(), shown);
        }
    }
}
