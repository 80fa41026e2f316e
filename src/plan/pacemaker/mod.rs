//! Plans Pacemaker's configuration: all fence devices, failover domains and services, as one configuration.
//!
//! All differences are applied in one transaction. If resources were added one by one, a database would start on every
//! node before its group exists, and fail on all of them. Only a new service whose database does not exist yet needs a
//! second transaction (see `stages`).

mod admission;
pub(crate) mod adopted;
pub(crate) mod context;
mod desired_config;
mod desired_fencing;
pub(crate) mod desired_services;
mod drain;
mod fence_options;
pub(crate) mod gate_rules;
mod impact;
mod link_monitors;
mod readiness;
mod removed;
pub(crate) mod stages;
pub(crate) mod starts;
#[cfg(test)]
mod tests;
mod transaction;

use std::collections::BTreeSet;
use std::sync::Arc;

use super::planner::{Assessment, Planner};
use crate::desired::{check_measured, conditions, subjects};
use crate::model::{Cause, Next, Observed, Place, Request, ServiceName, SpecPath, Step, UnknownReason, Verb};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, drained, omitted};
use crate::plan::rejoin;
use crate::plan::safety::Rule;
use crate::tools::pacemaker::{self, ObjectChange};
use crate::tools::xml::Element;
use context::{POLL, RunningCluster, wait_for_election};
use desired_config::desired_config;
use stages::Stage;
use transaction::push;

pub(crate) use drain::{wait_for_services, why_only_on};

pub(super) struct PacemakerPlanner;

impl Planner for PacemakerPlanner {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if !cx.spec.has_manager() {
            return;
        }
        readiness::disable_units(cx, found);
        match PacemakerState::observed(cx) {
            Observed::Known(pacemaker) => configure(&RunningCluster { cx, pacemaker: &pacemaker }, found),
            Observed::Pending(_) if cx.intent.request.is_some() => found.add_step(request_without_pacemaker(cx)),
            Observed::Pending(_) => configure_new(cx, found),
            Observed::Unknown(why) => {
                found.unknown(conditions::pacemaker_configured(cx.spec), &why);
                found.unknown(conditions::pacemaker_answers(cx.spec), &why);
                if let UnknownReason::Unreadable(..) = why {
                    let summary = "query Pacemaker";
                    let because = why.to_string();
                    found.add_step(Step::blocked(
                        &subjects::cib(cx.spec),
                        Verb::Observe,
                        summary,
                        Cause::Unknown,
                        because,
                        "",
                    ));
                }
            }
        }
    }
}

/// Plans a user's request, such as `node resume`, while Pacemaker runs on no reachable node: a wait if the request
/// itself starts Pacemaker on a drained node, otherwise a blocked step.
fn request_without_pacemaker(cx: &PlanContext<'_>) -> Step {
    let starting = match &cx.intent.request {
        Some(Request::Resume(node)) => Some(node),
        _ => rejoin::drained_survivor(cx),
    };
    if let Some(node) = starting {
        return wait_for_election(cx.spec).requires(conditions::daemon_running(node, pacemaker::DAEMON));
    }
    let because = "Pacemaker is not running on any node that answers";
    let drained = cx.spec.nodes.keys().find(|node| cx.is_drained(node) == Some(true));
    let hint = drained
        .map_or_else(|| format!("run {} to start it", cx.suggest(Next::Apply)), |node| drained::message(cx, node));
    Step::blocked(&subjects::cib(cx.spec), Verb::Observe, "query Pacemaker", Cause::Refused, because, hint)
}

/// Plans Pacemaker's first configuration before Pacemaker runs. The steps run once it has started.
fn configure_new(cx: &PlanContext<'_>, found: &mut Assessment) {
    let config = Arc::new(desired_config(cx, None, found));
    let wait = wait_for_election(cx.spec).provisional_if(true);
    found.add_step(
        cx.spec.nodes.keys().fold(wait, |step, node| step.requires(conditions::member_joined(cx.spec, node))),
    );
    let stages = Stage::split(cx, None, &Arc::new(Element::new("configuration")), &config, found);
    if stages.is_empty() {
        return found.met(conditions::pacemaker_configured(cx.spec));
    }
    let answering = cx.spec.nodes.keys().find(|node| cx.answers(node));
    for stage in stages.iter() {
        if let Some(node) = answering {
            fence_options::check_options(cx, node, &stage.changes, found);
        }
        let place = Place::AnyOf(cx.spec.nodes.keys().cloned().collect());
        let step =
            push(cx, place, stage, pacemaker::provisional_push(&stage.after)).requires(conditions::has_dc(cx.spec));
        found.add_step(desired_services::add_requirements(cx, &stage.postponed, step).provisional_if(true));
    }
    for (name, service) in &cx.spec.services {
        if service.should_run(None) {
            let wait = Step::wait(&subjects::service(name), Verb::Start, format!("service {name} to start"), POLL);
            found.add_step(wait.requires(conditions::pacemaker_configured(cx.spec)).provisional_if(true));
        }
    }
}

/// Warns about changes of frozen services. They are not applied now, because Pacemaker would act on all of them at once
/// when the services are unfrozen.
fn warn_of_frozen(
    cx: &PlanContext<'_>,
    changes: &[ObjectChange],
    frozen: &BTreeSet<ServiceName>,
    found: &mut Assessment,
) {
    for name in frozen {
        let own = |change: &&ObjectChange| {
            let rest = change.object.strip_prefix(name.as_str());
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
        };
        if let Some(change) = changes.iter().find(own) {
            found.findings.warn(
                SpecPath::of(["services", name.as_str()]),
                "frozen",
                format!("service {name} is frozen, so the change of {} is not applied", change.object),
                format!(
                    "run {unfreeze}, then {apply}",
                    unfreeze = cx.suggest(Next::Unfreeze(name)),
                    apply = cx.suggest(Next::Apply)
                ),
            );
        }
    }
}

fn configure(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let RunningCluster { cx, pacemaker } = *cluster;
    let spec = cx.spec;
    found.met(conditions::pacemaker_answers(spec));
    admission::assess(cluster, found);
    // A request plans its own changes of the configuration.
    if cx.intent.request.is_some() {
        return;
    }
    warn_of_stray_constraints(cluster, found);
    readiness::query_for_status(cluster);
    readiness::remove_members(cluster, found);
    check_measured(spec, &pacemaker.fence_times(), &mut found.findings);
    if let Some(conflict) = block_object_without_definition(cluster).or_else(|| adopted::conflict(cluster)) {
        found.add_step(conflict.provides(conditions::pacemaker_configured(spec)));
        return removed::await_stop(cluster, found);
    }
    let mut config = desired_config(cx, Some(pacemaker), found);
    let current = &pacemaker.cib.configuration;
    let frozen = frozen_services(cluster);
    if !frozen.is_empty() {
        let unfrozen = pacemaker::candidate(current, &config);
        config.frozen = frozen;
        let candidate = pacemaker::candidate(current, &config);
        warn_of_frozen(cx, &pacemaker::changes(&candidate, &unfrozen), &config.frozen, found);
    }
    let config = Arc::new(config);
    let stages = Stage::split(cx, Some(pacemaker), current, &config, found);
    for stage in stages.iter() {
        fence_options::check_options(cx, &pacemaker.node, &stage.changes, found);
    }
    cluster.apply(&stages, found);
    if stages.is_empty() {
        removed::delete_stopped(cluster, found);
    }
    removed::await_stop(cluster, found);
    removed::await_unmounts(cluster, found);
    if stages.iter().all(|stage| stage.is_second) {
        readiness::check_fence_devices(cluster, found);
        starts::retry_failed_devices(cluster, &config.fencers, found);
        link_monitors::retry_not_installed(cluster, &config.watchers, found);
    }
    // In maintenance mode Pacemaker runs no monitors, so no gate changes until that ends.
    if stages.is_empty() && !pacemaker.state.maintenance {
        gate_rules::wait_for_opening(cluster, None, found);
    }
    for group in &config.services {
        starts::assess_service(cluster, group, stages.is_empty(), found);
    }
    if stages.is_empty() {
        starts::await_transition(cluster, found);
    }
}

/// Blocks all changes of the CIB while it has a managed object that is in neither the current nor the saved spec. A
/// change would remove that object.
fn block_object_without_definition(cluster: &RunningCluster<'_>) -> Option<Step> {
    let spec = cluster.cx.spec;
    let (what, section) = omitted::object_without_definition(spec, &cluster.pacemaker.cib)?;
    let because = format!("{what} is in the cluster but not in the spec, and its definition was never saved");
    let hint =
        format!("add it to the spec again, or remove it with `{}: {{state: absent}}` below `{section}`", what.name);
    Some(Rule::LostDefinition.block(because, hint)?.step(&subjects::cib(spec), Verb::Configure, "configure Pacemaker"))
}

fn frozen_services(cluster: &RunningCluster<'_>) -> BTreeSet<ServiceName> {
    let names = cluster.cx.spec.services.keys();
    names.filter(|name| cluster.pacemaker.cib.is_frozen(name.as_str())).cloned().collect()
}

/// Warns about location constraints left by `crm_resource --move`. They restrict a service until they are cleared.
fn warn_of_stray_constraints(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    for stray in cluster.pacemaker.cib.leftover_constraints() {
        let resource = stray.get("rsc").unwrap_or_default();
        let service = cluster.cx.spec.services.keys().find(|name| resource == name.as_str());
        let path = service.map_or_else(SpecPath::default, |name| SpecPath::of(["services", name.as_str()]));
        found.findings.warn(
            path,
            "stray-constraint",
            format!("the constraint {} restricts where {resource} can run", stray.id()),
            format!("to remove it, run `crm_resource --clear --resource {resource}` on a node"),
        );
    }
}
