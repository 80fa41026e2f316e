//! Simulates `gluster volume set` and `volume reset` with the options of glusterfs 10.3, and checks their values.

use super::transaction::{self, begin_failed, no_such_volume};
use super::xml::{accepted_operation, refused_operation};
use crate::gluster::state::Volume;
use crate::program::failed;
use crate::{NodeName, Output, World};

const USAGE: &str = "\nUsage:\nvolume set <VOLNAME> group <GROUP>\n\n";
const UNSUCCESSFUL: &str = "Set volume unsuccessful";
/// Options with their defaults, as `volume get VOLUME all` prints them for a new replicated volume.
const TABLE: &str = include_str!("options.tsv");
/// Numeric options: name, whether the value is a time in seconds, minimum and maximum.
const RANGES: [(&str, bool, i64, i64); 7] = [
    ("network.ping-timeout", true, 0, 1013),
    ("network.frame-timeout", true, 0, 86_400),
    ("server.event-threads", false, 1, 1024),
    ("client.event-threads", false, 1, 32),
    ("performance.io-thread-count", false, 1, 64),
    ("cluster.shd-max-threads", false, 1, 64),
    ("server.tcp-user-timeout", false, 0, 1013),
];
/// Options with a fixed list of values.
const CHOICES: [(&str, &[&str]); 3] = [
    ("cluster.quorum-type", &["none", "auto", "fixed"]),
    ("cluster.data-self-heal-algorithm", &["diff", "full"]),
    ("cluster.server-quorum-type", &["none", "server"]),
];
/// Options that `gluster volume reset` keeps unless they are named.
const KEPT_BY_RESET: [&str; 3] = ["storage.fips-mode-rchecksum", "transport.address-family", "nfs.disable"];

/// The files with option groups in the package of glusterd, for `gluster volume set VOLUME group GROUP`.
pub(crate) const GROUPS: [(&str, &str); 2] =
    [("db-workload", include_str!("db-workload.group")), ("virt", include_str!("virt.group"))];

/// All options with their defaults.
pub fn known_options() -> impl Iterator<Item = (&'static str, &'static str)> {
    TABLE.lines().filter_map(|line| line.split_once('\t'))
}

/// Simulates `volume set VOLUME OPTION VALUE...`.
pub fn set(world: &mut World, at: &NodeName, name: &str, words: &[&str]) -> Output {
    if words.is_empty() || !words.len().is_multiple_of(2) || words.iter().any(|word| word.is_empty()) {
        return failed(1, USAGE);
    }
    let pairs: Vec<(&str, &str)> = words.chunks_exact(2).map(|pair| (pair[0], pair[1])).collect();
    apply(world, at, name, &pairs)
}

/// Simulates `volume set VOLUME group GROUP`.
pub fn set_group(world: &mut World, at: &NodeName, name: &str, group: &str) -> Output {
    let path = format!("/var/lib/glusterd/groups/{group}");
    let Some(file) = world.nodes[at].files.get(&path) else {
        return failed(1, format!("Unable to open file '{path}'. Error: No such file or directory\n"));
    };
    let text = file.text.clone();
    let pairs: Vec<(&str, &str)> = text.lines().filter_map(|line| line.split_once('=')).collect();
    apply(world, at, name, &pairs)
}

fn apply(world: &mut World, at: &NodeName, name: &str, pairs: &[(&str, &str)]) -> Output {
    let refused = |error: &str| refused_operation(30800, error, "volSet", UNSUCCESSFUL);
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, Some(name), Some(("volSet", UNSUCCESSFUL))),
    };
    let Some(volume) = world.nodes[at].volume(name).cloned() else { return refused(&no_such_volume(name)) };
    let mut settings = Vec::new();
    for (option, value) in pairs {
        let Some(option) = full_name(option) else {
            return refused(&format!("option : {option} does not exist\nDid you mean {}?", nearest(option)));
        };
        if let Err(error) = check(&volume, &option, value) {
            return refused(&error);
        }
        settings.push((option, (*value).to_owned()));
    }
    transaction::commit(world, &members, name, |copy| {
        for (option, value) in &settings {
            match copy.options.iter_mut().find(|(known, _)| known == option) {
                Some((_, known)) => known.clone_from(value),
                None => copy.options.insert(0, (option.clone(), value.clone())),
            }
        }
    });
    accepted_operation("volSet", "Set volume successful")
}

/// Completes an option name without its prefix: `ping-timeout` becomes `network.ping-timeout`.
fn full_name(option: &str) -> Option<String> {
    if option.starts_with("user.") || known_options().any(|(name, _)| name == option) {
        return Some(option.to_owned());
    }
    let matches = |name: &str| name.split_once('.').is_some_and(|(_, short)| short == option);
    known_options().find(|(name, _)| matches(name)).map(|(name, _)| name.to_owned())
}

fn check(volume: &Volume, option: &str, value: &str) -> Result<(), String> {
    let short = option.split_once('.').map_or(option, |(_, short)| short);
    if let Some((_, seconds, low, high)) = RANGES.iter().find(|(name, ..)| *name == option) {
        let digits = if *seconds { value.trim_end_matches("sec").trim_end_matches('s') } else { value };
        let Ok(number) = digits.parse::<i64>() else {
            return Err(match seconds {
                true => format!("invalid time format \"{value}\" in \"option {short}\""),
                false => bad_number(short, value),
            });
        };
        if number < *low || number > *high {
            return Err(format!("'{value}' in 'option {short} {value}' is out of range [{low} - {high}]"));
        }
        return Ok(());
    }
    if let Some((_, choices)) = CHOICES.iter().find(|(name, _)| *name == option) {
        let list = choices.join(", ");
        let error = || format!("option {short} {value}: '{value}' is not valid (possible options are {list}.)");
        return if choices.contains(&value) { Ok(()) } else { Err(error()) };
    }
    if option == "cluster.quorum-count" {
        let is_in_range = value.parse::<usize>().is_ok_and(|count| (1..=volume.replica).contains(&count));
        let error = || format!("{value} in {option} {value} is out of range [1 - {}]", volume.replica);
        return if is_in_range { Ok(()) } else { Err(error()) };
    }
    if option == "cluster.server-quorum-ratio" {
        return Err("Not a valid option for single volume".to_owned());
    }
    check_type_of_default(option, short, value)
}

fn bad_number(short: &str, value: &str) -> String {
    format!("invalid number format \"{value}\" in option \"{short}\"")
}

/// Checks that a value has the same type as the option's default: a boolean or a size.
fn check_type_of_default(option: &str, short: &str, value: &str) -> Result<(), String> {
    let default = known_options().find(|(name, _)| *name == option).map_or("", |(_, default)| default);
    let default = default.trim_end_matches(" (DEFAULT)");
    let is_boolean = |word: &str| {
        let word = word.to_ascii_lowercase();
        ["on", "off", "yes", "no", "true", "false", "enable", "disable", "0", "1"].contains(&word.as_str())
    };
    let is_size = |word: &str| {
        let digits = word.trim_end_matches(|c: char| "KMGTPB".contains(c.to_ascii_uppercase()));
        digits.parse::<u64>().is_ok() && word.len() - digits.len() <= 2
    };
    // glusterd accepts any value for nfs.disable.
    if option == "nfs.disable" {
        return Ok(());
    }
    if is_boolean(default) && default.parse::<u64>().is_err() && !is_boolean(value) {
        return Err("Error, Validation Failed".to_owned());
    }
    if is_size(default) && default.parse::<u64>().is_err() && !is_size(value) {
        return Err(bad_number(short, value));
    }
    Ok(())
}

/// The most similar option name, for the hint in an error.
fn nearest(option: &str) -> &'static str {
    known_options().map(|(name, _)| name).min_by_key(|name| distance(option, name)).unwrap_or_default()
}

/// The Levenshtein distance.
fn distance(a: &str, b: &str) -> usize {
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, x) in a.bytes().enumerate() {
        let mut corner = std::mem::replace(&mut row[0], i + 1);
        for (j, y) in b.bytes().enumerate() {
            let cost = (corner + usize::from(x != y)).min(row[j] + 1).min(row[j + 1] + 1);
            corner = std::mem::replace(&mut row[j + 1], cost);
        }
    }
    row[b.len()]
}

/// Simulates `volume reset VOLUME [OPTION]`.
pub fn reset(world: &mut World, at: &NodeName, name: &str, option: Option<&str>) -> Output {
    let refused = |error: &str| refused_operation(30800, error, "volReset", error);
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return begin_failed(reason, Some(name), Some(("volReset", ""))),
    };
    if world.nodes[at].volume(name).is_none() {
        return refused(&no_such_volume(name));
    }
    // `reset` does not know options with the prefix `user.`, although `set` accepts them.
    let known = option.map(|option| full_name(option).filter(|full| !full.starts_with("user.")).ok_or(option));
    match known.transpose() {
        Err(unknown) => refused(&format!("Option {unknown} does not exist\nDid you mean {}?", nearest(unknown))),
        Ok(option) => {
            let is_reset = |name: &str| match &option {
                Some(option) => option == name,
                None => !KEPT_BY_RESET.contains(&name),
            };
            transaction::commit(world, &members, name, |copy| copy.options.retain(|(name, _)| !is_reset(name)));
            accepted_operation("volReset", "reset volume successful")
        }
    }
}
