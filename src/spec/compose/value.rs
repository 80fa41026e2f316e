//! Reads the values of a Compose file, and reports each mistake where it is. A wrong value counts as missing.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::interpolation::VariableUse;
use crate::model::{Finding, Located, OtherFile, Position, Severity, Source, SpecPath, did_you_mean};
use crate::spec::passwords::is_secret_name;
use crate::spec::yaml_tree::{YamlNode, YamlValue};

/// The findings about one application.
pub(super) struct FindingLog {
    /// The path of its resource in the spec.
    path: SpecPath,
    findings: RefCell<Vec<Located>>,
}

impl FindingLog {
    pub(super) fn new(path: SpecPath) -> Self {
        Self { path, findings: RefCell::default() }
    }

    /// The name of its service in the spec.
    pub(super) fn service(&self) -> &str {
        &self.path.0[1]
    }

    pub(super) fn error(&self, at: &Position, code: &'static str, message: impl Into<String>, hint: impl Into<String>) {
        self.add(at, (Severity::Error, code), message.into(), hint.into());
    }

    /// For a rule that a deployed application may break.
    pub(super) fn error_if_new(
        &self,
        at: &Position,
        code: &'static str,
        message: impl Into<String>,
        hint: impl Into<String>,
    ) {
        self.add(at, (Severity::ErrorIfNew, code), message.into(), hint.into());
    }

    pub(super) fn warn(&self, at: &Position, code: &'static str, message: impl Into<String>, hint: impl Into<String>) {
        self.add(at, (Severity::Warning, code), message.into(), hint.into());
    }

    fn add(&self, at: &Position, (severity, code): (Severity, &'static str), message: String, hint: String) {
        let finding = Finding { path: self.path.clone(), severity, code, message, hint: Some(hint) };
        self.findings.borrow_mut().push(Located { at: at.clone(), finding });
    }

    pub(super) fn extend(&self, findings: Vec<Located>) {
        self.findings.borrow_mut().extend(findings);
    }

    pub(super) fn has_errors(&self) -> bool {
        self.findings.borrow().iter().any(|it| it.finding.severity == Severity::Error)
    }

    /// A warning that many containers have is kept only for the first one. `uses` has the variables of each text.
    pub(super) fn into_findings(self, uses: &BTreeMap<Position, Vec<VariableUse>>) -> Vec<Located> {
        let (mut findings, mut seen) = (self.findings.into_inner(), BTreeSet::new());
        findings.retain(|it| it.finding.severity == Severity::Error || seen.insert(it.finding.message.clone()));
        let mut by_line = BTreeMap::<_, Vec<&VariableUse>>::new();
        for (at, all) in uses {
            by_line.entry((&at.file, at.line)).or_default().extend(all);
        }
        let may_quote = |it: &&mut Located| !["compose-password", "compose-variable"].contains(&it.finding.code);
        for Located { at, finding } in findings.iter_mut().filter(may_quote) {
            for used in by_line.get(&(&at.file, at.line)).into_iter().flatten() {
                finding.hint.iter_mut().chain([&mut finding.message]).for_each(|text| conceal(text, used));
            }
        }
        findings
    }
}

/// Puts the name of a variable in place of its value, or of a part of that. A path stays, because a hint may change it.
fn conceal(text: &mut String, used: &VariableUse) {
    let is_path = |it: &&str| it.starts_with(['/', '.', '~']) && !is_secret_name(&used.name);
    let Some(value) = used.value.as_deref().filter(|it| !is_path(it)) else { return };
    let name = format!("${{{}}}", used.name);
    for part in [value].into_iter().chain(value.split([':', ',', '='])).filter(|it| !it.is_empty()) {
        // A short value could be a word of the message itself.
        *text = if part.len() < 6 {
            text.replace(&format!("`{part}`"), &format!("`{name}`"))
        } else {
            text.replace(part, &name)
        };
    }
}

/// A value with its place. A message must not quote it, unless it can be no secret.
#[derive(Clone)]
pub(super) struct Value<'a> {
    log: &'a FindingLog,
    pub(super) path: SpecPath,
    /// The position of its key, or of the value itself if it has no key.
    key: &'a Position,
    pub(super) node: &'a YamlNode,
}

impl<'a> Value<'a> {
    pub(super) fn root(log: &'a FindingLog, node: &'a YamlNode) -> Self {
        Self { log, path: log.path.clone(), key: &node.at, node }
    }

    pub(super) fn position(&self) -> &'a Position {
        if self.node.text().is_some() { &self.node.at } else { self.key }
    }

    pub(super) fn invalid(&self, message: impl Into<String>, hint: impl Into<String>) {
        if self.node.value != YamlValue::Refused {
            self.log.error(self.position(), "compose-value", message, hint);
        }
    }

    /// Reports what Compose allows, but a cluster cannot run.
    pub(super) fn unsupported(&self, message: impl Into<String>, hint: impl Into<String>) {
        self.log.error(self.position(), "compose-unsupported", message, hint);
    }

    /// Reports what has no effect here, or another one than in Docker.
    pub(super) fn differs(&self, message: impl Into<String>, hint: impl Into<String>) {
        self.log.warn(self.key, "compose-differs", message, hint);
    }

    /// A position and a message that do not show the line, because that can have a password.
    pub(super) fn hidden_line(&self, problem: &str) -> (Position, String) {
        let at = &self.node.at;
        let name = at.file.as_ref().map(|it| it.0.name.clone()).unwrap_or_default();
        let message = format!("line {} of {} {problem}", at.line, name.rsplit('/').next().unwrap_or_default());
        let file = Some(OtherFile(Arc::new(Source { name, text: String::new() })));
        (Position { file, ..at.clone() }, message)
    }

    pub(super) fn invalid_line(&self, problem: &str, hint: &str) {
        let (at, message) = self.hidden_line(problem);
        self.log.error(&at, "compose-value", message, hint);
    }

    pub(super) fn is_map(&self) -> bool {
        matches!(self.node.value, YamlValue::Map(_))
    }

    pub(super) fn is_list(&self) -> bool {
        matches!(self.node.value, YamlValue::List(_))
    }

    pub(super) fn text(&self) -> Option<&'a str> {
        match self.node.text() {
            Some(text) if text.contains('\0') => self.invalid("the value contains NUL", "remove that character"),
            Some(text) => return Some(text),
            None => self.invalid("expected a single value", "if it contains `: ` or begins with `[`, put it in quotes"),
        }
        None
    }

    /// `form` describes the texts that `parse` accepts.
    pub(super) fn parsed<T>(&self, form: &str, parse: impl FnOnce(&'a str) -> Option<T>) -> Option<T> {
        let parsed = parse(self.text()?);
        if parsed.is_none() {
            self.invalid("this value is not valid", format!("write {form}"));
        }
        parsed
    }

    pub(super) fn flag(&self) -> bool {
        let parse = |text: &str| match text.to_ascii_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Some(true),
            "false" | "no" | "n" | "off" => Some(false),
            _ => None,
        };
        self.parsed("`true` or `false`", parse).unwrap_or(false)
    }

    pub(super) fn number<T: std::str::FromStr>(&self) -> Option<T> {
        self.parsed("a number", |text| text.parse().ok())
    }

    pub(super) fn items(&self) -> Vec<Self> {
        if !self.is_list() {
            self.invalid("expected a list", "begin each item with `- `, on a line of its own");
        }
        let item =
            |(index, node): (usize, &'a YamlNode)| Self { path: self.path.at(index), key: &node.at, node, ..*self };
        self.node.items().iter().enumerate().map(item).collect()
    }

    pub(super) fn texts(&self) -> Vec<&'a str> {
        self.items().iter().filter_map(Self::text).collect()
    }

    /// The entries of a map, which can be written as an empty value.
    pub(super) fn entries(&self) -> Vec<(&'a str, Self)> {
        if !self.is_map() && !self.node.is_null() {
            self.invalid("expected a map", "write `KEY: VALUE` on the following lines, and indent them");
        }
        let entries = self.node.entries().iter();
        entries
            .map(|it| (&*it.key, Self { path: self.path.at(&it.key), key: &it.at, node: &it.value, ..*self }))
            .collect()
    }

    pub(super) fn keys(&self) -> KeyReader<'a> {
        KeyReader { of: self.clone(), entries: self.entries(), known: RefCell::default() }
    }
}

/// A map whose keys must all be read, so that none is ignored silently.
pub(super) struct KeyReader<'a> {
    pub(super) of: Value<'a>,
    entries: Vec<(&'a str, Value<'a>)>,
    known: RefCell<Vec<&'static str>>,
}

impl<'a> KeyReader<'a> {
    /// The value of `key`, unless it is empty.
    pub(super) fn get(&self, key: &'static str) -> Option<Value<'a>> {
        self.known.borrow_mut().push(key);
        self.entries.iter().find(|(own, it)| *own == key && !it.node.is_null()).map(|(_, it)| it.clone())
    }

    pub(super) fn text(&self, key: &'static str) -> Option<&'a str> {
        self.get(key)?.text()
    }

    pub(super) fn flag(&self, key: &'static str) -> bool {
        self.get(key).is_some_and(|it| it.flag())
    }

    pub(super) fn items(&self, key: &'static str) -> Vec<Value<'a>> {
        self.get(key).map(|it| it.items()).unwrap_or_default()
    }

    pub(super) fn entries(&self, key: &'static str) -> Vec<(&'a str, Value<'a>)> {
        self.get(key).map(|it| it.entries()).unwrap_or_default()
    }

    pub(super) fn required(&self, key: &'static str) -> Option<Value<'a>> {
        let value = self.get(key);
        if value.is_none() {
            self.of.invalid(format!("`{key}` is missing"), format!("add `{key}:`"));
        }
        value
    }

    /// Allows keys that change nothing for the containers, in Docker too.
    pub(super) fn accept(&self, keys: &[&'static str]) {
        self.known.borrow_mut().extend(keys);
    }

    /// Reports each of these keys that the map has as an error, with its hint.
    pub(super) fn refuse(&self, keys: &[(&'static str, &str)]) {
        for (key, hint) in keys {
            if let Some(value) = self.get(key) {
                self.of.log.error(value.key, "compose-unsupported", format!("`{key}` is not supported"), *hint);
            }
        }
    }

    /// Warns about each of these keys that the map has, with the reason.
    pub(super) fn ignore(&self, keys: &[&'static str], reason: &str) {
        for (key, value) in keys.iter().filter_map(|key| Some((key, self.get(key)?))) {
            value.differs(format!("`{key}` has no effect"), reason);
        }
    }

    /// Reports the keys that nobody has asked for.
    pub(super) fn finish(self) {
        let known = self.known.into_inner();
        for (key, value) in self.entries.iter().filter(|(key, _)| !known.contains(key) && !key.starts_with("x-")) {
            let hint = did_you_mean(key, known.iter().copied(), "check its indentation, or remove it");
            self.of.log.error(value.key, "unknown-key", format!("unknown key `{key}`"), hint);
        }
    }
}
