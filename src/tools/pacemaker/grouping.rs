//! Puts resources that constraints join into groups, so that they can be services.
//!
//! Pacemaker restarts nothing for that, because each resource keeps its id and its parameters.

use std::collections::BTreeMap;

use super::cib::meta;
use super::meta::set_meta;
use super::relations::Dependency;
use crate::tools::xml::Element;

/// The ids of top-level resources in the order in which they start, by the id of their new group.
pub type NewGroups = BTreeMap<String, Vec<String>>;

/// The configuration with these groups. Each takes over the locations and the dependencies of its members.
#[must_use]
pub fn grouped(configuration: &Element, groups: &NewGroups) -> Element {
    let mut new = configuration.clone();
    let group_of: BTreeMap<&str, &String> =
        groups.iter().flat_map(|(id, members)| members.iter().map(move |it| (it.as_str(), id))).collect();
    let resources = &mut new.child_mut("resources").children;
    let members = resources.iter().filter(|it| group_of.contains_key(it.id()));
    let mut members: BTreeMap<String, Element> = members.map(|it| (it.id().to_owned(), as_member(it))).collect();
    resources.retain_mut(|resource| {
        let Some(&id) = group_of.get(resource.id()) else { return true };
        *resource =
            Element::new("group").with("id", id).with_children(groups[id].iter().filter_map(|it| members.remove(it)));
        !resource.children.is_empty()
    });
    new.child_mut("constraints").children.retain_mut(|constraint| {
        // `crm_resource --clear` finds its constraints by the resource in their id.
        let is_location = constraint.name == "rsc_location" && !constraint.id().starts_with("cli-");
        if is_location || Dependency::of(constraint).is_some() {
            for end in ["rsc", "with-rsc", "first", "then"] {
                if let Some(&group) = constraint.get(end).and_then(|id| group_of.get(id)) {
                    constraint.attributes.insert(end.to_owned(), group.clone());
                }
            }
        }
        Dependency::of(constraint).is_none_or(|it| it.dependent != it.other || !groups.contains_key(it.other))
    });
    new
}

/// The role of a member would override that of its group, so the service could not be disabled.
fn as_member(resource: &Element) -> Element {
    let mut member = resource.clone();
    if meta(resource, "target-role") == Some("Started") {
        set_meta(&mut member, "", &[("target-role", "")]);
    }
    member
}
