//! Why TLS cannot be set up, or cannot be turned on or off now.

use std::collections::BTreeSet;

use super::default::KEEP;
use super::program::{self, CheckedAuthority, FOLDER};
use super::report::NodeTls;
use super::state::ClusterTls;
use super::{database, steps};
use crate::desired::{Volume, lockstep};
use crate::features::access::options::{self as access, ADDRESSES, NAMES};
use crate::model::{Blocked, Cause, Failure, Next, NodeName, Observed, Risk, SecretRef, Step, UnknownReason, Verb};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pool::TrustedPool;
use crate::tools::gluster_options::is_on;
use crate::tools::mount;

pub(super) const PAUSE: &str = "all services and mounts pause, and clients outside the cluster must mount again";

pub(super) const VALID_AUTHORITY: &str = "it needs the key of the authority and all certificates up to its root; they must \
                                          permit serverAuth, clientAuth and the names of the cluster";

pub(super) fn before_first_change(cx: &PlanContext<'_>) -> Vec<Step> {
    let Some(tls) = ClusterTls::observed(cx).filter(|tls| tls.is_wanted) else { return Vec::new() };
    // A cluster that has an authority keeps working with it.
    let first_authority = cx.spec.own_authority().filter(|_| tls.authorities().is_empty());
    let sets_list = |volume: &Volume| [ADDRESSES, NAMES].iter().any(|list| volume.options.contains_key(*list));
    let blocked = foreign_files(tls.nodes.iter().map(|(name, node)| (name, &**node)))
        .or_else(|| other_authority(&tls))
        .or_else(|| lockout(cx, sets_list))
        .or_else(|| check_authority(cx, &tls, first_authority?).err());
    blocked.map(|it| it.step(&steps::cluster(cx.spec), Verb::Check, "set up TLS")).into_iter().collect()
}

pub(super) fn foreign_files<'a>(mut nodes: impl Iterator<Item = (&'a NodeName, &'a NodeTls)>) -> Option<Blocked> {
    let (name, node) = nodes.find(|(_, node)| !node.foreign.is_empty())?;
    let because = format!("{name} has {}, which bricklayer has not installed", node.foreign.join(", "));
    let hint = format!("turn your own setup of TLS off, and move its files away; to leave it alone, {KEEP}");
    Some(Blocked::new(Cause::Refused, because, hint))
}

fn other_authority(tls: &ClusterTls) -> Option<Blocked> {
    let all = tls.authorities();
    tls.nodes.iter().find_map(|(name, node)| {
        let (generation, _) = node.authorities.iter().find(|(generation, own)| all[*generation].0 != *own)?;
        let because = format!("{name} and {} have different certificate authorities", all[generation].1);
        Some(Blocked::new(Cause::Refused, because, format!("delete {FOLDER} where it is from another cluster")))
    })
}

/// The result is empty until a node has `openssl`. It has a problem only if the cluster already uses this authority.
pub(super) fn check_authority(
    cx: &PlanContext<'_>,
    tls: &ClusterTls,
    secret: &SecretRef,
) -> Result<CheckedAuthority, Blocked> {
    let mut hosts: BTreeSet<String> = cx.spec.nodes.keys().map(ToString::to_string).collect();
    for purpose in database::purposes(cx.spec) {
        hosts.extend(cx.spec.nodes.keys().filter_map(|node| database::names(cx.spec, purpose, node)).flatten());
    }
    let query = program::check_authority(secret, hosts.iter().map(String::as_str));
    let newest = tls.authorities().pop_last().map(|(_, (authority, _))| &authority.fingerprint);
    let mut answers = tls.nodes.keys().map(|node| cx.query(node, &query));
    match answers.find(|answer| !matches!(answer, Observed::Pending(_))) {
        None | Some(Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked)) => {
            Ok(CheckedAuthority::default())
        }
        Some(Observed::Known(checked)) => match &checked.problem {
            Some(problem) if newest.is_none() || newest != checked.fingerprint.as_ref() => {
                let because = format!("{secret} cannot be the authority: {problem}");
                Err(Blocked::new(Cause::Refused, because, VALID_AUTHORITY))
            }
            _ => Ok((*checked).clone()),
        },
        Some(Observed::Unknown(UnknownReason::NoAnswer(_, Failure::Secret(error)))) => {
            let (because, hint) = error.message_and_hint();
            Err(Blocked::new(Cause::Refused, because, hint))
        }
        Some(Observed::Unknown(why)) => Err(Blocked::new(Cause::Unknown, why.to_string(), "")),
    }
}

pub(super) fn not_allowed(cx: &PlanContext<'_>, impact: &str) -> Option<Blocked> {
    let hint = format!("to allow it, run {}", cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive])));
    let blocked = Blocked::new(Cause::NotAllowed, format!("it is disruptive: {impact}"), hint);
    (!cx.intent.allow.permits(Risk::Disruptive)).then_some(blocked)
}

/// Why the running volumes cannot change their mode now. `None` also if they need no change.
pub(super) fn of_switch(cx: &PlanContext<'_>, tls: &ClusterTls) -> Option<Blocked> {
    tls.outdated().next()?;
    // A user has allowed the switch that left these marks. Only finishing it brings the services back.
    if tls.is_mixed() && tls.outdated().all(|(_, node)| tls.is_marked(node)) {
        return None;
    }
    // Once the volumes have their options, the nodes that answer go on alone.
    let is_first_change = !tls.is_mixed() || tls.unset_volumes().next().is_some();
    let of_first_change = || missing_node(cx, tls).or_else(|| lockout(cx, |_| tls.is_wanted)).or_else(|| failure(cx));
    is_first_change.then(of_first_change).flatten().or_else(|| other_mount(cx, tls)).or_else(|| not_allowed(cx, PAUSE))
}

pub(super) fn missing_node(cx: &PlanContext<'_>, tls: &ClusterTls) -> Option<Blocked> {
    if let Some(node) = tls.unknown.keys().next() {
        let because = format!("all nodes must change at once, but the state of {node} is unknown");
        return Some(Blocked::new(Cause::Unknown, because, ""));
    }
    let pool = TrustedPool::observed(cx);
    let (_, _, peer) = pool.unrecognised_peers().next()?;
    let because = format!("all nodes must change at once, but the peer {} is not in the spec", peer.hostnames.first()?);
    Some(Blocked::new(Cause::Refused, because, "add it to `nodes`, or retire it first"))
}

fn other_mount(cx: &PlanContext<'_>, tls: &ClusterTls) -> Option<Blocked> {
    let on_node = |node: &NodeName| {
        let is_listed =
            |path: &str| cx.spec.mounts.values().any(|it| it.volume_path().as_str() == path && it.is_on(node));
        let path = match cx.query(node, &mount::gluster_mounts()) {
            Observed::Known(mounts) => mounts.keys().find(|path| !is_listed(path))?.clone(),
            Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return None,
            Observed::Unknown(why) => {
                return Some(Blocked::new(Cause::Unknown, format!("the mounts of {node} are unknown: {why}"), ""));
            }
        };
        let because = format!("the mount {path} on {node} is not in the spec, and would lose its connections");
        Some(Blocked::new(Cause::Refused, because, "unmount it, or add it to `mounts`"))
    };
    tls.nodes.keys().find_map(on_node)
}

/// Without TLS, a brick admits the nodes whatever its list of addresses has.
fn lockout(cx: &PlanContext<'_>, is_checked: impl Fn(&Volume) -> bool) -> Option<Blocked> {
    let gluster = GlusterState::observed(cx);
    cx.spec.present_volumes().filter(|(_, volume)| is_checked(volume)).find_map(|(name, volume)| {
        let there = gluster.volume(name);
        let mut options = there.map(|it| it.options.clone()).unwrap_or_default();
        options.extend(access::desired(cx, name, there).into_iter().chain(volume.options.clone()));
        let option = if options.contains_key(NAMES) {
            cx.spec.nodes.keys().any(|node| access::refuses(&options, node.as_str())).then_some(NAMES)
        } else {
            access::restricts(&options, ADDRESSES).then_some(ADDRESSES)
        };
        let because = format!("with TLS, the option {} of volume {name} can lock nodes out", option?);
        Some(Blocked::new(Cause::Refused, because, "list the other machines in `clients` of the volume instead"))
    })
}

/// A mount can be busy, for example. The other planners then restore the mounts that have already ended.
fn failure(cx: &PlanContext<'_>) -> Option<Blocked> {
    let why = cx.intent.retries_exhausted.values().next()?;
    Some(Blocked::new(Cause::Failed, format!("an earlier step has failed: {why}"), ""))
}

/// The agent connects to the bricks with the node's certificate. Without that, a pair in lockstep would never resync.
pub(super) fn unfit_key(cx: &PlanContext<'_>) -> Option<Step> {
    let gluster = GlusterState::observed(cx);
    let has_tls = |name| gluster.volume(name).is_some_and(|it| is_on(&it.options, "client.ssl"));
    let is_foreign = cx.intent.request.is_none() && !cx.spec.has_tls();
    let (_, volume) = lockstep::volumes(cx.spec).find(|(name, _)| is_foreign && has_tls(*name))?;
    let answers: Vec<_> = lockstep::nodes(volume).map(|name| (name, cx.query(name, &program::state()))).collect();
    let (name, path) = answers.iter().find_map(|(name, it)| Some((name, it.known()?.unfit.as_ref()?)))?;
    let because = format!("a resync cannot use the type of key of {path} on {name}");
    let hint = "replace it with a certificate for a key of P-256, P-384, Ed25519, or RSA with 2048, 3072 or 4096 bits";
    Some(Blocked::new(Cause::Refused, because, hint).step(
        &steps::cluster(cx.spec),
        Verb::Check,
        "check the certificates",
    ))
}
