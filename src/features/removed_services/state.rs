//! What each node still has of a removed service.

use super::commands;
use super::leftovers::Leftovers;
use super::record::StorageRecord;
use super::storage::{OwnStorage, absent_services, recorded, released_volume, stays};
use crate::model::{AbsPath, Next, NodeName, Observed, Risk, ServiceName, human_size};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::omitted::existing_volumes;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::disks::{self, PathKind};

pub(super) struct RemovedService<'a> {
    pub(super) name: &'a ServiceName,
    /// Whether it is still in the CIB.
    pub(super) is_configured: bool,
    pub(super) storage: Option<OwnStorage>,
    /// The nodes that answer.
    pub(super) nodes: Vec<RemainsOnNode<'a>>,
}

pub(super) struct RemainsOnNode<'a> {
    pub(super) name: &'a NodeName,
    /// The record that the node has, or that it needs while the volume exists.
    pub(super) record: Option<StorageRecord>,
    pub(super) brick: BrickRemains,
    pub(super) data_bytes: Option<u64>,
    pub(super) left: Leftovers,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum BrickRemains {
    /// The folder has the ID of the recorded volume.
    Present(AbsPath),
    Gone,
    /// The folder is missing, but so may be its disk.
    Unmounted(AbsPath),
    Unknown,
}

impl BrickRemains {
    pub(super) fn observed(cx: &PlanContext<'_>, node: &NodeName, record: &StorageRecord) -> Self {
        let Some(path) = &record.brick else { return Self::Gone };
        match cx.query(node, &disks::bricks([path])).known().and_then(|all| all.get(path.as_str())) {
            Some(dir) if dir.volume_id.as_ref() == Some(&record.volume_id) => Self::Present(path.clone()),
            Some(dir) if dir.kind == PathKind::Absent && dir.on_root => Self::Unmounted(path.clone()),
            Some(_) => Self::Gone,
            None => Self::Unknown,
        }
    }

    pub(super) fn bytes(&self, cx: &PlanContext<'_>, node: &NodeName) -> Option<u64> {
        let Self::Present(path) = self else { return None };
        cx.query(node, &commands::usage(path)).known().copied()
    }
}

/// Whether the pool is known to have no volume with the recorded ID.
pub(super) fn is_deleted(cx: &PlanContext<'_>, record: &StorageRecord) -> bool {
    existing_volumes(cx).known().is_some_and(|all| all.values().all(|it| it.id != record.volume_id))
}

impl<'a> RemovedService<'a> {
    /// None while Pacemaker does not answer, because only the CIB shows what other services use.
    pub(super) fn all(cx: &PlanContext<'a>) -> Vec<Self> {
        absent_services(cx.spec).filter_map(|name| Self::observed(cx, name)).collect()
    }

    fn observed(cx: &PlanContext<'a>, name: &'a ServiceName) -> Option<Self> {
        let storage = OwnStorage::observed(cx, cx.spec, name);
        let Observed::Known(pacemaker) = PacemakerState::observed(cx) else { return None };
        if stays(&pacemaker.cib, name) {
            return None;
        }
        // A new volume of that name has the same logs and mount point.
        let is_free = released_volume(cx.spec, name)
            .is_some_and(|it| existing_volumes(cx).known().is_some_and(|all| !all.contains_key(it.as_str())));
        let on_node = |node: &'a NodeName| {
            let record = match &storage {
                Some(storage) => Some(storage.record(&GlusterState::observed(cx), node)),
                None => recorded(cx, node, name).filter(|it| is_free && is_deleted(cx, it)),
            };
            let brick = record.as_ref().map_or(BrickRemains::Gone, |it| BrickRemains::observed(cx, node, it));
            let left = Leftovers::observed(cx, &pacemaker.cib, (name, node), record.as_ref());
            let brick = if left.is_some() { brick } else { BrickRemains::Unknown };
            RemainsOnNode {
                name: node,
                data_bytes: brick.bytes(cx, node),
                record,
                brick,
                left: left.unwrap_or_default(),
            }
        };
        let nodes = cx.spec.nodes.keys().filter(|node| cx.answers(node)).map(on_node).collect();
        Some(Self { name, is_configured: pacemaker.cib.top_level(name.as_str()).is_some(), storage, nodes })
    }
}

/// What the nodes still have of a service, and how to delete it.
pub(super) fn kept(cx: &PlanContext<'_>, service: &RemovedService<'_>) -> Option<(String, String)> {
    let name = service.name;
    let run = cx.suggest(Next::ApplyAllowing(&[Risk::Destructive]));
    let sizes: Vec<String> =
        service.nodes.iter().filter_map(|it| Some(format!("{} on {}", human_size(it.data_bytes?), it.name))).collect();
    if !sizes.is_empty() {
        let message = format!("the data of the removed service {name} still takes {}", sizes.join(" and "));
        return Some((message, format!("to delete it for good, run {run}")));
    }
    let nodes: Vec<&str> = service.nodes.iter().filter(|it| !it.left.is_empty()).map(|it| it.name.as_str()).collect();
    let message = format!("the removed service {name} still has files on {}", nodes.join(" and "));
    (!nodes.is_empty()).then(|| (message, format!("to delete them, run {run}")))
}
