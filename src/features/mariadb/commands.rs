//! The command lines of the scripts, and the parsers of their output.

use std::time::Duration;

use crate::model::{Command, Output, Program, Query, Script, ServiceName, VolumeName, script};
use crate::tools::{rows, succeeded};

pub(super) const CONTROL: Script = script!(
    "control-mariadb",
    "scripts/header.sh",
    "../../tools/mount/service-files.sh",
    "scripts/server.sh",
    "scripts/objects.sh",
    "scripts/control.sh"
);
const MAKE: Script = script!("make-mariadb", "scripts/server.sh", "scripts/make.sh");
const QUERY_DATA: Script = script!("query-mariadb-data", "scripts/query-data.sh");
const CHECK_SETTINGS: Script = script!("check-mariadb-settings", "scripts/server.sh", "scripts/check-settings.sh");

#[derive(Clone, Debug)]
pub(super) struct MariadbData {
    pub(super) identifier: String,
    pub(super) version: String,
}

pub(super) fn data_in(folder: String) -> Query<Option<MariadbData>> {
    let read = |output: &Output| {
        succeeded(output, "coreutils")?;
        let row = rows::<2>(&output.stdout)?.pop();
        Ok(row.map(|[identifier, version]| MariadbData { identifier: identifier.into(), version: version.into() }))
    };
    Query { command: Command::reads(Program::Script(QUERY_DATA), [folder]), read }
}

pub(super) fn make(volume: &VolumeName, below: &str) -> Command {
    Command::changes(Program::Script(MAKE), [volume.as_str(), below]).within(Duration::from_secs(600))
}

fn lines_of(command: Command) -> Query<Vec<String>> {
    let read = |output: &Output| {
        succeeded(output, "mariadb")?;
        Ok(output.stdout.lines().map(str::to_owned).collect())
    };
    Query { command, read }
}

pub(super) fn settings_errors(text: String) -> Query<Vec<String>> {
    lines_of(Command::reads(Program::Script(CHECK_SETTINGS), [""; 0]).with_input(text))
}

/// The objects in which the running server differs from the files of its node, such as `user app`.
pub(super) fn outdated(service: &ServiceName) -> Query<Vec<String>> {
    lines_of(Command::reads(Program::Script(CONTROL), [service.as_str(), "query"]))
}

/// The tables that lose commits in a crash, such as `app.log (MyISAM)`.
pub(super) fn unsafe_tables(service: &ServiceName) -> Query<Vec<String>> {
    lines_of(Command::reads(Program::Script(CONTROL), [service.as_str(), "tables"]))
}

pub(super) fn update(service: &ServiceName) -> Command {
    Command::changes(Program::Script(CONTROL), [service.as_str(), "update"])
}
