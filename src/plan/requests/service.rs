//! What the requests for a running service share.

use crate::desired::roles::Dependencies;
use crate::desired::subjects;
use crate::model::{Cause, DesiredGroup, Next, Role, ServiceName, Step, Verb, Work};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::stages::Stage;
use crate::plan::pacemaker::{adopted, desired_services, starts};
use crate::plan::planner::Assessment;
use crate::plan::roles::DependencySteps;
use crate::tools::pacemaker::{self, Hold};

/// Refuses to change a frozen service. Pacemaker would do nothing now, and act on the change once the service is
/// unfrozen.
pub(crate) fn frozen(cluster: &RunningCluster<'_>, name: &ServiceName) -> Option<Step> {
    cluster.pacemaker.cib.is_frozen(name.as_str()).then(|| {
        refuse(
            name,
            format!("service {name} is frozen"),
            format!("run {} first", cluster.cx.suggest(Next::Unfreeze(name))),
        )
    })
}

/// The step that keeps a request from starting a service now: it is frozen, or lacks a service or a mount.
pub(crate) fn not_startable(cluster: &RunningCluster<'_>, name: &ServiceName) -> Option<Step> {
    let RunningCluster { cx, pacemaker } = *cluster;
    frozen(cluster, name).or_else(|| Dependencies.await_needed(cx, pacemaker, name))
}

fn refuse(name: &ServiceName, because: String, hint: impl Into<String>) -> Step {
    let summary = format!("change service {name}");
    Step::blocked(&subjects::service(name), Verb::Change, summary, Cause::Refused, because, hint)
}

/// The group of a service, for a request to change. If Pacemaker does not have it, adds a blocked step instead.
pub(crate) fn group(cluster: &RunningCluster<'_>, name: &ServiceName, found: &mut Assessment) -> Option<DesiredGroup> {
    let RunningCluster { cx, pacemaker } = *cluster;
    let desired = desired_services::group(cx, &pacemaker.fence_times(), name, cx.spec.services.get(name)?);
    if pacemaker.cib.resource(name.as_str()).is_none() {
        let because = format!("service {name} is not configured in Pacemaker yet");
        found.add_step(refuse(name, because, format!("run {} first", cluster.cx.suggest(Next::Apply))));
        return None;
    }
    let mut group = DesiredGroup { role: None, ..desired };
    adopted::reduce_request(pacemaker, &mut group);
    Some(group)
}

/// Adds the change of the configuration. Returns whether Pacemaker already has it.
pub(super) fn configure(cluster: &RunningCluster<'_>, group: &DesiredGroup, found: &mut Assessment) -> bool {
    let configuration = &cluster.pacemaker.cib.configuration;
    let stages = Stage::single(configuration, pacemaker::with_request(configuration, group));
    cluster.apply(&stages, found);
    stages.is_empty()
}

/// Adds the change of the configuration, and the wait until Pacemaker has acted on it.
pub(super) fn configure_and_wait(cluster: &RunningCluster<'_>, group: &DesiredGroup, found: &mut Assessment) {
    let is_configured = configure(cluster, group, found);
    let steps = found.steps.len();
    starts::assess_service(cluster, group, is_configured, found);
    if is_configured && found.steps.len() == steps {
        await_dependents(cluster, group, found);
    }
}

/// Waits until the services that need `group` have started or stopped with it. A failed dependent does not block the
/// request; `status` reports it.
pub(crate) fn await_dependents(cluster: &RunningCluster<'_>, group: &DesiredGroup, found: &mut Assessment) {
    let role = group.role.filter(|role| *role == Role::Stopped);
    let mut own = Assessment::default();
    let is_held = |name: &ServiceName| Hold::all(&cluster.pacemaker.cib, name.as_str()).next().is_some();
    for name in cluster.dependents(&group.id).filter(|name| !is_held(name)) {
        if let Some(dependent) = self::group(cluster, name, &mut own) {
            starts::assess_service(cluster, &DesiredGroup { role, ..dependent }, true, &mut own);
        }
    }
    found.steps.extend(own.steps.into_iter().filter(|step| matches!(step.work, Work::Wait(_))));
}
