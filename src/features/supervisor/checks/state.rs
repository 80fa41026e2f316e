//! Runs the check of each started resource once. A node runs only the checks that `apply` has installed on it.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

use super::settings;
use crate::desired::Resource;
use crate::desired::resources::Compose;
use crate::features::supervisor::files::PROGRAM;
use crate::model::Next;
use crate::model::{
    Command, NodeName, NodeQuery, Observed, Output, Program, Query, ReadError, ServiceName, UnknownReason, shell_word,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::logs::failure;
use crate::tools::{node, rows, succeeded};

/// How many log files a hint names.
const MAX_LOGS: usize = 3;

#[derive(Clone)]
pub(super) enum ProbeResult {
    Passed,
    Failed(String),
    /// It has failed for longer than the spec allows, or neither waiting nor a restart would help.
    Overdue(String),
}

pub(super) struct CheckedResource<'a> {
    pub(super) service: &'a ServiceName,
    pub(super) id: String,
    unit: Option<String>,
    pub(super) compose: Option<&'a Compose>,
    /// Its check also fails for the certificate of one name, while all others work.
    pub(super) is_proxy: bool,
    pub(super) node: &'a NodeName,
    /// `None` unless the node is known to have the check of the spec.
    pub(super) result: Option<Observed<ProbeResult>>,
    command: Command,
}

impl<'a> CheckedResource<'a> {
    /// One query runs all checks of a node, because the start of Python takes longer than a check.
    pub(super) fn all(cx: &'a PlanContext<'a>) -> impl Iterator<Item = Self> {
        let running = settings::all(cx.spec).filter_map(|(_, entry)| {
            let id = entry.id();
            let node = PacemakerState::observed(cx).known()?.node_running(cx.spec, &id).filter(|it| cx.answers(it))?;
            Some((entry, id, node))
        });
        let running: Vec<_> = running.collect();
        let mut by_node = BTreeMap::<&NodeName, Vec<&str>>::new();
        for (_, id, node) in &running {
            by_node.entry(*node).or_default().push(id);
        }
        let run = |(node, ids): (&'a NodeName, Vec<&str>)| {
            let has = |path, text: &str| {
                cx.query(node, &node::text_of(path)).known().is_some_and(|it| it.as_deref() == Some(text))
            };
            let is_installed = settings::text(cx.spec, node).is_some_and(|it| has(settings::FILE, &it))
                && has(PROGRAM.path, PROGRAM.text);
            let query = run_supervisor("probe", ids);
            (node, (is_installed.then(|| cx.query(node, &query)), query.command))
        };
        let answers: BTreeMap<_, _> = by_node.into_iter().map(run).collect();
        running.into_iter().map(move |(entry, id, node)| {
            let (answer, command) = &answers[node];
            let result = answer.as_ref().map(|it| result_for(it, (node, command), &id));
            let compose = if let Resource::Compose(it) = entry.resource { Some(it) } else { None };
            Self {
                service: entry.service_name,
                id,
                unit: entry.unit(),
                compose,
                is_proxy: matches!(entry.resource, Resource::Proxy(_)),
                node,
                result,
                command: command.clone(),
            }
        })
    }

    /// Why the check fails, if it is known to.
    pub(super) fn failure(&self) -> Option<&str> {
        match self.result.as_ref()?.known()? {
            ProbeResult::Passed => None,
            ProbeResult::Failed(reason) | ProbeResult::Overdue(reason) => Some(reason),
        }
    }

    /// The commands that show the log of the program. Pacemaker logs the output of a resource without a unit.
    pub(super) fn log_hint(&self, cx: &PlanContext<'_>) -> String {
        if self.compose.is_some() {
            return format!("for its log, run {}", cx.suggest(Next::Logs(self.service)));
        }
        let files = self.unit.as_ref().map(|unit| cx.query(self.node, &failure::open_logs(unit)));
        let files = files.iter().filter_map(Observed::known).flatten().take(MAX_LOGS);
        let files: Vec<String> = files.map(|path| shell_word(Path::new(path))).collect();
        let tail = if files.is_empty() { String::new() } else { format!("`tail {}` and ", files.join(" ")) };
        let unit = shell_word(Path::new(self.unit.as_deref().unwrap_or("pacemaker")));
        format!("for its log, run {tail}`journalctl -e -u {unit}` on {}", self.node)
    }

    pub(super) fn query(&self) -> NodeQuery {
        NodeQuery { node: self.node.clone(), command: self.command.clone() }
    }
}

/// The words before the first resource or target.
const FIXED_ARGUMENTS: usize = 3;

/// It has a result for each argument.
fn run_supervisor(action: &str, arguments: Vec<&str>) -> Query<Vec<ProbeResult>> {
    let words = ["-IS", PROGRAM.path, action].into_iter().chain(arguments);
    Query { command: Command::reads(Program::Tool("/usr/bin/python3"), words), read }
}

fn result_for(
    answer: &Observed<Vec<ProbeResult>>,
    (node, command): (&NodeName, &Command),
    argument: &str,
) -> Observed<ProbeResult> {
    let position = command.args.iter().skip(FIXED_ARGUMENTS).position(|it| it == argument);
    match answer {
        Observed::Known(all) => match position.and_then(|it| all.get(it)) {
            Some(result) => Observed::Known(result.clone().into()),
            None => Observed::Unknown(UnknownReason::Unreadable(node.clone(), format!("no result for {argument}"))),
        },
        Observed::Pending(condition) => Observed::Pending(condition.clone()),
        Observed::Unknown(why) => Observed::Unknown(why.clone()),
    }
}

/// Each target is the ports of one address, and passes if a program answers on one of them. Returns the result of `own`.
pub(super) fn connect(
    cx: &PlanContext<'_>,
    node: &NodeName,
    all: &[&[SocketAddr]],
    own: &[SocketAddr],
) -> Observed<ProbeResult> {
    let word = |target: &[SocketAddr]| {
        let ports = target.iter().map(|it| it.port().to_string());
        target.first().map(|it| it.ip().to_string()).into_iter().chain(ports).collect::<Vec<_>>().join(",")
    };
    let words: Vec<String> = all.iter().map(|it| word(it)).collect();
    let query = run_supervisor("connect", words.iter().map(String::as_str).collect());
    result_for(&cx.query(node, &query), (node, &query.command), &word(own))
}

fn read(output: &Output) -> Result<Vec<ProbeResult>, ReadError> {
    succeeded(output, "python3")?;
    let result = |row: [&str; 2]| match row {
        ["passed", _] => Ok(ProbeResult::Passed),
        ["failed" | "starting", reason] => Ok(ProbeResult::Failed(reason.to_owned())),
        ["overdue" | "broken", reason] => Ok(ProbeResult::Overdue(reason.to_owned())),
        _ => Err(ReadError::Garbled("expected the result of a check".to_owned())),
    };
    rows(&output.stdout)?.into_iter().map(result).collect()
}
