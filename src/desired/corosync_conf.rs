//! The text of `corosync.conf`, which is the same on every node.

use super::{Algorithm, Node, QuorumDevice, Spec, Start, Tls};
use crate::model::NodeName;
use crate::tools::corosync::{Conf, NodeListEntry, QuorumDeviceSection};

pub(crate) fn text<'a>(spec: &'a Spec) -> String {
    let member = |(name, node): (&'a NodeName, &Node)| NodeListEntry {
        name: name.as_str(),
        id: node.id.unwrap_or_default(),
        links: links(spec, name),
    };
    Conf {
        owner: &format!("cluster {}", spec.cluster),
        cluster: spec.cluster.as_str(),
        token: spec.token().milliseconds(),
        consensus: spec.consensus().map(|consensus| u64::try_from(consensus.as_millis()).unwrap_or(u64::MAX)),
        members: spec.nodes.iter().map(member).collect(),
        device: spec.quorum_device.as_ref().map(device),
    }
    .text()
}

/// The address of `node` on each of Corosync's links.
pub(crate) fn links<'a>(spec: &'a Spec, node: &'a NodeName) -> Vec<&'a str> {
    let two_links = spec.nodes.keys().all(|node| spec.cluster_address_of(node) != spec.storage_of(node));
    std::iter::once(spec.cluster_address_of(node)).chain(two_links.then(|| spec.storage_of(node))).collect()
}

fn device(device: &QuorumDevice) -> QuorumDeviceSection<'_> {
    let votes = match device.algorithm {
        // One vote makes two halves unequal. `lms` needs enough votes to outvote all nodes, which is its default.
        Algorithm::Ffsplit => Some(1),
        Algorithm::Lms => None,
    };
    QuorumDeviceSection {
        host: device.host.as_str(),
        algorithm: device.algorithm.word(),
        tls: device.tls().word(),
        votes,
    }
}

/// The spec's policy for starting Corosync and Pacemaker after a node boots (`corosync.start`).
pub(crate) fn start(spec: &Spec) -> Start {
    spec.corosync.as_ref().map(|corosync| corosync.start).unwrap_or_default()
}

impl QuorumDevice {
    /// Whether the nodes use TLS with the quorum device. The default is off.
    pub(crate) fn tls(&self) -> Tls {
        self.tls.unwrap_or_default()
    }

    /// What corosync-qdevice reports when it runs as configured.
    pub(crate) fn expected_status(&self) -> [(&'static str, &str); 3] {
        [("host", self.host.as_str()), ("algorithm", self.algorithm.word()), ("tls", self.tls().word())]
    }
}

impl Algorithm {
    /// The name of the algorithm in `corosync.conf`.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Ffsplit => "ffsplit",
            Self::Lms => "lms",
        }
    }
}

impl Tls {
    /// The name of the TLS mode in `corosync.conf`.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::On => "on",
            Self::Required => "required",
        }
    }
}
