//! Plans mounts of volumes: by a systemd unit on each node, or by Pacemaker where a service uses the mount.

mod mount_points;
mod unit;

use super::planner::{Assessment, Planner};
use crate::desired::MountState;
use crate::observed::pacemaker::adopted_mounts;
use crate::observed::{PlanContext, systemd_units};
use unit::MountPlanner;

pub(super) use mount_points::mount_points_sealed;

pub(super) struct Mounts;

impl Planner for Mounts {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let units = systemd_units::by_node(cx);
        let adopted = adopted_mounts(cx);
        for (name, mount) in cx.spec.mounts.iter().filter(|(name, _)| !adopted.contains(name)) {
            for node in mount.on(cx.spec) {
                let planner = MountPlanner { cx, name, mount, node };
                let Some(observed) = planner.observe(&units[node], found) else { continue };
                match mount.state {
                    MountState::Mounted if cx.spec.is_managed(name) => {
                        mount_points::assess(&planner, &observed, found);
                    }
                    MountState::Mounted => planner.mount(&observed, found),
                    MountState::Absent => planner.unmount(&observed, found),
                }
            }
        }
    }
}
