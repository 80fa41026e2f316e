//! Changes the meta attributes of resources.

use crate::model::Role;
use crate::tools::xml::Element;

/// The configuration `live` with other meta attributes for a group or for a member of one. An empty value removes one.
#[must_use]
pub fn with_meta(live: &Element, id: &str, meta: &[(&str, &str)]) -> Element {
    let mut new = live.clone();
    for top in &mut new.child_mut("resources").children {
        let found = if top.id() == id { Some(top) } else { top.children.iter_mut().find(|child| child.id() == id) };
        if let Some(resource) = found {
            set_meta(resource, &format!("{id}-meta"), meta);
            resource.children.retain(|child| child.name != "meta_attributes" || !child.children.is_empty());
        }
    }
    new
}

/// Sets meta attributes of a resource. An empty value removes the attribute, and so does `maintenance=false`, because
/// that is the default.
pub(super) fn set_meta(resource: &mut Element, new_set_id: &str, meta: &[(&str, &str)]) {
    for (name, value) in meta {
        for set in resource.children.iter_mut().filter(|child| child.name == "meta_attributes") {
            set.children.retain(|pair| pair.get("name") != Some(name));
        }
        if !value.is_empty() && (*name, *value) != ("maintenance", "false") {
            let index = resource.children.iter().position(|child| child.name == "meta_attributes");
            let index = index.unwrap_or_else(|| {
                resource.children.insert(0, Element::new("meta_attributes").with("id", new_set_id));
                0
            });
            let id = resource.children[index].id().to_owned();
            resource.children[index].children.push(pair(&id, name, value));
        }
    }
}

pub(super) fn pair(set: &str, name: &str, value: &str) -> Element {
    Element::new("nvpair").with("id", format!("{set}-{name}")).with("name", name).with("value", value)
}

/// A set of `nvpair` elements, or `None` if there are no `pairs`.
pub(super) fn pairs<'a>(
    element: &str,
    id: &str,
    pairs: impl IntoIterator<Item = (&'a str, &'a str)>,
) -> Option<Element> {
    let pairs: Vec<Element> = pairs.into_iter().map(|(name, value)| pair(id, name, value)).collect();
    (!pairs.is_empty()).then(|| Element::new(element).with("id", id).with_children(pairs))
}

impl Role {
    /// The value of `target-role` in the CIB.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Started => "Started",
            Self::Stopped => "Stopped",
        }
    }
}
