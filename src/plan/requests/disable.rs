//! Plans `service disable`.

use super::request::RequestPlanner;
use super::service;
use crate::model::{DesiredGroup, Role, ServiceName};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::Assessment;

pub(super) struct Disable<'a>(pub(super) &'a ServiceName);

impl RequestPlanner for Disable<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        if let Some(step) = service::frozen(cluster, self.0) {
            return found.add_step(step);
        }
        let Some(group) = service::group(cluster, self.0, found) else { return };
        service::configure_and_wait(cluster, &DesiredGroup { role: Some(Role::Stopped), ..group }, found);
    }
}
