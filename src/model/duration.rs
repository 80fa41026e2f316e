//! Durations in a spec: `20s`, `3m`, `500ms`. The unit is required, because a plain number could mean anything.

use std::fmt;
use std::time::Duration;

use jiff::SignedDuration;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

/// A duration from a spec, in whole milliseconds. It is longer than zero and at most 24 hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Interval(Duration);

const LONGEST: Duration = Duration::from_secs(24 * 60 * 60);

impl Interval {
    #[must_use]
    pub const fn seconds(seconds: u64) -> Self {
        Self(Duration::from_secs(seconds))
    }

    #[must_use]
    pub const fn duration(self) -> Duration {
        self.0
    }

    #[must_use]
    pub fn milliseconds(self) -> u64 {
        u64::try_from(self.0.as_millis()).unwrap_or(u64::MAX)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a valid duration: write a number with its unit, such as `20s`, `500ms` or `3m`, up to 24 hours")]
pub struct InvalidDuration(String);

impl TryFrom<String> for Interval {
    type Error = InvalidDuration;

    fn try_from(text: String) -> Result<Self, InvalidDuration> {
        // jiff also parses ISO 8601 (`PT3M`), spaces and signs.
        let is_plain = text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
        let parsed = text.parse::<SignedDuration>().ok().and_then(|parsed| Duration::try_from(parsed).ok());
        let is_whole = |duration: &Duration| duration.subsec_nanos().is_multiple_of(1_000_000);
        match parsed.filter(is_whole).filter(|duration| is_plain && !duration.is_zero() && *duration <= LONGEST) {
            Some(duration) => Ok(Self(duration)),
            None => Err(InvalidDuration(text)),
        }
    }
}

impl fmt::Display for Interval {
    /// Uses minutes, seconds or milliseconds, whichever is the largest unit that gives a whole number.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = self.milliseconds();
        let (number, unit) = match ms {
            ms if ms.is_multiple_of(60_000) => (ms / 60_000, "m"),
            ms if ms.is_multiple_of(1000) => (ms / 1000, "s"),
            ms => (ms, "ms"),
        };
        f.pad(&format!("{number}{unit}"))
    }
}

impl From<Interval> for String {
    fn from(interval: Interval) -> Self {
        interval.to_string()
    }
}

impl JsonSchema for Interval {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Interval".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "pattern": "^([0-9]+(ms|s|m|h))+$",
            "description": "A valid duration with its unit: `20s`, `500ms` or `3m`, at most 24 hours."
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_needs_a_unit_and_is_between_a_millisecond_and_a_day() {
        let parse = |text: &str| Interval::try_from(text.to_owned()).map(Interval::milliseconds).ok();
        assert_eq!(
            [parse("20s"), parse("500ms"), parse("3m"), parse("1h30m")],
            [Some(20_000), Some(500), Some(180_000), Some(5_400_000)]
        );
        for wrong in ["", "20", "20 s", "-3s", "0s", "25h", "1us", "s", "1e3s", "20S", "P1D"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_duration_is_printed_in_the_largest_unit_that_gives_a_whole_number() {
        let print = |text: &str| Interval::try_from(text.to_owned()).unwrap().to_string();
        assert_eq!([print("120s"), print("90s"), print("1500ms")], ["2m", "90s", "1500ms"]);
    }
}
