//! The key `keep` of a backup.

use std::borrow::Cow;
use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::InvalidValue;

const HINT: &str = "write `36h`, `14d`, `8w`, `6mo` or `1y`";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention(pub(crate) RetentionRules);

/// Keeps all recent backups, and fewer of the older ones.
///
/// ```yaml
/// backups:
///   offsite:
///     service: service01
///     keep: {all: 7d, daily: 14, weekly: 8, monthly: 12}
///     repository: {directory: /mnt/far}
///     password: {file: ./backup.password}
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct RetentionRules {
    /// How far back a restore can go to any time: `7d`. The default is `1d`.
    pub all: RetentionPeriod,
    /// The number of days whose last backup is kept: `14`.
    pub daily: u16,
    /// The same for weeks: `8`. For a database, this is the last full backup.
    pub weekly: u16,
    /// The same for months: `12`.
    pub monthly: u16,
}

/// A number of hours, days, weeks, months or years: `36h`, `14d`, `8w`, `6mo` or `1y`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct RetentionPeriod {
    pub(crate) hours: u32,
}

impl RetentionPeriod {
    /// Months and years are the longest ones. `m` could also mean minutes.
    fn parse(text: &str) -> Result<Self, InvalidValue> {
        let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(0));
        let hours = match unit.trim().to_ascii_lowercase().as_str() {
            "h" | "hour" | "hours" => 1,
            "d" | "day" | "days" => 24,
            "w" | "week" | "weeks" => 24 * 7,
            "mo" | "month" | "months" => 24 * 31,
            "y" | "year" | "years" => 24 * 366,
            _ => 0,
        };
        match number.parse::<u16>().map_or(0, u32::from) * hours {
            0 => Err(InvalidValue::new(format!("`{text}` is not a period"), HINT)),
            hours => Ok(Self { hours }),
        }
    }
}

impl TryFrom<String> for RetentionPeriod {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).map_err(|_| format!("`{text}` is not a period: {HINT}"))
    }
}

impl From<RetentionPeriod> for String {
    fn from(RetentionPeriod { hours }: RetentionPeriod) -> Self {
        if hours % 24 == 0 { format!("{}d", hours / 24) } else { format!("{hours}h") }
    }
}

impl Default for RetentionRules {
    fn default() -> Self {
        Retention::of(RetentionPeriod { hours: 24 }).0
    }
}

impl Default for Retention {
    fn default() -> Self {
        Self::of(RetentionPeriod { hours: 14 * 24 })
    }
}

impl Retention {
    fn of(all: RetentionPeriod) -> Self {
        Self(RetentionRules { all, daily: 0, weekly: 0, monthly: 0 })
    }

    fn is_period(self) -> bool {
        self == Self::of(self.0.all)
    }
}

/// Prints the value as a spec has it.
impl fmt::Display for Retention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let RetentionRules { all, daily, weekly, monthly } = self.0;
        if self.is_period() {
            return f.write_str(&String::from(all));
        }
        write!(f, "{{all: {}", String::from(all))?;
        for (key, count) in [("daily", daily), ("weekly", weekly), ("monthly", monthly)] {
            if count > 0 {
                write!(f, ", {key}: {count}")?;
            }
        }
        f.write_str("}")
    }
}

impl Serialize for Retention {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.is_period() { self.0.all.serialize(serializer) } else { self.0.serialize(serializer) }
    }
}

impl<'de> Deserialize<'de> for Retention {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct RulesReader;
        impl<'de> MapReader<'de, Retention> for RulesReader {
            fn read<A: MapAccess<'de>>(self, entries: A) -> Result<Retention, A::Error> {
                RetentionRules::deserialize(MapAccessDeserializer::new(entries)).map(Retention)
            }
        }
        let expected = "a period such as `14d`, or a map with `all`, `daily`, `weekly` or `monthly`";
        word_or_map(deserializer, expected, |word| RetentionPeriod::parse(word).map(Self::of), RulesReader)
    }
}

impl JsonSchema for Retention {
    fn schema_name() -> Cow<'static, str> {
        "Retention".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "Which backups are kept: all of a period such as `14d`, or a map with rules.",
            "oneOf": [generator.subschema_for::<RetentionPeriod>(), generator.subschema_for::<RetentionRules>()]
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_period_is_never_shorter_than_it_says_and_needs_a_clear_unit() {
        let read = |text| RetentionPeriod::parse(text).map(String::from).unwrap_or_default();
        assert_eq!(["36h", "14 days", "2W", "3mo", "1y"].map(read), ["36h", "14d", "14d", "93d", "366d"]);
        assert_eq!(["14", "0d", "3m", "-1d", "1.5y", ""].map(read), [""; 6]);
    }
}
