//! The templates of `init`. Each adds a service, its backups or its notifications to a spec, as text, so that the
//! comments of both stay.
//!
//! A template is valid YAML with example values. `choices` replaces those that the spec already uses, and `insertion`
//! puts each section in its place.

mod choices;
mod insertion;
mod network;
mod source;

pub use choices::{Surroundings, compose_files};
pub use network::ClientNetwork;
pub use source::{TemplateError, secret_files};

use super::yaml_tree::{YamlNode, YamlValue};
use source::parse;

/// What plain `init` writes.
pub const DEFAULT: &str = "postgresql";

/// The template that needs a file of the user.
pub const COMPOSE: &str = "compose";

const ALL: &[(&str, &str)] = &[
    ("postgresql", include_str!("postgresql.yaml")),
    ("mariadb", include_str!("mariadb.yaml")),
    ("samba", include_str!("samba.yaml")),
    ("nfs", include_str!("nfs.yaml")),
    ("container", include_str!("container.yaml")),
    (COMPOSE, include_str!("compose.yaml")),
    ("mediawiki", include_str!("mediawiki.yaml")),
    ("backups", include_str!("backups.yaml")),
    ("mail", include_str!("mail.yaml")),
];

pub fn names() -> impl Iterator<Item = &'static str> {
    ALL.iter().map(|(name, _)| *name)
}

/// The names of the templates that have a service.
pub fn services() -> impl Iterator<Item = &'static str> {
    ALL.iter().filter(|(_, text)| text.contains("  resources:")).map(|(name, _)| *name)
}

/// A spec with two simulated nodes and nothing on them.
#[must_use]
pub fn simulated_nodes(cluster: &str) -> String {
    include_str!("nodes.yaml").replace("my-cluster", cluster)
}

/// A spec with two simulated nodes and one template.
#[must_use]
pub fn text(template: &str, cluster: &str) -> Option<String> {
    add(&simulated_nodes(cluster), template, &Surroundings::default()).ok()
}

/// Adds a template to the text of a spec, which need not be complete.
///
/// # Errors
/// If the text is no spec, or cannot take this template.
pub fn add(spec: &str, template: &str, surroundings: &Surroundings) -> Result<String, TemplateError> {
    let template = ALL.iter().find(|(name, _)| *name == template).ok_or(TemplateError::Invalid)?;
    let root = parse(spec).ok().filter(|it| it.get("nodes").is_some()).ok_or(TemplateError::Invalid)?;
    let lines = choices::adapt(*template, &root, surroundings)?;
    let mut text = spec.to_owned();
    if lines.contains("  storage:") {
        for (node, disk) in choices::missing_disks(&root) {
            text = insertion::add_key(&text, &node, &format!("disk: {disk}"))?;
        }
    }
    let text = insertion::add_sections(text, &lines)?;
    // This holds for any spelling of YAML, also for one that `insertion` does not expect.
    let is_intact =
        parse(&text).is_ok_and(|new| includes(&new, &root) && parse(&lines).is_ok_and(|it| includes(&new, &it)));
    is_intact.then_some(text).ok_or(TemplateError::Form { section: "a section".to_owned(), lines })
}

#[must_use]
pub fn is_simulated(spec: &str) -> bool {
    parse(spec).is_ok_and(|root| root.get("transport").is_some_and(|it| it.is_text("simulated")))
}

/// Whether `whole` has all values of `part`, in the same places.
fn includes(whole: &YamlNode, part: &YamlNode) -> bool {
    match &part.value {
        YamlValue::Map(map) => {
            map.entries().iter().all(|it| whole.get(&it.key).is_some_and(|own| includes(own, &it.value)))
        }
        YamlValue::List(items) => {
            items.len() == whole.items().len() && whole.items().iter().zip(items).all(|(own, it)| includes(own, it))
        }
        YamlValue::Scalar { text, .. } => whole.is_text(text),
        YamlValue::Nothing | YamlValue::Refused => true,
    }
}

#[cfg(test)]
mod tests;
