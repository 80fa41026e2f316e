//! What `status` reports about the access to volumes.

use super::options::{ADDRESSES, NAMES, has_list, refuses, stored_clients};
use crate::desired::Volume;
use crate::desired::sections::clients::{ANYONE, VolumeClient};
use crate::features::tls::state::ClusterTls;
use crate::model::{Next, Risk, VolumeName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::Takeover;
use crate::observed::gluster::GlusterState;
use crate::tools::gluster_options::is_on;

const SERVER_TLS: &str = "server.ssl";

/// A notice for each volume that admits more machines than the spec lists.
pub(super) fn open_volumes(cx: &PlanContext<'_>) -> Vec<String> {
    let gluster = GlusterState::observed(cx);
    let notice = |(name, volume): (&VolumeName, &Volume)| {
        let set = &gluster.volume(name)?.options;
        let omitted =
            stored_clients(set).filter(|it| volume.clients.is_none() && !it.is_empty() && !it.contains(ANYONE));
        if let Some(clients) = omitted {
            let clients = Vec::from_iter(clients).join(", ");
            return Some(format!(
                "volume {name} still admits {clients}; to admit only the nodes, add `clients: []` to it"
            ));
        }
        let has_own_list = [ADDRESSES, NAMES].iter().any(|list| volume.options.contains_key(*list));
        let is_asked = has_own_list || volume.clients.iter().flatten().any(VolumeClient::is_anyone);
        (!is_asked && !has_list(set)).then(|| {
            let which = if is_on(set, SERVER_TLS) { "with a certificate" } else { "that reaches the nodes" };
            let allow = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
            format!("any machine {which} can read and write volume {name}; to close it, run {allow}")
        })
    };
    cx.spec.present_volumes().filter_map(notice).collect()
}

/// The volumes that would refuse the certificate of the node that takes over.
pub(super) fn refusals(&Takeover { cx, service, to, .. }: &Takeover<'_>) -> Vec<String> {
    let gluster = GlusterState::observed(cx);
    // Only bricklayer's certificates are known to have the names of the nodes.
    let volumes = service.volumes(cx.spec).filter(|_| ClusterTls::has_certificates(cx));
    let refusal = |(name, _): (&VolumeName, &Volume)| {
        let set = &gluster.volume(name)?.options;
        (is_on(set, SERVER_TLS) && refuses(set, to.as_str())).then(|| format!("volume {name} does not admit {to}"))
    };
    volumes.filter_map(refusal).collect()
}
