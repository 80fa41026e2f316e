//! Merges two Compose files, or two services for `extends`.
//!
//! Maps are merged by key, and lists are joined. For lists such as `volumes`, the reader then keeps the last item with
//! each target.

use std::mem;

use super::scalars;
use crate::spec::yaml_parser::{OVERRIDE, RESET};
use crate::spec::yaml_tree::{YamlEntry, YamlMap, YamlNode, YamlValue};

/// The keys of a service that can also be a list of `KEY=VALUE`, or of only keys.
const MAPS: [&str; 5] = ["environment", "labels", "sysctls", "depends_on", "networks"];
/// The keys of a service that can also have one item without a list.
const LISTS: [&str; 5] = ["dns", "dns_search", "dns_opt", "env_file", "tmpfs"];
/// The keys whose value replaces the earlier one as a whole.
const REPLACED: [&str; 3] = ["command", "entrypoint", "test"];

/// Gives each key of a service that has two forms the one that can be merged.
pub(super) fn normalize(service: &mut YamlNode) {
    for (key, value) in service.as_map_mut().into_iter().flat_map(YamlMap::values_mut) {
        let has_tag = value.get(OVERRIDE).is_some();
        let tagged = if has_tag { value.as_map_mut().and_then(|it| it.value_mut(OVERRIDE)) } else { Some(value) };
        let Some(value) = tagged else { continue };
        match &mut value.value {
            YamlValue::Map(map) if key == "environment" => map.values_mut().for_each(|(_, it)| print_plain(it)),
            YamlValue::List(items) if MAPS.contains(&key) && read(items).all(|it| it.text().is_some()) => {
                value.value = YamlValue::Map(read(items).map(entry).collect());
            }
            YamlValue::Map(map) if key == "extra_hosts" && map.get(RESET).is_none() => {
                value.value = YamlValue::List(map.entries().iter().flat_map(host_lines).collect());
            }
            YamlValue::Scalar { .. } if LISTS.contains(&key) => value.value = YamlValue::List(vec![value.clone()]),
            _ => {}
        }
    }
}

/// An item with a variable that has no value already has its error.
fn read(items: &[YamlNode]) -> impl Iterator<Item = &YamlNode> {
    items.iter().filter(|it| it.value != YamlValue::Refused)
}

fn print_plain(node: &mut YamlNode) {
    if let YamlValue::Scalar { text, plain: true } = &mut node.value {
        *text = scalars::printed(text);
    }
}

fn text(like: &YamlNode, text: String) -> YamlNode {
    YamlNode { at: like.at.clone(), value: YamlValue::Scalar { text, plain: false } }
}

fn entry(item: &YamlNode) -> YamlEntry {
    let line = item.text().unwrap_or_default();
    let (key, value) = match line.split_once('=') {
        Some((key, value)) => (key, text(item, value.to_owned())),
        None => (line, YamlNode { at: item.at.clone(), value: YamlValue::Nothing }),
    };
    YamlEntry { key: key.to_owned(), at: item.at.clone(), lacks_colon: false, value }
}

fn host_lines(host: &YamlEntry) -> impl Iterator<Item = YamlNode> {
    let addresses = if host.value.items().is_empty() { std::slice::from_ref(&host.value) } else { host.value.items() };
    addresses.iter().map(|it| text(it, format!("{}={}", host.key, it.text().unwrap_or_default())))
}

/// Merges `later` into `earlier`. `depth` is the number of maps around them, of which a service has two.
pub(super) fn merge(earlier: &mut YamlNode, later: YamlNode, depth: usize) {
    match (&mut earlier.value, later.value) {
        (_, YamlValue::Nothing) => {}
        (YamlValue::List(items), YamlValue::List(more)) => items.extend(more),
        (YamlValue::Map(map), YamlValue::Map(more)) => {
            for entry in more.into_entries() {
                let has_tag = [RESET, OVERRIDE].iter().any(|tag| entry.value.get(tag).is_some());
                let is_replaced = has_tag || (depth >= 2 && REPLACED.contains(&entry.key.as_str()));
                match map.value_mut(&entry.key) {
                    // An empty variable takes its value from `.env` again.
                    Some(own) if !is_replaced && (own.text().is_none() || !entry.value.is_null()) => {
                        merge(own, entry.value, depth + 1);
                    }
                    _ => map.set(entry),
                }
            }
        }
        (_, value) => *earlier = YamlNode { at: later.at, value },
    }
}

/// Removes the values with `!reset`, and the tag `!override`.
pub(super) fn remove_tags(node: &mut YamlNode) {
    if let Some(entry) = node.as_map_mut().and_then(|map| map.remove(OVERRIDE)) {
        *node = entry.value;
    }
    match &mut node.value {
        YamlValue::Map(map) => {
            *map = mem::take(map).into_entries().into_iter().filter(|it| it.value.get(RESET).is_none()).collect();
            map.values_mut().for_each(|(_, value)| remove_tags(value));
        }
        YamlValue::List(items) => {
            items.retain(|it| it.get(RESET).is_none());
            items.iter_mut().for_each(remove_tags);
        }
        _ => {}
    }
}
