//! Groups the commands by task in `bricklayer --help`. clap itself can print only one list.

use std::fmt::Write;

use clap::Command;

use crate::view::{Paint, TextStyle, WrappedText};

const GROUPS: &[(&str, &[&str])] = &[
    ("Write a spec", &["init", "import", "validate", "explain", "render"]),
    ("Deploy and monitor", &["plan", "apply", "status", "watch"]),
    ("Operate", &["service", "volume", "node", "cluster", "key"]),
    ("Back up and recover", &["file", "snapshot", "backup", "spec", "runbook"]),
    ("Test and measure", &["fence", "notify", "drill", "bench", "simulate"]),
    ("Set up your editor and shell", &["schema", "completions", "man"]),
];

/// The column at which the description of a command starts.
const COLUMN: usize = 15;

pub(super) fn grouped(root: Command) -> Command {
    let (header, literal) = (*root.get_styles().get_header(), *root.get_styles().get_literal());
    let mut template = "{about-with-newline}\n{usage-heading} {usage}\n".to_owned();
    for (task, names) in GROUPS {
        let _ = writeln!(template, "\n{header}{task}:{header:#}");
        for command in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let mut page = WrappedText::new(TextStyle { width: 80, colour: false, detail: false });
            page.paragraph(COLUMN, COLUMN, &[(Paint::Plain, &about)]);
            let (name, width) = (command.get_name(), COLUMN - 2);
            let _ = write!(template, "  {literal}{name:width$}{literal:#}{}", page.finish().trim_start());
        }
    }
    template += "\n`bricklayer help COMMAND` describes a command and its options.\n";
    root.help_template(format!("{template}\n{header}Options:{header:#}\n{{options}}{{after-help}}"))
}
