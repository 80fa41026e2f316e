//! Plans `service forget`.

use super::request::RequestPlanner;
use crate::desired::heal_gates::strict_volumes;
use crate::desired::saved_spec::SavedSpec;
use crate::desired::{Spec, conditions, subjects};
use crate::model::{Cause, Difference, Hazard, Lane, Next, ServiceName, Step, Verb};
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker;

pub(super) struct Forget<'a>(pub(super) &'a ServiceName);

impl RequestPlanner for Forget<'_> {
    fn refusal(&self, spec: &Spec) -> Option<Step> {
        let (name, _) = spec.services.get_key_value(self.0)?;
        let (summary, because) =
            (format!("stop managing service {name}"), format!("service {name} is still in the spec"));
        let hint = "delete its lines first: it keeps running without them";
        Some(Step::blocked(&subjects::service(name), Verb::Forget, summary, Cause::Refused, because, hint))
    }

    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        forget(cluster, self.0, found);
    }
}

/// Makes bricklayer no longer manage a service. Its resources and constraints stay.
fn forget(cluster: &RunningCluster<'_>, name: &ServiceName, found: &mut Assessment) {
    let cib = &cluster.pacemaker.cib;
    let subject = subjects::service(name);
    let saved = cib.saved_services().and_then(SavedSpec::read).map(|mut saved| {
        saved.forget(name);
        saved.text()
    });
    let candidate = pacemaker::without_service(&cib.configuration, name.as_str(), saved.as_deref());
    let command = cib.push(&candidate);
    let step = Step::run(&subject, Verb::Forget, format!("stop managing service {name}"), cluster.place(), command);
    if let Some(other) = shares_protection(cluster.cx.spec, name) {
        let because = format!(
            "service {name} would lose its protection against stale replicas, which it shares with service {other}"
        );
        let hint = "add it to the spec again, or remove it with `state: absent`";
        return found.add_step(Step::blocked(&subject, Verb::Forget, step.summary, Cause::Refused, because, hint));
    }
    let mut services = cluster.cx.spec.present_services();
    if let Some((other, _)) =
        services.find(|(_, it)| it.relations().any(|(relation, other)| relation.needs_other() && other == name))
    {
        let because = format!("service {other} depends on service {name}");
        let hint = format!("run {} first", cluster.cx.suggest(Next::Forget(other)));
        return found.add_step(Step::blocked(&subject, Verb::Forget, step.summary, Cause::Refused, because, hint));
    }
    if cib.services().any(|id| id == name.as_str()) {
        let step = step.because(Difference::removed("managed by", "bricklayer"));
        let step = step.in_lane(Lane::Cib).endangers(Hazard::Cluster);
        return found.add_step(step.requires(conditions::has_dc(cluster.cx.spec)));
    }
    if !cluster.cx.intent.ran.contains(&step.id) {
        let because = format!("bricklayer manages no service {name} in this cluster");
        let hint = format!("{} lists the services", cluster.cx.suggest(Next::Status));
        found.add_step(Step::blocked(&subject, Verb::Forget, step.summary, Cause::Refused, because, hint));
    }
}

/// Finds another service with a heal gate if `name` has one too. That prevents `service forget`: the shared heal gate
/// agents and split-brain guard protect only services that bricklayer manages.
fn shares_protection<'a>(spec: &'a Spec, name: &ServiceName) -> Option<&'a ServiceName> {
    let is_gated = |service| strict_volumes(spec, service).next().is_some();
    spec.services.get(name).filter(|service| is_gated(service))?;
    spec.present_services().find(|(other, service)| *other != name && is_gated(service)).map(|(other, _)| other)
}
