//! The trusted pool of `GlusterFS`, built from what each node reports about its peers.
//!
//! Peers are identified by UUID, not by name: after a probe, the probed node knows the other one by whatever its
//! address resolves to, until it is probed back.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::PlanContext;
use crate::desired::{Spec, conditions};
use crate::model::{NodeName, Observed, UnknownReason};
use crate::tools::gluster::{self, Peer, Pool};
use crate::tools::node;

type VolumesByName = BTreeMap<String, gluster::VolumeInfo>;

pub(crate) struct TrustedPool {
    /// The result of `gluster pool list` on each node.
    pub(crate) answers: BTreeMap<NodeName, Observed<Pool>>,
    /// The node that runs `gluster peer probe`: of those that answer, the one with the most peers and volumes.
    pub(crate) seed: Option<NodeName>,
    /// The nodes that can run `gluster` commands: the seed (the node that probes the others), then its connected peers.
    pub(crate) connected: Vec<NodeName>,
    /// The UUID of each node that reports it, or that is recognised in the peer list of another node.
    uuids: BTreeMap<NodeName, String>,
}

impl TrustedPool {
    pub(crate) fn observed(cx: &PlanContext<'_>) -> Rc<Self> {
        cx.cached(Self::assemble)
    }

    fn assemble(cx: &PlanContext<'_>) -> Self {
        let answers: BTreeMap<NodeName, Observed<Pool>> =
            cx.spec.nodes.keys().map(|name| (name.clone(), cx.query(name, &gluster::pool()))).collect();
        let seed = choose_seed(cx, &answers);
        let reported = answers.iter().filter_map(|(name, seen)| Some((name.clone(), seen.known()?.own.clone())));
        let mut pool = Self { uuids: reported.collect(), answers, seed, connected: Vec::new() };
        pool.recognise_peers(|_, peer, node| peer.hostnames.iter().any(|name| cx.spec.is_called(node, name)));
        // This needs a query, so it is only for the nodes that are left.
        pool.recognise_peers(|viewer, peer, node| has_same_address(cx, viewer, peer, node));
        Self { connected: pool.connected_to_seed(), ..pool }
    }

    /// Finds the UUIDs of nodes whose glusterd does not answer. `is_node` gets a node, one of its peers, and such a
    /// node.
    fn recognise_peers(&mut self, is_node: impl Fn(&NodeName, &Peer, &NodeName) -> bool) {
        for node in self.answers.keys() {
            if self.uuids.contains_key(node) {
                continue;
            }
            let found = self.unrecognised_peers().find(|(viewer, _, peer)| is_node(viewer, peer, node));
            if let Some((_, uuid, _)) = found {
                self.uuids.insert(node.clone(), uuid.clone());
            }
        }
    }

    /// The peers that are not known to be a node of the spec, each after the node that lists it and its UUID.
    pub(crate) fn unrecognised_peers(&self) -> impl Iterator<Item = (&NodeName, &String, &Peer)> {
        let recognised: BTreeSet<&String> = self.uuids.values().collect();
        let pools = self.answers.iter().filter_map(|(viewer, seen)| Some((viewer, seen.known()?)));
        let peers = pools.flat_map(|(viewer, pool)| pool.peers.iter().map(move |(uuid, peer)| (viewer, uuid, peer)));
        peers.filter(move |(_, uuid, _)| !recognised.contains(uuid))
    }

    pub(crate) fn pool(&self, node: &NodeName) -> Option<&Pool> {
        self.answers.get(node)?.known()
    }

    /// The entry for `node` in the peer list of the node `viewer`.
    pub(crate) fn peer(&self, viewer: &NodeName, node: &NodeName) -> Option<&Peer> {
        self.pool(viewer)?.peers.get(self.uuids.get(node)?)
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
    fn connected_to_seed(&self) -> Vec<NodeName> {
        let Some(seed) = &self.seed else { return Vec::new() };
        let connected = |node: &&NodeName| {
            let settled = |peer: Option<&Peer>| peer.is_some_and(Peer::is_settled);
            settled(self.peer(seed, node)) && settled(self.peer(node, seed))
        };
        std::iter::once(seed)
            .chain(self.answers.keys().filter(|node| *node != seed).filter(connected))
            .cloned()
            .collect()
    }

    /// The nodes that answer but are not connected to the seed (the node that probes the others). Their volume
    /// configuration may be stale: a glusterd that has just started reports its own copy for some seconds.
    pub(crate) fn disconnected(&self) -> impl Iterator<Item = &NodeName> {
        let seed = self.seed.as_ref();
        let is_connected = |viewer, node| self.peer(viewer, node).is_none_or(|peer| peer.connected);
        self.answers.keys().filter(move |node| {
            self.pool(node).is_some() && seed.is_some_and(|seed| !is_connected(seed, node) || !is_connected(node, seed))
        })
    }

    /// A node that may have a pool or volumes while the seed has neither, with the reason why its volumes are not
    /// known. Until they are, the empty list of the seed does not show that the cluster has no volumes.
    pub(crate) fn possible_seed(&self, cx: &PlanContext<'_>) -> Option<(&NodeName, Observed<VolumesByName>)> {
        let seed = self.seed.as_ref()?;
        let volumes = |node| cx.query(node, &gluster::volumes());
        if !self.pool(seed)?.peers.is_empty() || volumes(seed).known().is_some_and(|volumes| !volumes.is_empty()) {
            return None;
        }
        let missing_answer = |node, answer: &Observed<Pool>| match answer {
            Observed::Known(_) => match volumes(node) {
                Observed::Known(_) => None,
                Observed::Pending(_) => {
                    Some(Observed::Unknown(UnknownReason::Unavailable(format!("glusterd on {node} has just stopped"))))
                }
                unknown @ Observed::Unknown(_) => Some(unknown),
            },
            // A node without the package has no pool.
            Observed::Pending(condition) => (*condition == conditions::daemon_running(node, gluster::DAEMON))
                .then(|| Observed::Pending(condition.clone())),
            Observed::Unknown(why) => Some(Observed::Unknown(why.clone())),
        };
        let others = self.answers.iter().filter(|(node, _)| *node != seed);
        let missing = others.filter_map(|(node, answer)| Some((node, missing_answer(node, answer)?)));
        // Starting a glusterd does not help while another node stays unknown.
        missing.min_by_key(|(_, volumes)| matches!(volumes, Observed::Pending(_)))
    }

    /// The nodes by UUID, as far as it is known.
    pub(crate) fn by_uuid(&self) -> BTreeMap<String, NodeName> {
        self.uuids.iter().map(|(name, uuid)| (uuid.clone(), name.clone())).collect()
    }
}

/// Whether `viewer` resolves a name of its `peer` and a name of `node` to the same address. glusterd knows the node
/// that probed it only by the result of a reverse lookup: an IP address, or a name that the spec may not have.
fn has_same_address(cx: &PlanContext<'_>, viewer: &NodeName, peer: &Peer, node: &NodeName) -> bool {
    let names = cx.spec.names_of(node);
    let resolved = cx.query(viewer, &node::names(names.iter().chain(&peer.hostnames).map(String::as_str)));
    let addresses = |name: &String| resolved.known().and_then(|resolved| resolved.get(name)).into_iter().flatten();
    let of_node: BTreeSet<&String> = names.iter().flat_map(addresses).collect();
    peer.hostnames.iter().flat_map(addresses).any(|address| of_node.contains(address))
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

/// The nodes that do not answer although glusterd on another node may still count them as connected.
pub(crate) fn unreachable_but_connected(cx: &PlanContext<'_>) -> Vec<NodeName> {
    let pool = TrustedPool::observed(cx);
    let silent = |node: &&NodeName| matches!(pool.answers[*node], Observed::Unknown(UnknownReason::NoAnswer(..)));
    let counted = |node: &&NodeName| {
        if pool.uuids.contains_key(*node) {
            pool.answers.keys().any(|viewer| pool.peer(viewer, node).is_some_and(|peer| peer.connected))
        } else {
            // The node may be any of these peers, under an address that the spec does not have.
            pool.unrecognised_peers().any(|(.., peer)| peer.connected)
        }
    };
    cx.spec.nodes.keys().filter(silent).filter(counted).cloned().collect()
}
