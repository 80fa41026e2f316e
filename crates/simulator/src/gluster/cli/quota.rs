//! Simulates `gluster volume quota`. The only directories of a simulated volume are its root and those of databases.

use std::fmt::Write;

use super::transaction::{self, begin_failed, no_such_volume};
use super::xml::{Xml, accepted, answer};
use crate::gluster::state::Volume;
use crate::{NodeName, Output, World};

/// The options that `quota disable` removes.
const SETTINGS: [&str; 5] = [
    "features.soft-timeout",
    "features.hard-timeout",
    "features.alert-time",
    "features.default-soft-limit",
    "features.quota-deem-statfs",
];

/// Simulates `volume quota VOLUME WORD...`. Returns `None` if there is no such command.
pub fn quota(world: &mut World, at: &NodeName, name: &str, words: &[&str]) -> Option<Output> {
    let members = match transaction::begin(world, at, name) {
        Ok(members) => members,
        Err(reason) => return Some(begin_failed(reason, Some(name), None)),
    };
    let Some(mut volume) = world.nodes[at].volume(name).cloned() else {
        return Some(reply(-1, 30800, &no_such_volume(name)));
    };
    let refused = |error: &str| {
        let status = if words == ["list"] { 2 } else { 0 };
        Some(Output { status, ..reply(-1, 30800, error) })
    };
    let is_on = |option| volume.option(option) == Some("on");
    match *words {
        _ if !volume.started() => return refused("Volume is stopped, start volume before executing quota command."),
        ["enable"] if is_on("features.quota") => return refused("Quota is already enabled"),
        ["enable"] => {
            for option in ["features.quota", "features.inode-quota", "features.quota-deem-statfs"] {
                volume.set_option(option, "on");
            }
        }
        _ if !is_on("features.quota") => return refused("Quota is disabled, please enable quota"),
        ["enable-objects"] if is_on("features.inode-quota") => return refused("Inode Quota is already enabled"),
        ["enable-objects"] => volume.set_option("features.inode-quota", "on"),
        ["disable"] => {
            volume.set_option("features.quota", "off");
            volume.set_option("features.inode-quota", "off");
            volume.options.retain(|(option, _)| !SETTINGS.contains(&option.as_str()));
            volume.limits.clear();
        }
        ["list", ref paths @ ..] => return Some(list(world, &volume, paths)),
        ["limit-usage", path, _] | ["remove", path] if !has_directory(world, &volume, path) => {
            let error =
                format!("Failed to get trusted.gfid attribute on path {path}. Reason : No such file or directory");
            return Some(reply(-2, 30800, &error));
        }
        ["limit-usage", path, bytes] => _ = volume.limits.insert(path.to_owned(), bytes.parse().ok()?),
        ["remove", path] if !volume.limits.contains_key(path) => {
            let mount = format!("/var/run/gluster/{name}_quota_limit");
            return refused(&format!("removexattr failed on {mount}{path}. Reason : No data available"));
        }
        ["remove", path] => _ = volume.limits.remove(path),
        _ => return None,
    }
    transaction::commit(world, &members, name, |copy| {
        copy.options.clone_from(&volume.options);
        copy.limits.clone_from(&volume.limits);
    });
    Some(reply(0, 0, ""))
}

fn reply(ret: i32, errno: i32, error: &str) -> Output {
    answer(ret, errno, error, |xml| xml.leaf("cliOp", "volQuota"))
}

fn has_directory(world: &World, volume: &Volume, path: &str) -> bool {
    let bricks = volume.bricks.iter().filter_map(|brick| world.brick(&brick.uuid, &brick.path));
    let mut databases = bricks.flat_map(|(_, directory)| directory.databases.keys());
    path == "/" || databases.any(|below| format!("/{below}/").starts_with(&format!("{path}/")))
}

fn list(world: &World, volume: &Volume, paths: &[&str]) -> Output {
    if paths.is_empty() && volume.limits.is_empty() {
        return reply(-1, 0, &format!("No quota configured on volume {}", volume.name));
    }
    let all: Vec<&str> = volume.limits.keys().map(String::as_str).collect();
    let paths = if paths.is_empty() { &all } else { paths };
    let (found, missing): (Vec<&str>, Vec<&str>) = paths.iter().partition(|path| has_directory(world, volume, path));
    let mut output = accepted(|xml| {
        xml.element("volQuota", |xml| {
            for path in found {
                xml.element("limit", |xml| describe(xml, path, volume.limits.get(path).copied()));
            }
        });
    });
    for path in missing {
        _ = writeln!(output.stderr, "{path:<40} No such file or directory");
    }
    output
}

fn describe(xml: &mut Xml, path: &str, limit: Option<u64>) {
    let or_none = |value: &dyn Fn(u64) -> String| limit.map_or_else(|| "N/A".to_owned(), value);
    xml.leaf("path", path);
    xml.leaf("hard_limit", or_none(&|bytes| bytes.to_string()));
    xml.leaf("soft_limit_percent", or_none(&|_| "80%".to_owned()));
    xml.leaf("soft_limit_value", or_none(&|bytes| (u128::from(bytes) * 80 / 100).to_string()));
    xml.leaf("used_space", 0);
    xml.leaf("avail_space", or_none(&|bytes| bytes.to_string()));
    xml.leaf("sl_exceeded", or_none(&|_| "No".to_owned()));
    xml.leaf("hl_exceeded", or_none(&|_| "No".to_owned()));
}
