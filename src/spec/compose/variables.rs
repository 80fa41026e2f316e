//! Finds the passwords that a container would get emptier or shorter than the user has meant, and those that others
//! could read.
//!
//! Docker also takes variables from the shell, so a file that works there can lose its password here. Only the merged
//! files show whether a value reaches a container. So the loader notes each use of a variable, and the check follows.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use super::dotenv::is_comment;
use super::interpolation::VariableUse;
use super::interpolation::is_secret_use;
use super::scalars;
use super::value::{FindingLog, Value};
use crate::model::Position;
use crate::spec::passwords::{self, can_be_secret, is_secret_name};

const CODE: &str = "compose-password";
/// The keys whose values are in plans, or in the arguments of Podman.
const PUBLIC_KEYS: [&str; 9] =
    ["depends_on", "extra_hosts", "hostname", "image", "networks", "ports", "tmpfs", "user", "volumes"];
const AS_LIST: &str = "write the command as a list of its arguments";
const SHELLS: [&str; 4] = ["sh", "ash", "bash", "dash"];
/// How many names the warning about optional variables lists.
const MAX_NAMES: usize = 60;

/// A fault of a line in a file such as `.env`, which matters only if its value is a secret.
#[derive(Clone)]
pub(super) struct LineFault {
    pub(super) at: Position,
    pub(super) message: String,
    pub(super) hint: String,
}

impl LineFault {
    pub(super) fn report(&self, log: &FindingLog) {
        log.error_if_new(&self.at, CODE, &self.message, &self.hint);
    }
}

/// What the loader has noted about the variables of an application.
#[derive(Default)]
pub(super) struct VariableNotes {
    /// By the position of the text with these variables.
    pub(super) uses: RefCell<BTreeMap<Position, Vec<VariableUse>>>,
    /// By the name of the variable.
    pub(super) faults: RefCell<BTreeMap<String, Vec<LineFault>>>,
}

impl VariableNotes {
    fn at(&self, value: &Value<'_>) -> Vec<VariableUse> {
        self.uses.borrow().get(&value.node.at).cloned().unwrap_or_default()
    }

    pub(super) fn faults_of(&self, name: &str) -> Vec<LineFault> {
        self.faults.borrow().get(name).cloned().unwrap_or_default()
    }
}

pub(super) struct PasswordCheck<'a> {
    pub(super) log: &'a FindingLog,
    pub(super) notes: &'a VariableNotes,
    /// The variables that have an error.
    pub(super) missing: BTreeSet<String>,
}

impl PasswordCheck<'_> {
    /// `environment` has the variables that the container gets.
    pub(super) fn service(&mut self, service: &Value<'_>, environment: &BTreeMap<String, String>) {
        let keys = service.keys();
        let variables = keys.entries("environment");
        let is_set = |name: &str| environment.get(name).is_some_and(|it| !it.is_empty());
        let names: Vec<_> = variables.iter().map(|(name, _)| (*name, is_set(name))).collect();
        for (name, value) in &variables {
            let (is_secret, is_optional) = (is_secret_name(name), passwords::is_optional(name, &names));
            if is_secret {
                self.written_password(name, value);
            }
            if value.node.is_null() && is_secret && !is_optional && !environment.contains_key(*name) {
                self.unset(name, value.position());
            } else if value.node.is_null() && is_secret {
                self.notes.faults_of(name).iter().for_each(|it| it.report(self.log));
            }
            for used in self.notes.at(value) {
                let is_password = is_secret || is_secret_use(&used, "");
                if is_password && (used.value.is_some() || used.is_accidental() || !is_optional) {
                    self.secret(&used, value);
                }
            }
        }
        // A health check without its password only fails.
        ["command", "entrypoint"].into_iter().filter_map(|key| keys.get(key)).for_each(|it| self.command(&it));
        PUBLIC_KEYS
            .into_iter()
            .filter_map(|key| Some((key, keys.get(key)?)))
            .for_each(|(key, it)| self.public(key, &it));
    }

    /// The options of a volume on a NAS can have a password.
    pub(super) fn volumes(&mut self, volumes: &[(&str, Value<'_>)]) {
        for options in volumes.iter().filter_map(|(_, it)| it.keys().get("driver_opts")?.keys().get("o")) {
            for used in &self.notes.at(&options) {
                let option = used.before.rsplit(',').next().unwrap_or_default().trim_start();
                if !option.starts_with("pass") && !option.contains('%') && !is_secret_use(used, "") {
                    continue;
                }
                self.secret(used, &options);
                if used.value.as_deref().is_some_and(|it| it.replace(",,", "").contains(',')) {
                    let message = format!("{} has a comma, which would end the password", used.name);
                    self.log.error(options.position(), CODE, message, "write `,,` for each comma in it");
                }
            }
        }
    }

    /// The `content` of an entry in `secrets` or `configs`.
    pub(super) fn content(&mut self, content: &Value<'_>, is_secret: bool) {
        for used in self.notes.at(content).iter().filter(|it| is_secret || is_secret_use(it, "")) {
            self.secret(used, content);
        }
    }

    fn secret(&mut self, used: &VariableUse, value: &Value<'_>) {
        match &used.value {
            Some(_) => self.notes.faults_of(&used.name).iter().for_each(|it| it.report(self.log)),
            // The name is a part of the password.
            None if used.is_accidental() => {
                self.missing.insert(used.name.clone());
                let problem = "has a `$` that begins an unset variable, so a part of the password is lost";
                self.refuse_line(value, problem, "write `$$` for a dollar sign, or `${NAME}` for a variable of .env");
            }
            None => self.unset(&used.name, value.position()),
        }
    }

    fn unset(&mut self, name: &str, at: &Position) {
        if self.missing.insert(name.to_owned()) {
            let message = format!("{name} is not set, so a container would lack this password or key");
            let hint = format!(
                "set {name} in .env, because the variables of your shell are not used; if it has to be empty, write `{name}=` there"
            );
            self.log.error_if_new(at, CODE, message, hint);
        }
    }

    /// The message does not show the line, because that has a password.
    fn refuse_line(&self, value: &Value<'_>, problem: &str, hint: &str) {
        let (at, message) = value.hidden_line(problem);
        self.log.error_if_new(&at, CODE, message, hint);
    }

    /// YAML reads `007` as a number, and ` #` as the start of a comment.
    fn written_password(&self, name: &str, value: &Value<'_>) {
        let (at, Some(text)) = (&value.node.at, value.node.text()) else { return };
        let source = at.file.as_ref().map_or("", |it| &it.0.text);
        let (Some(written), Some(rest)) = (source.get(at.start..at.end), source.get(at.end..)) else { return };
        let comment = rest.lines().next().and_then(|it| it.strip_prefix(" #"));
        let is_cut = comment.is_some_and(|it| !is_comment(it)) && written.ends_with(text) && can_be_secret(text);
        if is_cut {
            let hint = "put the whole password in single quotes; begin a comment with `# `";
            self.refuse_line(value, &format!("has ` #`, which cuts {name} short"), hint);
        } else if written != text && scalars::printed(written) == text && can_be_secret(text) {
            self.refuse_line(value, &format!("has a number, so {name} would change"), "put it in single quotes");
        }
    }

    fn command(&mut self, command: &Value<'_>) {
        let items = if command.is_list() { command.items() } else { vec![command.clone()] };
        let texts: Vec<&str> = items.iter().filter_map(|it| it.node.text()).collect();
        let (words, is_cut) = match texts[..] {
            [line] if !command.is_list() => scalars::words(line).unwrap_or_default(),
            _ => (texts.iter().map(|it| (*it).to_owned()).collect(), false),
        };
        let is_shell = |word: &String| word.rsplit('/').next().is_some_and(|it| SHELLS.contains(&it));
        let option = words
            .iter()
            .position(is_shell)
            .map(|it| it + 1)
            .filter(|it| words.get(*it).is_some_and(|it| it.starts_with('-')));
        let script = option.and_then(|it| words.get(it + 1));
        let mut earlier = String::new();
        for item in &items {
            for used in self.notes.at(item).iter().filter(|it| is_secret_use(it, &earlier)) {
                self.secret(used, item);
                let Some(password) = used.value.as_deref().filter(|_| !words.is_empty()) else { continue };
                let name = &used.name;
                if script.is_some_and(|it| !survives_shell(it, password)) {
                    let hint = format!("pass {name} in `environment`, and write `\"$${name}\"` in the script");
                    self.log.error_if_new(item.position(), CODE, format!("the shell would change {name}"), hint);
                } else if !words.iter().any(|it| it.contains(password)) {
                    let message =
                        format!("{name} has a space, a quote or an operator, so the command gets only a part of it");
                    self.log.error_if_new(item.position(), CODE, message, AS_LIST);
                }
            }
            earlier.extend([item.node.text().unwrap_or_default(), " "]);
        }
        let is_inside_word = |rest: &str| {
            rest.strip_prefix([';', '&', '|', '<', '>']).is_some_and(|it| it.starts_with(char::is_alphanumeric))
        };
        let ends_inside = words.last().is_some_and(|last| {
            texts[0].match_indices(last.as_str()).any(|(at, _)| is_inside_word(&texts[0][at + last.len()..]))
        });
        if is_cut && ends_inside && self.notes.at(command).is_empty() && passwords::follows(&words.join(" ")) {
            self.refuse_line(command, "has a command that ends inside a password", AS_LIST);
        }
    }

    fn public(&self, key: &str, value: &Value<'_>) {
        let is_path = |text: &str| text.starts_with(['/', '.']);
        for used in self.notes.at(value).iter().filter(|it| is_secret_name(&it.name)) {
            if used.value.as_deref().is_some_and(|it| can_be_secret(it) && !is_path(it)) {
                let message = format!("{} in `{key}` would be visible in plans or in the list of processes", used.name);
                let hint = "pass a secret in `environment` or `secrets`; if it is none, rename the variable";
                self.log.error_if_new(value.position(), CODE, message, hint);
            }
        }
        if value.is_list() {
            value.items().iter().for_each(|it| self.public(key, it));
        } else if value.is_map() {
            value.entries().iter().for_each(|(_, it)| self.public(key, it));
        }
    }

    /// Adds one warning for all other variables that are not set.
    pub(super) fn finish(mut self) {
        let uses = self.notes.uses.borrow();
        let unset =
            uses.iter().flat_map(|(at, all)| all.iter().filter(|it| it.value.is_none()).map(move |it| (at, it)));
        let unset: Vec<_> = unset.filter(|(_, it)| self.missing.insert(it.name.clone())).collect();
        let Some((at, _)) = unset.first() else { return };
        let names: Vec<&str> = unset.iter().take(MAX_NAMES).map(|(_, it)| it.name.as_str()).collect();
        let message = match (names.join(", "), unset.len()) {
            (name, 1) => format!("{name} is not set, so it is empty"),
            (names, count) if count > MAX_NAMES => {
                format!("{count} variables are not set, so they are empty: {names}, …")
            }
            (names, count) => format!("{count} variables are not set, so they are empty: {names}"),
        };
        self.log.warn(
            at,
            "compose-variable",
            message,
            "set those that you need in .env; for a dollar sign, write `$$`",
        );
    }
}

/// Whether a shell passes `password` on unchanged, wherever `script` has it.
fn survives_shell(script: &str, password: &str) -> bool {
    script.match_indices(password).all(|(start, _)| {
        let quote = script[..start].chars().fold(None, |open, c| match (open, c) {
            (None, '"' | '\'') => Some(c),
            (Some(open), _) if open == c => None,
            _ => open,
        });
        let special = match quote {
            Some('\'') => "'",
            Some(_) => "\"$`\\",
            None => "'\"$`\\;&|<>() \t\n",
        };
        !password.contains(|c| special.contains(c)) && (quote.is_some() || !password.starts_with('#'))
    })
}
