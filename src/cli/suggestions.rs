//! Adds the path of the spec and `--state-dir` to the commands that messages recommend, so that they work when pasted.
//!
//! The planner does not know these arguments. It writes `bricklayer service enable db`. This module completes such
//! commands in every plan, report and status before it is printed.

use std::path::Path;

use crate::model::{Finding, Plan, Status, Work};
use crate::transport::quoted;

/// The spec that commands use by default.
const DEFAULT_SPEC: &str = "bricklayer.yaml";

/// The `--state-dir` option and the spec path to append to suggested `bricklayer` commands, each after a space and
/// quoted for a shell. Empty if both are the defaults.
pub(super) struct SpecArguments(String);

impl SpecArguments {
    pub(super) fn of(spec: &Path, state_dir: Option<&Path>) -> Self {
        let state_dir = state_dir.map(|folder| format!(" --state-dir {}", shell_word(folder)));
        let spec = (spec.as_os_str() != DEFAULT_SPEC).then(|| format!(" {}", shell_word(spec)));
        Self(state_dir.into_iter().chain(spec).collect())
    }

    /// Appends `--state-dir` and the spec path to a suggested `bricklayer` command.
    pub(super) fn command(&self, command: &str) -> String {
        format!("{command}{}", self.0)
    }

    /// Appends `--state-dir` and the spec path to each `bricklayer` command that `text` has in backticks.
    pub(super) fn complete(&self, text: &str) -> String {
        let parts = text.split('`').enumerate().map(|(index, part)| {
            let is_command = index % 2 == 1 && part.starts_with("bricklayer ");
            if is_command { self.command(part) } else { part.to_owned() }
        });
        parts.collect::<Vec<_>>().join("`")
    }

    fn complete_in_place<'a>(&self, texts: impl IntoIterator<Item = &'a mut String>) {
        for text in texts {
            *text = self.complete(text);
        }
    }

    pub(super) fn complete_plan(&self, mut plan: Plan) -> Plan {
        for step in &mut plan.steps {
            if let Work::Blocked(blocked) = &mut step.work {
                self.complete_in_place([&mut blocked.because].into_iter().chain(&mut blocked.hint));
            }
        }
        self.complete_findings(&mut plan.findings);
        plan
    }

    pub(super) fn complete_status(&self, mut status: Status) -> Status {
        let services = status.manager.iter_mut().flat_map(|manager| &mut manager.services);
        self.complete_in_place(services.filter_map(|service| service.waits_for.as_mut()));
        self.complete_in_place(status.because.iter_mut().chain(&mut status.notices));
        self.complete_findings(&mut status.omitted);
        status
    }

    fn complete_findings(&self, findings: &mut [Finding]) {
        for Finding { message, hint, .. } in findings {
            self.complete_in_place([message].into_iter().chain(hint));
        }
    }
}

/// Quotes `path` for a shell, unless it needs no quotes.
pub(super) fn shell_word(path: &Path) -> String {
    let path = path.display().to_string();
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+@".contains(c);
    if path.chars().all(is_plain) { path } else { quoted(&path).unwrap_or(path) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_spec_and_the_state_folder_are_added_to_each_command_in_a_message() {
        let complete_with = |spec: &str, state_dir: Option<&str>| {
            let text = "see `x`: run `bricklayer service enable db`, then `bricklayer status`";
            SpecArguments::of(Path::new(spec), state_dir.map(Path::new)).complete(text)
        };
        let complete = |spec| complete_with(spec, None);
        assert_eq!(
            complete("clusters/db.yaml"),
            "see `x`: run `bricklayer service enable db clusters/db.yaml`, then `bricklayer status clusters/db.yaml`"
        );
        assert!(complete("my specs/db.yaml").ends_with("`bricklayer status 'my specs/db.yaml'`"));
        assert!(complete("bricklayer.yaml").ends_with("`bricklayer status`"));
        let with_state = complete_with("bricklayer.yaml", Some("/srv/my state"));
        assert!(with_state.ends_with("`bricklayer status --state-dir '/srv/my state'`"), "{with_state}");
        assert!(complete_with("db.yaml", Some("state")).ends_with("`bricklayer status --state-dir state db.yaml`"));
    }
}
