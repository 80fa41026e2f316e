//! Compares two configurations of Pacemaker and lists the differences by object and field, for plans.
//!
//! Configurations are equal if they have the same effect. So the order of attributes, `nvpair` elements and constraints
//! does not matter, but the order of the resources in a group does.

use std::collections::{BTreeMap, BTreeSet};

use crate::model::secret_masking::{MASK, is_secret, masked};
use crate::model::{CibField, CibPart, Difference, FieldKind};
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
type Objects<'a> = BTreeMap<&'a str, Fields>;

type Fields = BTreeMap<Field, String>;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Field {
    /// `ip`, or `start timeout`.
    label: String,
    part: CibPart,
}

impl Field {
    fn parameter(name: &str) -> Self {
        Self { label: name.to_owned(), part: CibPart::Parameter(name.to_owned()) }
    }

    fn nested(within: &str, name: &str) -> Self {
        Self { label: format!("{within} {name}"), part: CibPart::Nested(name.to_owned()) }
    }
}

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
        let names: BTreeSet<&Field> = old.into_iter().chain(new).flat_map(BTreeMap::keys).collect();
        let field = |field: &&Field| {
            let [from, to] = [old, new].map(|fields| fields?.get(*field).cloned());
            let name = &field.label;
            let mask_secrets = |value: Option<String>, mask: &str| {
                value.map(|value| if is_secret(name) { mask.to_owned() } else { masked(&value).into_owned() })
            };
            // Otherwise the old and the new value would look the same.
            let new_mask = if from.is_some() { "(another secret)" } else { MASK };
            (from != to).then(|| {
                let kind = CibField { object: id.to_owned(), service: None, part: field.part.clone() };
                Difference::between(name, mask_secrets(from, MASK), mask_secrets(to, new_mask))
                    .of_kind(FieldKind::Cib(Box::new(kind)))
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
    let mut fields: Fields = attributes(object).map(|(name, value)| (Field::parameter(name), value)).collect();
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
            _ => drop(fields.insert(Field::nested(&child.name, child.id()), child.to_string())),
        }
    }
    if !members.is_empty() {
        fields.insert(Field::parameter("members"), members.join(", "));
    }
    found.insert(object.id(), fields);
}

fn attributes(element: &Element) -> impl Iterator<Item = (&str, String)> {
    element.attributes.iter().filter(|(name, _)| *name != "id").map(|(name, value)| (&**name, value.clone()))
}

fn pairs(set: &Element) -> Fields {
    let pair = |pair: &Element| match (pair.get("name"), pair.get("value")) {
        (Some(name), value) => (Field::parameter(name), value.unwrap_or_default().to_owned()),
        (None, _) => (Field::nested(&pair.name, pair.id()), pair.to_string()),
    };
    set.children.iter().map(pair).collect()
}

fn operation(op: &Element) -> Fields {
    let name = op.get("name").unwrap_or_default();
    // An interval of 0 means that the operation does not repeat. It is left out, because it only makes plans longer.
    let runs_once = op.get("interval").is_none_or(|interval| interval.trim_end_matches(char::is_alphabetic) == "0");
    let shown = attributes(op).filter(|(key, _)| *key != "name" && !(runs_once && *key == "interval"));
    let mut fields: Fields = shown.map(|(key, value)| (Field::nested(name, key), value)).collect();
    fields.extend(op.children.iter().flat_map(pairs));
    fields
}

fn tagged_ids(tag: &Element) -> Fields {
    tag.each("obj_ref").map(|reference| (Field::parameter(reference.id()), "owned".to_owned())).collect()
}
