//! What `status` reports about the access to the volumes of services.

use super::options::{ADDRESSES, ANY_PORT, NAMES, has_database, refuses, restricts, services, stored_clients};
use crate::desired::Volume;
use crate::desired::sections::clients::{ANYONE, VolumeClient};
use crate::features::tls::state::ClusterTls;
use crate::model::{Next, Risk, VolumeName};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::Takeover;
use crate::observed::gluster::GlusterState;
use crate::tools::gluster_options::is_on;

const SERVER_TLS: &str = "server.ssl";

/// A notice for each volume that strangers can read, unless the spec asks for that.
pub(super) fn open_volumes(cx: &PlanContext<'_>) -> Vec<String> {
    let gluster = GlusterState::observed(cx);
    let notice = |(name, volume): (&VolumeName, &Volume)| {
        let set = &gluster.volume(name)?.options;
        let remedy = match volume.clients {
            Some(_) => format!("to close it, run {}", cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]))),
            None => "to admit only the nodes, add `clients: []` to the volume".to_owned(),
        };
        let omitted =
            stored_clients(set).filter(|it| volume.clients.is_none() && !it.is_empty() && !it.contains(ANYONE));
        if let Some(clients) = omitted {
            return Some(format!("volume {name} still admits {}; {remedy}", Vec::from_iter(clients).join(", ")));
        }
        services(cx.spec, name).next()?;
        if volume.clients.iter().flatten().any(VolumeClient::is_anyone) {
            return None;
        }
        let has_tls = is_on(set, SERVER_TLS);
        if !restricts(set, if has_tls && set.contains_key(NAMES) { NAMES } else { ADDRESSES }) {
            let which = if has_tls { "with a certificate" } else { "that reaches the nodes" };
            return Some(format!("any machine {which} can read and write volume {name}; {remedy}"));
        }
        let accepts_any_port = !has_tls && (!set.contains_key(ANY_PORT) || is_on(set, ANY_PORT));
        (accepts_any_port && has_database(cx.spec, name)).then(|| {
            format!("any user of a node can read and write volume {name}; to admit only root, add `tls: true`")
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
