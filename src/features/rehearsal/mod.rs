//! A service can fail over only to a node that has rehearsed its start. `crates/agent/src/rehearsal` does that.

mod ports;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use super::supervisor;
use crate::model::{Command, Next, NodeName, Output, Program, Query, ReadError, ServiceName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::roles::TakeoverCheck;
use crate::plan::planner::{Assessment, Planner};
use crate::report::roles::Problems;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::agent_launcher;
use crate::tools::{error_message, node, rows};

const PROGRAM: &str = "/usr/local/lib/bricklayer/rehearse";
pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "[rehearse the start](fencing.md#the-rehearsal) of each service. The nodes with the supervisor get it.",
    files: &[OwnFile::program(PROGRAM, agent_launcher!("rehearse"))],
    state: &["/var/log/glusterfs/bricklayer-rehearsal.log"],
    ends_with_membership: true,
    ..Installation::NOTHING
};

/// After a boot, a node mounts each volume once.
const FIRST_REHEARSAL: Duration = Duration::from_secs(60);

pub(super) struct Rehearsals;

/// Why each service would not start, or else why the node could not rehearse.
type Failures = Result<BTreeMap<String, String>, String>;

fn report() -> Query<Failures> {
    fn read(output: &Output) -> Result<Failures, ReadError> {
        if !output.success() {
            return Ok(Err(error_message(output)));
        }
        Ok(Ok(rows(&output.stdout)?.into_iter().map(|[service, reason]| (service.into(), reason.into())).collect()))
    }
    Query { command: Command::reads(Program::Tool(PROGRAM), ["report"]).within(FIRST_REHEARSAL), read }
}

/// An adopted cluster, and one of an earlier release, work before `apply` has installed the program.
fn rehearses(cx: &PlanContext<'_>, name: &NodeName) -> bool {
    let text = |path| cx.query(name, &node::text_of(path)).known().cloned().flatten();
    let own = &supervisor::files::PROGRAM;
    text(PROGRAM).is_some() | (text(own.path).as_deref() == Some(own.text))
}

impl Planner for Rehearsals {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for name in supervisor::nodes(cx) {
            INSTALLATION.assess_files(cx, name, found);
        }
    }
}

/// No takeover is checked on the active node, so a loss there would show only after the service has moved.
impl Problems for Rehearsals {
    fn problems(&self, cx: &PlanContext<'_>) -> Vec<String> {
        let is_missing = |name: &NodeName| cx.query(name, &node::text_of(PROGRAM)).known().is_some_and(Option::is_none);
        let nodes = supervisor::nodes(cx).into_iter().filter(|name| rehearses(cx, name) && is_missing(name));
        nodes.map(|name| format!("{name} lacks {PROGRAM}: run {}", cx.suggest(Next::Apply))).collect()
    }
}

impl TakeoverCheck for Rehearsals {
    fn check_takeover(&self, takeover: &Takeover<'_>, gaps: &mut Gaps) {
        let Takeover { cx, name, to, .. } = *takeover;
        // A rehearsal would only repeat a known fault of the cluster, and wait for it.
        if !gaps.in_cluster.is_empty() || !rehearses(cx, to) {
            return;
        }
        let failures = cx.query(to, &report());
        let failure = gaps.need(&failures).and_then(|it| describe(it, name, to));
        // The other checks have more exact advice.
        if let Some(failure) = failure.filter(|_| gaps.on_node.is_empty()) {
            gaps.on_node.push(format!("{failure}; run {}, or repair that on {to}", cx.suggest(Next::Apply)));
        }
        ports::check(takeover, gaps);
    }
}

fn describe(failures: &Failures, service: &ServiceName, node: &NodeName) -> Option<String> {
    match failures {
        Ok(all) => all.get(service.as_str()).map(|reason| format!("its start would fail on {node}: {reason}")),
        Err(reason) => Some(format!("{node} cannot rehearse its start: {reason}")),
    }
}
