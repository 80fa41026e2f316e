//! The resources of a service, nested so that rgmanager starts them in the order of the spec.

use std::collections::BTreeMap;

use super::elements;
use super::previous::PreviousNames;
use crate::desired::{Service, Spec, Timeouts, pacemaker_ids};
use crate::model::{Findings, ServiceName, SpecPath};
use crate::tools::rgmanager::mappings::start_order;
use crate::tools::xml::Element;

/// The elements of all resources. rgmanager sorts siblings by their type. A resource that would start too early becomes
/// a child of the one before it.
pub(super) fn tree(
    spec: &Spec,
    (name, service): (&ServiceName, &Service),
    previous: &mut PreviousNames<'_>,
    findings: &mut Findings,
) -> Vec<Element> {
    let ids = pacemaker_ids::members(name, service);
    let mut all = Vec::new();
    for (index, (resource, id)) in service.resources.iter().zip(&ids).enumerate() {
        let path = SpecPath::of(["services", name.as_str(), "resources"]).at(index);
        let mut warnings = Vec::new();
        if let Some(element) = elements::of(spec, resource, id, &mut warnings) {
            let has_derived_name = resource.id().is_none() && element.get("name") == Some(id);
            all.push((element, has_derived_name));
        }
        for warning in warnings {
            findings.warn(path.at(resource.key()), "not-in-rgmanager", warning, "");
        }
        if !resource.settings().packages().is_empty() {
            findings.warn(path.at("packages"), "not-in-rgmanager", "rgmanager installs no packages", "");
        }
        if *resource.timeouts() != Timeouts::default() {
            findings.warn(path.at("timeouts"), "not-in-rgmanager", "rgmanager does not enforce timeouts", "");
        }
    }
    previous.restore(name, all.iter_mut().filter_map(|(element, is_derived)| is_derived.then_some(element)).collect());
    nested(all.into_iter().map(|(element, _)| element).collect())
}

fn nested(elements: Vec<Element>) -> Vec<Element> {
    let mut siblings: Vec<Element> = Vec::new();
    let mut rest = elements.into_iter();
    while let Some(next) = rest.next() {
        match siblings.last_mut() {
            Some(last) if start_order(&next.name) < start_order(&last.name) => {
                last.children = nested(std::iter::once(next).chain(rest).collect());
                return siblings;
            }
            _ => siblings.push(next),
        }
    }
    siblings
}

/// Returns the definitions of all init scripts that `services` use more than once, and makes the services refer to
/// them. rgmanager accepts each script only once.
pub(super) fn share_scripts(services: &mut [Element]) -> Vec<Element> {
    let mut uses = BTreeMap::<_, usize>::new();
    for_each_script(services, &mut |script| *uses.entry(script.attributes.clone()).or_default() += 1);
    uses.retain(|_, uses| *uses > 1);
    for_each_script(services, &mut |script| {
        if uses.contains_key(&script.attributes) {
            let name = script.attributes["name"].clone();
            script.attributes = BTreeMap::from([("ref".to_owned(), name)]);
        }
    });
    uses.into_keys().map(|attributes| Element { attributes, ..Element::new("script") }).collect()
}

/// Calls `change` on every `script` element in `elements`, recursively.
fn for_each_script(elements: &mut [Element], change: &mut impl FnMut(&mut Element)) {
    for element in elements {
        if element.name == "script" {
            change(element);
        }
        for_each_script(&mut element.children, change);
    }
}
