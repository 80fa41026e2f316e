//! Checks the addresses of Corosync's links and of the storage network.

use super::obstacle::obstacle;
use crate::desired::packages;
use crate::model::{NodeName, Step};
use crate::observed::PlanContext;
use crate::observed::next_boot::loopback_names;
use crate::tools::gluster::names::is_valid_host;
use crate::tools::{gluster, node};

/// Debian's installer writes `127.0.1.1 HOSTNAME` to `/etc/hosts`. Corosync then binds to that address.
pub(super) fn loopback(cx: &PlanContext<'_>, viewer: &NodeName) -> Option<Step> {
    let (name, loopback) = loopback_names(cx, viewer).into_iter().next()?;
    let query = node::names([name.as_str()]);
    let seen_by_others = cx.spec.nodes.keys().filter(|other| *other != viewer).find_map(|other| {
        let is_remote = |address: &&String| address.parse().is_ok_and(|ip: std::net::IpAddr| !ip.is_loopback());
        cx.query(other, &query).known()?.get(&name)?.iter().find(is_remote).cloned()
    });
    let hint = match seen_by_others.filter(|_| loopback == "127.0.1.1") {
        Some(address) => format!("run `sed -i s/^127.0.1.1/{address}/ /etc/hosts` on {viewer}"),
        None => format!(
            "in /etc/hosts on {viewer}, give {name} the address at which the other nodes reach it; or write IP \
             addresses in `addresses` of the nodes"
        ),
    };
    Some(obstacle(
        viewer,
        "host name",
        format!("{viewer} resolves {name} to {loopback}, which Corosync cannot use"),
        hint,
    ))
}

/// `validate` only warns, because a pool can already have such a name.
pub(super) fn invalid_peer_name(cx: &PlanContext<'_>, node: &NodeName) -> Option<Step> {
    let name = cx.spec.storage_of(node);
    let is_new = !cx.node_facts(node).known()?.packages.contains_key(gluster::PACKAGE);
    (is_new && !is_valid_host(name) && cx.spec.nodes.len() > 1 && packages::needs_gluster(cx.spec)).then(|| {
        let hint = format!("write the IP address of {node} in the spec: `addresses: {{storage: 192.168.9.11}}`");
        obstacle(node, "storage name", format!("`gluster peer probe` refuses the name `{name}`"), hint)
    })
}
