//! Gives GlusterFS the storage addresses of the spec, for `cluster readdress`.
//!
//! The host names of bricks are in the graph of every client, in the lockstep daemons and in the heal gates. So they
//! change all at once, while the cluster is stopped. Each edit sets the address of a node instead of replacing an old
//! text. It can be repeated, also with other addresses, and applies no other change of the spec.

pub(crate) mod cib;
mod drift;
pub(crate) mod edits;
pub(crate) mod obstacles;
pub(crate) mod state;
mod store;

use crate::model::Step;
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::ClusterCheck;

pub(super) struct StorageAddresses;

impl Planner for StorageAddresses {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if cx.intent.request.is_none() {
            drift::warn(cx, &mut found.findings);
        }
    }
}

impl ClusterCheck for StorageAddresses {
    fn obstacles(&self, cx: &PlanContext<'_>) -> Vec<Step> {
        cx.intent.request.is_none().then(|| drift::obstacle(cx)).flatten().into_iter().collect()
    }
}
