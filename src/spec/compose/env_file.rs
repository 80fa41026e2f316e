//! Reads the variables of a file such as `.env`. No message quotes a line, because any line can have a password.

use std::path::Path;
use std::sync::Arc;

use super::dotenv::{self, Assignment, Misreading};
use super::interpolation::is_secret_use;
use super::interpolation::{Lookup, VariableUse};
use super::loader::{Project, Variables};
use super::variables::LineFault;
use crate::model::{OtherFile, Position, Source, shell_word};
use crate::spec::passwords::{self, can_be_secret, has_url_with_password, is_secret_name};

/// Adds the variables of a file to `all`. Its values can use those of `outer`, or else of `all`.
pub(super) fn read(
    project: &Project<'_>,
    (path, at): (&Path, &Position),
    is_raw: bool,
    outer: Lookup<'_>,
    all: &mut Variables,
) {
    let Some(text) = project.text(path, at) else { return };
    let file = OtherFile(Arc::new(Source { name: project.folder.name(path), text: String::new() }));
    let position = |line| Position { file: Some(file.clone()), start: line, end: line, line, column: 1 };
    let open = open_to_others(project, path, &position(1));
    for assignment in if is_raw { dotenv::parse_raw(&text) } else { dotenv::parse(&text) } {
        let Assignment { line, name, value, misreading } = match assignment {
            Ok(assignment) => assignment,
            Err((line, message, hint)) => {
                project.log.error(&position(line), "compose-variable", message, hint);
                continue;
            }
        };
        let checked = CheckedLine { project, path, at: position(line), name };
        let lookup = |name: &str| outer(name).or_else(|| all.get(name).cloned());
        let read = match value {
            Some(value) => project.interpolate(&value, &lookup, &checked.at),
            None => checked
                .inherited(outer(name))
                .filter(|it| project.has_room_for(it.len(), at))
                .map(|it| (it, Vec::new())),
        };
        let Some((value, uses)) = read else { continue };
        if value.contains('\0') {
            project.log.error(&checked.at, "compose-variable", "the value contains NUL", "remove that character");
            continue;
        }
        checked.check(&value, uses, misreading, open.as_ref().filter(|_| can_be_secret(&value)));
        project.secrets.borrow_mut().insert(value.clone());
        all.insert(name.to_owned(), value);
    }
}

/// The fault of a file with secrets, if other users can read it.
pub(super) fn open_to_others(project: &Project<'_>, path: &Path, at: &Position) -> Option<LineFault> {
    (project.folder.mode(path) & 0o044 != 0).then(|| LineFault {
        at: at.clone(),
        message: format!("{} has a secret, and other users can read it", path.display()),
        hint: format!("run `chmod 600 {}`", shell_word(Path::new(&project.folder.name(path)))),
    })
}

struct CheckedLine<'a> {
    project: &'a Project<'a>,
    path: &'a Path,
    at: Position,
    name: &'a str,
}

impl CheckedLine<'_> {
    fn fault(&self, (problem, hint): (&str, &str)) -> LineFault {
        let message = format!("line {} of {} {problem}", self.at.line, self.path.display());
        LineFault { at: self.at.clone(), message, hint: hint.to_owned() }
    }

    fn is_needed_secret(&self) -> bool {
        is_secret_name(self.name) && !passwords::is_optional(self.name, &[])
    }

    /// With Docker, a name alone takes its value from the shell.
    fn inherited(&self, value: Option<String>) -> Option<String> {
        if value.is_none() && self.is_needed_secret() {
            let hint = "add `=` and the value, because the variables of your shell are not used";
            self.fault(("has the name of a secret without a value", hint)).report(&self.project.log);
        }
        value
    }

    /// Reports the faults of a secret. Those of another value are reported if a Compose file uses it as a secret.
    fn check(&self, value: &str, mut uses: Vec<VariableUse>, misreading: Option<Misreading>, open: Option<&LineFault>) {
        let (log, notes) = (&self.project.log, &self.project.notes);
        let mut faults: Vec<LineFault> = misreading.iter().map(|it| self.fault(it.explained())).collect();
        if matches!(misreading, Some(Misreading::TextAfterQuote | Misreading::OpenQuote)) {
            faults[0].report(log);
        }
        uses.retain(|used| {
            let is_secret = self.is_needed_secret() || (!is_secret_name(self.name) && is_secret_use(used, ""));
            let own = match (&used.value, used.is_accidental()) {
                (Some(_), _) => notes.faults_of(&used.name),
                (None, true) => vec![self.fault((
                    "has a `$` that begins an unset variable, so a part of its value is lost",
                    "put the value in single quotes",
                ))],
                (None, false) => vec![self.fault((
                    "uses a variable that is not set, so a secret is empty or shorter",
                    "set that variable in an earlier line; for a dollar sign, put the value in single quotes",
                ))],
            };
            let is_lost = used.value.is_none()
                && (!used.is_conventional() || (used.is_accidental() && is_secret_name(self.name)));
            own.iter().filter(|_| is_secret || is_lost).for_each(|it| it.report(log));
            faults.extend(own.into_iter().filter(|_| !is_secret_name(self.name)).take(2));
            // The warning about the others shows their names.
            used.value.is_none() && !is_secret && !is_lost
        });
        faults.truncate(4);
        faults.extend(open.cloned());
        if is_secret_name(self.name) || has_url_with_password(value) {
            for fault in &faults {
                fault.report(log);
            }
        }
        notes.faults.borrow_mut().insert(self.name.to_owned(), faults);
        notes.uses.borrow_mut().insert(self.at.clone(), uses);
    }
}
