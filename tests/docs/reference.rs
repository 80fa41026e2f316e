//! Generates the reference of the spec from its schema, and the reference of the commands from the command line.

use std::fmt::Write as _;
use std::fs;

use bricklayer::model::Explanation;
use bricklayer::{cli, spec};
use clap::{Arg, Command};

use super::{RENEW, anchor, renews, root};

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

/// The types of values that several keys share: the heading of each, and one key of that type.
const SHARED_TYPES: [(&str, &str); 5] = [
    ("Address", "nodes.addresses.storage"),
    ("Brick", "volumes.bricks"),
    ("Secret", "backups.password"),
    ("Timeouts", "services.resources.ip.timeouts"),
    ("Webhook", "notify.ntfy"),
];

/// A type with a section of its own, so that no key refers to the description of another key.
struct SharedType<'a> {
    heading: &'a str,
    uses: Vec<&'a Explanation>,
}

impl<'a> SharedType<'a> {
    fn new(heading: &'a str, path: &str, all: &'a [Explanation]) -> Self {
        let content = |key: &Explanation| -> Vec<(String, String)> {
            key.keys.iter().map(|key| (key.name().to_owned(), key.text.clone())).collect()
        };
        let expected = content(&spec::explain(path).unwrap());
        Self { heading, uses: all.iter().filter(|key| content(key) == expected).collect() }
    }

    fn is_type_of(&self, key: &Explanation) -> bool {
        self.uses.iter().any(|other| other.path == key.path)
    }

    /// Splits the text of `key` into the paragraphs about the type, which all its uses have, and those about the key.
    fn split(&self, key: &Explanation) -> (String, String) {
        let is_common = |paragraph: &&str| self.uses.iter().all(|other| other.text.contains(paragraph));
        let (common, own): (Vec<_>, Vec<_>) = key.text.split("\n\n").partition(is_common);
        (common.join("\n\n"), own.join("\n\n"))
    }
}

/// The table row of a key. Its text is shortened only if the key has a section with the rest.
fn key_row(key: &Explanation, sections: &[&Explanation], types: &[SharedType<'_>]) -> String {
    let Explanation { path, kind, is_required, default, text, values, .. } = key;
    let mut meaning = if let Some(shared) = types.iter().find(|shared| shared.is_type_of(key)) {
        format!("{} See [{}](#{})", shared.split(key).1, shared.heading, anchor(shared.heading))
    } else if sections.iter().any(|section| section.path == *path) {
        let first = cell(text.split("\n\n").next().unwrap_or_default());
        let first = first.split_inclusive(". ").next().unwrap_or_default();
        format!("{first} See [`{path}`](#{})", anchor(path))
    } else {
        prose(text).collect::<Vec<_>>().join("\n\n")
    };
    for (value, text) in values {
        let _ = write!(meaning, "<br>`{value}`: {text}");
    }
    let default = if *is_required { "required" } else { default.as_deref().unwrap_or_default() };
    format!("| `{}` | {} | {} | {} |\n", key.name(), cell(kind), cell(default), cell(&meaning))
}

/// The paragraphs of a description without its code blocks, which do not fit into a table.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    text.split("\n\n").filter(|paragraph| !paragraph.starts_with("```"))
}

fn keys_of_the_spec() -> String {
    let all = spec::explain_all();
    let types = SHARED_TYPES.map(|(heading, path)| SharedType::new(heading, path, &all));
    let has_section = |key: &&Explanation| !key.keys.is_empty() && !types.iter().any(|shared| shared.is_type_of(key));
    let sections: Vec<_> = all.iter().filter(has_section).collect();
    let table = |key: &Explanation| {
        let rows: String = key.keys.iter().map(|key| key_row(key, &sections, &types)).collect();
        format!("| key | type | default | meaning |\n|---|---|---|---|\n{rows}")
    };
    let whole = spec::explain("").unwrap();
    let hint = "`bricklayer explain KEY` prints the same in a terminal.";
    let mut page = format!("# Keys of the spec\n\n{}\n\n{hint}\n\n{}", whole.text, table(&whole));
    for key in &sections {
        let level = if key.path.contains('.') { "###" } else { "##" };
        let _ = write!(page, "\n{level} `{}`\n\n{}\n\n{}", key.path, key.text, table(key));
    }
    page += "\n## Types that several keys share\n";
    for shared in &types {
        let key = shared.uses[0];
        let _ = write!(page, "\n### {}\n\n{}\n\n{}", shared.heading, shared.split(key).0, table(key));
    }
    page
}

fn command_section(command: &Command, name: &str, shared: &[&Arg], page: &mut String) {
    let text = command.get_long_about().or(command.get_about()).map(ToString::to_string).unwrap_or_default();
    let usage = command.clone().render_usage().to_string();
    let usage = usage.trim_start_matches("Usage: ");
    let _ = write!(page, "\n## `{name}`\n\n{text}\n\n```text\n{usage}\n```\n");
    for alias in command.get_visible_aliases() {
        let _ = write!(page, "\n`{alias}` is another name for `{}`.\n", command.get_name());
    }
    let arguments = command.get_arguments().filter(|arg| !arg.is_hide_set() && !arg.is_global_set());
    let own = arguments.filter(|arg| !["help", "version", "path", "file"].contains(&arg.get_id().as_str()));
    let changes = command.get_arguments().any(|arg| arg.get_id() == "yes");
    let is_shared = |arg: &&Arg| {
        changes && arg.get_long_help().is_none() && shared.iter().any(|it| it.get_help() == arg.get_help())
    };
    if changes {
        *page += "\nIt has the [options for changes](#options-for-changes).\n";
    }
    write_arguments(own.filter(|arg| !is_shared(arg)), page);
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
    let drain = root.find_subcommand("node").and_then(|node| node.find_subcommand("drain")).unwrap();
    let is_shared = |arg: &&Arg| ["yes", "dry_run", "timeout", "output"].contains(&arg.get_id().as_str());
    let shared: Vec<&Arg> = drain.get_arguments().filter(is_shared).collect();
    page += "\n## Options for changes\n\nEvery command that changes a cluster has these options.\n";
    write_arguments(shared.iter().copied(), &mut page);
    page += concat!("\n", include_str!("change-options.md"));
    let mut open: Vec<(String, &Command)> = vec![("bricklayer".to_owned(), &root)];
    while let Some((name, command)) = open.pop() {
        let below: Vec<_> = command.get_subcommands().filter(|command| command.get_name() != "help").collect();
        if below.is_empty() {
            command_section(command, &name, &shared, &mut page);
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
fn the_reference_of_the_spec_has_every_paragraph_of_every_key() {
    let page = cell(&keys_of_the_spec());
    for key in spec::explain_all() {
        for paragraph in prose(&key.text) {
            assert!(page.contains(&cell(paragraph)), "{} has lost: {paragraph}", key.path);
        }
    }
}

#[test]
fn the_section_of_a_shared_type_says_nothing_about_a_single_key() {
    let page = keys_of_the_spec();
    let row = |key: &str| page.lines().find(|line| line.starts_with(&format!("| `{key}` |"))).unwrap();
    assert!(row("secrets").ends_with("See [Secret](#secret) |"), "{}", row("secrets"));
    let (_, secret) = page.split_once("\n### Secret\n").unwrap();
    assert!(row("password").contains("cannot be changed"), "{}", row("password"));
    assert!(!secret.contains("cannot be changed"), "{secret}");
}

#[test]
fn the_reference_of_the_commands_is_up_to_date() {
    check("docs/commands.md", &commands());
}
