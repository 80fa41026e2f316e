//! The values of a spec on their way to YAML. Unlike `serde_json::Value`, maps keep their order and can have comments.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum OutputValue {
    /// A string, which gets quotes if it could be read as something else.
    Text(String),
    /// A number, a flag or a keyword, which never gets quotes.
    Literal(String),
    List(OutputList),
    Map(OutputMap),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OutputList {
    pub items: Vec<Commented<OutputValue>>,
    /// Whether each item has a line of its own, even if the list is short.
    pub has_rows: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OutputMap {
    pub entries: Vec<Commented<(String, OutputValue)>>,
    /// Whether each entry has a line of its own, even if the map is short.
    pub is_section: bool,
}

/// An entry of a map or a list, with the comment above it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Commented<T> {
    pub comment: Option<String>,
    pub value: T,
}

/// A comment for the value at `path`.
pub(super) struct PlacedComment<'a> {
    pub path: &'a [String],
    pub text: &'a str,
    /// The sort key among the comments above one value, lowest first.
    pub number: usize,
}

impl OutputValue {
    /// Converts `value` by way of JSON text, in which the fields of a struct keep their order.
    pub fn of(value: &impl Serialize) -> serde_json::Result<Self> {
        serde_json::from_str(&serde_json::to_string(value)?)
    }

    /// Sets the value at `path`. A key that is missing is added at the end of its map.
    pub fn set(&mut self, path: &[String], new: Self) {
        let Some((key, below)) = path.split_first() else {
            *self = new;
            return;
        };
        let Self::Map(OutputMap { entries, .. }) = self else { return };
        let index = entries.iter().position(|entry| entry.value.0 == *key).unwrap_or_else(|| {
            entries.push(Commented { comment: None, value: (key.clone(), Self::Map(OutputMap::default())) });
            entries.len() - 1
        });
        entries[index].value.1.set(below, new);
    }

    /// Adds each comment above the value at its path, or above the part of the path that exists. Returns the comments
    /// for which no part of the path exists here.
    pub fn comment<'a>(&mut self, comments: Vec<PlacedComment<'a>>) -> Vec<PlacedComment<'a>> {
        let mut left = Vec::new();
        let mut by_key: BTreeMap<&str, Vec<PlacedComment<'a>>> = BTreeMap::new();
        for comment in comments {
            match comment.path.split_first() {
                Some((key, path)) => by_key.entry(key).or_default().push(PlacedComment { path, ..comment }),
                None => left.push(comment),
            }
        }
        let mut add = |key: &str, above: &mut Option<String>, value: &mut Self| {
            let mut own = by_key.remove(key).map(|own| value.comment(own)).unwrap_or_default();
            own.sort_by_key(|comment| comment.number);
            for PlacedComment { text, .. } in own {
                let above = above.get_or_insert_default();
                if !above.is_empty() {
                    above.push('\n');
                }
                above.push_str(text);
            }
        };
        match self {
            Self::Text(_) | Self::Literal(_) => {}
            Self::List(list) => {
                for (index, Commented { comment, value }) in list.items.iter_mut().enumerate() {
                    add(&index.to_string(), comment, value);
                }
            }
            Self::Map(map) => {
                for Commented { comment, value: (key, value) } in &mut map.entries {
                    add(key, comment, value);
                }
            }
        }
        left.extend(by_key.into_values().flatten());
        left
    }
}

impl<'de> Deserialize<'de> for OutputValue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(OutputVisitor)
    }
}

struct OutputVisitor;

impl<'de> Visitor<'de> for OutputVisitor {
    type Value = OutputValue;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value of a spec")
    }

    fn visit_bool<E: Error>(self, flag: bool) -> Result<OutputValue, E> {
        Ok(OutputValue::Literal(flag.to_string()))
    }

    fn visit_u64<E: Error>(self, number: u64) -> Result<OutputValue, E> {
        Ok(OutputValue::Literal(number.to_string()))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<OutputValue, E> {
        Ok(OutputValue::Text(text.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<OutputValue, A::Error> {
        let mut list = OutputList::default();
        while let Some(value) = items.next_element()? {
            list.items.push(Commented { comment: None, value });
        }
        Ok(OutputValue::List(list))
    }

    /// Leaves out keys without a value, because a spec has no `null`.
    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<OutputValue, A::Error> {
        let mut map = OutputMap::default();
        while let Some((key, value)) = entries.next_entry::<String, Option<OutputValue>>()? {
            map.entries.extend(value.map(|value| Commented { comment: None, value: (key, value) }));
        }
        Ok(OutputValue::Map(map))
    }
}
