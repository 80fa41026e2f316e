//! When a backup runs, and how long it is kept.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const HOUR: u32 = 3600;
const DAY: u32 = 24 * HOUR;
/// In the order of the first week of 1970, from which the nodes count.
const WEEKDAYS: [&str; 7] = ["thursday", "friday", "saturday", "sunday", "monday", "tuesday", "wednesday"];

/// `hourly`, `daily`, `weekly` (on Sunday) or a weekday such as `saturday`. All but the first can have a time in UTC:
/// `daily 02:30`. The default time is midnight.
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

impl TryFrom<String> for BackupSchedule {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let Some((period, offset)) = period_and_offset(&text.to_ascii_lowercase()) else {
            return Err(format!(
                "`{text}` is not a schedule: write `hourly`, `daily`, `weekly`, `daily 02:30` or `saturday 23:00`"
            ));
        };
        Ok(Self { text, period, offset })
    }
}

fn period_and_offset(text: &str) -> Option<(u32, u32)> {
    let (word, time) = text.split_once(' ').unwrap_or((text, "0:00"));
    let (hour, minute) = time.trim().split_once(':')?;
    let below = |text: &str, limit| text.parse::<u32>().ok().filter(|number| *number < limit);
    let time = below(hour, 24)? * HOUR + below(minute, 60)? * 60;
    match word {
        "hourly" => (word == text).then_some((HOUR, 0)),
        "daily" => Some((DAY, time)),
        _ => {
            let day = if word == "weekly" { "sunday" } else { word };
            (0..).zip(WEEKDAYS).find(|(_, name)| *name == day).map(|(index, _)| (7 * DAY, index * DAY + time))
        }
    }
}

impl From<BackupSchedule> for String {
    fn from(schedule: BackupSchedule) -> Self {
        schedule.text
    }
}

/// A number of days or weeks: `14d` or `8w`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct Retention {
    pub(crate) days: u32,
}

impl Default for Retention {
    fn default() -> Self {
        Self { days: 14 }
    }
}

impl TryFrom<String> for Retention {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let number = |unit| text.strip_suffix(unit)?.parse::<u16>().ok().filter(|it| *it > 0).map(u32::from);
        match number('d').or_else(|| Some(number('w')? * 7)) {
            Some(days) => Ok(Self { days }),
            None => Err(format!("`{text}` is not a number of days or weeks: write `14d` or `8w`")),
        }
    }
}

impl From<Retention> for String {
    fn from(retention: Retention) -> Self {
        format!("{}d", retention.days)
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
            ("weekly", 7, "Sunday 00:00"),
            ("wednesday 23:59", 7, "Wednesday 23:59"),
        ] {
            let BackupSchedule { period, offset, .. } = BackupSchedule::try_from(text.to_owned()).unwrap();
            let at = Timestamp::from_second(offset.into()).unwrap().strftime("%A %R").to_string();
            assert_eq!((period, at.as_str()), (days * DAY, first));
        }
        for wrong in ["", "0 2 * * *", "hourly 00:30", "daily 24:00", "daily 2", "monthly"] {
            assert!(BackupSchedule::try_from(wrong.to_owned()).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_retention_needs_days_or_weeks() {
        let days = |text: &str| Retention::try_from(text.to_owned()).ok().map(|it| it.days);
        assert_eq!(["14d", "2w", "14", "0d", "3m"].map(days), [Some(14), Some(14), None, None, None]);
    }
}
