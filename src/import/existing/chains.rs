//! Finds the resources outside of groups that can become services.
//!
//! Resources that each start after the previous one and run with it behave like a group, so they become one service.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use crate::model::Relation;
use crate::tools::pacemaker::grouping::NewGroups;
use crate::tools::pacemaker::relations::Dependency;
use crate::tools::pacemaker::{boolean, gateway_rules, is_fence_device, meta};
use crate::tools::xml::Element;

/// Why a resource outside of a group must stay there.
pub(super) fn obstacle(resource: &Element) -> Option<&'static str> {
    let flag = |name| meta(resource, name).and_then(boolean);
    if meta(resource, "remote-node").is_some() || resource.get("type") == Some("remote") {
        Some("the spec has no remote nodes")
    } else if flag("allow-migrate") == Some(true) {
        Some("the spec has no live migration")
    } else if flag("is-managed") == Some(false) || flag("maintenance") == Some(true) {
        Some("Pacemaker does not manage it")
    } else {
        None
    }
}

pub(super) fn find(configuration: &Element) -> NewGroups {
    let section = |name| configuration.child(name).into_iter().flat_map(|it| &it.children);
    let is_single = |it: &&Element| it.name == "primitive" && !is_fence_device(it) && obstacle(it).is_none();
    let singles: BTreeSet<&str> = section("resources").filter(is_single).map(Element::id).collect();
    let groups: BTreeSet<&str> = section("resources").filter(|it| it.name == "group").map(Element::id).collect();
    let dependencies: BTreeSet<Dependency<'_>> = section("constraints").filter_map(Dependency::of).collect();
    let pairs = dependencies.iter().map(|it| [it.dependent, it.other]);
    let pairs = pairs.filter(|pair| pair.iter().all(|id| singles.contains(id) || groups.contains(id)));
    let joined: BTreeSet<&str> = pairs.flatten().chain(gateway_rules::by_resource(configuration).into_keys()).collect();

    let mut next = links(&dependencies);
    next.retain(|first, then| singles.contains(first) && singles.contains(then));
    let later: BTreeSet<&str> = next.values().copied().collect();
    let mut taken = BTreeSet::new();
    collect_ids(configuration, &mut taken);
    let chain = |first: &&str| {
        let members: Vec<String> = successors(Some(*first), |id| next.get(id).copied()).map(str::to_owned).collect();
        let last = members.last()?;
        let name = ["service", "group"]
            .map(|suffix| format!("{last}-{suffix}"))
            .into_iter()
            .find(|it| !taken.contains(it.as_str()))?;
        Some((name, members))
    };
    joined.intersection(&singles).filter(|id| !later.contains(*id)).filter_map(chain).collect()
}

/// The resource that follows each one as in a group. A chain ends at a branch, where a group would add dependencies.
fn links<'a>(dependencies: &BTreeSet<Dependency<'a>>) -> BTreeMap<&'a str, &'a str> {
    let (mut as_dependent, mut as_other) = (BTreeMap::<_, usize>::new(), BTreeMap::<_, usize>::new());
    for dependency in dependencies {
        *as_dependent.entry(dependency.dependent).or_default() += 1;
        *as_other.entry(dependency.other).or_default() += 1;
    }
    let is_link = |it: &&Dependency<'a>| {
        it.relation == Relation::After
            && dependencies.contains(&Dependency { relation: Relation::With, ..**it })
            && (as_dependent[it.dependent], as_other[it.other]) == (2, 2)
    };
    dependencies.iter().filter(is_link).map(|it| (it.other, it.dependent)).collect()
}

fn collect_ids<'a>(element: &'a Element, ids: &mut BTreeSet<&'a str>) {
    ids.insert(element.id());
    element.children.iter().for_each(|child| collect_ids(child, ids));
}
