//! Compares two configurations of Pacemaker and lists the differences by object and field, for plans.
//!
//! Configurations are equal if they have the same effect. So the order of attributes, `nvpair` elements and constraints
//! does not matter, but the order of the resources in a group does.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::Difference;
use crate::model::secret_masking::{MASK, is_secret, masked};
use crate::tools::xml::Element;

/// The differences between the old and the new version of one CIB object, such as a resource or a constraint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectChange {
    /// The ID of the object.
    pub object: String,
    /// Whether the object exists in the old and in the new configuration.
    pub presence: (bool, bool),
    /// The fields that are different.
    pub fields: Vec<Difference>,
}

/// The objects of Pacemaker's configuration, flattened for comparison: values by object ID and field name.
type Objects<'a> = BTreeMap<&'a str, BTreeMap<String, String>>;

/// The changes that turn the configuration `from` into `to`, with secret values masked.
#[must_use]
pub fn changes(from: &Element, to: &Element) -> Vec<ObjectChange> {
    if from == to {
        return Vec::new();
    }
    let (from, to) = (objects(from), objects(to));
    let ids: BTreeSet<&str> = from.keys().chain(to.keys()).copied().collect();
    let change = |id: &str| {
        let (old, new) = (from.get(id), to.get(id));
        if old == new {
            return None;
        }
        let names: BTreeSet<&String> = old.into_iter().chain(new).flat_map(BTreeMap::keys).collect();
        let value =
            |fields: Option<&BTreeMap<String, String>>, name: &String| fields.and_then(|f| f.get(name)).cloned();
        let field = |name: &&String| {
            let (from, to) = (value(old, name), value(new, name));
            let mask_secrets = |value: Option<String>, mask: &str| {
                value.map(|value| if is_secret(name) { mask.to_owned() } else { masked(&value).into_owned() })
            };
            // Otherwise the old and the new value would look the same.
            let new_mask = if from.is_some() { "(another secret)" } else { MASK };
            (from != to).then(|| Difference {
                field: (*name).clone(),
                from: mask_secrets(from, MASK),
                to: mask_secrets(to, new_mask),
            })
        };
        let fields: Vec<Difference> = names.iter().filter_map(field).collect();
        Some(ObjectChange { object: id.to_owned(), presence: (old.is_some(), new.is_some()), fields })
    };
    ids.into_iter().filter_map(change).collect()
}

fn objects(configuration: &Element) -> Objects<'_> {
    let mut found = Objects::new();
    for section in &configuration.children {
        for object in &section.children {
            match section.name.as_str() {
                // Pacemaker maintains the list of nodes itself.
                "nodes" => {}
                "crm_config" | "op_defaults" | "rsc_defaults" => {
                    found.entry(object.id()).or_default().extend(pairs(object));
                }
                "tags" => drop(found.insert(object.id(), tagged_ids(object))),
                _ => collect(object, &mut found),
            }
        }
    }
    found
}

/// Flattens a CIB object and its nested resources into fields that can be compared, and adds them to `found`.
fn collect<'a>(object: &'a Element, found: &mut Objects<'a>) {
    let mut fields: BTreeMap<String, String> = attributes(object, "");
    let mut members: Vec<&str> = Vec::new();
    for child in &object.children {
        match child.name.as_str() {
            "instance_attributes" | "meta_attributes" | "utilization" => fields.extend(pairs(child)),
            "operations" => fields.extend(child.children.iter().flat_map(operation)),
            "primitive" | "group" | "clone" | "master" | "bundle" => {
                members.push(child.id());
                collect(child, found);
            }
            // Rules and sets are nested and ordered, so they are compared as text.
            _ => drop(fields.insert(format!("{} {}", child.name, child.id()), child.to_string())),
        }
    }
    if !members.is_empty() {
        fields.insert("members".to_owned(), members.join(", "));
    }
    found.insert(object.id(), fields);
}

fn attributes(element: &Element, prefix: &str) -> BTreeMap<String, String> {
    let attributes = element.attributes.iter().filter(|(name, _)| *name != "id");
    attributes.map(|(name, value)| (format!("{prefix}{name}"), value.clone())).collect()
}

fn pairs(set: &Element) -> BTreeMap<String, String> {
    let pair = |pair: &Element| match (pair.get("name"), pair.get("value")) {
        (Some(name), value) => (name.to_owned(), value.unwrap_or_default().to_owned()),
        (None, _) => (format!("{} {}", pair.name, pair.id()), pair.to_string()),
    };
    set.children.iter().map(pair).collect()
}

fn operation(op: &Element) -> BTreeMap<String, String> {
    let name = op.get("name").unwrap_or_default();
    // An interval of 0 means that the operation does not repeat. It is left out, because it only makes plans longer.
    let runs_once = op.get("interval").is_none_or(|interval| interval.trim_end_matches(char::is_alphabetic) == "0");
    let mut fields = attributes(op, &format!("{name} "));
    fields.remove(&format!("{name} name"));
    if runs_once {
        fields.remove(&format!("{name} interval"));
    }
    fields.extend(op.children.iter().flat_map(pairs));
    fields
}

fn tagged_ids(tag: &Element) -> BTreeMap<String, String> {
    tag.each("obj_ref").map(|reference| (reference.id().to_owned(), "owned".to_owned())).collect()
}
