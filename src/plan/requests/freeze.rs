//! Plans `service freeze` and `service unfreeze`.

use super::request::RequestPlanner;
use super::service;
use crate::model::ServiceName;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::Assessment;

pub(super) struct Freeze<'a>(pub(super) &'a ServiceName);

impl RequestPlanner for Freeze<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        let Some(mut group) = service::group(cluster, self.0, found) else { return };
        group.requested.insert("maintenance", "true");
        service::configure(cluster, &group, found);
    }
}

pub(super) struct Unfreeze<'a>(pub(super) &'a ServiceName);

impl RequestPlanner for Unfreeze<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        let Some(mut group) = service::group(cluster, self.0, found) else { return };
        group.requested.insert("maintenance", "false");
        // Other tools freeze a service with this option.
        if cluster.pacemaker.cib.meta(self.0.as_str(), "is-managed") == Some("false") {
            group.requested.insert("is-managed", "true");
        }
        service::configure(cluster, &group, found);
    }
}
