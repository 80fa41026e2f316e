//! Plans the last step of `drill`, which saves its result in the cluster.

use super::request::RequestPlanner;
use crate::desired::subjects;
use crate::model::{Blocked, Cause, DrillRecord, ServiceName, Verb};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::stages::Stage;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker;

pub(super) struct SaveDrill<'a>(pub(super) &'a ServiceName, pub(super) &'a str);

impl RequestPlanner for SaveDrill<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        let property = DrillRecord::property(self.0);
        if cluster.pacemaker.cib.own_property(&property).is_some_and(DrillRecord::is_newer) {
            let blocked =
                Blocked::new(Cause::Refused, "a newer bricklayer has saved the last drill", "upgrade bricklayer");
            return found.add_step(blocked.step(&subjects::service(self.0), Verb::Change, "save the drill"));
        }
        let configuration = &cluster.pacemaker.cib.configuration;
        let record = [(property, self.1.to_owned())].into();
        cluster.apply(&Stage::single(configuration, pacemaker::with_measured_times(configuration, &record)), found);
    }
}
