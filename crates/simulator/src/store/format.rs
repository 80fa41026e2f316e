//! The versions of the file that contains a simulated cluster, and the migration from earlier ones.
//!
//! A new field whose default is right for existing clusters needs only `#[serde(default)]`. Any other change needs a
//! new version, and a migration here.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::World;
use crate::gluster::client::tcp_timeout;

/// The version that this build writes. Files without a version have form 1 or 2.
pub(crate) const VERSION: u64 = 2;

/// The keys of a node that form 2 has renamed: the JSON pointer of their object, the old key and the new key.
const RENAMED: [(&str, &str, &str); 6] = [
    ("", "held", "resources"),
    ("", "asksAgainMs", "guardRetryMs"),
    ("/glusterd", "learnt", "bricksFromPeers"),
    ("/corosync", "silent", "unreachable"),
    ("/pacemaker/daemon", "lonelyMs", "withoutDcSinceMs"),
    ("/journal", "told", "events"),
];

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Header {
    format_version: Option<u64>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Versioned<'a> {
    format_version: u64,
    #[serde(flatten)]
    world: &'a World,
}

/// The version of a file. It is read first, because the rest of a newer file can have any structure.
pub(crate) fn version(text: &str) -> serde_json::Result<Option<u64>> {
    // This saves one pass through a file that this release has written.
    if text.starts_with(&format!(r#"{{"formatVersion":{VERSION},"#)) {
        return Ok(Some(VERSION));
    }
    serde_json::from_str(text).map(|header: Header| header.format_version)
}

pub(crate) fn text(world: &World) -> serde_json::Result<String> {
    // Unlike the generic `serde_json::to_string`, printing a `Value` is optimised in development builds too.
    serde_json::to_string(&Versioned { format_version: VERSION, world })
}

/// Reads a file that has no version.
pub(crate) fn migrate(text: &str) -> serde_json::Result<World> {
    let mut json: Value = serde_json::from_str(text)?;
    let is_form_1 = values(&mut json, "nodes").any(|node| node.get("held").is_some());
    if is_form_1 {
        rename(&mut json);
    }
    let mut world = serde_json::from_value(json)?;
    if is_form_1 {
        add_tcp_timeouts(&mut world);
    }
    // The release that introduced form 2 saved the servers of form 1 again without their configuration.
    add_server_configs(&mut world);
    Ok(world)
}

fn values<'a>(json: &'a mut Value, key: &str) -> impl Iterator<Item = &'a mut Value> {
    json.get_mut(key).and_then(Value::as_object_mut).into_iter().flat_map(|map| map.values_mut())
}

fn rename(json: &mut Value) {
    for node in values(json, "nodes") {
        for (pointer, old, new) in RENAMED {
            if let Some(object) = node.pointer_mut(pointer).and_then(Value::as_object_mut)
                && let Some(value) = object.remove(old)
            {
                object.insert(new.to_owned(), value);
            }
        }
    }
    for mode in values(json, "fenceModes").filter(|mode| *mode == "lies") {
        *mode = "falseSuccess".into();
    }
}

/// In form 1, a mount always had the current timeout of its volume.
fn add_tcp_timeouts(world: &mut World) {
    let before = world.clone();
    for mount in world.nodes.values_mut().flat_map(|node| node.mounts.values_mut()) {
        mount.tcp_timeout = tcp_timeout(&before, &mount.source);
    }
}

/// In form 1, a database server always ran with the current text of its configuration file.
fn add_server_configs(world: &mut World) {
    for node in world.nodes.values_mut() {
        for resource in node.resources.values_mut().filter(|resource| resource.config.is_empty()) {
            if let Some(file) = resource.parameters.get("config").and_then(|path| node.files.get(path)) {
                resource.config.clone_from(&file.text);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::FenceMode;

    /// The fixtures of the releases have no broken fence device, and no guard that waits.
    #[test]
    fn fence_modes_and_waiting_guards_of_form_1_are_migrated() {
        let mut json = serde_json::to_value(World::empty([("n1".into(), vec![])])).unwrap();
        json["fenceModes"] = json!({"ipmi": "lies", "virsh": "hangs"});
        let node = json["nodes"]["n1"].as_object_mut().unwrap();
        node.retain(|key, _| !["resources", "guardRetryMs"].contains(&key.as_str()));
        node.extend([("held".to_owned(), json!({})), ("asksAgainMs".to_owned(), json!(500))]);
        let world = migrate(&json.to_string()).unwrap();
        assert_eq!(world.fence_modes.into_values().collect::<Vec<_>>(), [FenceMode::FalseSuccess, FenceMode::Hangs]);
        assert_eq!(world.nodes[&"n1".into()].guard_retry_ms, Some(500));
    }
}
