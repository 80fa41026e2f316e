//! The names that neither a run nor a schema shows completely, such as finding codes and log events.
//!
//! They are read from the sources. This is no Rust parser: it relies on rustfmt.

use std::fs;
use std::path::Path;

use super::Surface;
use crate::docs::{page, root};
use crate::layers::module_graph::production;

/// The functions that create a finding, each with the position of the code among its arguments.
const FINDING_CALLS: [(&str, usize); 3] = [(".error(", 1), (".error_if_new(", 1), (".warn(", 1)];
/// The same for findings of the parser in `src/spec`.
const PARSER_CALLS: [(&str, usize); 6] =
    [("located(", 2), ("located_error(", 1), (" invalid(", 2), (".refuse(", 1), ("Self::new(", 0), ("Error::new(", 0)];
/// The macros that log an event. `$level` is one of the others, inside a macro.
const LOG_CALLS: [&str; 6] = ["debug!(", "info!(", "warn!(", "error!(", "$level!(", " log!("];

pub fn add(surface: &mut Surface) {
    let all = code("src");
    add_findings(&all, surface);
    add_log_events(&all, surface);
    let variables = ["env::var(", "env::var_os("].iter().flat_map(|function| calls(&all, function));
    surface.extend(variables.filter_map(|call| string(&all, call[0])).map(|name| format!("variable {name}")));
    let verbs = variants("src/model/vocabulary.rs", "Verb");
    surface.extend(verbs.iter().map(|verb| format!("step verb {verb}")));
    let exceptions = variants("src/desired/sections/exceptions.rs", "Exception");
    surface.extend(exceptions.iter().map(|key| format!("spec .exceptions.{key}: string")));
}

/// The paths that the HTTP server may answer.
pub fn paths() -> Vec<String> {
    let code = code("src/watch/server.rs") + &code("src/view/status_page/mod.rs");
    let rests = code.split("\"/").skip(1).filter_map(|rest| rest.split('"').next());
    rests.filter(|rest| !rest.contains([' ', '{', '\n'])).map(|rest| format!("/{rest}")).collect()
}

fn add_findings(all: &str, surface: &mut Surface) {
    let parser = code("src/spec");
    for (code, functions) in [(all, &FINDING_CALLS[..]), (&parser, &PARSER_CALLS)] {
        for (function, position) in functions {
            // Functions with the same name and fewer arguments report other errors.
            for call in calls(code, function).iter().filter(|call| call.len() >= position + 3) {
                let argument = call[*position];
                if let Some(name) = string(all, argument) {
                    surface.insert(format!("finding {name}"));
                } else {
                    let is_passed_on = argument == "code" || argument.starts_with("code: ");
                    assert!(is_passed_on, "the code of a finding must be a literal or a constant: {call:?}");
                }
            }
        }
    }
}

fn add_log_events(all: &str, surface: &mut Surface) {
    for function in LOG_CALLS {
        for call in calls(all, function) {
            let (what, arguments) = match &call[..] {
                [_level, what, rest @ ..] if function == " log!(" => (literal(what), rest),
                all => (all.iter().find_map(|argument| literal(argument.strip_prefix("what = ")?)), all),
            };
            let event = what.map_or_else(|| "log".to_owned(), |what| format!("log event {what}"));
            // The fields end at the message.
            for field in arguments.iter().take_while(|argument| !argument.starts_with(['"', '$'])) {
                surface.insert(match field.strip_prefix("target: ").and_then(literal) {
                    Some(target) => format!("log target {target}"),
                    None => {
                        format!("{event} field {}", field.trim_start_matches(['%', '?']).split(' ').next().unwrap())
                    }
                });
            }
            surface.extend(what.map(|_| event));
        }
    }
    // The span of a command has its name where an event has its message.
    for call in calls(all, "$level!(").iter().filter(|call| call.get(1) == Some(&"\"command\"")) {
        let fields = call[2..].iter().filter_map(|field| field.trim_start_matches('%').split(' ').next());
        surface.extend(fields.map(|field| format!("log span command field {field}")));
    }
}

/// The words for the variants of an enum that is serialized in kebab case.
fn variants(file: &str, name: &str) -> Vec<String> {
    let (source, head) = (page(file), format!("pub enum {name} {{"));
    let body = production(&source).into_iter().skip_while(|line| *line != head).skip(1);
    let (mut words, mut renamed) = (Vec::new(), None);
    for line in body.take_while(|line| *line != "}").map(str::trim) {
        match line.strip_suffix(',') {
            None => renamed = line.split('"').nth(1).map(str::to_owned),
            Some(variant) => words.push(renamed.take().unwrap_or_else(|| kebab(variant))),
        }
    }
    words
}

fn kebab(name: &str) -> String {
    let dashed = name.chars().flat_map(|c| c.is_uppercase().then_some('-').into_iter().chain([c]));
    dashed.skip(1).collect::<String>().to_lowercase()
}

/// The Rust code at `path` or below it, without comments and tests.
fn code(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    let name = path.file_stem().unwrap().to_str().unwrap();
    if name.ends_with("tests") || name == "simulation" {
        String::new()
    } else if path.is_dir() {
        fs::read_dir(&path).unwrap().map(|entry| code(entry.unwrap().path())).collect()
    } else if path.extension().is_some_and(|suffix| suffix == "rs") {
        production(&fs::read_to_string(&path).unwrap()).join("\n") + "\n"
    } else {
        String::new()
    }
}

/// The arguments of each call that starts with `opening`, such as `.warn(`.
fn calls<'a>(code: &'a str, opening: &str) -> Vec<Vec<&'a str>> {
    code.match_indices(opening).map(|(at, _)| arguments(&code[at + opening.len()..])).collect()
}

/// Splits the text after an opening parenthesis at its commas, up to the closing one.
fn arguments(text: &str) -> Vec<&str> {
    let (mut arguments, mut start, mut depth, mut is_string) = (Vec::new(), 0, 0, false);
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '\\' => _ = chars.next(),
            '"' => is_string = !is_string,
            _ if is_string => {}
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' if depth > 0 => depth -= 1,
            ',' | ')' if depth == 0 => {
                arguments.extend(Some(text[start..at].trim()).filter(|argument| !argument.is_empty()));
                start = at + 1;
                if c == ')' {
                    break;
                }
            }
            _ => {}
        }
    }
    arguments
}

fn literal(argument: &str) -> Option<&str> {
    argument.strip_prefix('"')?.strip_suffix('"')
}

/// The value of an argument that is a string literal, or a constant in `code`.
fn string<'a>(code: &'a str, argument: &'a str) -> Option<&'a str> {
    let constant = || code.split_once(&format!("const {argument}: &str = "))?.1.split(';').next();
    literal(argument).or_else(|| literal(constant()?))
}
