//! The options of every command that changes a cluster, and the questions that they control.

use std::ffi::OsStr;
use std::io;
use std::time::Duration;

use clap::builder::TypedValueParser;
use clap::parser::ValueSource;
use clap::{Arg, Args, Command};

use super::options::parse_duration;
use super::spec_argument::SpecFileArg;
use super::{CliError, Exit, OutputFormat};
use crate::run::deadline::TimeLimit;
use crate::view::Ui;

/// Longer than any run, and short enough to add to an `Instant`.
const NO_LIMIT: Duration = Duration::from_secs(20 * 365 * 24 * 3600);

/// The last arguments of a command that changes a cluster.
#[derive(Debug, Args)]
pub struct ChangeArgs {
    /// Do not ask for confirmation
    #[arg(short, long)]
    pub yes: bool,
    /// Only show what the command would do
    #[arg(long)]
    pub dry_run: bool,
    /// End the run after this time, also if a command still runs. The default counts from the last progress
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = TimeLimitParser)]
    pub timeout: TimeLimit,
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    pub output: OutputFormat,
    #[command(flatten)]
    pub path: SpecFileArg,
}

/// Gives `--timeout` the default and the help of one command, with `mut_arg`.
pub fn time_limit(default: &'static str, help: &'static str) -> impl FnOnce(Arg) -> Arg {
    move |arg| arg.default_value(default).help(help)
}

/// Scripts rely on a limit that they pass, so only a default yields to progress.
#[derive(Clone)]
struct TimeLimitParser;

impl TypedValueParser for TimeLimitParser {
    type Value = TimeLimit;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<TimeLimit, clap::Error> {
        parse_timeout.parse_ref(command, arg, value).map(TimeLimit::Fixed)
    }

    fn parse_ref_(
        &self,
        command: &Command,
        arg: Option<&Arg>,
        value: &OsStr,
        source: ValueSource,
    ) -> Result<TimeLimit, clap::Error> {
        let limit = self.parse_ref(command, arg, value)?;
        Ok(if source == ValueSource::DefaultValue { TimeLimit::SinceProgress(limit.duration()) } else { limit })
    }
}

fn parse_timeout(text: &str) -> Result<Duration, String> {
    if text == "none" { Ok(NO_LIMIT) } else { Ok(parse_duration(text)?.min(NO_LIMIT)) }
}

impl ChangeArgs {
    pub fn may_ask(&self) -> bool {
        !self.yes && !self.dry_run
    }

    /// Whether the command may go on. Without a terminal it needs `--yes`, and fails with `hint`.
    pub fn confirm(&self, ui: &mut Ui, question: &str, hint: &str) -> Result<bool, CliError> {
        Ok(!self.may_ask() || require_answer(ui.ask(question), hint)?)
    }

    /// Whether the command may go on. Without a terminal it may, because scripts run it without `--yes`.
    pub fn confirm_on_terminal(&self, ui: &mut Ui, question: &str) -> Result<bool, CliError> {
        Ok(!self.may_ask() || ui.ask(question).map_err(|error| unreadable(&error))?.unwrap_or(true))
    }

    /// Prints text for people. With `-o json`, standard output is reserved for the document.
    pub fn show(&self, ui: &mut Ui, text: &str) -> Result<(), CliError> {
        match self.output {
            OutputFormat::Human => ui.data(text)?,
            OutputFormat::Json => ui.message(text),
        }
        Ok(())
    }
}

/// Returns the answer to a prompt. Without a terminal, returns an error with `hint`.
pub fn require_answer(answer: io::Result<Option<bool>>, hint: &str) -> Result<bool, CliError> {
    answer
        .map_err(|error| unreadable(&error))?
        .ok_or_else(|| CliError::new("cannot ask for confirmation without a terminal; nothing was run").hint(hint))
}

fn unreadable(error: &io::Error) -> CliError {
    CliError::new(format!("cannot read the answer: {error}"))
}

/// Ends a command after the user has answered no.
pub fn declined(ui: &mut Ui) -> Exit {
    ui.message("nothing was run\n");
    Exit::Differs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_timeout_is_fixed_even_if_it_equals_the_default() {
        let limit = |args: &[&str]| {
            ChangeArgs::augment_args(Command::new("apply")).get_matches_from(args).remove_one::<TimeLimit>("timeout")
        };
        let time = Duration::from_secs(600);
        assert_eq!(limit(&["apply"]), Some(TimeLimit::SinceProgress(time)));
        assert_eq!(limit(&["apply", "--timeout", "10m"]), Some(TimeLimit::Fixed(time)));
    }
}
