//! The state of the systemd units of glusterd, mounts, the cluster and features on each node.
//!
//! One query covers all of them, because its cost is the number of programs that it starts on the node.

use std::collections::{BTreeMap, BTreeSet};

use super::PlanContext;
use crate::desired::brick_mounts::BrickMount;
use crate::desired::lockstep::{self, unit_name};
use crate::desired::roles::SpecRoles;
use crate::desired::rules::services::all_resources;
use crate::desired::{Resource, Spec};
use crate::model::{NodeName, NodeQuery, Observed, Query};
use crate::tools::corosync::join_unit;
use crate::tools::gluster;
use crate::tools::systemd::{self, Unit};

pub(crate) const COROSYNC: &str = "corosync.service";
pub(crate) const PACEMAKER: &str = "pacemaker.service";
/// The units that make a node a member of the cluster.
pub(crate) const CLUSTER: [&str; 2] = [COROSYNC, PACEMAKER];
/// The daemon of the quorum device.
pub(crate) const QDEVICE: &str = "corosync-qdevice.service";
/// The daemon that resets a node which has lost its cluster.
pub(crate) const SBD: &str = "sbd.service";

/// The observed systemd units of one node, by name.
pub(crate) type Units = Observed<BTreeMap<String, Unit>>;

pub(crate) fn by_node<'a>(cx: &PlanContext<'a>) -> BTreeMap<&'a NodeName, Units> {
    cx.spec.nodes.keys().map(|node| (node, of_node(cx, node))).collect()
}

pub(crate) fn of_node(cx: &PlanContext<'_>, node: &NodeName) -> Units {
    match cx.of_spec(queries).get(node) {
        Some(query) => cx.query(node, query),
        None => cx.query(node, &query(cx.spec, node)),
    }
}

/// The query for the units of `node`, for a wait that ends when one of them has changed.
pub(crate) fn node_query(spec: &Spec, node: &NodeName) -> NodeQuery {
    NodeQuery { node: node.clone(), command: query(spec, node).command }
}

fn queries(spec: &Spec) -> BTreeMap<NodeName, Query<BTreeMap<String, Unit>>> {
    spec.nodes.keys().map(|node| (node.clone(), query(spec, node))).collect()
}

fn query(spec: &Spec, node: &NodeName) -> Query<BTreeMap<String, Unit>> {
    let here = spec.mounts.values().filter(|mount| mount.is_on(node));
    let mut mounts: BTreeSet<String> = here.map(|mount| systemd::mount_unit_name(&mount.path)).collect();
    for (name, volume) in spec.present_volumes() {
        let bricks = volume.bricks.iter().filter(|brick| brick.device.is_some() && brick.node == *node);
        mounts.extend(bricks.filter_map(|it| BrickMount::of(name, it)).map(|it| systemd::mount_unit_name(&it.path)));
    }
    let cluster = if spec.has_manager() { &[COROSYNC, QDEVICE, SBD, PACEMAKER, join_unit::UNIT][..] } else { &[] };
    let conflicting = all_resources(spec).flat_map(|entry| entry.resource.settings().conflicting_units());
    let of_features = SpecRoles::get().daemons.iter().flat_map(|it| it.units(spec)).chain(conflicting).copied();
    let daemons: Vec<String> = lockstep::volumes_on(spec, node).map(|name| unit_name(name.as_str())).collect();
    let mounts = mounts.iter().chain(&daemons).map(String::as_str);
    systemd::units(std::iter::once(gluster::UNIT).chain(mounts).chain(cluster.iter().copied()).chain(of_features))
}

/// A unit of `node` that takes the port of `resource`, now or after a boot, and a sentence about it.
pub(crate) fn port_conflict(
    cx: &PlanContext<'_>,
    node: &NodeName,
    resource: &Resource,
) -> Option<(&'static str, String)> {
    let (settings, units) = (resource.settings(), of_node(cx, node));
    let (port, units) = (settings.port()?, units.known()?);
    let starts = |name: &&str| units.get(*name).is_some_and(|unit| unit.active() || unit.enabled);
    let unit = settings.conflicting_units().iter().copied().find(starts)?;
    Some((unit, format!("{node} starts {unit}, which takes port {port}")))
}

/// glusterd's unit among those of a node.
pub(crate) fn glusterd(units: &BTreeMap<String, Unit>) -> Unit {
    units.get(gluster::UNIT).cloned().unwrap_or_default()
}

/// The cluster's units that run on a node or are about to, in the order in which they are stopped.
pub(crate) fn running_cluster_units(units: &Units) -> Vec<&'static str> {
    let runs = |unit: &&str| {
        let unit = units.known().and_then(|units| units.get(*unit));
        unit.is_some_and(|unit| unit.active() || ["activating", "reloading"].contains(&unit.active_state.as_str()))
    };
    [join_unit::UNIT, QDEVICE, PACEMAKER, COROSYNC].into_iter().filter(runs).collect()
}
