//! The programs that bricklayer runs on the nodes: how to call them and how to parse their output.
//!
//! This code is pure: it creates commands as data and parses text. It also decides whether a failed change can be
//! retried, because that depends on the program.

pub mod corosync;
pub mod disks;
pub mod fencing;
pub mod gluster;
pub mod gluster_options;
pub mod guard;
pub mod heal_gate;
pub mod logs;
pub mod mount;
pub mod node;
pub mod pacemaker;
pub mod power;
#[cfg(test)]
pub(crate) mod recorded_output;
pub(crate) mod rgmanager;
pub mod secrets;
pub mod systemd;
pub mod update;
mod verdict;
pub mod xml;

use crate::model::{Output, ReadError};

pub(crate) use verdict::CLUSVCADM;
pub use verdict::judge;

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

/// The last line that a failed program printed, preferably on standard error.
pub(crate) fn error_message(output: &Output) -> String {
    let last_line = |text: &str| text.lines().rev().map(str::trim).find(|line| !line.is_empty()).map(str::to_owned);
    last_line(&output.stderr)
        .or_else(|| last_line(&output.stdout))
        .unwrap_or_else(|| format!("exit status {} without an error message", output.status))
}

/// Turns a non-zero exit status into an error. If the program was not found, the error names `program`, which can also
/// be the package that contains it.
pub(crate) fn succeeded(output: &Output, program: &'static str) -> Result<(), ReadError> {
    match output.status {
        0 => Ok(()),
        127 => Err(ReadError::NotInstalled(program)),
        _ => Err(ReadError::Refused(error_message(output))),
    }
}

/// Parses lines of `N` fields that are separated by tabs.
pub(crate) fn rows<const N: usize>(text: &str) -> Result<Vec<[&str; N]>, ReadError> {
    text.lines()
        .map(|line| {
            let fields: Vec<&str> = line.split('\t').collect();
            <[&str; N]>::try_from(fields)
                .map_err(|_| ReadError::Garbled(format!("expected {N} fields separated by tabs, found `{line}`")))
        })
        .collect()
}

/// Parses a field in which `-` means that there is no value.
pub(crate) fn field<T: std::str::FromStr>(text: &str) -> Result<Option<T>, ReadError> {
    match text {
        "-" => Ok(None),
        text => text.parse().map(Some).map_err(|_| ReadError::Garbled(format!("invalid value `{text}`"))),
    }
}
