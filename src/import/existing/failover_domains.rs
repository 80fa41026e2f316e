//! Converts the location constraints of a Pacemaker group to a failover domain.

use std::collections::BTreeMap;

use super::SpecBuilder;
use crate::desired::FailoverDomain;
use crate::model::{DomainName, NodeName, Score};
use crate::tools::pacemaker::{has_failback, is_preference, preferences};
use crate::tools::xml::Element;

impl SpecBuilder<'_> {
    /// The failover domain with the preferences of a group. `None` if there are none, or if a domain cannot express
    /// them. `own` are the constraints of the group.
    pub(super) fn failover_domain(&mut self, group: &Element, own: Vec<Element>) -> Option<DomainName> {
        let count = own.iter().filter(|constraint| is_preference(constraint)).count();
        // A search of the whole configuration for every group would take long if there are thousands of them.
        let configuration = Element::new("configuration")
            .with_children([Element::new("resources").with_children([group.clone()])])
            .with_children([Element::new("constraints").with_children(own)])
            .with_children(self.configuration.child("rsc_defaults").cloned());
        let scores = preferences(&configuration, group.id());
        // Applying a domain would replace the constraints for other nodes, and those that add up for one node.
        let is_plain = scores.len() == count && scores.keys().all(|node| self.spec.nodes.contains_key(*node));
        let mut domain = domain(self.spec.nodes.keys(), &scores).filter(|_| is_plain)?;
        let name = DomainName::new(group.id()).ok()?;
        domain.failback = domain.ordered && has_failback(&configuration, group.id(), &scores);
        self.spec.failover_domains.insert(name.clone(), domain);
        Some(name)
    }
}

fn domain<'a>(nodes: impl Iterator<Item = &'a NodeName>, scores: &BTreeMap<&str, Score>) -> Option<FailoverDomain> {
    let scores: BTreeMap<&NodeName, Score> =
        nodes.map(|node| (node, scores.get(node.as_str()).copied().unwrap_or(Score::Points(0)))).collect();
    let is_excluded = |score: &Score| *score == Score::Never;
    let restricted = scores.values().any(is_excluded);
    let is_member = |score: &Score| *score > Score::Points(0) || (restricted && !is_excluded(score));
    let is_odd = |score: &Score| !is_member(score) && !is_excluded(score) && (restricted || *score < Score::Points(0));
    let mut ranks: Vec<Score> = scores.values().copied().filter(is_member).collect();
    ranks.sort_unstable();
    ranks.dedup();
    ranks.reverse();
    if ranks.is_empty() || scores.values().any(is_odd) {
        return None;
    }
    let rank =
        |score: &Score| ranks.iter().position(|rank| rank == score).and_then(|rank| u32::try_from(rank + 1).ok());
    let members = scores.iter().filter(|(_, score)| is_member(score));
    let nodes = members.filter_map(|(node, score)| Some(((*node).clone(), rank(score)?))).collect();
    Some(FailoverDomain { ordered: ranks.len() > 1, restricted, failback: false, nodes })
}
