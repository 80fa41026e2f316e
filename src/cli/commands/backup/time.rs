//! The value of `--to`.

use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, SpanRelativeTo, Timestamp};

use crate::model::RestoreTarget;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TypedTime {
    Exact(RestoreTarget),
    /// A negative duration.
    Ago(jiff::SignedDuration),
}

impl TypedTime {
    /// `now` is the time of the nodes, whose clocks have dated the transactions.
    pub(super) fn at(self, now: Timestamp) -> RestoreTarget {
        match self {
            Self::Exact(target) => target,
            Self::Ago(ago) => RestoreTarget::Time(now.checked_add(ago).unwrap_or(Timestamp::UNIX_EPOCH)),
        }
    }
}

pub(super) fn parse(text: &str) -> Result<TypedTime, &'static str> {
    in_zone(text, &TimeZone::system())
}

fn in_zone(text: &str, zone: &TimeZone) -> Result<TypedTime, &'static str> {
    let exact = |time| Ok(TypedTime::Exact(RestoreTarget::Time(time)));
    // PostgreSQL's log ends a time with ` UTC`, and `date` has a space before the offset.
    let text = text.trim().replace(" UTC", "Z").replace(" +", "+").replace(" -", "-");
    if text == "latest" {
        Ok(TypedTime::Exact(RestoreTarget::Latest))
    } else if let Ok(time) = text.parse() {
        exact(time)
    } else if let Some(local) = text.parse::<DateTime>().ok().filter(|_| text.contains(':')) {
        let time = zone.to_ambiguous_timestamp(local).unambiguous();
        exact(time.map_err(|_| "the clocks change at this local time, so add its offset, such as `+02:00`")?)
    } else {
        let span = text.parse::<Span>().ok().filter(|_| text.ends_with(" ago"));
        let ago = span.and_then(|span| span.to_duration(SpanRelativeTo::days_are_24_hours()).ok());
        ago.map(TypedTime::Ago).ok_or("expected `latest`, `10m ago`, `2030-01-31 14:05:00` or `2030-01-31T14:05:00Z`")
    }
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
            "10m ago",
            "10 minutes ago",
        ] {
            assert_eq!(in_zone(text, &zone).unwrap().at(now).to_string(), "2030-01-31T13:05:00Z", "{text}");
        }
        for wrong in ["2030-01-31", "10m", "yesterday", "14:05", "2030-10-27 02:30", "2030-01-31 14:05 EST"] {
            assert!(in_zone(wrong, &zone).is_err(), "{wrong}");
        }
    }
}
