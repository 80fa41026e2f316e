//! What a feature puts on a node. `src/features/installations.rs` lists all features, and what follows from that.

use std::fmt::Write;

use super::runtime::Runtime;
use crate::model::Command;

pub(crate) const UNITS: &str = "/etc/systemd/system/";

/// A pattern can have `*` in place of a name from the spec.
#[derive(Clone, Copy)]
pub(crate) struct Installation {
    /// For the table in the manual, in Markdown.
    #[cfg_attr(not(test), expect(dead_code, reason = "a test writes the table"))]
    pub(crate) purpose: &'static str,
    pub(crate) files: &'static [OwnFile],
    /// The units among `files` that are always active, each with its title in a plan.
    pub(crate) triggers: &'static [(&'static str, &'static str)],
    /// The patterns of further units: those whose text follows from the spec, and transient ones.
    pub(crate) units: &'static [&'static str],
    /// The patterns of its settings and its state.
    pub(crate) state: &'static [&'static str],
    /// The patterns of its secrets, which no retired node keeps. They are removed last, in this order.
    pub(crate) secrets: &'static [&'static str],
    /// Whether a retired node loses all of it.
    pub(crate) ends_with_membership: bool,
}

/// A file whose text is part of bricklayer.
#[derive(Clone, Copy)]
pub(crate) struct OwnFile {
    pub(crate) path: &'static str,
    pub(crate) text: &'static str,
    is_executable: bool,
    /// The launcher that it runs. That comes first, because an older one may lack the command.
    pub(crate) launcher: Option<&'static str>,
}

impl OwnFile {
    pub(crate) const fn program(path: &'static str, text: &'static str) -> Self {
        Self { path, text, is_executable: true, launcher: None }
    }

    pub(crate) const fn plain(path: &'static str, text: &'static str) -> Self {
        Self { path, text, is_executable: false, launcher: None }
    }

    pub(crate) const fn running(self, launcher: &'static str) -> Self {
        Self { launcher: Some(launcher), ..self }
    }

    pub(crate) fn writer(&self) -> fn(&str, &str) -> Command {
        if self.is_executable { super::write_program } else { super::write }
    }

    pub(crate) fn runtime(&self) -> Option<Runtime> {
        Runtime::used_by(self.text)
    }

    /// Its name, if it is a unit.
    pub(crate) fn unit(&self) -> Option<&'static str> {
        self.path.strip_prefix(UNITS).filter(|name| !name.contains('/'))
    }
}

impl Installation {
    pub(crate) const NOTHING: Self = Self {
        purpose: "",
        files: &[],
        triggers: &[],
        units: &[],
        state: &[],
        secrets: &[],
        ends_with_membership: false,
    };

    /// Whether `path` is among its state or its secrets, or in such a folder.
    pub(crate) fn keeps(&self, path: &str) -> bool {
        let is_below = |pattern: &&str| {
            let mut names = path.split('/');
            pattern.split('/').all(|part| names.next().is_some_and(|name| matches(part, name)))
        };
        self.state.iter().chain(self.secrets).any(is_below)
    }

    /// Whether `path` is the file of one of its further units.
    pub(crate) fn has_unit(&self, path: &str) -> bool {
        let name = path.strip_prefix(UNITS).filter(|name| !name.contains('/'));
        name.is_some_and(|name| self.units.iter().any(|pattern| matches(pattern, name)))
    }

    /// Only its secrets, unless it ends with the membership.
    pub(crate) fn of_retired_node(&self) -> Self {
        if self.ends_with_membership { *self } else { Self { secrets: self.secrets, ..Self::NOTHING } }
    }
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    name.strip_prefix(start)
        .is_some_and(|name| (0..=name.len()).filter_map(|at| name.get(at..)).any(|it| matches(rest, it)))
}

/// The input of `owned.sh`. It omits a path if it also lists the folder.
pub(crate) fn owned(all: &[Installation]) -> String {
    let mut text = String::new();
    let mut paths = Vec::new();
    for it in all {
        for unit in it.files.iter().filter_map(OwnFile::unit).chain(it.units.iter().copied()) {
            // Unlike a name, a pattern may match no unit.
            _ = writeln!(text, "unit {}*", unit.trim_end_matches('*'));
            paths.extend([format!("{UNITS}*.wants/{unit}"), format!("{UNITS}{unit}")]);
        }
        let files = it.files.iter().filter(|file| file.unit().is_none()).map(|file| &file.path);
        paths.extend(files.chain(it.state).map(ToString::to_string));
    }
    let is_covered = |path: &str| paths.iter().any(|it| path.strip_prefix(it).is_some_and(|it| it.starts_with('/')));
    let secrets = all.iter().flat_map(|it| it.secrets).copied();
    for path in paths.iter().map(String::as_str).filter(|path| !is_covered(path)).chain(secrets) {
        _ = writeln!(text, "path {path}");
    }
    text
}
