//! The commands, flags and arguments that the parser accepts, including hidden aliases.

use clap::{Arg, Command};

use super::Surface;

pub fn add(surface: &mut Surface) {
    add_command("bricklayer", &bricklayer::cli::commands(), surface);
}

/// Each alias gets all lines of its command, so a command can be renamed if it keeps its old name as an alias.
fn add_command(words: &str, command: &Command, surface: &mut Surface) {
    surface.insert(format!("command {words}"));
    if command.get_version().is_some() {
        surface.insert(format!("flag {words} --version"));
    }
    for (position, argument) in (1..).zip(command.get_positionals()) {
        let name = argument.get_value_names().and_then(<[_]>::first).expect("arguments have a value name");
        add_values(format!("argument {words} {position} {name}"), argument, surface);
    }
    for flag in command.get_arguments().filter(|argument| !argument.is_positional()) {
        let long = flag.get_long().into_iter().chain(flag.get_all_aliases().unwrap_or_default());
        let short = flag.get_short().into_iter().chain(flag.get_all_short_aliases().unwrap_or_default());
        let value = if flag.get_action().takes_values() { " VALUE" } else { "" };
        let scope = if flag.is_global_set() { " *" } else { "" };
        for name in long.map(|name| format!("--{name}")).chain(short.map(|name| format!("-{name}"))) {
            add_values(format!("flag {words}{scope} {name}{value}"), flag, surface);
        }
        surface.extend(flag.get_env().map(|name| format!("variable {}", name.display())));
    }
    for subcommand in command.get_subcommands() {
        for name in [subcommand.get_name()].into_iter().chain(subcommand.get_all_aliases()) {
            add_command(&format!("{words} {name}"), subcommand, surface);
        }
    }
}

fn add_values(line: String, argument: &Arg, surface: &mut Surface) {
    if argument.get_action().takes_values() {
        for value in argument.get_possible_values() {
            surface.extend(value.get_name_and_aliases().map(|name| format!("{line} = {name}")));
        }
    }
    surface.insert(line);
}
