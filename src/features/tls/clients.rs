//! Issues the files for a client outside the cluster.

use super::program::{self, ClientFiles};
use super::state::ClusterTls;
use crate::features::access::options as access;
use crate::model::{Next, Observed, Risk, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;

/// The files for the client `name`, or an error and its hint.
///
/// The newest authority that all nodes trust signs them, so they stay valid when a prepared rotation goes on.
pub(crate) fn issue(cx: &PlanContext<'_>, name: &str) -> Result<ClientFiles, (String, String)> {
    let unknown = |why: String| (why, format!("run {} to see what does not answer", cx.suggest(Next::Status)));
    let no_authority = || {
        let hint =
            format!("write `tls: true` in the spec, and run {}", cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive])));
        ("no node that answers has a certificate authority".to_owned(), hint)
    };
    let tls = ClusterTls::observed(cx).ok_or_else(no_authority)?;
    if let Some(why) = tls.unknown.values().next().filter(|_| tls.nodes.is_empty()) {
        return Err(unknown(why.to_string()));
    }
    let is_trusted = |generation| {
        let is_everywhere = tls.nodes.values().all(|node| node.authorities.contains_key(&generation));
        tls.signer() == Some(generation) || (is_everywhere && tls.unknown.is_empty())
    };
    let (signer, (_, node)) =
        tls.authorities().into_iter().rfind(|(it, _)| is_trusted(*it)).ok_or_else(no_authority)?;
    match cx.query(node, &program::sign_client(signer, name)) {
        Observed::Known(files) => Ok((*files).clone()),
        Observed::Pending(condition) => Err(unknown(format!("it is not true that {condition}"))),
        Observed::Unknown(why) => Err(unknown(why.to_string())),
    }
}

/// The volumes that do not admit a client with this name.
pub(crate) fn refusing_volumes(cx: &PlanContext<'_>, client: &str) -> Vec<VolumeName> {
    let gluster = GlusterState::observed(cx);
    let refuses = |name: &&VolumeName| gluster.volume(name).is_some_and(|it| access::refuses(&it.options, client));
    cx.spec.volumes.keys().filter(refuses).cloned().collect()
}
