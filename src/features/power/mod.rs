//! Plans `cluster stop` and `cluster start`, for a planned power outage, and `cluster readdress`, which uses both.
//!
//! A stopped cluster has three records. A marker file on each node keeps `apply` and `watch` away. Pacemaker's property
//! `stop-all-resources` stops the services without moving them, and leaves their roles as they are. A hold keeps the
//! daemons from starting at boot, so that no replica changes and no node is fenced while the power returns.

mod obstacles;
mod readdress;
mod start;
mod stop;

use crate::desired::{MountState, VolumeState};
use crate::model::{AbsPath, Blocked, Cause, Next, NodeName, Observed, VolumeName};
use crate::observed::gluster::GlusterState;
use crate::observed::{PlanContext, systemd_units};
use crate::plan::requests::request::unknown;
use crate::tools::systemd::Unit;
use crate::tools::{mount, node, power};

pub(crate) use readdress::Readdress;
pub(crate) use start::StartCluster;
pub(crate) use stop::StopCluster;

/// A node that answers.
struct PoweredNode<'a> {
    name: &'a NodeName,
    is_marked: bool,
    /// Whether the marker is that of `cluster readdress`.
    is_moving: bool,
    is_held: bool,
    units: systemd_units::Units,
    /// The paths at which a volume is mounted.
    mounted: Vec<String>,
}

impl<'a> PoweredNode<'a> {
    /// The nodes that answer. Unless `degraded` allows others, these must be all; `retry` is the command that does.
    fn all(cx: &PlanContext<'a>, degraded: bool, retry: Next<'_>) -> Result<Vec<Self>, Blocked> {
        let (answering, silent): (Vec<&NodeName>, Vec<&NodeName>) = cx.spec.nodes.keys().partition(|it| cx.answers(it));
        // Collecting first sends the queries of all nodes in one round trip.
        let nodes: Vec<_> = answering.iter().map(|name| Self::observed(cx, name)).collect();
        // With `Cause::Unknown`, the run would try to connect for another minute before it reports the node.
        match silent.first() {
            Some(_) if answering.is_empty() => {
                Err(Blocked::new(Cause::Refused, "no node answers", "switch the nodes on, then try again"))
            }
            Some(node) if !degraded => {
                let hint = format!("switch it on, then try again; to go on without it, run {}", cx.suggest(retry));
                Err(Blocked::new(Cause::Refused, format!("{node} does not answer"), hint))
            }
            _ => nodes.into_iter().collect(),
        }
    }

    fn observed(cx: &PlanContext<'a>, name: &'a NodeName) -> Result<Self, Blocked> {
        let units = systemd_units::of_node(cx, name);
        let marker = cx.query(name, &node::text_of(power::STOPPED));
        match (marker.known(), cx.query(name, &power::held()), cx.query(name, &mount::gluster_mounts())) {
            (Some(marker), Observed::Known(is_held), Observed::Known(mounts)) if units.known().is_some() => {
                let is_moving = marker.as_deref().and_then(power::moving_nodes).is_some();
                Ok(Self {
                    name,
                    is_marked: marker.is_some(),
                    is_moving,
                    is_held: *is_held,
                    units,
                    mounted: mounts.keys().cloned().collect(),
                })
            }
            _ => Err(unknown(cx, format!("the state of {name} is unknown"))),
        }
    }

    fn unit(&self, name: &str) -> Unit {
        self.units.known().and_then(|units| units.get(name)).cloned().unwrap_or_default()
    }

    fn has_mounted(&self, path: &AbsPath) -> bool {
        self.mounted.iter().any(|mounted| mounted == path.as_str())
    }

    /// The paths at which systemd mounts a volume on this node. Pacemaker mounts those of services.
    fn systemd_mounts(&self, cx: &PlanContext<'a>) -> Vec<&'a AbsPath> {
        let spec = cx.spec;
        let mounts = spec.mounts.iter().filter(|(name, mount)| !spec.is_managed(name) && mount.is_on(self.name));
        mounts.filter(|(_, mount)| mount.state == MountState::Mounted).map(|(_, mount)| &mount.path).collect()
    }
}

/// The volumes that should serve their bricks, except those that `apply` has yet to create or start.
fn started_volumes<'a>(cx: &PlanContext<'a>) -> Vec<&'a VolumeName> {
    let gluster = GlusterState::observed(cx);
    let is_started = |name: &&VolumeName| {
        cx.spec.volumes[*name].state == VolumeState::Started
            && gluster.volumes.known().is_none_or(|all| all.get(name.as_str()).is_some_and(|volume| volume.started))
    };
    cx.spec.volumes.keys().filter(is_started).collect()
}
