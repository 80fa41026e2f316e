//! Deserializes values from the parsed YAML tree with serde. Every error has a position, and many have a hint.

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{self, DeserializeSeed, Deserializer, Error as _, IntoDeserializer, Unexpected, Visitor};

use super::yaml_tree::{YamlEntry, YamlNode, YamlValue};
use crate::model::{Position, did_you_mean};

/// Why a value in a spec cannot be read, such as a wrong type or an unknown key.
#[derive(Clone, Debug)]
pub(super) struct ValueError {
    /// The position of the error in the spec, once it is known.
    pub at: Option<Position>,
    /// The error code that `validate` prints, such as `bad-value`.
    pub code: &'static str,
    pub message: String,
    pub hint: String,
    /// Whether the YAML parser has already reported an error for this value, so that this one would be a duplicate.
    pub is_reported: bool,
}

impl ValueError {
    fn new(code: &'static str, message: impl Into<String>, hint: impl Into<String>) -> Self {
        Self { at: None, code, message: message.into(), hint: hint.into(), is_reported: false }
    }

    /// Sets the position of the error, unless it already has a more exact one.
    fn or_at(mut self, at: &Position) -> Self {
        self.at.get_or_insert_with(|| at.clone());
        self
    }
}

impl fmt::Display for ValueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for ValueError {}

impl de::Error for ValueError {
    /// Wraps an error from a `Deserialize` implementation. The text after the first `; ` becomes the user's hint.
    fn custom<T: fmt::Display>(message: T) -> Self {
        let message = message.to_string();
        let (message, hint) = message.split_once("; ").unwrap_or((&message, ""));
        Self::new("bad-value", message, hint)
    }

    fn unknown_field(field: &str, expected: &'static [&'static str]) -> Self {
        let all = format!("valid keys are {}", list(expected));
        Self::new("unknown-key", format!("unknown key `{field}`"), did_you_mean(field, expected.iter().copied(), all))
    }

    fn missing_field(field: &'static str) -> Self {
        Self::new("missing-key", format!("`{field}` is missing"), format!("add `{field}:`"))
    }

    fn unknown_variant(variant: &str, expected: &'static [&'static str]) -> Self {
        let all = "write one of these values";
        Self::new(
            "bad-value",
            format!("`{variant}` is not one of {}", list(expected)),
            did_you_mean(variant, expected.iter().copied(), all),
        )
    }

    fn invalid_type(unexpected: Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        let found = match unexpected {
            Unexpected::Str(text) => format!("`{text}`"),
            Unexpected::Map => "a map".to_owned(),
            Unexpected::Seq => "a list".to_owned(),
            Unexpected::Unit | Unexpected::Option => "nothing".to_owned(),
            other => other.to_string(),
        };
        Self::new("wrong-type", format!("expected {expected}, found {found}"), "")
    }
}

fn list(words: &[&str]) -> String {
    words.iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(", ")
}

/// Deserializes the value of `entry`. If the value as a whole is wrong, the error has the position of the key.
pub(super) fn read<T: de::DeserializeOwned>(entry: &YamlEntry) -> Result<T, ValueError> {
    T::deserialize(NodeDeserializer(&entry.value)).map_err(|error| error.or_at(entry.value_position()))
}

#[derive(Clone, Copy)]
struct NodeDeserializer<'a>(&'a YamlNode);

impl<'a> NodeDeserializer<'a> {
    /// The text of a scalar. For any other value, returns the error that `what` was expected.
    fn text(self, what: &str) -> Result<&'a str, ValueError> {
        let found = match &self.0.value {
            YamlValue::Scalar { text, .. } => return Ok(text),
            YamlValue::List(_) => "a list",
            YamlValue::Map(_) => "a map",
            YamlValue::Refused => return Err(self.already_reported()),
            // An empty value has no position, so the error is reported at the key.
            YamlValue::Nothing => {
                let message = format!("expected {what}, found nothing");
                return Err(ValueError::new("wrong-type", message, "write a value, or remove the key"));
            }
        };
        Err(self.wrong(format!("expected {what}, found {found}"), ""))
    }

    fn wrong(self, message: String, hint: &str) -> ValueError {
        ValueError::new("wrong-type", message, hint).or_at(&self.0.at)
    }

    fn already_reported(self) -> ValueError {
        ValueError { is_reported: true, ..self.wrong(String::new(), "") }
    }

    /// Parses a whole number. A leading zero is an error, because other YAML readers treat `010` as octal.
    fn number<T: std::str::FromStr>(self) -> Result<T, ValueError> {
        let text = self.text("a whole number")?;
        let plain = matches!(self.0.value, YamlValue::Scalar { plain: true, .. });
        if !plain {
            return Err(self.wrong(format!("expected a whole number, found the text `{text}`"), "remove the quotes"));
        }
        if text.len() > 1 && text.starts_with('0') {
            return Err(self.wrong(format!("`{text}` could be decimal or octal"), "remove the leading zero"));
        }
        text.parse().map_err(|_| self.wrong(format!("`{text}` is not a whole number, or is out of range"), ""))
    }
}

macro_rules! numbers {
    ($($method:ident $visit:ident),*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
            visitor.$visit(self.number()?).map_err(|error: ValueError| error.or_at(&self.0.at))
        })*
    };
}

impl<'de> Deserializer<'de> for NodeDeserializer<'de> {
    type Error = ValueError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        match &self.0.value {
            YamlValue::Scalar { text, .. } => {
                visitor.visit_str(text).map_err(|error: ValueError| error.or_at(&self.0.at))
            }
            YamlValue::List(items) => visitor.visit_seq(ListReader(items.iter())),
            YamlValue::Map(map) => visitor.visit_map(MapEntries { rest: map.entries().iter(), current: None }),
            YamlValue::Nothing => visitor.visit_unit(),
            YamlValue::Refused => Err(self.already_reported()),
        }
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        match self.text("`true` or `false`")? {
            "true" => visitor.visit_bool(true),
            "false" => visitor.visit_bool(false),
            other => Err(self.wrong(format!("expected `true` or `false`, found `{other}`"), "")),
        }
    }

    numbers!(
        deserialize_i8 visit_i8, deserialize_i16 visit_i16, deserialize_i32 visit_i32, deserialize_i64 visit_i64,
        deserialize_u8 visit_u8, deserialize_u16 visit_u16, deserialize_u32 visit_u32, deserialize_u64 visit_u64,
        deserialize_f32 visit_f32, deserialize_f64 visit_f64
    );

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        visitor.visit_str(self.text("text")?).map_err(|error: ValueError| error.or_at(&self.0.at))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        self.deserialize_str(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &'static str, visitor: V) -> Result<V::Value, ValueError> {
        visitor.visit_newtype_struct(self).map_err(|error: ValueError| error.or_at(&self.0.at))
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        match &self.0.value {
            YamlValue::List(items) => visitor.visit_seq(ListReader(items.iter())),
            YamlValue::Nothing => visitor.visit_seq(ListReader([].iter())),
            YamlValue::Map(_) => Err(self.wrong("expected a list, found a map".to_owned(), "")),
            YamlValue::Scalar { text, .. } => {
                Err(self.wrong(format!("expected a list, found `{text}`"), &format!("write `[{text}]`")))
            }
            YamlValue::Refused => Err(self.already_reported()),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        match &self.0.value {
            YamlValue::Map(map) => visitor.visit_map(MapEntries { rest: map.entries().iter(), current: None }),
            YamlValue::Nothing => visitor.visit_map(MapEntries { rest: [].iter(), current: None }),
            YamlValue::List(_) => Err(self.wrong("expected a map, found a list".to_owned(), "")),
            YamlValue::Scalar { text, .. } => Err(self.wrong(format!("expected a map, found `{text}`"), "")),
            YamlValue::Refused => Err(self.already_reported()),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ValueError> {
        self.deserialize_map(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ValueError> {
        let word: StrDeserializer<'_, ValueError> = self.text("a word")?.into_deserializer();
        visitor.visit_enum(word).map_err(|error| error.or_at(&self.0.at))
    }

    serde::forward_to_deserialize_any! {
        i128 u128 char bytes byte_buf unit unit_struct tuple tuple_struct identifier ignored_any
    }
}

struct ListReader<'a>(std::slice::Iter<'a, YamlNode>);

impl<'de> de::SeqAccess<'de> for ListReader<'de> {
    type Error = ValueError;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>, ValueError> {
        let Some(node) = self.0.next() else { return Ok(None) };
        seed.deserialize(NodeDeserializer(node)).map(Some).map_err(|error| error.or_at(&node.at))
    }
}

struct MapEntries<'a> {
    rest: std::slice::Iter<'a, YamlEntry>,
    current: Option<&'a YamlEntry>,
}

impl<'de> de::MapAccess<'de> for MapEntries<'de> {
    type Error = ValueError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, ValueError> {
        self.current = self.rest.next();
        let Some(entry) = self.current else { return Ok(None) };
        let key: StrDeserializer<'_, ValueError> = entry.key.as_str().into_deserializer();
        seed.deserialize(key).map(Some).map_err(|error| error.or_at(&entry.at))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, ValueError> {
        let entry = self.current.take().ok_or_else(|| ValueError::custom("a value without its key"))?;
        seed.deserialize(NodeDeserializer(&entry.value)).map_err(|error| error.or_at(entry.value_position()))
    }
}
