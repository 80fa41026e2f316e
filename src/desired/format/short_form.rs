//! Reads values that are either a word or a map: `transport: local`, or `transport: {ssh: {user: root}}`.
//!
//! For a mistake inside the map, serde's `untagged` reports only "did not match any variant". This visitor chooses the
//! form first, so that the error names the wrong key and its position.

use std::fmt;
use std::marker::PhantomData;

use serde::Deserializer;
use serde::de::{Error, MapAccess, Visitor};

use crate::model::InvalidValue;

/// Reads a value that is either a word or a map.
///
/// # Errors
/// Returns the error of `word` for a word, the error of `map` for a map, and "expected `expected`" for any other value.
pub(crate) fn word_or_map<'de, D, T>(
    deserializer: D,
    expected: &'static str,
    word: fn(&str) -> Result<T, InvalidValue>,
    map: impl MapReader<'de, T>,
) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
{
    deserializer.deserialize_any(WordOrMap { expected, word, map, value: PhantomData })
}

/// Reads a value from the entries of a map.
pub(crate) trait MapReader<'de, T> {
    fn read<A: MapAccess<'de>>(self, entries: A) -> Result<T, A::Error>;
}

struct WordOrMap<T, M> {
    expected: &'static str,
    word: fn(&str) -> Result<T, InvalidValue>,
    map: M,
    value: PhantomData<T>,
}

impl<'de, T, M: MapReader<'de, T>> Visitor<'de> for WordOrMap<T, M> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.expected)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<T, E> {
        (self.word)(text).map_err(InvalidValue::into_error)
    }

    /// The CIB has the spec as JSON, in which `false` is no word.
    fn visit_bool<E: Error>(self, value: bool) -> Result<T, E> {
        self.visit_str(&value.to_string())
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<T, A::Error> {
        self.map.read(entries)
    }
}
