//! Formats points of simulated time as Pacemaker's programs do, by the clock of a node.

use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::Offset;

use super::name::NodeName;
use super::state::World;

// `strftime` is too slow for simulation tests, which do not optimise jiff.
const WEEKDAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const MONTHS: [&str; 12] = ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

fn timestamp(world: &World, node: &NodeName, ms: u64) -> Timestamp {
    let offset_ms = world.nodes[node].clock_offset_ms;
    let ms = World::since_1970(ms).saturating_add_signed(offset_ms);
    i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok()).unwrap_or(Timestamp::UNIX_EPOCH)
}

fn utc(world: &World, node: &NodeName, ms: u64) -> DateTime {
    Offset::UTC.to_datetime(timestamp(world, node, ms))
}

/// Formats a time like `Tue Nov 24 21:57:38 2026`.
pub fn long(world: &World, node: &NodeName, ms: u64) -> String {
    let time = utc(world, node, ms);
    let weekday = WEEKDAYS[usize::from(time.weekday().to_monday_zero_offset().unsigned_abs())];
    let month = MONTHS[usize::from(time.month().unsigned_abs()) - 1];
    format!("{weekday} {month} {:2} {} {}", time.day(), time_of_day(time), time.year())
}

/// Formats a time like `2026-11-24 21:57:38Z`.
pub fn short(world: &World, node: &NodeName, ms: u64) -> String {
    let time = utc(world, node, ms);
    format!("{}-{:02}-{:02} {}Z", time.year(), time.month(), time.day(), time_of_day(time))
}

fn time_of_day(time: DateTime) -> String {
    format!("{:02}:{:02}:{:02}", time.hour(), time.minute(), time.second())
}

/// Seconds since 1970.
pub fn seconds(world: &World, node: &NodeName, ms: u64) -> i64 {
    timestamp(world, node, ms).as_second()
}

/// In a schedule, this period stands for the months of the calendar.
pub const MONTHLY: i64 = 31 * 86_400;

/// The number of the period that contains this time.
pub fn turn(seconds: i64, period: i64) -> i64 {
    let date = jiff::tz::Offset::UTC.to_datetime(jiff::Timestamp::from_second(seconds).unwrap_or_default());
    if period == MONTHLY { 12 * i64::from(date.year()) + i64::from(date.month()) } else { seconds / period }
}
