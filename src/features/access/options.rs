//! The volume options that admit only the nodes and the listed clients.
//!
//! Without TLS, a brick admits the addresses in `auth.allow`, and all members of the pool: glusterd gives its local
//! clients a password. With TLS, the password counts for nothing, and the names in `auth.ssl-allow` decide alone.

use std::collections::{BTreeMap, BTreeSet};

use crate::desired::sections::clients::{ANYONE, VolumeClient};
use crate::desired::{Spec, Volume};
use crate::features::tls::state::ClusterTls;
use crate::model::{NodeName, VolumeName, canonical_host};
use crate::observed::PlanContext;
use crate::observed::pool::TrustedPool;
use crate::tools::gluster::names::is_valid_host;
use crate::tools::gluster::{OWNED_OPTIONS, VolumeInfo};
use crate::tools::gluster_options::is_on;
use crate::tools::gluster_options::special::{BITROT, QUOTA};

type VolumeOptions = BTreeMap<String, String>;

pub(crate) const ADDRESSES: &str = "auth.allow";
pub(crate) const NAMES: &str = "auth.ssl-allow";
pub(crate) const ANY_PORT: &str = "server.allow-insecure";
const BIND_ANY_PORT: &str = "client.bind-insecure";
/// Marks a volume whose access bricklayer manages. It keeps `clients` for a spec that omits the key.
pub(crate) const CLIENTS: &str = "user.bricklayer.clients";
/// glusterd accepts no empty value, and this one cannot be a host name.
const NO_CLIENTS: &str = "nodes_only";
pub(super) const LOCKOUT: &str = "machines that are neither nodes nor in `clients` lose access to the volume";

/// The options for a volume. `there` is `None` if it does not exist yet.
pub(crate) fn desired(cx: &PlanContext<'_>, name: &VolumeName, there: Option<&VolumeInfo>) -> VolumeOptions {
    let (volume, none) = (&cx.spec.volumes[name], VolumeOptions::new());
    let set = there.map_or(&none, |there| &there.options);
    let is_new = there.is_none_or(|there| !there.was_started);
    let listed = volume.clients.as_ref().map(|clients| clients.iter().map(VolumeClient::as_str).collect());
    let closed = || (is_open_unasked(volume, set) && (is_new || cx.intent.takes_new_defaults())).then(BTreeSet::new);
    let Some(clients) = listed.or_else(closed).or_else(|| stored_clients(set)) else { return none };
    let is_open = clients.contains(ANYONE);
    if is_open && !set.contains_key(CLIENTS) && !has_list(set) {
        return none;
    }
    let mut options = Vec::new();
    if !volume.options.contains_key(ADDRESSES) {
        let list = clients.iter().copied().collect::<Vec<_>>().join(";");
        options.push((CLIENTS, if list.is_empty() { NO_CLIENTS.to_owned() } else { list }));
        options.push((ADDRESSES, list_of(node_addresses(cx.spec), &clients)));
        if ClusterTls::has_certificates(cx) || is_managed(set, NAMES) {
            options.push((NAMES, list_of(node_names(cx, set), &clients)));
        }
    }
    // Only root can use a port below 1024. A client that has mounted the volume earlier would lose its connections.
    let is_new_and_closed = is_new && !is_open && !options.is_empty();
    if (is_new_and_closed || is_managed(set, BIND_ANY_PORT)) && !volume.options.contains_key(BIND_ANY_PORT) {
        let any_port = if is_open || needs_any_port(volume, set) { "on" } else { "off" };
        options.extend([(BIND_ANY_PORT, "off".to_owned()), (ANY_PORT, any_port.to_owned())]);
    }
    options.retain(|(name, _)| !volume.options.contains_key(*name));
    options.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Whether a volume with the options that are `set` admits every machine, although the spec does not ask for that.
pub(super) fn is_open_unasked(volume: &Volume, set: &VolumeOptions) -> bool {
    let has_own_list = [ADDRESSES, NAMES].iter().any(|list| volume.options.contains_key(*list));
    volume.clients.is_none()
        && !has_own_list
        && !has_list(set)
        && stored_clients(set).is_none_or(|it| it.contains(ANYONE))
}

pub(super) fn has_list(set: &VolumeOptions) -> bool {
    restricts(set, ADDRESSES) || restricts(set, NAMES)
}

/// The list of addresses for the nodes of the spec and the clients that the volume has, unless it is `set` already.
pub(crate) fn new_addresses(spec: &Spec, set: &VolumeOptions) -> Option<String> {
    let clients = stored_clients(set).filter(|_| is_managed(set, CLIENTS))?;
    Some(list_of(node_addresses(spec), &clients)).filter(|list| set.get(ADDRESSES) != Some(list))
}

fn list_of(mut nodes: BTreeSet<String>, clients: &BTreeSet<&str>) -> String {
    nodes.extend(clients.iter().map(ToString::to_string));
    if clients.contains(ANYONE) { ANYONE.to_owned() } else { Vec::from_iter(nodes).join(",") }
}

/// Which clients lose access if the `new` options are added to those that are `set`.
pub(crate) fn lockout(new: &VolumeOptions, set: &VolumeOptions) -> Option<String> {
    let admitted = stored_clients(new).or_else(|| stored_clients(set).filter(|_| new.contains_key(ADDRESSES)))?;
    if admitted.contains(ANYONE) {
        return None;
    }
    let Some(before) = stored_clients(set).filter(|it| is_managed(set, CLIENTS) && !it.contains(ANYONE)) else {
        return Some(LOCKOUT.to_owned());
    };
    let removed: Vec<&str> = before.difference(&admitted).copied().collect();
    (!removed.is_empty()).then(|| format!("the volume no longer admits {}", removed.join(", ")))
}

/// Whether the list `name` leaves out any client.
pub(crate) fn restricts(options: &VolumeOptions, name: &str) -> bool {
    options.get(name).is_some_and(|list| list.split(',').all(|entry| entry != ANYONE))
}

/// Whether the list of names certainly lacks `name`. Patterns are not evaluated.
pub(crate) fn refuses(options: &VolumeOptions, name: &str) -> bool {
    options
        .get(NAMES)
        .is_some_and(|list| !list.contains(['*', '?', '[']) && list.split([',', ' ']).all(|it| it != name))
}

pub(crate) fn stored_clients(options: &VolumeOptions) -> Option<BTreeSet<&str>> {
    Some(options.get(CLIENTS)?.split(';').filter(|client| *client != NO_CLIENTS).collect())
}

fn is_managed(set: &VolumeOptions, name: &str) -> bool {
    set.contains_key(CLIENTS) && set.get(OWNED_OPTIONS).is_some_and(|owned| owned.split(';').any(|it| it == name))
}

/// The crawler of quota and the daemons of bitrot detection ignore `client.bind-insecure`.
fn needs_any_port(volume: &Volume, set: &VolumeOptions) -> bool {
    let configured = volume.configured_options();
    [QUOTA, BITROT].into_iter().any(|feature| is_on(&configured, feature) || is_on(set, feature))
}

/// A brick resolves each name whenever a client connects, so an address is better if the spec has one.
fn node_addresses(spec: &Spec) -> BTreeSet<String> {
    let addresses = spec.nodes.iter().map(|(name, node)| {
        let ip = node.addresses.storage.as_ref().and_then(|address| address.ip);
        ip.map_or_else(|| canonical_host(node.storage(name)), |ip| ip.to_string())
    });
    addresses.filter(|address| is_valid_host(address)).collect()
}

/// A node that the spec no longer has stays in the list until it has left the pool.
fn node_names(cx: &PlanContext<'_>, set: &VolumeOptions) -> BTreeSet<String> {
    let mut names: BTreeSet<&str> = cx.spec.nodes.keys().map(NodeName::as_str).collect();
    if let (Some(list), Some(clients)) = (set.get(NAMES), stored_clients(set))
        && TrustedPool::observed(cx).unrecognised_peers().next().is_some()
    {
        names.extend(list.split(',').filter(|name| !clients.contains(name)));
    }
    names.into_iter().map(str::to_owned).collect()
}
