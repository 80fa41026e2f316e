//! The addresses that the nodes have in their files. They can be read while all daemons are stopped.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::store::{self, GlusterdStore};
use crate::desired::corosync_conf;
use crate::model::{Blocked, Cause, Command, NodeName, Observed, canonical_host};
use crate::observed::PlanContext;
use crate::observed::addresses::is_same_address;
use crate::observed::stopped::moving_nodes;
use crate::tools::corosync::links::{self, Links};
use crate::tools::{corosync, node, power};

pub(crate) struct StoredAddresses<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    /// One for each node that answers.
    pub(super) stores: BTreeMap<&'a NodeName, Arc<GlusterdStore>>,
    pub(super) by_uuid: BTreeMap<String, &'a NodeName>,
}

impl<'a> StoredAddresses<'a> {
    pub(crate) fn observed(cx: &'a PlanContext<'a>) -> Result<Self, Blocked> {
        let answering = cx.spec.nodes.keys().filter(|name| cx.answers(name));
        // Collecting first sends the queries of all nodes in one round trip.
        let answers: Vec<_> = answering.map(|name| (name, cx.query(name, &store::query()))).collect();
        let (mut stores, mut by_uuid) = (BTreeMap::new(), BTreeMap::new());
        for (name, answer) in answers {
            let store = if cx.spec.volumes.is_empty() { Arc::default() } else { known(answer)? };
            // A node that is lost during the change cannot report its UUID.
            for (uuid, listed) in moving_nodes(cx, name).unwrap_or_default() {
                by_uuid.extend(cx.spec.nodes.keys().find(|it| it.as_str() == listed).map(|node| (uuid, node)));
            }
            by_uuid.extend(store.own.clone().map(|uuid| (uuid, name)));
            stores.insert(name, store);
        }
        Ok(Self { cx, stores, by_uuid })
    }

    /// Records on a node that the change has begun.
    pub(crate) fn mark(&self) -> Command {
        power::mark_moving(self.by_uuid.iter().map(|(uuid, node)| (uuid.as_str(), node.as_str())))
    }

    /// The nodes for which the glusterd of `viewer` does not use their storage address, each with the host that it uses.
    pub(super) fn moved(&self, viewer: &NodeName) -> BTreeMap<&'a NodeName, &str> {
        let (cx, store) = (self.cx, &self.stores[viewer]);
        let is_desired = |node, host: &String| canonical_host(host) == canonical_host(cx.spec.storage_of(node));
        let peers = store.peers.iter().filter_map(|(uuid, hosts)| {
            let (node, first) = (*self.by_uuid.get(uuid)?, hosts.first()?);
            let is_current = hosts.iter().any(|host| is_desired(node, host))
                && is_same_address(cx, viewer, first, cx.spec.storage_of(node));
            (!is_current).then_some((node, first.as_str()))
        });
        let bricks = store.volumes.values().flatten().filter_map(|brick| {
            let node = *self.by_uuid.get(&brick.uuid)?;
            (!is_desired(node, &brick.host)).then_some((node, brick.host.as_str()))
        });
        peers.chain(bricks).collect()
    }

    /// The storage address of the node with this name.
    pub(super) fn host_of(&self, name: &str) -> Option<&'a str> {
        let spec = self.cx.spec;
        spec.nodes.keys().find(|node| node.as_str() == name).map(|node| spec.storage_of(node))
    }
}

pub(super) fn known<T>(seen: Observed<T>) -> Result<Arc<T>, Blocked> {
    match seen {
        Observed::Known(value) => Ok(value),
        Observed::Pending(condition) => Err(Blocked::new(Cause::Refused, format!("it requires that {condition}"), "")),
        Observed::Unknown(why) => Err(Blocked::new(Cause::Unknown, why.to_string(), "")),
    }
}

/// A missing file has no text.
pub(super) fn text_of(cx: &PlanContext<'_>, name: &NodeName, path: &str) -> Result<String, Blocked> {
    Ok(known(cx.query(name, &node::text_of(path)))?.as_deref().unwrap_or_default().to_owned())
}

pub(super) fn links_in(conf: &str) -> Links {
    links::of(&corosync::keys(conf))
}

pub(super) fn desired_links(cx: &PlanContext<'_>) -> Links {
    links_in(&cx.of_spec(corosync_conf::text))
}
