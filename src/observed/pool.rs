//! The trusted pool of `GlusterFS`, built from what each node reports about its peers.
//!
//! Peers are identified by UUID, not by name: after a probe, the probed node knows the other one by whatever its
//! address resolves to, until it is probed back.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::PlanContext;
use crate::desired::Spec;
use crate::model::{NodeName, Observed, UnknownReason};
use crate::tools::gluster::{self, Peer, Pool};

pub(crate) struct TrustedPool {
    /// The result of `gluster pool list` on each node.
    pub(crate) answers: BTreeMap<NodeName, Observed<Pool>>,
    /// The node that runs `gluster peer probe`: of those that answer, the one with the most peers and volumes.
    pub(crate) seed: Option<NodeName>,
    /// The nodes that can run `gluster` commands: the seed (the node that probes the others), then its connected peers.
    pub(crate) connected: Vec<NodeName>,
}

impl TrustedPool {
    pub(crate) fn observed(cx: &PlanContext<'_>) -> Rc<Self> {
        cx.cached(Self::assemble)
    }

    fn assemble(cx: &PlanContext<'_>) -> Self {
        let answers: BTreeMap<NodeName, Observed<Pool>> =
            cx.spec.nodes.keys().map(|name| (name.clone(), cx.query(name, &gluster::pool()))).collect();
        let seed = choose_seed(cx, &answers);
        let pool = Self { answers, seed, connected: Vec::new() };
        Self { connected: pool.connected_to_seed(cx.spec), ..pool }
    }

    pub(crate) fn pool(&self, node: &NodeName) -> Option<&Pool> {
        self.answers.get(node)?.known()
    }

    /// The entry for `node` in the peer list of the node `viewer`.
    pub(crate) fn peer<'a>(&'a self, spec: &Spec, viewer: &NodeName, node: &NodeName) -> Option<&'a Peer> {
        let peers = &self.pool(viewer)?.peers;
        match self.pool(node) {
            Some(pool) => peers.get(&pool.own),
            // A node whose glusterd does not answer can only be recognised by its names.
            None => peers.values().find(|peer| peer.hostnames.iter().any(|name| spec.is_called(node, name))),
        }
    }

    /// The old peer UUID that `viewer` still has for the host name of `node`, if no node has that UUID now. This
    /// indicates that `node` was reinstalled or replaced.
    pub(crate) fn former_uuid(&self, spec: &Spec, viewer: &NodeName, node: &NodeName) -> Option<&str> {
        let own = self.by_uuid();
        let lost = |(uuid, peer): &(&String, &Peer)| {
            !own.contains_key(*uuid) && peer.hostnames.iter().any(|name| spec.is_called(node, name))
        };
        self.pool(node)?;
        self.pool(viewer)?.peers.iter().find(lost).map(|(uuid, _)| uuid.as_str())
    }

    /// The seed (the node that probes the others), followed by the peers connected to it in both directions.
    fn connected_to_seed(&self, spec: &Spec) -> Vec<NodeName> {
        let Some(seed) = &self.seed else { return Vec::new() };
        let connected = |node: &&NodeName| {
            let settled = |peer: Option<&Peer>| peer.is_some_and(Peer::is_settled);
            settled(self.peer(spec, seed, node)) && settled(self.peer(spec, node, seed))
        };
        std::iter::once(seed)
            .chain(self.answers.keys().filter(|node| *node != seed).filter(connected))
            .cloned()
            .collect()
    }

    /// The nodes that answer but are not connected to the seed (the node that probes the others). Their volume
    /// configuration may be stale: a glusterd that has just started reports its own copy for some seconds.
    pub(crate) fn disconnected<'a>(&'a self, spec: &'a Spec) -> impl Iterator<Item = &'a NodeName> {
        let seed = self.seed.as_ref();
        let is_connected = |viewer, node| self.peer(spec, viewer, node).is_none_or(|peer| peer.connected);
        self.answers.keys().filter(move |node| {
            self.pool(node).is_some() && seed.is_some_and(|seed| !is_connected(seed, node) || !is_connected(node, seed))
        })
    }

    /// The nodes by UUID, as far as they report it.
    pub(crate) fn by_uuid(&self) -> BTreeMap<String, NodeName> {
        self.answers.iter().filter_map(|(name, seen)| Some((seen.known()?.own.clone(), name.clone()))).collect()
    }
}

/// The node that should probe the others. While no node answers, it is the first one whose glusterd can be started.
///
/// A pool accepts no node that has volumes of its own. So among nodes without peers, one with volumes is the seed and
/// takes in the others. A node with peers is not asked for its volumes: no other node can take it in.
fn choose_seed(cx: &PlanContext<'_>, answers: &BTreeMap<NodeName, Observed<Pool>>) -> Option<NodeName> {
    let own_volumes = |name, pool: &Pool| match pool.peers.len() {
        0 => cx.query(name, &gluster::volumes()).known().map_or(0, BTreeMap::len),
        _ => 0,
    };
    let rank = |name, pool: &Pool| {
        let connected = pool.peers.values().filter(|peer| peer.connected).count();
        (connected, pool.peers.len(), own_volumes(name, pool))
    };
    let answering = answers.iter().filter_map(|(name, seen)| Some((name, rank(name, seen.known()?))));
    // The first of equals: `max_by_key` returns the last.
    let best = answering.rev().max_by_key(|(_, rank)| *rank).map(|(name, _)| name);
    let startable = || answers.iter().find(|(_, seen)| matches!(seen, Observed::Pending(_))).map(|(name, _)| name);
    best.or_else(startable).cloned()
}

/// The nodes that do not answer although glusterd on another node still counts them as connected.
pub(crate) fn unreachable_but_connected(cx: &PlanContext<'_>) -> Vec<NodeName> {
    let pool = TrustedPool::observed(cx);
    let silent = |node: &&NodeName| matches!(pool.answers[*node], Observed::Unknown(UnknownReason::NoAnswer(..)));
    let connected =
        |viewer: &NodeName, node: &NodeName| pool.peer(cx.spec, viewer, node).is_some_and(|peer| peer.connected);
    let counted = |node: &&NodeName| cx.spec.nodes.keys().any(|viewer| connected(viewer, node));
    cx.spec.nodes.keys().filter(silent).filter(counted).cloned().collect()
}
