//! The programs that bricklayer runs on the nodes: how to call them and how to parse their output.
//!
//! This code is pure: it creates commands as data and parses text. It also decides whether a failed change can be
//! retried, because that depends on the program.

pub mod bench;
pub mod corosync;
pub mod fencing;
pub mod gluster;
pub mod gluster_options;
pub mod heal_gate;
pub mod helpers;
pub mod host;
pub mod join_after_heal;
pub mod lockstep;
pub mod mount_queries;
pub mod network;
pub mod node;
pub mod outage_logs;
pub mod pacemaker;
pub mod postgresql;
#[cfg(test)]
pub(crate) mod recorded_output;
pub mod replica_age;
pub mod rgmanager;
pub mod rgmanager_mappings;
pub mod scripts;
pub mod secret_files;
pub mod split_brain_guard_unit;
pub mod systemd;
pub mod xml;

use crate::model::{Command, Output, Program, ReadError};

/// The start of the first line of files that bricklayer writes. It marks a file as managed by bricklayer.
pub const MARK: &str = "# bricklayer:";

/// The result of a command that changes a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Judgement {
    /// The change is made, or was already there.
    Done,
    /// The change is not possible now, but a retry may succeed.
    Busy(String),
    /// The program rejected the change, and a retry would not help.
    Refused(String),
    /// The change failed although the program retried it itself. Another attempt would take long.
    RetriesExhausted(String),
}

/// The exit status with which a script asks for a retry, because the state it was planned for has changed
/// (`EX_TEMPFAIL` in sysexits.h).
const TEMPORARY_FAILURE: i32 = 75;

/// The program that controls services of rgmanager. If it fails, rgmanager has already tried all nodes.
const CLUSVCADM: &str = "clusvcadm";

#[must_use]
pub fn judge(command: &Command, output: &Output) -> Judgement {
    // The script `heal-now` fails only with the message of `gluster`.
    if [Program::Tool(gluster::PROGRAM), Program::Script(scripts::HEAL_NOW)].contains(&command.program) {
        return gluster::judge(command, output);
    }
    match output.status {
        0 => Judgement::Done,
        _ if command.program == Program::Script(scripts::INSTALL_PACKAGES) => judge_installation(output),
        TEMPORARY_FAILURE => Judgement::Busy(error_message(output)),
        _ if command.program == Program::Tool(CLUSVCADM) => Judgement::RetriesExhausted(error_message(output)),
        _ => Judgement::Refused(error_message(output)),
    }
}

/// Judges a failed installation of packages. After a failed download, the last lines of apt-get do not contain the
/// reason.
fn judge_installation(output: &Output) -> Judgement {
    let download =
        output.stderr.lines().find_map(|line| line.strip_prefix("E: ").filter(|e| e.starts_with("Failed to fetch")));
    match download {
        Some(reason) => Judgement::RetriesExhausted(reason.to_owned()),
        None => Judgement::Refused(error_message(output)),
    }
}

/// The last line that a failed program printed, preferably on standard error.
pub(crate) fn error_message(output: &Output) -> String {
    let last_line = |text: &str| text.lines().rev().map(str::trim).find(|line| !line.is_empty()).map(str::to_owned);
    last_line(&output.stderr)
        .or_else(|| last_line(&output.stdout))
        .unwrap_or_else(|| format!("exit status {} without an error message", output.status))
}

/// Turns a non-zero exit status into an error. If the program was not found, the error names `program`, which can also
/// be the package that contains it.
fn succeeded(output: &Output, program: &'static str) -> Result<(), ReadError> {
    match output.status {
        0 => Ok(()),
        127 => Err(ReadError::NotInstalled(program)),
        _ => Err(ReadError::Refused(error_message(output))),
    }
}

/// Parses lines of `N` fields that are separated by tabs.
fn rows<const N: usize>(text: &str) -> Result<Vec<[&str; N]>, ReadError> {
    text.lines()
        .map(|line| {
            let fields: Vec<&str> = line.split('\t').collect();
            <[&str; N]>::try_from(fields)
                .map_err(|_| ReadError::Garbled(format!("expected {N} fields separated by tabs, found `{line}`")))
        })
        .collect()
}

/// Parses a field in which `-` means that there is no value.
fn field<T: std::str::FromStr>(text: &str) -> Result<Option<T>, ReadError> {
    match text {
        "-" => Ok(None),
        text => text.parse().map(Some).map_err(|_| ReadError::Garbled(format!("invalid value `{text}`"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn after_a_failed_download_the_first_reason_is_shown() {
        let judged = |stderr: &str| {
            judge_installation(&Output { status: 100, stdout: "Err:1 x\n".to_owned(), stderr: stderr.to_owned() })
        };
        let stderr = "E: Failed to fetch http://deb.debian.org/a.deb  Could not connect to deb.debian.org:80\n\
                      E: Failed to fetch http://deb.debian.org/b.deb  Unable to connect to deb.debian.org:http:\n\
                      E: Some index files failed to download. They have been ignored, or old ones used instead.\n";
        let reason = "Failed to fetch http://deb.debian.org/a.deb  Could not connect to deb.debian.org:80";
        assert_eq!(judged(stderr), Judgement::RetriesExhausted(reason.to_owned()));
        let unknown = "E: Unable to locate package ngnix";
        assert_eq!(judged(unknown), Judgement::Refused(unknown.to_owned()));
    }
}
