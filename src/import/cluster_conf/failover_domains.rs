//! Imports the failover domains of a `cluster.conf`.

use std::collections::{BTreeMap, HashMap};

use roxmltree::Node as Xml;

use super::attributes::{flag, text};
use super::nodes::ImportedNodes;
use crate::desired::FailoverDomain;
use crate::import::element_log::ElementLog;
use crate::import::names::free_name;
use crate::model::{DomainName, SpecPath};

/// The highest (least preferred) priority number of a node in a failover domain, in rgmanager as in a spec.
const WORST_PRIORITY: u32 = 100;

#[derive(Default)]
pub(super) struct ImportedDomains {
    pub domains: BTreeMap<DomainName, FailoverDomain>,
    /// Maps domain names in `cluster.conf` to names in the spec. Keys are in lower case, because rgmanager ignores
    /// case.
    names: HashMap<String, DomainName>,
}

impl ImportedDomains {
    /// The spec's name for the failover domain that `cluster.conf` calls `name`.
    pub fn named(&self, name: &str) -> Option<&DomainName> {
        self.names.get(&name.to_ascii_lowercase())
    }

    pub fn read(rm: Xml<'_, '_>, nodes: &ImportedNodes<'_>, log: &mut ElementLog<'_>) -> Self {
        let mut found = Self::default();
        for list in rm.children().filter(|node| node.has_tag_name("failoverdomains")) {
            log.check_attributes(list, &SpecPath::of(["failoverDomains"]), &[]);
            for element in list.children().filter(|node| node.has_tag_name("failoverdomain")) {
                let wanted = text(element, "name").unwrap_or_default();
                if found.named(wanted).is_some() {
                    log.dropped(element, "another failover domain has the same name");
                    continue;
                }
                let members = members(element, nodes, log);
                if members.is_empty() {
                    log.dropped(element, "it has no nodes");
                    continue;
                }
                let name: DomainName = free_name(wanted, "domain", |name| found.domains.contains_key(name));
                let path = SpecPath::of(["failoverDomains", name.as_str()]);
                if name.as_str() != wanted {
                    log.changed(
                        element,
                        &path,
                        format!("`{wanted}` is invalid or already used; the domain is now called {name}"),
                    );
                }
                let domain = domain(element, members, &path, log);
                log.check_attributes(element, &path, &["name", "ordered", "restricted", "nofailback"]);
                found.names.insert(wanted.to_ascii_lowercase(), name.clone());
                found.domains.insert(name, domain);
            }
        }
        found
    }
}

type Members = BTreeMap<crate::model::NodeName, Option<u32>>;

/// The nodes of a domain with their priorities.
fn members(element: Xml<'_, '_>, nodes: &ImportedNodes<'_>, log: &mut ElementLog<'_>) -> Members {
    let mut members = Members::new();
    for member in element.children().filter(|node| node.has_tag_name("failoverdomainnode")) {
        let wanted = text(member, "name").unwrap_or_default();
        let Some(name) = nodes.named(wanted) else {
            log.dropped(member, format!("there is no node `{wanted}`"));
            continue;
        };
        if members.contains_key(name) {
            log.dropped(member, "the domain already has this node");
            continue;
        }
        let path = SpecPath::of(["failoverDomains"]);
        let written = text(member, "priority");
        let priority = written.and_then(|it| it.parse().ok()).filter(|it| (1..=WORST_PRIORITY).contains(it));
        // 0 is the default.
        if priority.is_none() && written != Some("0") {
            log.left_out(member, &path, "priority", &format!("it is not a number from 1 to {WORST_PRIORITY}"));
        }
        members.insert(name.clone(), priority);
        log.check_attributes(member, &path, &["name", "priority"]);
    }
    members
}

fn domain(element: Xml<'_, '_>, members: Members, path: &SpecPath, log: &mut ElementLog<'_>) -> FailoverDomain {
    let ordered = flag(element, "ordered").unwrap_or_default();
    // rgmanager prefers a node without a priority to all others.
    let has_unranked = ordered && members.values().any(Option::is_none);
    if has_unranked && members.len() > 1 {
        log.changed(element, path, "nodes without a priority are written as the best ones, as rgmanager treats them");
    }
    let shift = u32::from(has_unranked && members.values().any(|priority| *priority == Some(1)));
    let rank = |priority: Option<u32>| priority.map_or(1, |priority| (priority + shift).min(WORST_PRIORITY));
    FailoverDomain {
        ordered,
        restricted: flag(element, "restricted").unwrap_or_default(),
        failback: ordered && !flag(element, "nofailback").unwrap_or_default(),
        nodes: members.into_iter().map(|(name, priority)| (name, rank(priority))).collect(),
    }
}
