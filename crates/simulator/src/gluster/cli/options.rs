//! Simulates `gluster volume set` and `volume reset` with the options of glusterfs 10.3, and checks their values.

use super::pool_options;
use super::transaction::{self, begin_failed, no_such_volume};
use super::xml::{accepted_operation, refused_operation};
use crate::gluster::state::{Volume, is_true};
use crate::program::{failed, printed};
use crate::{NodeName, Output, World};

const USAGE: &str = "\nUsage:\nvolume set <VOLNAME> group <GROUP>\n\n";
const UNSUCCESSFUL: &str = "Set volume unsuccessful";
/// Options with their defaults, as `volume get VOLUME all` prints them for a new replicated volume.
const TABLE: &str = include_str!("options.tsv");
/// The options of the NFS server, without `nfs.`. The packages lack the server, so they have no defaults, but glusterd
/// accepts them.
const OF_NFS: &str = "acl addr-namelookup auth-cache-ttl-sec auth-refresh-interval-sec drc drc-size dynamic-volumes \
    enable-ino32 event-threads export-dir export-dirs export-volumes exports-auth-enable log-level \
    mem-factor mount-rmtab mount-udp nlm outstanding-rpc-limit port ports-insecure rdirplus \
    read-size readdir-size register-with-portmap rpc-auth-allow rpc-auth-null rpc-auth-reject \
    rpc-auth-unix rpc-statd server-aux-gids trusted-sync trusted-write volume-access write-size";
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
    let has_group = words.iter().step_by(2).any(|word| *word == "group");
    if words.is_empty() || !words.len().is_multiple_of(2) || has_group || words.iter().any(|word| word.is_empty()) {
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
        if let Some(error) = wrong_command(&volume, option, value) {
            return refused(&error);
        }
        let Some(option) = full_name(option) else {
            return refused(&format!("option : {option} does not exist\nDid you mean {}?", nearest(option)));
        };
        let value = if option.starts_with("user.") { (*value).to_owned() } else { value.split_whitespace().collect() };
        if let Err(error) = check(&volume, &option, &value) {
            return refused(&error);
        }
        settings.push((option, value));
    }
    transaction::commit(world, &members, name, |copy| {
        for (option, value) in &settings {
            copy.set_option(option, value);
        }
    });
    accepted_operation("volSet", "Set volume successful")
}

/// The error for an option that `volume set` does not accept on this volume, whatever its value is.
fn wrong_command(volume: &Volume, option: &str, value: &str) -> Option<String> {
    let set = format!(" 'gluster volume set <VOLNAME> {option}");
    let bitrot = |words| format!("{set}' is invalid command. Use 'gluster volume bitrot <VOLNAME> {words}' instead.");
    let is_on = |option| volume.option(option).is_some_and(is_true);
    Some(match option {
        "features.quota" | "features.inode-quota" => {
            let (command, verb) = if is_true(value) { (&option[9..], "enable") } else { ("quota", "disable") };
            format!("{set} {value}' is deprecated. Use 'gluster volume {command} <VOLNAME> {verb}' instead.")
        }
        "features.bitrot" => bitrot("{enable|disable}"),
        "features.scrub" => bitrot("scrub {pause|resume}"),
        "features.scrub-freq" => bitrot("scrub-frequency {hourly|daily|weekly|biweekly|monthly}"),
        "features.scrub-throttle" => bitrot("scrub-throttle  {lazy|normal|aggressive}"),
        "cluster.granular-entry-heal" if volume.status != 0 => format!(
            "{set} {{enable, disable}}' is not supported. Use 'gluster volume heal <VOLNAME> granular-entry-heal \
             {{enable, disable}}' instead."
        ),
        "features.quota-deem-statfs" if !is_on("features.quota") => format!("Cannot set {option}. Enable quota first."),
        "features.trash-dir" if !is_on("features.trash") => {
            format!("Trash translator is not enabled. Use volume set {} trash on", volume.name)
        }
        "storage.linux-aio" if volume.started() => format!(
            "Changing '{option}' is not supported when the volume is in started state. Please stop the volume first."
        ),
        "cluster.self-heal-daemon" if volume.replica < 2 => format!("Volume {} is not of replicate type", volume.name),
        "cluster.data-self-heal"
        | "cluster.entry-self-heal"
        | "cluster.metadata-self-heal"
        | "cluster.shd-max-threads"
            if volume.replica < 2 =>
        {
            format!("Cannot set {option} for a non-replicate volume.")
        }
        "cluster.disperse-self-heal-daemon" if volume.disperse == 0 => {
            format!("Volume {} is not of disperse type", volume.name)
        }
        "disperse.quorum-count" | "disperse.shd-max-threads" if volume.disperse == 0 => {
            format!("Cannot set {option} for a non-disperse volume.")
        }
        "cluster.op-version" => format!("Option \"{option}\" is not valid for a single volume"),
        _ if pool_options::exists(option) => "Not a valid option for single volume".to_owned(),
        _ => return None,
    })
}

/// Simulates `volume heal VOLUME granular-entry-heal enable|disable`, which prints no XML.
pub fn granular_heal(world: &mut World, at: &NodeName, name: &str, switch: &str) -> Output {
    if world.nodes[at].volume(name).is_none_or(|volume| switch == "enable" && (!volume.started() || volume.replica < 2))
    {
        let stdout = format!("{name}: Not able to fetch volfile from glusterd\nVolume heal failed.\n");
        return Output { status: 251, stdout, stderr: String::new() };
    }
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return transaction::begin_failed_without_xml(reason, name, ""),
    };
    transaction::commit(world, &members, name, |copy| copy.set_option("cluster.granular-entry-heal", switch));
    let verb = if switch == "enable" { "Enable" } else { "Disable" };
    printed(format!("{verb} granular entry heal on volume {name} has been successful \n"))
}

/// Completes an option name without its prefix: `ping-timeout` becomes `network.ping-timeout`.
fn full_name(option: &str) -> Option<String> {
    let is_of_nfs = option.strip_prefix("nfs.").is_some_and(|rest| OF_NFS.split(' ').any(|name| name == rest));
    if is_of_nfs || option.starts_with("user.") || known_options().any(|(name, _)| name == option) {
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
    if let Some(option @ ("features.quota" | "features.inode-quota")) = option {
        return refused(&format!(
            "'gluster volume reset <VOLNAME> {option}' is deprecated. Use 'gluster volume quota <VOLNAME> disable' instead."
        ));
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
