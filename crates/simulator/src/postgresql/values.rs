//! Simulates how `PostgreSQL` 15 checks the names and values in `postgresql.conf`.

use std::collections::BTreeMap;

use crate::world::node::Node;

/// The name, type, unit and range or values of each setting, as `tests/lab/record-settings` has recorded them.
const TYPES: &str = include_str!("types.tsv");
const UNITS: [&[(&str, f64)]; 2] = [
    &[
        ("B", 1.0),
        ("kB", 1024.0),
        ("8kB", 8192.0),
        ("MB", 1_048_576.0),
        ("GB", 1_073_741_824.0),
        ("TB", 1.099_511_627_776e12),
    ],
    &[("us", 0.001), ("ms", 1.0), ("s", 1e3), ("min", 6e4), ("h", 3.6e6), ("d", 8.64e7)],
];
/// The words of enums that `pg_settings` does not list.
const HIDDEN: [&str; 12] =
    ["true", "false", "yes", "no", "1", "0", "debug", "info", "fatal", "panic", "archive", "hot_standby"];

/// The message of the server about the first setting that it refuses. For other versions than 15, only the form of
/// numbers is checked.
pub(super) fn error(node: &Node, settings: &BTreeMap<String, String>) -> Option<String> {
    let is_15 = node.packages.contains_key("postgresql-15");
    settings.iter().filter(|(name, _)| !name.contains('.')).find_map(|(name, value)| {
        let has_name = |line: &&str| line.split_once('\t').is_some_and(|(known, _)| known.eq_ignore_ascii_case(name));
        let Some(line) = TYPES.lines().find(has_name) else {
            return is_15.then(|| format!("unrecognized configuration parameter \"{name}\""));
        };
        let [_, kind, unit, values] = line.split('\t').collect::<Vec<_>>()[..] else { return None };
        let invalid = || format!("invalid value for parameter \"{name}\": \"{value}\"");
        match kind {
            "bool" if is_15 && !is_boolean(value) => Some(format!("parameter \"{name}\" requires a Boolean value")),
            "enum" if is_15 && !values.split(',').chain(HIDDEN).any(|it| it.eq_ignore_ascii_case(value)) => {
                Some(invalid())
            }
            "integer" | "real" => {
                let Some(number) = number(value.trim(), unit, kind == "integer") else { return Some(invalid()) };
                let (min, max) = values.split_once(',')?;
                let unit = if unit == "-" { String::new() } else { format!(" {unit}") };
                (is_15 && (number < min.parse().ok()? || number > max.parse().ok()?)).then(|| {
                    format!("{number}{unit} is outside the valid range for parameter \"{name}\" ({min} .. {max})")
                })
            }
            _ => None,
        }
    })
}

fn is_boolean(value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    let words = ["true", "false", "yes", "no", "on", "off", "1", "0"];
    words.iter().filter(|word| word.starts_with(&value)).count() == 1
}

/// A value in the `unit` of its setting.
fn number(value: &str, unit: &str, is_integer: bool) -> Option<f64> {
    if let Some(hex) = value.strip_prefix("0x").and_then(|digits| u32::from_str_radix(digits, 16).ok()) {
        return Some(hex.into());
    }
    let digits = value.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let factor = match &value[digits.len()..] {
        "" => 1.0,
        written => UNITS.iter().find_map(|units| {
            let size = |unit: &str| units.iter().find(|(name, _)| *name == unit).map(|(_, size)| *size);
            Some(size(written)? / size(unit)?)
        })?,
    };
    let digits = digits.trim_end();
    let octal = u32::from_str_radix(digits, 8).ok().filter(|_| is_integer && digits.starts_with('0'));
    let number = octal.map(f64::from).or_else(|| digits.parse().ok())? * factor;
    Some(if is_integer { number.round_ties_even() } else { number })
}
