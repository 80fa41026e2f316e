//! Checks the options of volumes and of the trusted pool for unknown names and invalid values.

use crate::desired::timing::{self, FenceTimes};
use crate::desired::{Spec, Volume};
use crate::model::{Findings, SpecPath};
use crate::tools::gluster_options::special::{self, QUOTA};
use crate::tools::gluster_options::{self, KnownOption, OptionLookup};

/// The prefix of the options in which bricklayer stores its own notes about a volume.
const RESERVED: &str = "user.bricklayer.";

pub(super) fn check_options(spec: &Spec, volume: &Volume, path: &SpecPath, findings: &mut Findings) {
    for (name, value) in &volume.options {
        let path = path.at("options").at(name);
        if check_name(name, &path, findings) && check_text(name, value, &path, findings) {
            check_option(spec, volume, (name, value), &path, findings);
            if name == timing::PING_TIMEOUT {
                check_ping_timeout(spec, volume, value, &path, findings);
            }
        }
    }
}

pub(super) fn check_pool_options(spec: &Spec, findings: &mut Findings) {
    for (name, value) in &spec.pool_options {
        let path = SpecPath::of(["poolOptions"]).at(name);
        if !check_name(name, &path, findings) || !check_text(name, value, &path, findings) {
            continue;
        }
        let names = gluster_options::of_pool().iter().map(|known| known.name);
        match (special::manual_change(name, value), gluster_options::find(name)) {
            (Some(hint), _) => findings.error(path, "manual-option", not_managed(name), hint),
            (None, OptionLookup::OfPool(known)) => check_value(known, value, &path, findings),
            (None, OptionLookup::Known(_) | OptionLookup::OfUser) => {
                let message = format!("`{name}` is an option of a volume, not of the whole pool");
                findings.error(path, "volume-option", message, "move it to the `options` of each volume");
            }
            (None, OptionLookup::Short(_) | OptionLookup::Unknown(_)) => {
                let hint =
                    findings.did_you_mean(name, names, "`gluster volume get all all` lists the options of the pool");
                findings.error(path, "unknown-option", format!("the pool has no option `{name}`"), hint);
            }
        }
    }
}

fn not_managed(name: &str) -> String {
    format!("bricklayer does not change `{name}`")
}

pub(super) fn check_quota(volume: &Volume, path: &SpecPath, findings: &mut Findings) {
    for (directory, size) in &volume.quota {
        let path = path.at("quota").at(directory);
        let is_name = |name: &str| !["", ".", ".."].contains(&name) && name.trim() == name;
        let is_path = directory.strip_prefix('/').is_some_and(|rest| rest.is_empty() || rest.split('/').all(is_name));
        if !is_path || directory.contains(char::is_control) {
            let message = format!("`{}` is not a path inside the volume", directory.escape_debug());
            let hint = "start at the root of the volume, and end without `/`: `/projects/web`";
            findings.error(path, "bad-quota", message, hint);
        } else if size != "none" && gluster_options::bytes(size).is_none() {
            let message = format!("`{}` is not a size", size.escape_debug());
            findings.error(path, "bad-quota", message, "write a size such as `50GB`, or `none` to remove the limit");
        }
    }
    if !volume.quota.is_empty() && !gluster_options::is_on(&volume.configured_options(), QUOTA) {
        let message = "the volume has a `quota`, but this option turns it off";
        findings.error(path.at("options").at(QUOTA), "bad-quota", message, "remove the option or `quota`");
    }
}

/// Whether `name` can be an argument of `gluster`. If not, reports an error.
fn check_name(name: &str, path: &SpecPath, findings: &mut Findings) -> bool {
    let punctuation = if name.starts_with("user.") { "._-:/@+" } else { "._-" };
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || punctuation.contains(c);
    if name.starts_with(RESERVED) {
        let message = format!("bricklayer reserves all options that start with `{RESERVED}`");
        findings.error(path.clone(), "reserved-option", message, "choose another name that starts with `user.`");
        return false;
    }
    let is_valid = name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.chars().all(is_allowed);
    if !is_valid {
        let message = format!("`{}` is not a valid option name", name.escape_debug());
        findings.error(
            path.clone(),
            "bad-name",
            message,
            "use letters, digits and `. _ -`, starting with a letter or digit",
        );
    }
    is_valid
}

/// Whether `value` can be an argument of `gluster`. If not, reports an error.
fn check_text(name: &str, value: &str, path: &SpecPath, findings: &mut Findings) -> bool {
    let is_valid = !value.is_empty() && !value.starts_with('-') && !value.chars().any(char::is_control);
    // Negative numbers are the only values that can start with `-`.
    let is_valid = is_valid
        || value.strip_prefix('-').is_some_and(|rest| !rest.is_empty() && rest.bytes().all(|b| b.is_ascii_digit()));
    if !is_valid {
        let message = format!("`{}` is not a valid value for `{name}`", value.escape_debug());
        findings.error(path.clone(), "option-value", message, "write a single line that does not start with `-`");
    }
    is_valid
}

fn check_option(spec: &Spec, volume: &Volume, (name, value): (&str, &str), path: &SpecPath, findings: &mut Findings) {
    if name == "group" {
        let hint = match value {
            "virt" | "db-workload" => format!("write `profile: {value}` beside `options`"),
            _ => format!("write the options from /var/lib/glusterd/groups/{value} on a node, or use a `profile`"),
        };
        return findings.error(path.clone(), "option-group", "`group` is not an option, but sets several", hint);
    }
    if let Some(hint) = special::manual_change(name, value) {
        return findings.warn(path.clone(), "manual-option", not_managed(name), format!("remove it, and {hint}"));
    }
    match gluster_options::find(name) {
        OptionLookup::Known(known) if known.accepts(value) => check_context(volume, name, value, path, findings),
        OptionLookup::Known(known) => check_value(known, value, path, findings),
        OptionLookup::Short(known) => {
            let message =
                format!("`{name}` is an abbreviation of `{}`, and glusterd reports only the full name", known.name);
            findings.error(path.clone(), "short-option", message, format!("write `{}`", known.name));
        }
        OptionLookup::OfPool(known) => {
            check_value(known, value, path, findings);
            let message = format!("`{name}` applies to the whole pool, not to a single volume");
            match spec.all_pool_options().get(name).filter(|other| !gluster_options::same(name, other, value)) {
                None => findings.warn(path.clone(), "pool-option", message, "move it to `poolOptions`"),
                Some(other) => {
                    let message = format!("{message}, and the spec also sets it to `{other}`");
                    findings.error(path.clone(), "pool-option", message, "write it only once, in `poolOptions`");
                }
            }
        }
        OptionLookup::Unknown(nearest) => {
            let message = format!("glusterd has no option `{name}`");
            let hint = nearest.map_or_else(
                || "`gluster volume set help` lists all options".to_owned(),
                |nearest| format!("did you mean `{nearest}`?"),
            );
            findings.warn(path.clone(), "unknown-option", message, hint);
        }
        OptionLookup::OfUser => {}
    }
}

/// Checks what glusterd requires besides a valid value. An existing volume can have such an option from earlier times,
/// so most of these are warnings.
fn check_context(volume: &Volume, name: &str, value: &str, path: &SpecPath, findings: &mut Findings) {
    let is_off = |feature: &&str| !gluster_options::is_on(&volume.configured_options(), feature);
    let is_joined = |address: &str| address.trim().contains([' ', ';']);
    if let Some(message) = special::misfit(name, value, volume.shape()) {
        findings.warn(path.clone(), "option-of-other-type", message, "correct the option, or remove it");
    } else if let Some(feature) = special::feature_of(name).filter(is_off)
        && !special::is_implied(name, value, false)
    {
        let message = format!("glusterd accepts `{name}` only while `{feature}` is on");
        findings.warn(path.clone(), "option-without-feature", message, format!("add `{feature}: on`"));
    } else if ["auth.allow", "auth.reject"].contains(&name) && value.split([',', '|']).any(is_joined) {
        let message = format!("`gluster` would take `{value}` for a single address");
        findings.error(path.clone(), "option-value", message, "separate the addresses with commas");
    }
}

fn check_value(known: &KnownOption, value: &str, path: &SpecPath, findings: &mut Findings) {
    if !known.accepts(value) {
        let message = format!("`{}` does not accept `{value}`", known.name);
        findings.error(path.clone(), "option-value", message, format!("write {}", known.kind));
    }
}

/// Checks how long clients wait for an unresponsive brick before they continue without it.
fn check_ping_timeout(spec: &Spec, volume: &Volume, value: &str, path: &SpecPath, findings: &mut Findings) {
    let seconds = gluster_options::seconds(value).filter(|seconds| *seconds <= timing::MAX_PING_TIMEOUT.as_secs_f64());
    let Some(seconds) = seconds else { return };
    // A value that bricklayer derives for Pacemaker is never too long.
    let derived = timing::derived_ping_timeout(spec, volume, &FenceTimes::new());
    let long = derived.map_or(42.0, |derived| derived.as_secs_f64().max(42.0));
    let hint = "the default is 42; write 10 to 20 if a service must fail over quickly";
    if seconds < 2.0 {
        let message = match value {
            "0" => "0 turns the timeout off, and clients then wait for a lost brick until TCP gives up".to_owned(),
            _ => format!(
                "with a ping-timeout of {seconds} s, any short network problem disconnects bricks, which must then heal"
            ),
        };
        findings.error(path.clone(), "ping-timeout", message, hint);
    } else if seconds < 10.0 {
        let message = format!(
            "with a ping-timeout of {seconds} s, clients disconnect from busy nodes, whose bricks must then heal"
        );
        findings.warn(path.clone(), "ping-timeout", message, hint);
    } else if seconds > long {
        let message = format!(
            "with a ping-timeout of {seconds} s, every file operation can hang that long after the loss of a node"
        );
        findings.warn(path.clone(), "ping-timeout", message, hint);
    }
}
