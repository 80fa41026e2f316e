//! Plans `service restart`.

use super::request::RequestPlanner;
use super::service;
use crate::desired::{conditions, subjects};
use crate::model::{Hazard, Lane, NodeName, Score, ServiceName, Step, Verb};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker;

pub(super) struct Restart<'a>(pub(super) &'a ServiceName);

impl RequestPlanner for Restart<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        if let Some(step) = service::not_startable(cluster, self.0) {
            return found.add_step(step);
        }
        let Some(mut group) = service::group(cluster, self.0, found) else { return };
        let step = restart(cluster, self.0).requires(conditions::pacemaker_configured(cluster.cx.spec));
        // While the service is down, a constraint keeps it from starting on another node.
        if !cluster.cx.intent.ran.contains(&step.id) {
            let owner = cluster.pacemaker.state.owner(self.0.as_str()).and_then(|owner| NodeName::new(owner).ok());
            group.node_scores.extend(owner.map(|owner| (owner, Score::Always)));
        }
        if service::configure(cluster, &group, found) && cluster.cx.intent.ran.contains(&step.id) {
            service::await_dependents(cluster, &group, found);
        }
        cluster.add_once(cluster.interrupting_dependents(self.0, step), found);
    }
}

fn restart(cluster: &RunningCluster<'_>, name: &ServiceName) -> Step {
    let subject = subjects::service(name);
    let command = pacemaker::restart(name.as_str(), cluster.restart_time(name, 0));
    let step = Step::run(&subject, Verb::Restart, format!("restart service {name}"), cluster.place(), command);
    step.in_lane(Lane::Cib).endangers(Hazard::Cluster)
}
