//! The state of TLS in the whole cluster, put together from the reports of its nodes.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;

use jiff::Timestamp;

use super::program;
use super::report::{Authority, Generation, NodeTls, StoredVolume, SwitchMark};
use crate::desired::sections::tls::TlsSpec;
use crate::model::{NodeName, Observed, UnknownReason};
use crate::observed::PlanContext;

pub(crate) struct ClusterTls {
    /// Whether GlusterFS should use TLS. If neither `tls` nor its default applies, it stays as it is.
    pub(super) is_wanted: bool,
    pub(super) nodes: BTreeMap<NodeName, Arc<NodeTls>>,
    pub(crate) unknown: BTreeMap<NodeName, UnknownReason>,
    /// The newest configuration of each volume that follows `tls`, and a node that has it.
    pub(super) volumes: BTreeMap<String, (StoredVolume, NodeName)>,
}

impl ClusterTls {
    /// `None` if the spec does not turn TLS on, and no node has files from an earlier spec that did.
    pub(crate) fn observed(cx: &PlanContext<'_>) -> Option<Rc<Self>> {
        cx.cached(|cx| Self::assemble(cx).map(Rc::new)).as_ref().clone()
    }

    /// Whether the nodes need certificates. With `tls: false`, they do until TLS is off.
    pub(crate) fn has_certificates(cx: &PlanContext<'_>) -> bool {
        let is_off = cx.spec.tls == Some(TlsSpec::Off);
        Self::observed(cx).is_some_and(|tls| !is_off || tls.nodes.values().any(|node| node.is_on))
    }

    fn assemble(cx: &PlanContext<'_>) -> Option<Self> {
        let probe = program::has_files();
        let has_files = |node: &&NodeName| cx.query(node, &probe).known() == Some(&true);
        if !cx.spec.has_tls() && cx.spec.nodes.keys().filter(has_files).count() == 0 {
            return None;
        }
        let (mut nodes, mut unknown) = (BTreeMap::new(), BTreeMap::new());
        for name in cx.spec.nodes.keys().cloned() {
            match cx.query(&name, &program::state()) {
                // Only the facts of the node show whether it has `openssl`.
                Observed::Known(node) => match cx.node_facts(&name) {
                    Observed::Unknown(why) => _ = unknown.insert(name, why),
                    _ => _ = nodes.insert(name, node),
                },
                Observed::Pending(_) => {
                    let why = UnknownReason::Unavailable(format!("openssl is not installed on {name}"));
                    unknown.insert(name, why);
                }
                Observed::Unknown(why) => _ = unknown.insert(name, why),
            }
        }
        let is_wanted = cx.spec.has_tls() || (cx.spec.tls.is_none() && nodes.values().any(|node| node.uses_tls()));
        let mut volumes: BTreeMap<String, (StoredVolume, NodeName)> = BTreeMap::new();
        for (holder, node) in &nodes {
            // Without certificates, no volume can keep TLS, whether the spec has it or not.
            let follows = |(name, volume): &(&String, &StoredVolume)| {
                cx.spec.present_volumes().any(|(it, _)| it.as_str() == *name)
                    || (!is_wanted && volume.has_tls != Some(false))
            };
            for (name, volume) in node.volumes.iter().filter(follows) {
                if volumes.get(name).is_none_or(|(known, _)| known.version < volume.version) {
                    volumes.insert(name.clone(), (*volume, holder.clone()));
                }
            }
        }
        Some(Self { is_wanted, nodes, unknown, volumes })
    }

    /// Each authority, and the first node that has it.
    pub(super) fn authorities(&self) -> BTreeMap<Generation, (&Authority, &NodeName)> {
        let of_nodes = self.nodes.iter().rev().flat_map(|(name, node)| {
            node.authorities.iter().map(move |(generation, authority)| (*generation, (authority, name)))
        });
        of_nodes.collect()
    }

    /// The newest authority that has signed the certificate of a node. A newer one is only prepared.
    pub(super) fn signer(&self) -> Option<Generation> {
        self.nodes.values().flat_map(|node| node.certificates.values()).map(|certificate| certificate.signer).max()
    }

    /// Whether a machine that is not in the spec has an authority of this cluster.
    pub(crate) fn is_shared_with(&self, cx: &PlanContext<'_>, machine: &NodeName) -> Observed<bool> {
        cx.query_even_if_drained(machine, &program::state()).map(|other| {
            let is_there = |own: &Authority| other.authorities.values().any(|it| it == own);
            self.authorities().into_values().any(|(own, _)| is_there(own))
        })
    }

    /// The started volumes of `node` that follow `tls`.
    pub(super) fn served_by<'a>(&'a self, node: &'a NodeTls) -> impl Iterator<Item = (&'a str, &'a StoredVolume)> {
        let served = node.volumes.iter().filter(|(name, volume)| volume.started && self.volumes.contains_key(*name));
        served.map(|(name, volume)| (name.as_str(), volume))
    }

    pub(super) fn is_marked(&self, node: &NodeTls) -> bool {
        node.switch == Some(SwitchMark::MustRestart { with_tls: self.is_wanted })
    }

    /// The nodes that serve volumes, and whose processes do not use TLS as they should.
    pub(super) fn outdated(&self) -> impl Iterator<Item = (&NodeName, &NodeTls)> {
        let differs = |node: &NodeTls| {
            node.is_on != self.is_wanted || self.served_by(node).any(|(_, it)| it.has_tls != Some(self.is_wanted))
        };
        let nodes = self.nodes.iter().map(|(name, node)| (name, &**node));
        nodes.filter(move |(_, node)| node.is_in_use() && (differs(node) || self.is_marked(node)))
    }

    /// The started volumes with the old options, each with the node that has its newest configuration.
    pub(super) fn unset_volumes(&self) -> impl Iterator<Item = (&str, &NodeName)> {
        let unset = self.volumes.iter().filter(|(_, (it, _))| it.started && it.has_tls != Some(self.is_wanted));
        unset.map(|(name, (_, node))| (name.as_str(), node))
    }

    /// Whether a new node or volume needs TLS to fit the running ones.
    pub(super) fn is_in_force(&self) -> bool {
        let awaits_switch = self.outdated().next().is_some() && !self.is_mixed();
        self.is_wanted != awaits_switch
    }

    /// Whether only a part of the cluster has the new setting. New connections can fail until the rest has it.
    pub(super) fn is_mixed(&self) -> bool {
        let has_changed = |node: &Arc<NodeTls>| {
            node.is_on == self.is_wanted || self.served_by(node).any(|(_, it)| it.has_tls != Some(!self.is_wanted))
        };
        self.outdated().next().is_some() && self.nodes.values().filter(|node| node.is_in_use()).any(has_changed)
    }
}

/// The whole days until `time` by the clock of `node`. It is negative afterwards.
#[expect(clippy::cast_possible_truncation, reason = "a number of days fits")]
pub(super) fn days_until(cx: &PlanContext<'_>, node: &NodeName, time: Timestamp) -> Option<i64> {
    let now = cx.node_facts(node).known()?.clock;
    Some(((time.as_duration().as_secs_f64() - now) / 86_400.0).floor() as i64)
}
