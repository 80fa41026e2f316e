//! Starts, stops and queries the units of systemd.

use super::commands::{Run, command};
use super::processes::Process;
use super::time::seconds;
use crate::error::Result;

pub const FOLDER: &str = "/etc/systemd/system";
pub const PACEMAKER: &str = "pacemaker.service";

pub fn systemctl(arguments: &[&str]) -> Result<String> {
    command!("systemctl", "--quiet").args(arguments).run()
}

pub fn is_active(unit: &str) -> bool {
    systemctl(&["is-active", unit]).is_ok()
}

/// `None` if it is stopped.
pub fn main_process(unit: &str) -> Result<Option<Process>> {
    let text = command!("systemctl", "show", "--value", "--property=MainPID", unit).run_within(seconds(5))?;
    Ok(Process::listed(&text).pop())
}

/// Runs a command in a unit of its own, so that it outlasts its caller.
pub fn start_transient(
    unit: &str,
    properties: &[&str],
    words: impl IntoIterator<Item = impl AsRef<str>>,
) -> Result<()> {
    let mut command = command!("systemd-run", "--quiet", "--collect", format!("--unit={unit}"));
    command.args(properties.iter().map(|it| format!("--property={it}"))).arg("--");
    // systemd would expand a variable.
    command.args(words.into_iter().map(|it| it.as_ref().replace('$', "$$"))).run_within(seconds(10)).map(drop)
}
