//! When a backup or a comparison runs.

use jiff::{Span, SpanRelativeTo};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const HOUR: u32 = 3600;
const DAY: u32 = 24 * HOUR;
/// The nodes take this period for the months of the calendar.
const MONTH: u32 = 31 * DAY;
/// In the order of the first week of 1970, from which the nodes count.
const WEEKDAYS: [&str; 7] = ["thursday", "friday", "saturday", "sunday", "monday", "tuesday", "wednesday"];

/// `hourly`, an interval such as `15m` or `6h`, or a day: `daily`, `weekly` (on Sunday), `saturday` or `monthly` (on the
/// first). A day can have a time in UTC: `daily 02:30`. The default time is midnight.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct BackupSchedule {
    text: String,
    /// The seconds between two runs.
    pub(crate) period: u32,
    /// When the first run of 1970 would have been, in seconds.
    pub(crate) offset: u32,
}

impl Default for BackupSchedule {
    fn default() -> Self {
        Self { text: "daily".to_owned(), period: DAY, offset: 0 }
    }
}

impl BackupSchedule {
    pub(crate) fn weekly() -> Self {
        Self { text: "weekly".to_owned(), period: 7 * DAY, offset: 3 * DAY }
    }
}

impl TryFrom<String> for BackupSchedule {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let Some((period, offset)) = period_and_offset(&text) else {
            return Err(format!(
                "`{text}` is not a schedule: write `hourly`, `daily 02:30`, `saturday 23:00` or `monthly`, with \
                 times in UTC, or an interval from `5m` to `4w`"
            ));
        };
        Ok(Self { text, period, offset })
    }
}

fn period_and_offset(text: &str) -> Option<(u32, u32)> {
    // `6M` can mean months as well as minutes.
    if text.split(|c: char| !c.is_alphabetic()).any(|unit| unit == "M") {
        return None;
    }
    let text = text.trim_start_matches('@').to_ascii_lowercase();
    let is_filler = |word: &&str| ["every", "at", "on", "utc"].contains(word);
    let words: Vec<&str> = text.split_whitespace().filter(|word| !is_filler(word)).collect();
    let is_weekday = |day: &str| days(day).is_some_and(|(period, _)| period == 7 * DAY);
    let words = match &words[..] {
        ["weekly" | "week", day, ..] if is_weekday(day) => &words[1..],
        all => all,
    };
    let on = |day: &str, time: &str| {
        let (period, first_day) = days(day)?;
        Some((period, first_day * DAY + time_of_day(time)?))
    };
    match words[..] {
        ["hourly" | "hour"] => Some((HOUR, 0)),
        // `every 02:30` could be an interval.
        [time] if time.contains(':') => on("daily", time).filter(|_| !text.contains("every")),
        [day, time] if time.contains(':') => on(day, time),
        [day] if days(day).is_some() => on(day, "0:00"),
        // In a span, a time of day would count as further hours.
        _ if text.contains(':') => None,
        _ => Some((interval(&words.join(" "))?, 0)),
    }
}

/// The period, and its first day in 1970.
fn days(word: &str) -> Option<(u32, u32)> {
    match word {
        "daily" | "day" | "nightly" => Some((DAY, 0)),
        "weekly" | "week" => days("sunday"),
        "monthly" | "month" => Some((MONTH, 0)),
        _ => {
            let is_meant = |name: &str| word.len() >= 3 && format!("{name}s").starts_with(word);
            (0..).zip(WEEKDAYS).find(|(_, name)| is_meant(name)).map(|(index, _)| (7 * DAY, index))
        }
    }
}

fn time_of_day(text: &str) -> Option<u32> {
    let parts: Vec<&str> = text.strip_suffix('z').unwrap_or(text).split(':').collect();
    let ([hour, minute] | [hour, minute, "00"]) = parts[..] else { return None };
    let below = |text: &str, limit| text.parse::<u32>().ok().filter(|number| *number < limit);
    Some(below(hour, 24)? * HOUR + below(minute, 60)? * 60)
}

fn interval(text: &str) -> Option<u32> {
    let duration = text.parse::<Span>().ok()?.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    u32::try_from(duration.as_secs()).ok().filter(|seconds| (300..=28 * DAY).contains(seconds))
}

/// A schedule such as `daily 02:30`, `saturday` or `monthly`, with times in UTC, or `never`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct CheckSchedule(pub(crate) Option<BackupSchedule>);

impl TryFrom<String> for CheckSchedule {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let text = Some(text).filter(|text| !text.eq_ignore_ascii_case("never"));
        text.map(BackupSchedule::try_from).transpose().map(Self).map_err(|error| format!("{error}, or `never`"))
    }
}

impl From<CheckSchedule> for String {
    fn from(schedule: CheckSchedule) -> Self {
        schedule.0.map_or_else(|| "never".to_owned(), String::from)
    }
}

impl From<BackupSchedule> for String {
    fn from(schedule: BackupSchedule) -> Self {
        schedule.text
    }
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;

    #[test]
    fn a_schedule_begins_at_its_weekday_and_time() {
        for (text, days, first) in [
            ("daily", 1, "Thursday 00:00"),
            ("Daily 2:30", 1, "Thursday 02:30"),
            ("daily 02:30 UTC", 1, "Thursday 02:30"),
            ("every day at 02:30:00", 1, "Thursday 02:30"),
            ("02:30", 1, "Thursday 02:30"),
            ("every 2 days", 2, "Thursday 00:00"),
            ("Sun 02:00", 7, "Sunday 02:00"),
            ("weekly on tuesday at 02:00", 7, "Tuesday 02:00"),
            ("@daily", 1, "Thursday 00:00"),
            ("mondays", 7, "Monday 00:00"),
            ("monthly 04:00", 31, "Thursday 04:00"),
            ("weekly", 7, "Sunday 00:00"),
            ("wednesday 23:59", 7, "Wednesday 23:59"),
        ] {
            let BackupSchedule { period, offset, .. } = BackupSchedule::try_from(text.to_owned()).unwrap();
            let at = Timestamp::from_second(offset.into()).unwrap().strftime("%A %R").to_string();
            assert_eq!((period, at.as_str()), (days * DAY, first));
        }
        assert_eq!(BackupSchedule::try_from("weekly".to_owned()), Ok(BackupSchedule::weekly()));
        let times = ["hourly 00:30", "daily 24:00", "daily 2", "daily 2:30 CET", "daily 2:30 pm"];
        for wrong in times.into_iter().chain(["", "0 2 * * *", "1m", "31d", "6M", "every 2 days 02:30:00"]) {
            assert!(BackupSchedule::try_from(wrong.to_owned()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_interval_begins_at_midnight() {
        assert_eq!(["15m", "every 6h"].map(period_and_offset), [Some((900, 0)), Some((6 * HOUR, 0))]);
    }
}
