//! The commands of a drill on a node, and the parsers of their output.

use std::time::Duration;

use super::role::{DatabaseDrill, DrillClient};
use super::writes::{Burst, NumberRange};
use crate::desired::{Resource, Service};
use crate::model::{Command, NodeName, Output, Program, Query, ReadError, Script, ServiceName, script};
use crate::observed::PlanContext;
use crate::tools::node::installation::Installation;
use crate::tools::{rows, succeeded};

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "the [client of a drill](drill.md#the-client), until the drill ends",
    units: &["bricklayer-drill.service"],
    state: &["/var/lib/bricklayer/drill"],
    ..Installation::NOTHING
};

const DRILL: Script = script!("drill", "../tools/node/put.sh", "scripts/drill.sh");
const QUERY_DRILL: Script = script!("query-drill", "scripts/query-drill.sh");
const DRILL_FILES: Script =
    script!("drill-files", "../tools/mount/service-files.sh", "scripts/client.sh", "scripts/files.sh");

/// The client of a service on one node.
pub(super) struct NodeClient {
    pub(super) program: DrillClient,
    address: String,
}

impl NodeClient {
    pub(super) fn of(cx: &PlanContext<'_>, name: &ServiceName, node: &NodeName) -> Result<Self, String> {
        let service = &cx.spec.services[name];
        let program = match cx.spec.database::<dyn DatabaseDrill>(name) {
            Some(database) => {
                database.client(cx, name, node).ok_or_else(|| format!("{node} has no database server"))?
            }
            None => for_files(cx, name, service).ok_or_else(|| format!("service {name} mounts no volume"))?,
        };
        let address = service.resources.iter().find_map(|resource| match resource {
            Resource::Ip(ip) => Some(ip.address.address.to_string()),
            _ => None,
        });
        Ok(Self { program, address: address.unwrap_or_else(|| "-".into()) })
    }

    pub(super) fn command(&self, action: &str) -> Command {
        let command = Command::changes(Program::Script(self.program.script), self.args(action));
        if action == "start" { command.with_input(include_str!("scripts/client.service")) } else { command }
    }

    pub(super) fn stored(&self) -> Query<Vec<NumberRange>> {
        Query { command: Command::reads(Program::Script(self.program.script), self.args("list")), read: read_stored }
    }

    fn args<'a>(&'a self, action: &'a str) -> impl Iterator<Item = &'a str> {
        let shared = [action, self.program.mount.path.as_str(), &self.address];
        shared.into_iter().chain(self.program.args.iter().map(String::as_str))
    }
}

fn for_files(cx: &PlanContext<'_>, name: &ServiceName, service: &Service) -> Option<DrillClient> {
    let (_, mount) = service.mounts(&cx.spec.mounts).find(|(_, mount)| cx.spec.volumes.contains_key(&mount.volume))?;
    let unit = service.resources.iter().filter_map(|it| it.settings().unit(name)).rfind(|it| it.ends_with(".service"));
    Some(DrillClient {
        script: DRILL_FILES,
        mount: mount.clone(),
        target: format!("lines to {}/.bricklayer-drill", mount.path),
        can_crash: unit.is_some(),
        args: vec![unit.unwrap_or_else(|| "-".into())],
    })
}

/// Lets the client run for `time`. It then ends by itself, in case bricklayer was killed.
pub(super) fn extend(service: &ServiceName, time: Duration) -> Command {
    Command::changes(Program::Script(DRILL), ["extend", &time.as_secs().to_string(), service.as_str()])
}

pub(super) fn kill_corosync() -> Command {
    Command::changes(Program::Script(DRILL), ["kill-corosync"])
}

pub(super) fn cut_storage(time: Duration) -> Command {
    Command::changes(Program::Script(DRILL), ["cut-storage", &time.as_secs().to_string()])
}

pub(super) fn stop() -> Command {
    Command::changes(Program::Script(DRILL), ["stop"])
}

pub(super) fn end() -> Command {
    Command::changes(Program::Script(DRILL), ["end"])
}

#[derive(Clone, Debug, Default)]
pub(super) struct ClientLog {
    pub(super) clock: i64,
    pub(super) has_nft: bool,
    /// Whether a drill has begun, and not ended.
    pub(super) has_begun: bool,
    pub(super) error: Option<String>,
    pub(super) bursts: Vec<Burst>,
}

pub(super) fn log() -> Query<ClientLog> {
    Query { command: Command::reads(Program::Script(QUERY_DRILL), [] as [&str; 0]), read: read_log }
}

fn read_log(output: &Output) -> Result<ClientLog, ReadError> {
    succeeded(output, "sh")?;
    let mut log = ClientLog::default();
    for line in output.stdout.lines() {
        match line.split('\t').collect::<Vec<_>>()[..] {
            ["clock", now] => log.clock = number(now)?,
            ["nft"] => log.has_nft = true,
            ["begun"] => log.has_begun = true,
            ["error", text] => log.error = Some(text.to_owned()),
            ["writes", series, first, last, from, to] => {
                log.bursts.push(Burst { numbers: range([series, first, last])?, from: number(from)?, to: number(to)? });
            }
            _ => return Err(ReadError::Garbled(format!("`{line}` in the log of the client"))),
        }
    }
    if log.clock == 0 { Err(ReadError::Garbled("the clock is missing".to_owned())) } else { Ok(log) }
}

fn read_stored(output: &Output) -> Result<Vec<NumberRange>, ReadError> {
    succeeded(output, "sh")?;
    rows(&output.stdout)?.into_iter().map(range).collect()
}

fn range([series, first, last]: [&str; 3]) -> Result<NumberRange, ReadError> {
    Ok(NumberRange { series: series.to_owned(), first: number(first)?, last: number(last)? })
}

fn number<T: std::str::FromStr>(text: &str) -> Result<T, ReadError> {
    text.parse().map_err(|_| ReadError::Garbled(format!("`{text}` is not a number")))
}
