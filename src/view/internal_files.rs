//! Describes the changes of the JSON files that bricklayer writes for its own programs, in place of their lines.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::model::{Difference, PacemakerConfig, Stdin, Step, SubjectKind, Work};

const FOLDERS: [&str; 2] = ["/etc/bricklayer/", "/var/lib/bricklayer/"];
/// A longer value is only reported as changed.
const LONGEST_VALUE: usize = 100;

/// The changes of a step that writes such a file. `None` for any other step.
pub(super) fn changes(step: &Step) -> Option<Vec<Difference>> {
    let (Work::Run(run), path) = (&step.work, &step.subject.name) else { return None };
    let Stdin::Text(new) = &run.command.stdin else { return None };
    let is_own = step.subject.kind == SubjectKind::File && FOLDERS.iter().any(|it| path.starts_with(it));
    is_own.then(|| between(path, step.replaces.as_deref().unwrap_or_default(), new))?
}

/// Pacemaker's configuration has a copy of the services in one attribute, which only repeats the other changes.
pub(super) fn without_saved_spec(text: &str) -> String {
    let start = format!("name=\"{}\" value=\"", PacemakerConfig::SAVED_SERVICES);
    let parts = text.split_once(&start).and_then(|(before, rest)| Some((before, rest.split_once('"')?.1)));
    parts.map_or_else(|| text.to_owned(), |(before, after)| format!("{before}{start}(a copy of the services)\"{after}"))
}

fn between(path: &str, old: &str, new: &str) -> Option<Vec<Difference>> {
    let read = |text| serde_json::from_str::<Value>(text).ok().filter(|it| it.is_object() || it.is_array());
    let (old, new) = (read(old).unwrap_or_default(), read(new)?);
    let mut changes = Vec::new();
    match path.rsplit('/').next() {
        Some("checks.json") => compare_entries("check of", &old, &new, &mut changes),
        Some("resources") => compare_entries("resource", &old, &new, &mut changes),
        _ => compare("", &old, &new, &mut changes),
    }
    Some(changes)
}

/// The members of a map, or of a list of objects that have names.
fn entries(value: &Value) -> Option<BTreeMap<&str, &Value>> {
    match value {
        Value::Null => Some(BTreeMap::new()),
        Value::Object(map) => Some(map.iter().map(|(key, value)| (key.as_str(), value)).collect()),
        Value::Array(list) => {
            list.iter().map(|it| Some((it.get("name").or(it.get("resource"))?.as_str()?, it))).collect()
        }
        _ => None,
    }
}

/// Each key with its old and its new value, where these differ.
fn differing<'a>(old: &'a Value, new: &'a Value) -> Option<Vec<(&'a str, &'a Value, &'a Value)>> {
    let (old, new) = (entries(old)?, entries(new)?);
    let keys: BTreeSet<&str> = old.keys().chain(new.keys()).copied().collect();
    let value = |all: &BTreeMap<&str, &'a Value>, key: &str| all.get(key).copied().unwrap_or(&Value::Null);
    Some(keys.into_iter().map(|key| (key, value(&old, key), value(&new, key))).filter(|(_, a, b)| a != b).collect())
}

fn compare_entries(noun: &str, old: &Value, new: &Value, changes: &mut Vec<Difference>) {
    let all = differing(old, new).unwrap_or_default().into_iter();
    changes.extend(all.map(|(key, old, new)| summary(format!("{noun} {key}"), old, new)));
}

fn compare(field: &str, old: &Value, new: &Value, changes: &mut Vec<Difference>) {
    let is_whole_entry = |a: &Value, b: &Value| field.contains(' ') && a.is_null() && b.is_object();
    if is_whole_entry(old, new) || is_whole_entry(new, old) {
        return changes.push(summary(field.to_owned(), old, new));
    }
    if let Some(members) = differing(old, new) {
        for (key, old, new) in members.into_iter().filter(|(key, ..)| *key != "name") {
            compare(format!("{field} {key}").trim_start(), old, new, changes);
        }
        return;
    }
    let [from, to] = [old, new].map(words);
    let is_readable = |text: &String| text.len() <= LONGEST_VALUE && !text.contains(['\n', '{', '=']);
    changes.push(if from.iter().chain(&to).all(is_readable) {
        Difference::between(field, from, to)
    } else {
        summary(field.to_owned(), old, new)
    });
}

fn words(value: &Value) -> Option<String> {
    let text = match value {
        Value::Null => return None,
        Value::String(text) => text.clone(),
        Value::Array(list) => list.iter().filter_map(words).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    };
    Some(if text.is_empty() { "none".to_owned() } else { text })
}

fn summary(field: String, old: &Value, new: &Value) -> Difference {
    let word = match (old, new) {
        (Value::Null, _) => "added",
        (_, Value::Null) => "removed",
        _ => "changed",
    };
    Difference::new(field, word)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(file: &str, old: &str, new: &str) -> Vec<String> {
        let line =
            |it: Difference| format!("{}: {}>{}", it.field, it.from.unwrap_or_default(), it.to.unwrap_or_default());
        between(file, old, new).unwrap().into_iter().map(line).collect()
    }

    #[test]
    fn checks_are_named_by_their_resources() {
        let old = r#"[{"resource": "a", "kind": "tcp"}, {"resource": "b"}, {"resource": "same"}]"#;
        let new = r#"[{"resource": "a", "kind": "http"}, {"resource": "c"}, {"resource": "same"}]"#;
        let expected = ["check of a: >changed", "check of b: >removed", "check of c: >added"];
        assert_eq!(lines("checks.json", old, new), expected);
    }

    #[test]
    fn other_files_show_their_short_values_even_if_the_old_file_is_damaged() {
        let old = r#"{"shares": [{"name": "a", "users": ["ann"]}], "body": "{}"}"#;
        let new = r#"{"shares": [{"name": "a", "users": ["ann", "bob"]}, {"name": "b"}], "body": "{ }"}"#;
        let expected = ["body: >changed", "shares a users: ann>ann, bob", "shares b: >added"];
        assert_eq!(lines("server.json", old, new), expected);
        assert_eq!(lines("a.json", "{\"po", r#"{"port": 25}"#), ["port: >25"]);
        assert!(between("objects", "", "user ann\n").is_none());
    }
}
