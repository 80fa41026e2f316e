//! The command lines of the scripts, and the parsers of their output.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::desired::resources::postgresql::settings_file;
use crate::features::postgresql::server::{ServerPrograms, USER};
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, ServiceName, script};
use crate::tools::{field, rows, succeeded};

const QUERY: Script = script!("query-upgrade", "scripts/query-upgrade.sh");
const RECORD_LIBC: Script = script!(
    "record-libc",
    "../../../tools/node/put.sh",
    "../../../tools/mount/service-files.sh",
    "scripts/record-libc.sh"
);
const CHECK_CONTENTS: Script = script!(
    "check-contents",
    "../scripts/sql.sh",
    "scripts/databases.sh",
    "scripts/expressions.sh",
    "scripts/check-contents.sh"
);
const CHECK_SPACE: Script = script!("check-space", "scripts/check-space.sh");
const CONVERT: Script = script!(
    "convert-database",
    "../../../tools/mount/service-files.sh",
    "scripts/databases.sh",
    "scripts/convert-database.sh"
);

/// The checks connect to every database, and list all files.
const CHECK_DEADLINE: Duration = Duration::from_secs(120);

pub(in crate::features::postgresql) fn state_folder(service: &ServiceName) -> String {
    format!("/var/lib/bricklayer/upgrade/{service}")
}

/// A data directory, and the conversion on the node that has read it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct UpgradeReport {
    /// What the conversion does now.
    pub(super) running: Option<String>,
    /// The version to which the last conversion has failed, and why.
    pub(super) failed: Option<(u32, String)>,
    pub(super) version: Option<u32>,
    pub(super) identifier: Option<String>,
    pub(super) libc: Option<String>,
    /// The versions of the databases from before conversions.
    pub(super) kept: BTreeSet<u32>,
}

pub(super) fn report(service: &ServiceName, data: Option<&str>) -> Query<UpgradeReport> {
    let command = Command::reads(Program::Script(QUERY), [service.as_str(), data.unwrap_or("-")]);
    Query { command, read: read_report }
}

fn read_report(output: &Output) -> Result<UpgradeReport, ReadError> {
    succeeded(output, "sh")?;
    let mut report = UpgradeReport::default();
    for line in output.stdout.lines() {
        match line.split('\t').collect::<Vec<_>>()[..] {
            ["running", step] => report.running = Some(step.to_owned()),
            ["failed", version, why] => report.failed = field(version)?.map(|version| (version, why.to_owned())),
            // A power cut has emptied the file.
            ["failed", ""] => {}
            ["version", version] => report.version = field(version)?,
            ["identifier", identifier] => report.identifier = field(identifier)?,
            ["libc", libc] => report.libc = field(libc)?,
            ["kept", version] => report.kept.extend(field::<u32>(version)?),
            _ => return Err(ReadError::Garbled(format!("`{line}`"))),
        }
    }
    Ok(report)
}

pub(super) struct CheckedContents {
    pub(super) obstacles: Vec<String>,
    /// As functions name them: `$libdir/postgis-3`.
    pub(super) libraries: Vec<String>,
}

pub(super) fn contents(programs: &ServerPrograms, port: u16, version: u32) -> Query<CheckedContents> {
    let args = [USER, &programs.bin, &port.to_string(), &version.to_string()];
    let read = |output: &Output| {
        succeeded(output, "sh")?;
        let rows = rows::<2>(&output.stdout)?;
        let all = |kind: &str| rows.iter().filter(|row| row[0] == kind).map(|row| row[1].to_owned()).collect();
        Ok(CheckedContents { obstacles: all("obstacle"), libraries: all("library") })
    };
    Query { command: Command::reads(Program::Script(CHECK_CONTENTS), args).within(CHECK_DEADLINE), read }
}

/// The MiB that a copy of the data directory on a brick needs, and those that are free.
pub(super) fn space(data: &str) -> Query<(u64, u64)> {
    let read = |output: &Output| {
        succeeded(output, "sh")?;
        let sizes = output.stdout.trim().split_once('\t');
        let sizes = sizes.and_then(|(needed, free)| needed.parse().ok().zip(free.parse().ok()));
        sizes.ok_or_else(|| ReadError::Garbled("expected two sizes".to_owned()))
    };
    Query { command: Command::reads(Program::Script(CHECK_SPACE), [data]).within(CHECK_DEADLINE), read }
}

pub(super) fn record_libc(data: &AbsPath) -> Command {
    Command::changes(Program::Script(RECORD_LIBC), [USER, data.as_str()])
}

pub(super) fn convert(service: &ServiceName, data: &AbsPath, version: u32) -> Command {
    let args = [service.as_str(), USER, data.as_str(), &settings_file(service), &version.to_string()];
    Command::changes(Program::Script(CONVERT), args)
}
