//! Why a cluster cannot be removed now. All of this is checked before the first service stops.

use super::state::{Remains, volume_of};
use crate::features::tls;
use crate::model::{Blocked, Cause, Next, NodeName, Risk, ServiceName, UnknownReason};
use crate::observed::{PlanContext, drained};
use crate::plan::holds;
use crate::plan::safety::Rule;
use crate::tools::pacemaker::HoldReason;
use crate::tools::{MARK, corosync, gluster};

const KEEP: &str = "delete `state: absent` at the top of the spec";

pub(super) fn of(remains: &Remains<'_>) -> Option<Blocked> {
    other_cluster(remains)
        .or_else(|| foreign_file(remains))
        .or_else(|| omitted_node(remains))
        .or_else(|| omitted_volume(remains))
        .or_else(|| foreign_resource(remains))
        .or_else(|| frozen(remains))
        .or_else(|| unfinished_change(remains))
        .or_else(|| foreign_mount(remains))
        .or_else(|| shared_certificates(remains))
        .or_else(|| outdated_replica(remains))
}

fn shared_certificates(remains: &Remains<'_>) -> Option<Blocked> {
    remains.nodes.values().find(|node| node.traces.files.contains(tls::program::FOLDER))?;
    let because = format!("{} is not in the spec, and needs the certificates", remains.other_use_of_pool()?);
    Some(refused(because, format!("add it to the spec; or {KEEP}, and apply `tls: false` first")))
}

/// A node that is left out would keep the keys, and could start the services alone.
pub(super) fn unknown(cx: &PlanContext<'_>, node: &NodeName, why: &UnknownReason) -> Blocked {
    let hint = match why {
        UnknownReason::Drained(_) => drained::resume_hint(cx, node),
        UnknownReason::NoAnswer(..) => format!("bring {node} back; if it is lost, {KEEP} and retire or replace it"),
        _ => "fix the cause, then run the same command again".to_owned(),
    };
    Blocked::new(Cause::Unknown, why.to_string(), hint)
}

pub(super) fn risks(remains: &Remains<'_>) -> &'static [Risk] {
    let deletes_volume = remains.volumes().keys().any(|name| remains.is_deleted(name));
    if deletes_volume { &[Risk::Disruptive, Risk::Destructive] } else { &[Risk::Disruptive] }
}

/// A run that is allowed to do only a part would leave the cluster half removed.
pub(super) fn not_allowed(remains: &Remains<'_>) -> Option<Blocked> {
    let (cx, risks) = (remains.cx, risks(remains));
    let risk = risks.iter().rfind(|risk| !cx.intent.allow.permits(**risk))?;
    let deleted = remains.volumes().into_keys().find(|name| remains.is_deleted(name));
    let deleted = deleted.map(|name| format!(", and deletes volume {name}")).unwrap_or_default();
    let because = format!("it is {risk}: it stops all services and volumes for good{deleted}");
    let hint = format!("to allow it, run {}", cx.suggest(Next::ApplyAllowing(risks)));
    Some(Blocked::new(Cause::NotAllowed, because, hint))
}

fn refused(because: String, hint: impl Into<String>) -> Blocked {
    Blocked::new(Cause::Refused, because, hint)
}

/// Clusters that share a node also share its scripts.
fn other_cluster(remains: &Remains<'_>) -> Option<Blocked> {
    remains.nodes.iter().find_map(|(name, node)| {
        let conf = node.conf.iter().filter_map(|text| text.lines().next()?.strip_prefix(MARK));
        let mounts = node.mount_units.iter().map(|unit| unit.owner.as_str()).filter(|it| it.starts_with("mount "));
        let mut clusters = conf.chain(mounts).filter_map(|owner| Some(owner.rsplit_once(" cluster ")?.1));
        let other = clusters.find(|other| *other != remains.cx.spec.cluster.as_str())?;
        let hint = format!("check `cluster` and `nodes`; or {KEEP}, and set it on its own volumes and mounts instead");
        Some(refused(format!("{name} also belongs to the cluster {other}"), hint))
    })
}

fn foreign_file(remains: &Remains<'_>) -> Option<Blocked> {
    let is_foreign = |text: &String| !text.starts_with(MARK) && !corosync::is_packaged(text);
    let (name, _) = remains.nodes.iter().find(|(_, node)| node.conf.as_ref().is_some_and(is_foreign))?;
    let because = format!("bricklayer did not write {} on {name}, so it has only adopted the cluster", corosync::CONF);
    let hint = format!("to remove the cluster anyway, move that file away on every node; otherwise, {KEEP}");
    remains.cx.spec.has_manager().then(|| refused(because, hint))
}

fn omitted_node(remains: &Remains<'_>) -> Option<Blocked> {
    let cx = remains.cx;
    let files = remains.nodes.values().filter_map(|node| node.conf.as_deref()).filter(|text| text.starts_with(MARK));
    let mut names = files.flat_map(corosync::keys).filter(|(key, _)| key.starts_with("nodelist.node."));
    let is_in_spec = |name: &str| cx.spec.nodes.keys().any(|node| node.as_str() == name);
    let (_, name) = names.find(|(key, name)| key.rsplit('.').next() == Some("name") && !is_in_spec(name))?;
    let hint = format!("list {name} below `nodes`, without a `state`; or {KEEP}, and retire {name} first");
    Some(refused(format!("{name} is a member of the cluster, and would keep running"), hint))
}

fn omitted_volume(remains: &Remains<'_>) -> Option<Blocked> {
    let mut managed = remains.nodes.values().flat_map(|node| &node.traces.managed);
    let name = managed.find(|name| remains.in_spec(name).is_none())?;
    let hint = format!(
        "add it to the spec again; to leave it running without bricklayer, run `gluster volume set {name} {} {}` on a \
         node",
        gluster::OWNED_OPTIONS,
        gluster::NOTHING_OWNED
    );
    Some(refused(format!("bricklayer manages volume {name}, which is not in the spec"), hint))
}

fn foreign_resource(remains: &Remains<'_>) -> Option<Blocked> {
    let pacemaker = remains.pacemaker.as_ref()?;
    let id = *pacemaker.cib.foreign().first()?;
    let because = format!("Pacemaker also has the resource {id}, which bricklayer does not manage");
    let hint = format!("delete it with `cibadmin --delete --xpath \"//resources/*[@id='{id}']\"` on a node, or {KEEP}");
    Rule::RemoveForeignResource.block(because, hint)
}

/// Pacemaker would leave the service running.
fn frozen(remains: &Remains<'_>) -> Option<Blocked> {
    let pacemaker = remains.pacemaker.as_ref()?;
    if pacemaker.state.maintenance {
        let hint = "run `crm_attribute --name maintenance-mode --delete` on a node to end it";
        return Some(refused("Pacemaker is in maintenance mode".to_owned(), hint));
    }
    let name = ServiceName::new(pacemaker.cib.services().find(|id| pacemaker.cib.is_frozen(id))?).ok()?;
    let hint = format!("run {} first", remains.cx.suggest(Next::Unfreeze(&name)));
    Some(refused(format!("service {name} is frozen"), hint))
}

/// Only the CIB keeps a service from starting on data that is partly exchanged.
fn unfinished_change(remains: &Remains<'_>) -> Option<Blocked> {
    let (cx, pacemaker) = (remains.cx, remains.pacemaker.as_ref()?);
    pacemaker.cib.services().find_map(|name| {
        let Blocked { because, hint, .. } = holds::other_than(cx, &pacemaker.cib, name, HoldReason::VolumeChange)?;
        Some(refused(because, format!("{KEEP}; then {}", hint.unwrap_or_default())))
    })
}

fn foreign_mount(remains: &Remains<'_>) -> Option<Blocked> {
    remains.nodes.iter().find_map(|(name, node)| {
        let units = node.volume_units(remains.cx.spec);
        let (path, volume) =
            node.mounted.iter().map(|(path, source)| (path, volume_of(source))).find(|(path, volume)| {
                let has_unit = units.iter().any(|unit| unit.as_str() == *path);
                remains.in_spec(volume).is_some()
                    && !has_unit
                    && !remains.service_mounts(volume).contains(path.as_str())
            })?;
        let because = format!("volume {volume} is mounted at {path} on {name}, and not by bricklayer");
        Some(refused(because, format!("run `umount {path}` on {name}, and delete its line from /etc/fstab")))
    })
}

/// A run that has stopped the services waits for the replica instead.
fn outdated_replica(remains: &Remains<'_>) -> Option<Blocked> {
    let cx = remains.cx;
    let volume = remains.outdated_volume().filter(|_| cx.intent.ran.is_empty())?;
    let because = format!("a replica of volume {volume} is outdated, and only the cluster knows which");
    Some(refused(because, format!("{KEEP}, and run {}, which waits for the heal", cx.suggest(Next::Apply))))
}
