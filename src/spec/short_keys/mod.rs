//! Replaces the short keys of a spec by the keys that they stand for, before anything else reads it. So both forms give
//! the same [`Spec`](crate::desired::Spec), and no planner knows a short key.
//!
//! A new key has the position of the short one, so that its errors point to a line that the user has written.

mod backups;
mod smart_plugs;
mod storage;
mod witness;

use std::collections::BTreeSet;

use serde::de::DeserializeOwned;

use super::yaml_deserializer::{self, ValueError};
use super::yaml_tree::{YamlEntry, YamlMap, YamlNode, YamlValue};
use crate::model::{Finding, Located, LongForm, Position, Severity, SpecPath, SubjectKind, VolumeName};

#[derive(Default)]
pub(super) struct Expansion {
    pub findings: Vec<Located>,
    /// The objects that are incomplete because of these errors.
    pub invalid: Vec<SpecPath>,
    pub long_forms: Vec<LongForm>,
    pub removed_storage: BTreeSet<VolumeName>,
}

pub(super) fn expand(root: &mut YamlNode) -> Expansion {
    let mut expansion = Expansion::default();
    if let YamlValue::Map(root) = &mut root.value {
        expansion.storage(root);
        expansion.backups(root);
        expansion.smart_plugs(root);
        expansion.witness(root);
    }
    expansion
}

impl Expansion {
    fn error(&mut self, (at, path): (&Position, SpecPath), code: &'static str, message: String, hint: String) {
        let hint = Some(hint).filter(|hint| !hint.is_empty());
        self.findings.push(Located {
            at: at.clone(),
            finding: Finding { path, severity: Severity::Error, code, message, hint },
        });
    }

    /// Reads the value of a short key at `path`, or reports why that is impossible.
    fn read<T: DeserializeOwned>(&mut self, path: SpecPath, entry: &YamlEntry) -> Option<T> {
        let ValueError { at, code, message, hint, is_reported } = match yaml_deserializer::read(entry) {
            Ok(value) => return Some(value),
            Err(error) => error,
        };
        if !is_reported {
            self.error((at.as_ref().unwrap_or(&entry.at), path), code, message, hint);
        }
        None
    }

    fn note(&mut self, kind: SubjectKind, name: &str, value: &YamlNode) {
        self.long_forms.push(LongForm { kind, name: name.to_owned(), value: one_line(value) });
    }
}

/// Creates values at one position.
#[derive(Clone, Copy)]
struct ValuesAt<'a>(&'a Position);

impl ValuesAt<'_> {
    fn node(self, value: YamlValue) -> YamlNode {
        YamlNode { at: self.0.clone(), value }
    }

    fn word(self, text: impl Into<String>) -> YamlNode {
        self.node(YamlValue::Scalar { text: text.into(), plain: true })
    }

    fn entry(self, key: &str, value: YamlNode) -> YamlEntry {
        YamlEntry { key: key.to_owned(), at: self.0.clone(), lacks_colon: false, value }
    }

    fn map<'k>(self, entries: impl IntoIterator<Item = (&'k str, YamlNode)>) -> YamlNode {
        let mut map = YamlMap::default();
        for (key, value) in entries {
            _ = map.add(self.entry(key, value));
        }
        self.node(YamlValue::Map(map))
    }

    /// The map at `key`, which is created if it is missing or empty. `None` for another value, which the reader reports.
    fn map_in<'m>(self, parent: &'m mut YamlMap, key: &str) -> Option<&'m mut YamlMap> {
        _ = parent.add(self.entry(key, self.map([])));
        let node = parent.value_mut(key)?;
        if node.value == YamlValue::Nothing {
            *node = self.map([]);
        }
        node.as_map_mut()
    }
}

/// Takes `key` out of each entry of `section`. Returns the names of these entries, with what was taken.
fn take_from_each(root: &mut YamlMap, section: &str, key: &str) -> Vec<(String, YamlEntry)> {
    let entries = root.value_mut(section).and_then(YamlNode::as_map_mut).into_iter().flat_map(YamlMap::values_mut);
    entries.filter_map(|(name, value)| Some((name.to_owned(), value.as_map_mut()?.remove(key)?))).collect()
}

fn is_absent(object: &YamlNode) -> bool {
    object.get("state").is_some_and(|state| state.is_text("absent"))
}

fn one_line(node: &YamlNode) -> String {
    match &node.value {
        YamlValue::Scalar { text, .. } => text.clone(),
        YamlValue::List(items) => format!("[{}]", items.iter().map(one_line).collect::<Vec<_>>().join(", ")),
        YamlValue::Map(map) => {
            let entries = map.entries().iter().map(|it| format!("{}: {}", it.key, one_line(&it.value)));
            format!("{{{}}}", entries.collect::<Vec<_>>().join(", "))
        }
        YamlValue::Nothing | YamlValue::Refused => String::new(),
    }
}

#[cfg(test)]
mod tests;
