//! Finds the rules with which an existing cluster keeps resources off the nodes that have lost their gateway.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::cib::{self, nvpair};
use crate::tools::xml::Element;

/// The id of the constraint and the gateway, by resource (Pacemaker Explained, "Moving Resources Due to Connectivity
/// Changes").
#[must_use]
pub fn by_resource(configuration: &Element) -> BTreeMap<&str, (&str, IpAddr)> {
    let clones = configuration.child("resources").into_iter().flat_map(|all| all.each("clone"));
    let gateways: BTreeMap<&str, IpAddr> = clones.filter_map(|clone| pinged(clone.child("primitive")?)).collect();
    cib::constraints(configuration)
        .filter_map(|it| Some((it.get("rsc")?, (it.id(), *gateways.get(required_attribute(it)?)?))))
        .collect()
}

/// The node attribute and the address, if `resource` pings exactly one address.
fn pinged(resource: &Element) -> Option<(&str, IpAddr)> {
    let parameter = |name| resource.each("instance_attributes").find_map(|set| nvpair(set, name));
    let address = parameter("host_list").filter(|_| resource.get("type") == Some("ping"))?.trim().parse().ok()?;
    Some((parameter("name").unwrap_or("pingd"), address))
}

/// The node attribute, if `constraint` does nothing but ban the nodes on which that is 0 or missing.
fn required_attribute(constraint: &Element) -> Option<&str> {
    let [rule] = &constraint.children[..] else { return None };
    let is_zero = |it: &Element| matches!(it.get("operation").zip(it.get("value")), Some(("lt", "1") | ("lte", "0")));
    let attribute = rule.children.iter().find(|it| is_zero(it))?.get("attribute")?;
    let is_lost = |it: &Element| {
        it.get("attribute") == Some(attribute) && (is_zero(it) || it.get("operation") == Some("not_defined"))
    };
    let needs_only_one = rule.children.len() == 1 || rule.get("boolean-op") == Some("or");
    (rule.get("score") == Some("-INFINITY") && needs_only_one && rule.children.iter().all(is_lost)).then_some(attribute)
}
