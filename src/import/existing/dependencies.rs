//! Imports the constraints between services as `after`, `with` and `apartFrom`, and rules about pings as `gateway`.

use std::mem::take;

use roxmltree::Node as XmlNode;

use super::file_report::FileReport;
use super::{ImportError, SpecBuilder};
use crate::desired::Service;
use crate::model::Relation;
use crate::tools::pacemaker::relations::Dependency;
use crate::tools::xml::Element;

impl SpecBuilder<'_> {
    /// Call this when the spec is valid, so that no dependency is on a service that is left out later.
    pub(super) fn dependencies(&mut self) -> Result<(), ImportError> {
        for Dependency { dependent, relation, other } in self.section("constraints").iter().filter_map(Dependency::of) {
            let other = self.spec.services.get_key_value(other).map(|(name, _)| name.clone());
            let Some((service, other)) = self.spec.services.get_mut(dependent).zip(other) else { continue };
            match relation {
                Relation::After => _ = service.after.insert(other),
                Relation::With => _ = service.with.get_or_insert(other),
                Relation::ApartFrom => _ = service.apart_from.insert(other),
            }
        }
        for (name, service) in &mut self.spec.services {
            service.gateway = self.gateway_rules.get(name.as_str()).map(|(_, address)| *address);
        }
        let has_any = self.spec.services.values().any(|it| it.gateway.is_some() || it.relations().next().is_some());
        if has_any { self.keep_valid() } else { Ok(()) }
    }

    /// The id of the group that a resource gets, or else its own.
    pub(super) fn top_level_id<'s>(&'s self, id: &'s str) -> &'s str {
        self.new_group_of.get(id).copied().unwrap_or(id)
    }

    /// Lists a constraint if it is a dependency, and returns whether it is one.
    pub(super) fn report_dependency(&self, node: XmlNode<'_, '_>, report: &mut FileReport<'_>) -> bool {
        let constraint = Element::of(node);
        if let Some(dependency) = Dependency::of(&constraint) {
            report.list(node, self.why_omitted(dependency));
            return true;
        }
        let name = self.top_level_id(constraint.get("rsc").unwrap_or_default());
        let is_gateway = self.gateway_rules.get(name).is_some_and(|(id, _)| *id == constraint.id())
            && self.spec.services.get(name).is_some_and(|it| it.gateway.is_some());
        if is_gateway {
            report.list(node, None);
            let text =
                format!("check {}: unlike a new `gateway`, it stops {name} if no node gets an answer", constraint.id());
            report.suggest(node, text);
        }
        is_gateway
    }

    fn why_omitted(&self, Dependency { dependent, relation, other }: Dependency<'_>) -> Option<String> {
        if let Some(id) =
            [dependent, other].into_iter().find(|id| !self.spec.services.contains_key(self.top_level_id(id)))
        {
            return Some(format!("{id} is not a service of the spec"));
        }
        let (name, other_name) = (self.top_level_id(dependent), self.top_level_id(other));
        let is_inside = name == other_name && dependent != other;
        if is_inside
            || self.spec.services[name].relations().any(|(own, it)| own == relation && it.as_str() == other_name)
        {
            return None;
        }
        let rejected = self.unmanaged.get(&key_id(name, relation.key())).cloned();
        rejected.or_else(|| Some("`with` names only one service".to_owned()))
    }
}

/// The id of a key of a service in the import report.
pub(super) fn key_id(service: &str, key: &str) -> String {
    format!("{key} of service {service}")
}

/// Removes a key from a service, and returns whether it was set.
pub(super) fn remove(service: &mut Service, key: &str) -> bool {
    match key {
        "after" => !take(&mut service.after).is_empty(),
        "apartFrom" => !take(&mut service.apart_from).is_empty(),
        "with" => service.with.take().is_some(),
        _ => service.gateway.take().is_some(),
    }
}
