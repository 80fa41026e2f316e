//! The volume options of `GlusterFS`, with their defaults and valid values.
//!
//! With this table, bricklayer rejects a mistyped option before it changes anything. It also recognises different
//! spellings of the same value (`on` and `enable`, `1GB` and `1024MB`), and does not set such an option again.

pub mod special;
mod table;

use std::collections::BTreeMap;
use std::fmt;

use crate::model::nearest;

/// An option of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KnownOption {
    pub name: &'static str,
    pub kind: ValueKind,
    /// The default value, or an empty string if there is none.
    pub default: &'static str,
}

/// The type and the valid range of an option. Bounds are inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueKind {
    /// A volume option that takes any text. glusterd may still reject some values.
    Any,
    /// A boolean, in any spelling that [`parse_boolean`] accepts.
    Bool,
    Int(i64, i64),
    /// A number of bytes, with or without a unit.
    Size(i64, i64),
    Percent,
    PercentOrSize,
    /// A number of seconds, or a number with a unit.
    Time(i64, i64),
    OneOf(&'static [&'static str]),
}

impl fmt::Display for ValueKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => f.write_str("any text"),
            Self::Bool => f.write_str("`on` or `off`"),
            Self::Int(min, max) => write!(f, "a whole number{}", Range(*min, *max)),
            Self::Size(min, max) => write!(f, "a size such as `64MB`{}", Range(*min, *max)),
            Self::Percent => f.write_str("a percentage from 0 to 100"),
            Self::PercentOrSize => f.write_str("a percentage or a size such as `10GB`"),
            Self::Time(min, max) => write!(f, "a number of seconds{}", Range(*min, *max)),
            Self::OneOf(words) => write!(f, "one of `{}`", words.join("`, `")),
        }
    }
}

struct Range(i64, i64);

impl fmt::Display for Range {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self(i64::MIN, i64::MAX) => Ok(()),
            Self(min, i64::MAX) => write!(f, ", at least {min}"),
            Self(min, max) => write!(f, " from {min} to {max}"),
        }
    }
}

/// The result of looking up the name of an option.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OptionLookup {
    Known(&'static KnownOption),
    /// The name has no prefix, such as `ping-timeout`. glusterd accepts this, but reports the option with its full
    /// name.
    Short(&'static KnownOption),
    /// An option that users define themselves. Its name starts with `user.`.
    OfUser,
    /// An option of the whole trusted pool, not of a volume.
    OfPool(&'static KnownOption),
    /// No known volume option has this name. Holds a similar name to suggest, if there is one.
    Unknown(Option<&'static str>),
}

/// The option group for databases, from `extras/group-db-workload` in glusterfs.
pub const DB_WORKLOAD: &[(&str, &str)] = &[
    ("performance.open-behind", "on"),
    ("performance.write-behind", "off"),
    ("performance.stat-prefetch", "off"),
    ("performance.quick-read", "off"),
    ("performance.strict-o-direct", "on"),
    ("performance.read-ahead", "off"),
    ("performance.io-cache", "off"),
    ("performance.readdir-ahead", "off"),
    ("performance.client-io-threads", "on"),
    ("server.event-threads", "4"),
    ("client.event-threads", "4"),
    ("performance.read-after-open", "yes"),
];

/// What the profile `postgresql` adds to [`DB_WORKLOAD`].
///
/// With `features.ctime`, a brick updates an extended attribute for each write, so each `fdatasync` also has to commit
/// the journal of its file system. Without it, a commit takes 0.91 ms instead of 1.31 ms. The times of a file can then
/// differ slightly between bricks, which does not matter to PostgreSQL.
pub const POSTGRESQL: &[(&str, &str)] = &[("features.ctime", "off")];

/// The option group for images of virtual machines, from `extras/group-virt.example` in glusterfs.
pub const VIRT: &[(&str, &str)] = &[
    ("performance.quick-read", "off"),
    ("performance.read-ahead", "off"),
    ("performance.io-cache", "off"),
    ("performance.low-prio-threads", "32"),
    ("network.remote-dio", "disable"),
    ("performance.strict-o-direct", "on"),
    ("cluster.eager-lock", "enable"),
    ("cluster.quorum-type", "auto"),
    ("cluster.server-quorum-type", "server"),
    ("cluster.data-self-heal-algorithm", "full"),
    ("cluster.locking-scheme", "granular"),
    ("cluster.shd-max-threads", "8"),
    ("cluster.shd-wait-qlength", "10000"),
    ("features.shard", "on"),
    ("user.cifs", "off"),
    ("cluster.choose-local", "off"),
    ("client.event-threads", "4"),
    ("server.event-threads", "4"),
    ("performance.client-io-threads", "on"),
    ("network.ping-timeout", "20"),
    ("server.tcp-user-timeout", "20"),
    ("server.keepalive-time", "10"),
    ("server.keepalive-interval", "2"),
    ("server.keepalive-count", "5"),
    ("cluster.lookup-optimize", "off"),
];

/// The value that glusterd sets for an option when it creates a volume, if it is not the default. To restore such an
/// option, this value must be set again; a reset is not enough.
#[must_use]
pub fn at_creation(name: &str, replicated: bool) -> Option<&'static str> {
    match name {
        "nfs.disable" | "storage.fips-mode-rchecksum" => Some("on"),
        "transport.address-family" => Some("inet"),
        "cluster.granular-entry-heal" if replicated => Some("on"),
        "performance.client-io-threads" if replicated => Some("off"),
        _ => None,
    }
}

/// Whether an option controls how files are split into shards.
#[must_use]
pub fn is_sharding(name: &str) -> bool {
    ["features.shard", "features.shard-block-size"].contains(&name)
}

/// Whether a volume with these options splits new files into shards.
#[must_use]
pub fn is_sharded(options: &BTreeMap<String, String>) -> bool {
    is_on(options, "features.shard")
}

/// The default value of an option. `None` if the option is unknown.
#[must_use]
pub fn default(name: &str) -> Option<&'static str> {
    match find(name) {
        OptionLookup::Known(known) | OptionLookup::OfPool(known) => Some(known.default),
        _ => None,
    }
}

/// The built-in catalog of Gluster volume options and their defaults, sorted by name.
#[must_use]
pub fn all() -> &'static [KnownOption] {
    table::KNOWN
}

/// The options of the whole trusted pool, which are set with `gluster volume set all`.
#[must_use]
pub fn of_pool() -> &'static [KnownOption] {
    table::OF_POOL
}

#[must_use]
pub fn is_of_pool(name: &str) -> bool {
    table::OF_POOL.iter().any(|known| known.name == name)
}

#[must_use]
pub fn find(name: &str) -> OptionLookup {
    if let Ok(at) = table::KNOWN.binary_search_by(|known| known.name.cmp(name)) {
        return OptionLookup::Known(&table::KNOWN[at]);
    }
    if name.strip_prefix("user.").is_some_and(|rest| !rest.is_empty()) {
        return OptionLookup::OfUser;
    }
    if let Some(known) = table::OF_POOL.iter().find(|known| known.name == name) {
        return OptionLookup::OfPool(known);
    }
    match table::KNOWN.iter().find(|known| known.name.split_once('.').is_some_and(|(_, short)| short == name)) {
        Some(known) => OptionLookup::Short(known),
        None => OptionLookup::Unknown(nearest(name, table::KNOWN.iter().map(|known| known.name))),
    }
}

impl KnownOption {
    /// Whether `value` has the right type and is in the valid range. glusterd can have further restrictions.
    #[must_use]
    pub fn accepts(&self, value: &str) -> bool {
        let is_between = |number: Option<f64>, min: i64, max: i64| {
            // Real bounds are far below 2^53. Only `i64::MIN` and `i64::MAX` lose precision, and they mean "no bound".
            #[expect(clippy::cast_precision_loss, reason = "see above")]
            number.is_some_and(|n| n >= min as f64 && n <= max as f64)
        };
        match self.kind {
            ValueKind::Any => true,
            ValueKind::Bool => parse_boolean(value).is_some(),
            ValueKind::Int(min, max) => int(value).is_some_and(|n| n >= min && n <= max),
            ValueKind::Size(min, max) => is_between(size(value), min, max),
            ValueKind::Percent => is_between(percent(value), 0, 100),
            ValueKind::PercentOrSize => is_between(percent(value), 0, 100) || size(value).is_some(),
            ValueKind::Time(min, max) => is_between(seconds(value), min, max),
            ValueKind::OneOf(words) => words.iter().any(|word| word.eq_ignore_ascii_case(value)),
        }
    }
}

/// Whether `a` and `b` are the same value for the option `name`, although they may be spelled differently.
#[must_use]
pub fn same(name: &str, a: &str, b: &str) -> bool {
    if a == b {
        return true;
    }
    let (OptionLookup::Known(known) | OptionLookup::OfPool(known)) = find(name) else { return false };
    match known.kind {
        // `gluster` removes all spaces from a value (`gf_strip_whitespace`).
        ValueKind::Any => a.split_whitespace().flat_map(str::chars).eq(b.split_whitespace().flat_map(str::chars)),
        ValueKind::Bool => equal(parse_boolean(a), parse_boolean(b)),
        ValueKind::Int(..) => equal(int(a), int(b)),
        ValueKind::Size(..) => equal(size(a), size(b)),
        ValueKind::Percent => equal(percent(a), percent(b)),
        ValueKind::PercentOrSize => {
            let is_percent = |value: &str| value.ends_with('%');
            is_percent(a) == is_percent(b)
                && if is_percent(a) { equal(percent(a), percent(b)) } else { equal(size(a), size(b)) }
        }
        ValueKind::Time(..) => equal(seconds(a), seconds(b)),
        ValueKind::OneOf(words) => {
            a.eq_ignore_ascii_case(b) || (words.contains(&"on") && equal(parse_boolean(a), parse_boolean(b)))
        }
    }
}

/// `value` as glusterd needs it. It accepts a word of a list only in the case of that list.
#[must_use]
pub fn spelling<'a>(name: &str, value: &'a str) -> &'a str {
    let (OptionLookup::Known(known) | OptionLookup::OfPool(known)) = find(name) else { return value };
    match (known.kind, parse_boolean(value)) {
        (ValueKind::OneOf(words), _) => words.iter().find(|word| word.eq_ignore_ascii_case(value)).unwrap_or(&value),
        (_, Some(true)) if name == "cluster.localtime-logging" => "enable",
        (_, Some(false)) if name == "cluster.localtime-logging" => "disable",
        _ => value,
    }
}

/// Whether `options` turn the option `name` on.
#[must_use]
pub fn is_on(options: &BTreeMap<String, String>, name: &str) -> bool {
    options.get(name).and_then(|value| parse_boolean(value)) == Some(true)
}

/// Whether both values are valid and equal.
fn equal<T: PartialEq + Copy>(a: Option<T>, b: Option<T>) -> bool {
    a.is_some() && a == b
}

/// Parses a boolean in any spelling that glusterd accepts.
#[must_use]
pub fn parse_boolean(value: &str) -> Option<bool> {
    match value.to_ascii_lowercase().as_str() {
        "on" | "yes" | "true" | "enable" | "1" => Some(true),
        "off" | "no" | "false" | "disable" | "0" => Some(false),
        _ => None,
    }
}

/// Parses a whole number like C's `strtol` with base 0: `0777` is octal.
fn int(value: &str) -> Option<i64> {
    let (sign, digits) = value.strip_prefix('-').map_or((1, value), |digits| (-1, digits));
    if !digits.bytes().next()?.is_ascii_digit() {
        return None;
    }
    let number = if let Some(hex) = digits.strip_prefix("0x") {
        i64::from_str_radix(hex, 16)
    } else if digits.len() > 1 && digits.starts_with('0') {
        i64::from_str_radix(digits, 8)
    } else {
        digits.parse()
    };
    number.ok().map(|number| sign * number)
}

/// Splits a value such as `64MB` into the number and its unit, in lower case.
fn number_and_unit(value: &str) -> Option<(f64, String)> {
    let digits = value.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(value.len());
    Some((value[..digits].parse().ok()?, value[digits..].to_ascii_lowercase()))
}

fn size(value: &str) -> Option<f64> {
    let (number, unit) = number_and_unit(value)?;
    let power = match unit.as_str() {
        "" | "b" => 0,
        "k" | "kb" => 1,
        "m" | "mb" => 2,
        "g" | "gb" => 3,
        "t" | "tb" => 4,
        "p" | "pb" => 5,
        _ => return None,
    };
    Some(number * 1024_f64.powi(power))
}

/// Parses a size of at least one byte, such as `10GB` or `10GiB`. Both mean the same.
#[must_use]
pub fn bytes(value: &str) -> Option<u64> {
    let bytes = size(&value.replace(' ', "").replace("iB", "B"))?;
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it is in the range")]
    (1.0..2_f64.powi(63)).contains(&bytes).then_some(bytes as u64)
}

fn percent(value: &str) -> Option<f64> {
    let (number, unit) = number_and_unit(value)?;
    (unit.is_empty() || unit == "%").then_some(number)
}

/// Parses a duration in any spelling that glusterd accepts, such as `42`, `90s` or `2min`.
#[must_use]
pub fn seconds(value: &str) -> Option<f64> {
    let (number, unit) = number_and_unit(value)?;
    let seconds = match unit.as_str() {
        "" | "s" | "sec" => 1,
        "m" | "min" => 60,
        "h" | "hr" => 3_600,
        "d" | "days" => 86_400,
        "w" | "wk" => 604_800,
        _ => return None,
    };
    Some(number * f64::from(seconds))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_sorted_for_binary_search() {
        assert!(table::KNOWN.is_sorted_by(|a, b| a.name < b.name));
        assert!(table::KNOWN.len() > 300);
    }

    #[test]
    fn defaults_are_valid_values() {
        for known in all().iter().filter(|known| !known.default.is_empty()) {
            // The default of this option is a value that glusterd does not accept from users.
            if known.name != "cluster.server-quorum-type" {
                assert!(known.accepts(known.default), "{known:?}");
            }
        }
    }

    #[test]
    fn the_table_has_the_options_and_defaults_that_glusterd_reports() {
        let recorded = crate::tools::recorded_output::read("30-options/volume-get-after.txt").stdout;
        let document = roxmltree::Document::parse(&recorded).unwrap();
        let text = |option: roxmltree::Node<'_, '_>, tag: &str| {
            option.children().find(|child| child.has_tag_name(tag)).and_then(|child| child.text()).unwrap().to_owned()
        };
        let options: Vec<_> = document.descendants().filter(|node| node.has_tag_name("Opt")).collect();
        assert!(options.len() > 300);
        for option in options {
            let (name, value) = (text(option, "Option"), text(option, "Value"));
            match find(&name) {
                OptionLookup::Known(known) => {
                    let Some(default) = value.strip_suffix(" (DEFAULT)").filter(|_| !known.default.is_empty()) else {
                        continue;
                    };
                    assert_eq!(default, known.default, "{name}");
                }
                other => assert!(matches!(other, OptionLookup::OfPool(_) | OptionLookup::OfUser), "{name} {other:?}"),
            }
        }
    }

    #[test]
    fn the_option_groups_have_known_options_and_valid_values() {
        for (name, value) in DB_WORKLOAD.iter().chain(POSTGRESQL).chain(VIRT) {
            match find(name) {
                OptionLookup::Known(known) => assert!(known.accepts(value), "{name} {value}"),
                other => assert_eq!(other, OptionLookup::OfUser, "{name}"),
            }
        }
    }

    #[test]
    fn different_spellings_of_a_value_are_equal() {
        assert!(same("performance.io-cache", "on", "enable") && !same("performance.io-cache", "on", "off"));
        assert!(same("performance.cache-size", "1GB", "1024MB") && same("performance.cache-size", "1024", "1KB"));
        assert!(same("network.ping-timeout", "60", "1min") && !same("network.ping-timeout", "20", "42"));
        assert!(same("storage.create-mask", "0777", "511"));
        assert!(!same("cluster.min-free-disk", "10%", "10") && same("cluster.min-free-disk", "10%", "10.0%"));
        assert!(!same("user.mine", "on", "yes"));
    }

    #[test]
    fn short_and_mistyped_names_lead_to_the_full_name() {
        assert!(matches!(find("ping-timeout"), OptionLookup::Short(known) if known.name == "network.ping-timeout"));
        assert_eq!(find("network.pingtimeout"), OptionLookup::Unknown(Some("network.ping-timeout")));
        assert!(matches!(find("cluster.brick-multiplex"), OptionLookup::OfPool(_)));
    }

    #[test]
    fn values_out_of_range_or_of_the_wrong_type_are_invalid() {
        for (name, bad) in [
            ("network.ping-timeout", "1014"),
            ("network.ping-timeout", "soon"),
            ("performance.io-cache", "maybe"),
            ("client.event-threads", "33"),
            ("client.event-threads", "4KB"),
            ("features.shard-block-size", "1MB"),
            ("cluster.quorum-type", "automatic"),
            ("cluster.min-free-inodes", "101%"),
        ] {
            assert!(matches!(find(name), OptionLookup::Known(known) if !known.accepts(bad)), "{name} {bad}");
        }
    }
}
