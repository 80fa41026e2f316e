//! Shortens a serialized spec to what a person would write. The JSON Schema says which values are defaults, and where a
//! word can replace a map.
//!
//! Attributes of serde cannot do this, because the same types are saved in the CIB in their long form.

use std::sync::LazyLock;

use serde::Deserialize;
use serde_json::{Map, Value};

use super::tree::{Commented, OutputMap, OutputValue};
use crate::desired::Filesystem;
use crate::spec::schema::SCHEMA;

static ROOT: LazyLock<Value> = LazyLock::new(|| serde_json::from_str(SCHEMA).expect("the schema is JSON"));

pub(super) fn shorten(spec: &mut OutputValue) {
    shorten_at(&[], spec, &Forms::of([&*ROOT]));
}

/// `path` has the keys above `value`, without positions in lists.
fn shorten_at(path: &[&str], value: &mut OutputValue, forms: &Forms) {
    match value {
        OutputValue::Text(text) if forms.needs_no_quotes(text) => *value = OutputValue::Literal(std::mem::take(text)),
        OutputValue::Text(_) | OutputValue::Literal(_) => {}
        OutputValue::List(list) => {
            let forms = forms.of_items();
            list.items.iter_mut().for_each(|item| shorten_at(path, &mut item.value, &forms));
            list.has_rows = matches!(path, ["services", _, "resources"]);
        }
        OutputValue::Map(map) => {
            map.entries.retain_mut(|Commented { value: (key, value), .. }| {
                let forms = forms.of_key(key);
                let is_default = forms.is_default(value) || is_default_filesystem(path, key, value);
                shorten_at(&[path, &[key.as_str()]].concat(), value, &forms);
                !is_default
            });
            map.is_section = match path {
                [] | ["services", _] | ["services", _, "resources", _, "secrets"] => true,
                [_] => forms.is_by_name(),
                _ => false,
            };
            if let Some(word) = word(map).filter(|_| forms.can_be_word()) {
                *value = OutputValue::Text(word);
            }
        }
    }
}

/// The schema has no default for the file system of a brick, because only a brick with a device has one.
fn is_default_filesystem(path: &[&str], key: &str, value: &OutputValue) -> bool {
    matches!((path, key, value), ([.., "bricks" | "absentBricks"], "filesystem", OutputValue::Text(name)) if name == Filesystem::default().name())
}

/// The word that says the same as `map`.
fn word(map: &OutputMap) -> Option<String> {
    use OutputValue::Text;
    let entries: Vec<_> =
        map.entries.iter().map(|Commented { value: (key, value), .. }| (key.as_str(), value)).collect();
    match entries[..] {
        // `mount: {name: data}`
        [(_, Text(word))] => Some(word.clone()),
        // `transport: {ssh: {}}`
        [(key, OutputValue::Map(settings))] if settings.entries.is_empty() => Some(key.to_owned()),
        [("node", Text(node)), ("path", Text(path))] => Some(format!("{node}:{path}")),
        _ => None,
    }
}

/// The JSON Schemas of all forms that a value may have, with references and alternatives resolved.
struct Forms(Vec<&'static Value>);

impl Forms {
    fn of(schemas: impl IntoIterator<Item = &'static Value>) -> Self {
        let mut all = Vec::new();
        for schema in schemas.into_iter().filter(|schema| schema.is_object()) {
            let definition = schema["$ref"].as_str().and_then(|path| ROOT.pointer(path.strip_prefix('#')?));
            let alternatives = ["oneOf", "anyOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten();
            all.push(schema);
            all.extend(Self::of(alternatives.chain(definition).collect::<Vec<_>>()).0);
        }
        Self(all)
    }

    fn of_items(&self) -> Self {
        Self::of(self.0.iter().map(|form| &form["items"]))
    }

    fn of_key(&self, key: &str) -> Self {
        Self::of(self.0.iter().flat_map(|form| {
            let by_pattern = form["patternProperties"].as_object().into_iter().flat_map(Map::values);
            by_pattern.chain([&form["properties"][key], &form["additionalProperties"]])
        }))
    }

    fn is_default(&self, value: &OutputValue) -> bool {
        let mut defaults = self.0.iter().filter_map(|form| OutputValue::deserialize(form.get("default")?).ok());
        defaults.any(|default| default == *value)
    }

    /// Whether this is a map whose keys the user chooses.
    fn is_by_name(&self) -> bool {
        self.0.iter().all(|form| form.get("properties").is_none())
    }

    fn can_be_word(&self) -> bool {
        self.0.iter().any(|form| form["type"] == "string" || form.get("enum").is_some())
    }

    /// Whether `text` is a whole number or a flag in a place where it is read as text anyway: in an option or a choice.
    fn needs_no_quotes(&self, text: &str) -> bool {
        let is_number = text.parse::<u32>().is_ok_and(|number| number.to_string() == text);
        (is_number || ["on", "off", "true", "false"].contains(&text))
            && self.0.iter().any(|form| form["type"].is_array() || form["const"] == text)
    }
}
