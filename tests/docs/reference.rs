//! Generates the reference of the spec from its schema, and the reference of the commands from the command line.

use std::fmt::Write as _;
use std::fs;

use bricklayer::model::Explanation;
use bricklayer::{cli, spec};
use clap::{Arg, Command};

use super::{RENEW, renews, root};

/// Asserts that a documentation page equals `text`. With `RENEW_DOCS`, updates an outdated page before it fails.
fn check(page: &str, text: &str) {
    let path = root().join(page);
    if fs::read_to_string(&path).unwrap_or_default() != text {
        if renews() {
            fs::write(&path, text).unwrap();
        }
        panic!("{page} is out of date. {RENEW}");
    }
}

/// Text as a table cell: on one line, and with escaped column separators.
fn cell(text: &str) -> String {
    let paragraphs = text.split("\n\n").map(|text| text.split_whitespace().collect::<Vec<_>>().join(" "));
    paragraphs.collect::<Vec<_>>().join("<br>").replace('|', "\\|")
}

/// The anchor of a heading that consists of a path of keys.
fn anchor(path: &str) -> String {
    path.replace('.', "").to_lowercase()
}

/// The table row of a key. A key with keys of its own refers to its section.
fn key_row(key: &Explanation, section: Option<&str>) -> String {
    let Explanation { kind, is_required, default, text, values, .. } = key;
    let mut meaning = text.split("\n\n```").next().unwrap_or_default().to_owned();
    if let Some(section) = section {
        let first = cell(meaning.split("\n\n").next().unwrap_or_default());
        let first = first.split_once(". ").map_or(first.clone(), |(first, _)| format!("{first}."));
        meaning = format!("{first} See [`{section}`](#{})", anchor(section));
    }
    for (value, text) in values {
        let _ = write!(meaning, "<br>`{value}`: {text}");
    }
    let default = if *is_required { "required" } else { default.as_deref().unwrap_or_default() };
    format!("| `{}` | {} | {} | {} |\n", key.name(), cell(kind), cell(default), cell(&meaning))
}

fn keys_of_the_spec() -> String {
    let all = spec::explain_all();
    let whole = spec::explain("").unwrap();
    // Some sections have the same keys, such as the timeouts of each resource. Only the first one is printed.
    let content = |key: &Explanation| -> Vec<(String, String)> {
        key.keys.iter().map(|key| (key.name().to_owned(), key.text.clone())).collect()
    };
    let section = |path: &str| {
        let key = all.iter().find(|key| key.path == path)?;
        let first = all.iter().find(|other| !key.keys.is_empty() && content(other) == content(key))?;
        Some(first.path.as_str())
    };
    let mut page =
        format!("# Keys of the spec\n\n{}\n\n`bricklayer explain KEY` prints the same in a terminal.\n", whole.text);
    for key in std::iter::once(&whole).chain(&all) {
        if !key.path.is_empty() {
            if section(&key.path) != Some(&key.path) {
                continue;
            }
            let _ = write!(
                page,
                "\n{} `{}`\n\n{}\n",
                if key.path.contains('.') { "###" } else { "##" },
                key.path,
                key.text
            );
        }
        page += "\n| key | type | default | meaning |\n|---|---|---|---|\n";
        page.extend(key.keys.iter().map(|key| key_row(key, section(&key.path))));
    }
    page
}

fn command_section(command: &Command, name: &str, page: &mut String) {
    let text = command.get_long_about().or(command.get_about()).map(ToString::to_string).unwrap_or_default();
    let usage = command.clone().render_usage().to_string();
    let usage = usage.trim_start_matches("Usage: ");
    let _ = write!(page, "\n## `{name}`\n\n{text}\n\n```text\n{usage}\n```\n");
    for alias in command.get_visible_aliases() {
        let _ = write!(page, "\n`{alias}` is another name for `{}`.\n", command.get_name());
    }
    let arguments = command.get_arguments().filter(|arg| !arg.is_hide_set() && !arg.is_global_set());
    let own = arguments.filter(|arg| !["help", "version", "path", "file"].contains(&arg.get_id().as_str()));
    write_arguments(own, page);
    if let Some(more) = command.get_after_long_help() {
        let _ = write!(page, "\n```text\n{more}\n```\n");
    }
}

fn write_arguments<'a>(arguments: impl Iterator<Item = &'a Arg>, page: &mut String) {
    let mut rows = String::new();
    for arg in arguments {
        let mut text = arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
        for value in arg.get_possible_values().iter().filter(|value| !value.is_hide_set()) {
            if let (true, Some(help)) = (arg.get_action().takes_values(), value.get_help()) {
                let _ = write!(text, "<br>`{}`: {help}", value.get_name());
            }
        }
        let defaults: Vec<_> = arg.get_default_values().iter().map(|value| format!("`{}`", value.display())).collect();
        let default = if arg.get_action().takes_values() && !arg.is_hide_default_value_set() {
            defaults.join(", ")
        } else {
            String::new()
        };
        let short =
            arg.get_short().filter(|_| arg.get_long().is_some()).map_or(String::new(), |short| format!("`-{short}`, "));
        let _ = writeln!(rows, "| {short}`{arg}` | {default} | {} |", cell(&text));
    }
    if !rows.is_empty() {
        let _ = write!(page, "\n| argument | default | meaning |\n|---|---|---|\n{rows}");
    }
}

fn commands() -> String {
    let mut root = cli::commands();
    root.build();
    let mut page = "# Commands\n\n`bricklayer help COMMAND` prints the same in a terminal. Data goes to standard output, and messages and \
                    progress go to standard error.\n\nPATH is a spec, a folder of specs, or `-` for standard input. It is the last argument, or \
                    follows `-f`. The default is `bricklayer.yaml`. Commands that change one\n\
                    service, node or volume need a single spec.\n"
        .to_owned();
    let (_, exit_codes) = root
        .get_after_long_help()
        .unwrap()
        .to_string()
        .split_once("Exit codes:\n")
        .map(|(a, b)| (a.to_owned(), b.to_owned()))
        .unwrap();
    let _ = write!(page, "\n## Exit codes\n\n```text\n{exit_codes}\n```\n\n## Options of all commands\n");
    write_arguments(root.get_arguments().filter(|arg| arg.is_global_set()), &mut page);
    let mut open: Vec<(String, &Command)> = vec![("bricklayer".to_owned(), &root)];
    while let Some((name, command)) = open.pop() {
        let below: Vec<_> = command.get_subcommands().filter(|command| command.get_name() != "help").collect();
        if below.is_empty() {
            command_section(command, &name, &mut page);
        }
        open.extend(below.into_iter().rev().map(|command| (format!("{name} {}", command.get_name()), command)));
    }
    page
}

#[test]
fn the_reference_of_the_spec_is_up_to_date() {
    check("docs/spec.md", &keys_of_the_spec());
}

#[test]
fn the_reference_of_the_commands_is_up_to_date() {
    check("docs/commands.md", &commands());
}
