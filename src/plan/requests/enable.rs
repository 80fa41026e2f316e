//! Plans `service enable`.

use super::request::RequestPlanner;
use super::service;
use crate::model::{DesiredGroup, Role, ServiceName};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::starts;
use crate::plan::planner::Assessment;

pub(super) struct Enable<'a>(pub(super) &'a ServiceName);

impl RequestPlanner for Enable<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        if let Some(step) = service::not_startable(cluster, self.0) {
            return found.add_step(step);
        }
        starts::clear_failures(cluster, self.0, found);
        let Some(group) = service::group(cluster, self.0, found) else { return };
        service::configure_and_wait(cluster, &DesiredGroup { role: Some(Role::Started), ..group }, found);
    }
}
