//! Checks that package versions and the user ID of postgres match on all nodes that may run a database.
//!
//! The system's libraries define how texts are sorted. An index that was written with one sort order and is read with
//! another silently misses rows. Files belong to a user id, and not to a user name.

use std::collections::BTreeMap;

use crate::features::postgresql::server;
use crate::features::postgresql::state::Database;
use crate::features::postgresql::upgrade;
use crate::model::NodeName;
use crate::tools::gluster;

/// A message about the first package version or postgres user ID that differs between the database's nodes, if any.
pub(super) fn difference(database: &Database<'_>) -> Option<String> {
    // The database does not move to the other nodes.
    let fits = |node: &&NodeName| upgrade::status::misfit(database, node).is_none();
    let nodes: Vec<&NodeName> = database.nodes.iter().copied().filter(fits).collect();
    let package = |package: &'static str| {
        let versions = nodes.iter().map(|node| (*node, version(database, node, package)));
        different(package, versions)
    };
    let server = database.own_programs().map(|programs| programs.package);
    let packages = server.into_iter().chain(server::ORDERING_PACKAGES.iter().copied()).chain([gluster::PACKAGE]);
    let users = || {
        let user = |node| database.server(node).and_then(|server| server.user);
        different("the user ID of postgres", database.nodes.iter().map(|node| (*node, user(node))))
    };
    packages.into_iter().find_map(package).or_else(users)
}

fn version(database: &Database<'_>, node: &NodeName, package: &str) -> Option<String> {
    database.cx.node_facts(node).known()?.packages.get(package).cloned()
}

fn different<'a>(what: &str, of: impl Iterator<Item = (&'a NodeName, Option<String>)>) -> Option<String> {
    let mut values: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (node, value) in of {
        if let Some(value) = value {
            values.entry(value).or_default().push(node.as_str());
        }
    }
    (values.len() > 1).then(|| {
        let list: Vec<String> =
            values.iter().map(|(value, nodes)| format!("{value} on {}", nodes.join(", "))).collect();
        format!("{what} differs: {}", list.join("; "))
    })
}
