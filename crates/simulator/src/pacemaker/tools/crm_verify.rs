//! Simulates `crm_verify -V`: the errors that Pacemaker finds in a configuration, as far as bricklayer could cause
//! them.

use std::collections::BTreeSet;

use roxmltree::{Attribute, Document, Node};

use crate::pacemaker::cib::config::{self, Config};

/// Exit status for an invalid configuration (`CRM_EX_CONFIG`).
pub const INVALID: i32 = 78;

/// The attributes that the CIB's XML schema allows, by element.
const ATTRIBUTES: [(&str, &[&str]); 12] = [
    ("primitive", &["id", "class", "provider", "type", "template", "description"]),
    ("group", &["id", "description"]),
    ("nvpair", &["id", "name", "value", "id-ref"]),
    (
        "op",
        &[
            "id",
            "name",
            "interval",
            "timeout",
            "on-fail",
            "role",
            "start-delay",
            "enabled",
            "description",
            "record-pending",
            "requires",
            "interval-origin",
        ],
    ),
    ("rsc_location", &["id", "rsc", "rsc-pattern", "node", "score", "role", "resource-discovery", "lifetime"]),
    ("instance_attributes", &["id", "id-ref", "score"]),
    ("meta_attributes", &["id", "id-ref", "score"]),
    ("cluster_property_set", &["id", "id-ref", "score"]),
    ("tag", &["id"]),
    ("obj_ref", &["id"]),
    ("fencing-level", &["id", "target", "target-pattern", "target-attribute", "target-value", "index", "devices"]),
    ("node", &["id", "uname", "type", "description", "score"]),
];
/// The attributes that the CIB's XML schema requires, by element.
const REQUIRED: [(&str, &[&str]); 7] = [
    ("primitive", &["id", "class", "type"]),
    ("group", &["id"]),
    ("op", &["id", "name", "interval"]),
    ("rsc_location", &["id"]),
    ("nvpair", &["id", "name"]),
    ("obj_ref", &["id"]),
    ("fencing-level", &["id", "index", "devices"]),
];
/// The CIB attributes that refer to another element by its ID, as `(element, attribute)`.
const REFERENCES: [(&str, &str); 6] = [
    ("rsc_location", "rsc"),
    ("rsc_order", "first"),
    ("rsc_order", "then"),
    ("rsc_colocation", "rsc"),
    ("rsc_colocation", "with-rsc"),
    ("obj_ref", "id"),
];
const RELAX: &str = "Relax-NG validity error";
const BOOLEANS: [&str; 4] = ["stonith-enabled", "symmetric-cluster", "maintenance-mode", "stop-all-resources"];

/// The exit status and the messages of `crm_verify`, without the file name at the start of each position. `orphans` is
/// true if a resource runs that is not configured.
#[must_use]
pub fn verify(config: &Config, text: &str, orphans: bool) -> (i32, Vec<String>) {
    let mut messages = schema(text);
    if messages.is_empty() {
        messages = semantic_errors(config);
    } else {
        messages.push("(main) \terror: CIB did not pass schema validation".to_owned());
    }
    if messages.is_empty() {
        // Orphans cause only a warning, but the same exit status.
        messages.extend(orphans.then(|| "crm_verify: Warnings found during check: config may not be valid".to_owned()));
        return (if orphans { INVALID } else { 0 }, messages);
    }
    messages.push("crm_verify: Errors found during check: config not valid".to_owned());
    (INVALID, messages)
}

/// Violations of the CIB's XML schema. Line numbers count the `cib` element, which is the line above `text`.
#[must_use]
pub fn schema(text: &str) -> Vec<String> {
    let Ok(document) = Document::parse(text) else { return Vec::new() };
    let elements: Vec<Node<'_, '_>> = document.descendants().filter(Node::is_element).collect();
    let name = |element: &Node<'_, '_>| element.tag_name().name().to_owned();
    let place = |element: &Node<'_, '_>| {
        let line = document.text_pos_at(element.range().start).row + 1;
        format!(":{line}: element {}: ", name(element))
    };
    let mut messages = Vec::new();
    let mut ids: BTreeSet<&str> = BTreeSet::new();
    for element in &elements {
        let mut errors = attribute_errors(element);
        let refers = element.has_tag_name("obj_ref") || element.has_tag_name("resource_ref");
        if let Some(id) = element.attribute("id").filter(|id| !refers && !ids.insert(*id)) {
            errors.push(format!("ID {id} redefined"));
            errors.push("Invalid sequence in interleave".to_owned());
            errors.push(format!("Element {} failed to validate content", name(element)));
        }
        messages.extend(errors.iter().map(|error| format!("{}{RELAX} : {error}", place(element))));
        if !errors.is_empty() {
            messages.extend(errors_above(element, &place));
        }
    }
    for (element, (of, attribute)) in
        elements.iter().flat_map(|element| REFERENCES.map(|reference| (element, reference)))
    {
        let value = element.has_tag_name(of).then(|| element.attribute(attribute)).flatten();
        if let Some(value) = value.filter(|value| !ids.contains(value)) {
            let place = place(element);
            messages.push(format!(
                "{place}validity error : IDREF attribute {attribute} references an unknown ID \"{value}\""
            ));
        }
    }
    messages
}

/// The follow-up schema errors that an invalid CIB element causes in its enclosing `primitive` and `resources`.
fn errors_above(element: &Node<'_, '_>, place: &impl Fn(&Node<'_, '_>) -> String) -> Vec<String> {
    let mut messages = Vec::new();
    let part =
        element.ancestors().find(|element| element.parent().is_some_and(|parent| parent.has_tag_name("primitive")));
    if let Some(part) = part {
        messages.push(format!("{RELAX} : Extra element {} in interleave", part.tag_name().name()));
        messages.push(format!("{}{RELAX} : Element primitive failed to validate content", place(&part)));
    }
    // Whichever resource is invalid, the schema rejects the first one.
    let resources = element.ancestors().find(|ancestor| ancestor.has_tag_name("resources"));
    if let Some(first) = resources.and_then(|all| all.first_element_child()) {
        let name = first.tag_name().name();
        messages.push(format!("{}{RELAX} : Element resources has extra content: {name}", place(&first)));
    }
    messages
}

/// The schema errors for unknown or missing attributes of a CIB element.
fn attribute_errors(element: &Node<'_, '_>) -> Vec<String> {
    let name = element.tag_name().name();
    let listed = |list: &[(&str, &'static [&'static str])]| {
        list.iter().find(|(known, _)| *known == name).map(|(_, attributes)| *attributes)
    };
    let unknown =
        |attribute: &Attribute<'_, '_>| listed(&ATTRIBUTES).is_some_and(|all| !all.contains(&attribute.name()));
    let invalid = element.attributes().filter(unknown);
    let mut errors: Vec<String> =
        invalid.map(|attribute| format!("Invalid attribute {} for element {name}", attribute.name())).collect();
    let replaced = element.has_attribute("id-ref") || element.has_attribute("template");
    let mut required = listed(&REQUIRED).unwrap_or_default().iter();
    if !replaced && required.any(|attribute| !element.has_attribute(*attribute)) {
        errors.push(format!("Element {name} failed to validate attributes"));
    }
    errors
}

/// Errors in Pacemaker's configuration that XML schema validation misses, such as fencing without a fence device.
fn semantic_errors(config: &Config) -> Vec<String> {
    let mut messages = Vec::new();
    let known: BTreeSet<&str> = ["true", "false", "on", "off", "yes", "no", "y", "n", "1", "0"].into();
    let is_known = |value: &String| known.contains(value.to_lowercase().as_str());
    for option in BOOLEANS {
        if let Some(value) = config.options.get(option).filter(|value| !is_known(value)) {
            messages.push(format!(
                "(cluster_option_value) \terror: Using default value for cluster option '{option}' because '{value}' is invalid"
            ));
        }
    }
    let fences = config.primitives().any(|primitive| primitive.class == "stonith") || config.can_fence();
    let fencing = config.options.get("stonith-enabled").filter(|value| is_known(value));
    if fencing.is_none_or(|value| config::is_true(value)) && !fences {
        let lines = [
            "error: Resource start-up disabled since no STONITH resources have been defined",
            "error: Either configure some or disable STONITH with the stonith-enabled option",
            "error: NOTE: Clusters with shared data need STONITH to ensure data integrity",
        ];
        messages.extend(lines.map(|line| format!("(unpack_resources) \t{line}")));
    }
    messages
}
