//! Finds and creates the log files without which a program does not start.

use std::collections::BTreeSet;

use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::succeeded;

const QUERY_LOGS: Script = script!("query-logs", "query-logs.sh");
const MAKE_LOGS: Script = script!("make-logs", "make-logs.sh");

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LogFile {
    pub path: String,
    pub user: &'static str,
    /// The package that creates the user.
    pub package: Option<&'static str>,
}

impl LogFile {
    /// The log of a volume's client (`gf_set_log_file_path`). `None` if an option moves it out of `/var/log`.
    #[must_use]
    pub fn of_mount(path: &AbsPath, options: &[String]) -> Option<Self> {
        let chosen = options.iter().flat_map(|it| it.split(',')).rev().find_map(|it| it.strip_prefix("log-file="));
        let default = || format!("/var/log/glusterfs/{}.log", path.as_str()[1..].replace('/', "-"));
        let path = chosen.map_or_else(default, str::to_owned);
        path.starts_with("/var/log/").then_some(Self { path, user: "root", package: None })
    }
}

/// The paths of those `logs` that do not exist.
#[must_use]
pub fn missing(logs: &BTreeSet<LogFile>) -> Query<BTreeSet<String>> {
    fn read(output: &Output) -> Result<BTreeSet<String>, ReadError> {
        succeeded(output, "sh")?;
        Ok(output.stdout.lines().map(str::to_owned).collect())
    }
    Query { command: Command::reads(Program::Script(QUERY_LOGS), logs.iter().map(|log| log.path.as_str())), read }
}

#[must_use]
pub fn make(logs: &BTreeSet<LogFile>) -> Command {
    Command::changes(Program::Script(MAKE_LOGS), logs.iter().map(|log| format!("{}:{}", log.user, log.path)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_logs_to_the_file_of_its_option_or_of_its_path() {
        let log =
            |option: &str| Some(LogFile::of_mount(&AbsPath::new("/srv/www").unwrap(), &[option.to_owned()])?.path);
        assert_eq!(log("acl").unwrap(), "/var/log/glusterfs/srv-www.log");
        assert_eq!(log("log-file=/var/log/www.log").unwrap(), "/var/log/www.log");
        assert_eq!(log("log-file=/dev/null"), None);
    }
}
