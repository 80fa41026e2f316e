//! The value of `--to`.

use jiff::civil::{DateTime, Time};
use jiff::fmt::rfc2822;
use jiff::tz::TimeZone;
use jiff::{Span, SpanRelativeTo, Timestamp, Zoned};

use crate::model::{RestoreTarget, StoredBackup};

const EXPECTED: &str =
    "expected `latest`, a backup's ID, `yesterday`, `10m ago`, `2030-01-31 14:05:00` or `2030-01-31T14:05:00Z`";
const UNKNOWN_ZONE: &str = "the time zone is unknown, so write an offset, such as `+02:00`";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TypedTime {
    Exact(RestoreTarget),
    /// A negative duration.
    Ago(jiff::SignedDuration),
    /// A local time on the day before.
    Yesterday(Time, TimeZone),
    /// The end of the backup with this label.
    Of(String),
}

impl TypedTime {
    /// `now` is the time of the nodes, whose clocks have dated the transactions. `None` for an unknown label.
    pub(crate) fn at(&self, now: Timestamp, backups: &[StoredBackup]) -> Option<RestoreTarget> {
        Some(match self {
            Self::Exact(target) => *target,
            Self::Ago(ago) => RestoreTarget::Time(now.checked_add(*ago).unwrap_or(Timestamp::UNIX_EPOCH)),
            Self::Yesterday(time, zone) => {
                let day = zone.to_datetime(now).date().yesterday().ok()?;
                RestoreTarget::Time(zone.to_timestamp(day.to_datetime(*time)).ok()?)
            }
            Self::Of(label) => RestoreTarget::Time(backups.iter().find(|it| it.label == *label)?.ended),
        })
    }
}

pub(crate) fn parse(text: &str) -> Result<TypedTime, &'static str> {
    // Without any configuration, the local time is UTC.
    let zone = TimeZone::try_system().ok().or_else(|| std::env::var_os("TZ").is_none().then_some(TimeZone::UTC));
    in_zone(text.trim(), zone.as_ref())
}

fn in_zone(text: &str, zone: Option<&TimeZone>) -> Result<TypedTime, &'static str> {
    if text == "latest" {
        Ok(TypedTime::Exact(RestoreTarget::Latest))
    } else if let Some(label) = label(text) {
        Ok(TypedTime::Of(label.to_owned()))
    } else if let Some(time) = text.strip_prefix("yesterday") {
        // The day alone means its end. `9:30` lacks a digit.
        let time = if time.is_empty() { "23:59:59" } else { time.trim() };
        let padding = if time.find(':') == Some(1) { "0" } else { "" };
        let is_local = time.contains(':') && time.chars().all(|c| c == ':' || c.is_ascii_digit());
        let time = [padding, time].concat().parse().ok().filter(|_| is_local).ok_or(EXPECTED)?;
        Ok(TypedTime::Yesterday(time, zone.ok_or(UNKNOWN_ZONE)?.clone()))
    } else if text.ends_with(" ago") {
        // `1,000s` would be one second.
        let span = text.parse::<Span>().ok().filter(|_| !text.replace(", ", " ").contains(','));
        span.and_then(|it| it.to_duration(SpanRelativeTo::days_are_24_hours()).ok()).map(TypedTime::Ago).ok_or(EXPECTED)
    } else {
        absolute(text, zone).map(|time| TypedTime::Exact(RestoreTarget::Time(time)))
    }
}

/// An ID of restic, or a label of pgBackRest such as `20300131-140500F`.
fn label(text: &str) -> Option<&str> {
    if [8, 64].contains(&text.len()) && text.chars().all(|c| c.is_ascii_hexdigit()) {
        return text.get(..8);
    }
    (text.find('-') == Some(8) && text.ends_with(['F', 'D', 'I'])).then_some(text)
}

fn absolute(text: &str, zone: Option<&TimeZone>) -> Result<Timestamp, &'static str> {
    if let Some(seconds) = text.strip_prefix('@') {
        return seconds.parse().ok().and_then(|it| Timestamp::from_second(it).ok()).ok_or(EXPECTED);
    }
    // This format takes an unknown name of a zone for UTC.
    let has_offset = text.ends_with(|c: char| c.is_ascii_digit()) || text.ends_with(" GMT");
    if let Some(time) = rfc2822::parse(text).ok().filter(|_| has_offset) {
        return Ok(time.timestamp());
    }
    // `date` has a space before the offset, and PostgreSQL's log ends a time with the name of its zone.
    let text = text.replace(" +", "+").replace(" -", "-");
    let named = text.strip_suffix(']').and_then(|it| it.split_once('[')).or_else(|| text.rsplit_once(' '));
    match named.filter(|(_, name)| name.starts_with(char::is_alphabetic)) {
        Some((time, _)) if time.parse::<Timestamp>().is_ok() => text.parse::<Zoned>().map(Into::into).or(Err(EXPECTED)),
        Some((time, "UTC" | "utc" | "GMT" | "Z")) => local(time, Some(&TimeZone::UTC)),
        Some((time, name)) if name.contains('/') => local(time, TimeZone::get(name).ok().as_ref()),
        // Several zones have the same abbreviation, so only that of this machine is clear.
        Some((time, name)) => {
            let time = local(time, zone)?;
            let is_own = zone.is_some_and(|zone| zone.to_offset_info(time).abbreviation() == name);
            is_own.then_some(time).ok_or("write a time of 24 hours with its offset, such as `14:05+02:00`")
        }
        None => text.parse().or_else(|_| local(&text, zone)),
    }
}

fn local(text: &str, zone: Option<&TimeZone>) -> Result<Timestamp, &'static str> {
    let time = text.parse::<DateTime>().ok().filter(|_| text.contains(':') && !text.contains('[')).ok_or(EXPECTED)?;
    let zone = zone.ok_or(UNKNOWN_ZONE)?;
    let time = zone.to_ambiguous_timestamp(time).unambiguous();
    time.or(Err("the clocks change at this local time, so add its offset, such as `+02:00`"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_can_be_pasted_from_a_log_and_is_never_guessed() {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let now = "2030-01-31T13:15:00Z".parse().unwrap();
        for text in [
            "2030-01-31T13:05:00Z",
            "2030-01-31 13:05:00 UTC",
            "2030-01-31 13:05:00+00",
            "2030-01-31 08:05:00 -0500",
            "2030-01-31 14:05",
            "2030-01-31 14:05:00.000 CET",
            "2030-01-31T13:05[UTC]",
            "Thu, 31 Jan 2030 15:05:00 +0200",
            "@1896095100",
            "10m ago",
            "10 minutes ago",
        ] {
            assert_eq!(
                in_zone(text, Some(&zone)).unwrap().at(now, &[]).unwrap().to_string(),
                "2030-01-31T13:05:00Z",
                "{text}"
            );
        }
        for wrong in [
            "2030-01-31",
            "10m",
            "yesterday 14",
            "yesterday 14:05+09:00",
            "14:05",
            "2030-10-27 02:30",
            "2030-01-31 14:05 EST",
            "2030-01-31 14:05 CEST",
            "2030-01-31 02:05 PM",
            "2030-01-31 14:05 UTC+2",
            "2030-01-31T14:05[+05:00]",
            "2030-01-31T14:05[Mars/Gale]",
            "Thu, 31 Jan 2030 14:05:00 IST",
            "1,000s ago",
        ] {
            assert!(in_zone(wrong, Some(&zone)).is_err(), "{wrong}");
        }
        assert!(in_zone("2030-01-31 14:05", None).is_err());
    }

    #[test]
    fn yesterday_ends_at_local_midnight() {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        for (text, now, meant) in [
            ("yesterday", "2030-01-31T13:15:00Z", "2030-01-30T22:59:59Z"),
            ("yesterday", "2030-01-31T23:15:00Z", "2030-01-31T22:59:59Z"),
            ("yesterday 9:30", "2030-03-31T12:00:00Z", "2030-03-30T08:30:00Z"),
        ] {
            assert_eq!(in_zone(text, Some(&zone)).unwrap().at(now.parse().unwrap(), &[]).unwrap().to_string(), meant);
        }
    }
}
