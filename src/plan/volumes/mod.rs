//! Plans volumes: whether they exist and run, their shape, their options and their heal.

mod fix_layout;
mod options;
mod planner;
mod pool_options;
mod quota;
mod refused;
mod reshape;
mod separate;
mod steps;

use super::planner::{Assessment, Planner};
use crate::model::{Observed, Place};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use steps::VolumePlanner;

pub(crate) use refused::{FollowsShapes, has_wrong_shape, hold_back_for_blocked_growth};
pub(crate) use reshape::{BrickSetChange, change};
pub(crate) use steps::heal_now;
pub(crate) use steps::needs_all_bricks;

pub(super) struct Volumes;

impl Planner for Volumes {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let gluster = GlusterState::observed(cx);
        let gluster_nodes = Place::AnyOf(gluster.pool.connected.clone());
        pool_options::plan(cx, &gluster, &gluster_nodes, found);
        for (name, volume) in &cx.spec.volumes {
            let planner = VolumePlanner { cx, gluster: &gluster, gluster_nodes: &gluster_nodes, name, volume };
            match &gluster.volumes {
                Observed::Known(volumes) => match volumes.get(name.as_str()) {
                    Some(there) => planner.plan_existing_volume(there, found),
                    None => planner.plan_new_volume(false, found),
                },
                Observed::Pending(_) => planner.plan_new_volume(true, found),
                Observed::Unknown(why) => planner.unknown(why, found),
            }
            planner.set_access_first(found);
        }
    }
}
