//! Reads the parameters of a resource in a CIB, which can be spread over several sets with rules.

use std::collections::{BTreeMap, BTreeSet};

use crate::tools::xml::Element;

/// The attribute with which a set or a parameter refers to one of another resource.
pub(super) const REFERENCE: &str = "id-ref";

#[derive(Default)]
pub(super) struct CibParameters {
    /// The parameters with the same value on all nodes and at all times.
    pub fixed: BTreeMap<String, String>,
    /// The parameters with a rule or with several values, and [`REFERENCE`] if there may be others. A spec must not
    /// have them, because adopting the resource would overwrite one of the values.
    pub varying: BTreeSet<String>,
}

impl CibParameters {
    pub fn of(resource: &Element) -> Self {
        let mut found = Self::default();
        for set in resource.each("instance_attributes") {
            if set.children.iter().chain([set]).any(|element| element.get(REFERENCE).is_some()) {
                found.varying.insert(REFERENCE.to_owned());
            }
            let has_rule = set.child("rule").is_some();
            for (name, value) in set.each("nvpair").filter_map(|pair| pair.get("name").zip(pair.get("value"))) {
                if has_rule || found.fixed.insert(name.to_owned(), value.to_owned()).is_some_and(|it| it != value) {
                    found.varying.insert(name.to_owned());
                }
            }
        }
        found.fixed.retain(|name, _| !found.varying.contains(name));
        found
    }
}
