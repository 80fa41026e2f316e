//! The settings of `PostgreSQL` 15 to 18, and the values that each accepts (`guc.c` in its sources).

use std::ops::RangeInclusive;

/// The major versions whose settings are known.
pub const VERSIONS: RangeInclusive<u32> = 15..=18;

/// One line for each form of a setting, as `tests/lab/record-settings` has recorded it.
const TABLE: &str = include_str!("settings.tsv");

/// The units of memory in bytes. `8kB` is only the unit of settings, and cannot be written.
const MEMORY: [(&str, f64); 5] =
    [("B", 1.0), ("kB", 1024.0), ("MB", 1_048_576.0), ("GB", 1_073_741_824.0), ("TB", 1_099_511_627_776.0)];
/// The units of time in milliseconds.
const TIME: [(&str, f64); 6] =
    [("us", 0.001), ("ms", 1.0), ("s", 1000.0), ("min", 60_000.0), ("h", 3_600_000.0), ("d", 86_400_000.0)];

/// A setting as `pg_settings` describes it.
#[derive(Clone, Copy)]
pub struct KnownSetting {
    pub name: &'static str,
    kind: &'static str,
    /// The unit of a number without one, or `-`.
    unit: &'static str,
    /// The minimum and the maximum of a number, or the words of an enum, separated by commas.
    values: &'static str,
    versions: &'static str,
}

/// All settings except those of extensions, which contain a dot. A setting that differs between versions occurs several
/// times.
pub fn all() -> impl Iterator<Item = KnownSetting> {
    TABLE.lines().filter_map(|line| {
        let mut fields = line.split('\t');
        let mut next = || fields.next();
        Some(KnownSetting { name: next()?, kind: next()?, unit: next()?, values: next()?, versions: next()? })
    })
}

impl KnownSetting {
    #[must_use]
    pub fn is_in(self, version: u32) -> bool {
        self.versions.split(',').any(|known| known.parse() == Ok(version))
    }

    /// What to write instead of `value`, if the server refuses it.
    #[must_use]
    pub fn correction(self, value: &str) -> Option<String> {
        match self.kind {
            "bool" => parse_bool(value).is_none().then(|| "write `on` or `off`".to_owned()),
            "enum" => {
                let mut words = self.values.split(',').chain(self.hidden_words().split_terminator(','));
                let is_valid = words.any(|word| word.eq_ignore_ascii_case(value));
                (!is_valid).then(|| format!("write one of `{}`", self.values.trim_matches(',').replace(',', "`, `")))
            }
            "integer" | "real" => self.number_correction(value.trim()),
            _ => None,
        }
    }

    /// The words that an enum accepts although `pg_settings` does not list them.
    fn hidden_words(self) -> &'static str {
        match self.name {
            "wal_level" => "archive,hot_standby",
            "client_min_messages" => "debug,info,fatal,panic",
            _ if self.values.contains("debug1") => "debug,info",
            _ if self.values.split(',').any(|word| word == "off") => "true,false,yes,no,1,0",
            _ => "",
        }
    }

    /// The units that a value can have, and the size of the setting's own unit among them.
    fn units(self) -> (&'static [(&'static str, f64)], f64) {
        let size_in = |units: &'static [(&str, f64)]| Some((units, size_of_unit(units, self.unit)?));
        let blocks = (self.unit == "8kB").then_some((&MEMORY[..], 8192.0));
        blocks.or_else(|| size_in(&MEMORY)).or_else(|| size_in(&TIME)).unwrap_or((&[], 1.0))
    }

    fn number_correction(self, value: &str) -> Option<String> {
        let (units, own) = self.units();
        let names = units.iter().map(|(name, _)| *name).collect::<Vec<_>>().join("`, `");
        let form = if units.is_empty() {
            "write a number without a unit".to_owned()
        } else {
            format!("write a number with one of the units `{names}`")
        };
        let Some((number, digits, unit)) = split_number(value, self.kind == "integer") else { return Some(form) };
        let Some(size) = size_of_unit(units, unit).or(unit.is_empty().then_some(own)) else {
            return Some(meant_unit(units, unit).map_or(form, |unit| format!("write `{digits}{unit}`")));
        };
        let number = number * size / own;
        let number = if self.kind == "integer" { number.round_ties_even() } else { number };
        let (min, max) = self.values.split_once(',')?;
        let unit = if units.is_empty() { String::new() } else { format!(", in units of {}", self.unit) };
        (!(min.parse().ok()?..=max.parse().ok()?).contains(&number))
            .then(|| format!("write a value from {min} to {max}{unit}"))
    }
}

fn size_of_unit(units: &[(&str, f64)], unit: &str) -> Option<f64> {
    units.iter().find(|(name, _)| *name == unit).map(|(_, size)| *size)
}

/// The unit that other programs spell as `typed`: `MB` for `M`, `mb` and `MiB`, or `min` for `m` and `minutes`.
fn meant_unit(units: &[(&'static str, f64)], typed: &str) -> Option<&'static str> {
    let typed = typed.to_ascii_lowercase();
    let prefix = match typed.as_str() {
        "m" if units.iter().any(|(name, _)| *name == "min") => "min",
        _ if typed.starts_with("min") => "min",
        _ if typed.starts_with("ms") || typed.starts_with("milli") => "ms",
        _ if typed.starts_with("mic") => "us",
        _ => typed.get(..1).filter(|first| first.chars().all(char::is_alphabetic))?,
    };
    units.iter().map(|(name, _)| *name).find(|name| name.to_ascii_lowercase().starts_with(prefix))
}

/// Splits a value into its number, the text of that number, and its unit. An integer can be octal, hexadecimal or a
/// fraction (`parse_int`).
fn split_number(value: &str, is_integer: bool) -> Option<(f64, &str, &str)> {
    let parse = |text: &str| {
        let (sign, digits) =
            text.strip_prefix('-').map_or((1.0, text.strip_prefix('+').unwrap_or(text)), |it| (-1.0, it));
        let in_base = |digits, base| u32::from_str_radix(digits, base).ok().map(|number| sign * f64::from(number));
        match digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
            Some(hex) => in_base(hex, 16),
            None if is_integer && digits.starts_with('0') && digits.bytes().all(|b| b.is_ascii_digit()) => {
                in_base(digits, 8)
            }
            None => text.parse::<f64>().ok().filter(|number| number.is_finite()),
        }
    };
    // No valid number is this long, and each attempt reads it again.
    let mut splits = (1..=value.len().min(64)).rev().filter_map(|end| value.split_at_checked(end));
    splits.find_map(|(digits, unit)| Some((parse(digits)?, digits, unit.trim_start())))
}

/// Parses a boolean. `PostgreSQL` accepts every unambiguous abbreviation (`parse_bool`).
#[must_use]
pub fn parse_bool(value: &str) -> Option<bool> {
    let value = value.to_ascii_lowercase();
    let is_one_of =
        |words: [&str; 4]| value != "o" && !value.is_empty() && words.iter().any(|it| it.starts_with(&value));
    let (is_on, is_off) = (is_one_of(["on", "true", "yes", "1"]), is_one_of(["off", "false", "no", "0"]));
    (is_on || is_off).then_some(is_on)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn correction(name: &str, value: &str) -> Option<String> {
        all().find(|setting| setting.name == name && setting.is_in(15)).unwrap().correction(value)
    }

    #[test]
    fn values_that_postgresql_accepts_need_no_correction() {
        for size in ["256MB", "256 MB", "1.5GB", "0x100", "010MB", "1e3", " 1GB ", ".5GB", "+1GB", "16"] {
            assert_eq!(correction("shared_buffers", size), None, "{size}");
        }
        for (name, value) in [
            ("max_connections", "10.4"),
            ("wal_level", "hot_standby"),
            ("wal_level", "REPLICA"),
            ("ssl", "tr"),
            ("huge_pages", "true"),
            ("unix_socket_permissions", "0777"),
            ("log_min_messages", "debug"),
            ("client_min_messages", "info"),
            ("log_min_duration_statement", "-1"),
            ("vacuum_cost_delay", "500us"),
            ("ssl_max_protocol_version", ""),
            ("random_page_cost", "1.1"),
        ] {
            assert_eq!(correction(name, value), None, "{name}: {value}");
        }
    }

    #[test]
    fn values_that_postgresql_refuses_get_a_correction() {
        for (name, value, expected) in [
            ("shared_buffers", "256M", "write `256MB`"),
            ("shared_buffers", "256mb", "write `256MB`"),
            ("shared_buffers", "2G", "write `2GB`"),
            ("work_mem", "512KB", "write `512kB`"),
            ("work_mem", "1 GiB", "write `1GB`"),
            ("statement_timeout", "5m", "write `5min`"),
            ("statement_timeout", "30sec", "write `30s`"),
            ("shared_buffers", "1_000", "write a number with one of the units `B`, `kB`, `MB`, `GB`, `TB`"),
            ("shared_buffers", "", "write a number with one of the units `B`, `kB`, `MB`, `GB`, `TB`"),
            ("shared_buffers", "8kB", "write a value from 16 to 1073741823, in units of 8kB"),
            ("max_connections", "10MB", "write a number without a unit"),
            ("random_page_cost", "1,1", "write a number without a unit"),
            ("checkpoint_completion_target", "90", "write a value from 0 to 1"),
            ("huge_pages", "tr", "write one of `off`, `on`, `try`"),
            ("ssl", "enabled", "write `on` or `off`"),
        ] {
            assert_eq!(correction(name, value).as_deref(), Some(expected), "{name}: {value}");
        }
    }

    #[test]
    fn off_is_recognised_in_every_form_that_postgresql_accepts() {
        for off in ["off", "of", "false", "f", "no", "n", "0"] {
            assert_eq!(parse_bool(off), Some(false), "{off}");
        }
        for other in ["on", "o", "true", "yes", "1", "", "offf"] {
            assert_ne!(parse_bool(other), Some(false), "{other}");
        }
    }
}
