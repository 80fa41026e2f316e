//! The key `verify` of a volume.

use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::schedule::{BackupSchedule, CheckSchedule};
use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::InvalidValue;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum VerifySetting {
    Never,
    Scheduled(VerifySchedule),
}

impl Serialize for VerifySetting {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Never => CheckSchedule(None).serialize(serializer),
            Self::Scheduled(schedule) => schedule.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for VerifySetting {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ScheduleReader;
        impl<'de> MapReader<'de, VerifySetting> for ScheduleReader {
            fn read<A: MapAccess<'de>>(self, entries: A) -> Result<VerifySetting, A::Error> {
                VerifySchedule::deserialize(MapAccessDeserializer::new(entries)).map(VerifySetting::Scheduled)
            }
        }
        let from_word = |word: &str| match CheckSchedule::try_from(word.to_owned()) {
            Ok(CheckSchedule(Some(schedule))) => Ok(Self::Scheduled(VerifySchedule { schedule, rate: None })),
            Ok(CheckSchedule(None)) => Ok(Self::Never),
            Err(_) => Err(InvalidValue::new(
                format!("`{word}` is not a schedule"),
                "write `never`, `daily 02:30`, `saturday 23:00` or `monthly`, with times in UTC",
            )),
        };
        word_or_map(deserializer, "`never`, a schedule, or a map with settings", from_word, ScheduleReader)
    }
}

impl JsonSchema for VerifySetting {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "VerifySetting".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let word = json_schema!({ "description": "`never`, or a schedule such as `monthly`.", "type": "string" });
        json_schema!({
            "description": "When the nodes compare the replicas: `never`, a schedule, or a map with settings.",
            "oneOf": [word, generator.subschema_for::<VerifySchedule>()]
        })
    }
}

/// Compares the replicas regularly, as `bricklayer volume verify` does. The nodes do that by themselves.
///
/// ```yaml
/// volumes:
///   data00:
///     replica: 2
///     bricks: [node01:/glvol00/brick, node02:/glvol00/brick]
///     verify: {schedule: saturday 03:00, rate: 20MB}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VerifySchedule {
    /// When a comparison begins. One that was missed, or had no result, is repeated.
    pub schedule: BackupSchedule,
    /// How much it reads from each brick per second, at most. The default is `50MB`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<ReadRate>,
}

/// An amount of data per second: `50MB` or `1GB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct ReadRate {
    mib: u32,
}

impl ReadRate {
    pub(crate) fn bytes(self) -> u64 {
        u64::from(self.mib) << 20
    }
}

impl Default for ReadRate {
    fn default() -> Self {
        Self { mib: 50 }
    }
}

impl FromStr for ReadRate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |unit| text.trim_end_matches("/s").strip_suffix(unit)?.trim().parse::<u32>().ok();
        match number("MB").or_else(|| number("GB")?.checked_mul(1024)) {
            Some(mib @ 1..) => Ok(Self { mib }),
            _ => Err(format!("`{text}` is not a rate: write `50MB` or `1GB`")),
        }
    }
}

impl TryFrom<String> for ReadRate {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<ReadRate> for String {
    fn from(rate: ReadRate) -> Self {
        format!("{}MB", rate.mib)
    }
}
