//! The keys `filesystem` and `snapshots` of an image.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, Serialize};

use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::InvalidValue;

/// The file system in an image.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum ImageFilesystem {
    /// XFS commits faster, and has no snapshots.
    #[default]
    Xfs,
    /// btrfs has snapshots and checksums.
    Btrfs,
}

impl fmt::Display for ImageFilesystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// How many snapshots are kept. Each is the first one of its hour, day or week, in UTC.
/// For example: `snapshots: {hourly: 48, weekly: 0}`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SnapshotCounts {
    /// The number of hourly snapshots.
    pub hourly: u8,
    /// The number of daily snapshots.
    pub daily: u8,
    /// The number of weekly snapshots.
    pub weekly: u8,
}

impl Default for SnapshotCounts {
    fn default() -> Self {
        Self { hourly: 24, daily: 7, weekly: 4 }
    }
}

impl SnapshotCounts {
    pub(crate) const NONE: Self = Self { hourly: 0, daily: 0, weekly: 0 };

    pub(crate) fn keeps_fewer_than(self, other: Self) -> bool {
        self.hourly < other.hourly || self.daily < other.daily || self.weekly < other.weekly
    }
}

impl fmt::Display for SnapshotCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} hourly, {} daily, {} weekly", self.hourly, self.daily, self.weekly)
    }
}

/// The value of the key `snapshots`: the counts, `true` or `false`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct SnapshotChoice(pub SnapshotCounts);

impl<'de> Deserialize<'de> for SnapshotChoice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct CountsReader;
        impl<'de> MapReader<'de, SnapshotChoice> for CountsReader {
            fn read<A: MapAccess<'de>>(self, entries: A) -> Result<SnapshotChoice, A::Error> {
                SnapshotCounts::deserialize(MapAccessDeserializer::new(entries)).map(SnapshotChoice)
            }
        }
        let from_word = |word: &str| match word {
            "true" | "True" | "TRUE" => Ok(Self(SnapshotCounts::default())),
            "false" | "False" | "FALSE" => Ok(Self(SnapshotCounts::NONE)),
            _ => {
                let hint = "write `snapshots: {hourly: 24, daily: 7, weekly: 4}`, `true` or `false`";
                Err(InvalidValue::new(format!("`{word}` is not a value of `snapshots`"), hint))
            }
        };
        word_or_map(deserializer, "a map with `hourly`, `daily` and `weekly`, or `false`", from_word, CountsReader)
    }
}

impl JsonSchema for SnapshotChoice {
    fn schema_name() -> Cow<'static, str> {
        "SnapshotChoice".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let word = json_schema!({ "description": "`true` has the default numbers, and `false` no schedule.", "type": "boolean" });
        json_schema!({
            "description": "A map with the numbers of snapshots, `true` or `false`.",
            "oneOf": [word, generator.subschema_for::<SnapshotCounts>()]
        })
    }
}
