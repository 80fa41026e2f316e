//! Plans what a failover needs beyond the configuration: fence devices that work, units that only Pacemaker starts, and
//! no members that have left for good.

use super::context::RunningCluster;
use super::desired_services;
use crate::desired::{conditions, fence_ids, subjects};
use crate::model::{
    Cause, Difference, Hazard, Lane, NodeName, Place, Sentence, SpecPath, Step, Subject, SubjectKind, UnknownReason,
    Verb,
};
use crate::observed::corosync::CorosyncState;
use crate::observed::fence_checks::{FenceChecks, FencePath, PathState};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, drill, failover, next_boot, past_fencings, programs};
use crate::plan::corosync;
use crate::plan::planner::Assessment;
use crate::tools::fencing::catalog;
use crate::tools::{pacemaker, systemd};

/// Sends the queries that only `status` reads. It has no others than those of a plan.
pub(super) fn query_for_status(RunningCluster { cx, pacemaker }: &RunningCluster<'_>) {
    FenceChecks::observed(cx, pacemaker);
    failover::of_all_services(cx, pacemaker);
    programs::of_running_services(cx, pacemaker);
    next_boot::problems(cx, pacemaker);
    past_fencings::fenced_nodes(cx, pacemaker);
    drill::drilled_service(cx);
    for failure in &pacemaker.state.failures {
        crate::observed::failures::describe_failure(cx, pacemaker, failure);
    }
}

/// Adds a blocked step for each node that cannot use a fence device of the spec. Call it once the CIB has the devices.
pub(super) fn check_fence_devices(RunningCluster { cx, pacemaker }: &RunningCluster<'_>, found: &mut Assessment) {
    let is_being_fixed = desired_services::fencing_requirements(cx).iter().any(|it| !found.met.contains(it));
    if is_being_fixed {
        return;
    }
    let devices = cx.spec.fence_devices.iter();
    let ids: Vec<String> = devices.flat_map(|(name, device)| fence_ids::resource_ids(name, device)).collect();
    for (FencePath { device, from, target }, state) in &FenceChecks::observed(cx, pacemaker).0 {
        let (cause, because) = match state {
            _ if !ids.contains(device) || found.is_planned(&conditions::fence_device_ready(device)) => continue,
            PathState::Works | PathState::Unknown(UnknownReason::NotAsked) => continue,
            PathState::Broken(why) => (Cause::Failed, why.clone()),
            PathState::Unknown(why) => (Cause::Unknown, why.to_string()),
        };
        let agent = pacemaker.cib.resource(device).and_then(|it| it.get("type")).unwrap_or_default();
        let has_program = cx.spec.fence_devices.values().any(|it| it.agent.as_str() == agent && it.program.is_some());
        let hint = if catalog::is_known(agent) || has_program {
            format!("check the options and secrets of the device, and that {from} reaches it")
        } else {
            format!(
                "Debian has no {agent}: install it on {from} yourself or with `program`, and check its options; or set \
                 the device to `state: absent` and remove it from `fenceLevels`"
            )
        };
        let subject = Subject::on(SubjectKind::FenceDevice, device, from);
        let summary = format!("check fence device {device} on {from}");
        found.add_step(Step::blocked(&subject, Verb::Check, summary, cause, because, hint).part(target));
    }
}

/// Removes the nodes with `state: absent` from Pacemaker, once Corosync has forgotten them.
pub(super) fn remove_members(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let RunningCluster { cx, pacemaker } = *cluster;
    let is_adopted = || CorosyncState::observed(cx).is_none_or(|state| state.is_adopted());
    for node in cx.spec.absent.nodes.iter().filter(|node| pacemaker.state.member(node.as_str()).is_some()) {
        let (summary, command) =
            (Sentence::new("remove").node(node).words("from Pacemaker"), pacemaker::remove_node(node.as_str()));
        let step = Step::run(&subjects::member(cx.spec, node), Verb::Remove, summary, cluster.place(), command)
            .because(Difference::removed("member", node.as_str()))
            .in_lane(Lane::Cib)
            .endangers(Hazard::Cluster)
            .requires(conditions::has_dc(cx.spec))
            .requires(conditions::pacemaker_configured(cx.spec));
        found.add_step(if is_adopted() { step } else { step.requires(corosync::reloaded(cx.spec)) });
    }
}

/// Keeps the units of services from starting at boot. Adopted services only get a warning.
pub(super) fn disable_units(cx: &PlanContext<'_>, found: &mut Assessment) {
    let pacemaker = PacemakerState::observed(cx);
    for (name, service) in cx.spec.present_services() {
        let is_adopted = pacemaker.known().is_some_and(|pacemaker| pacemaker.cib.is_adopted(name.as_str()));
        for unit in failover::managed_units(name, service) {
            let enabling: Vec<&NodeName> =
                cx.spec.nodes.keys().filter(|node| failover::started_at_boot(cx, node, &unit)).collect();
            for node in enabling {
                if is_adopted {
                    let message = format!("{node} starts {unit} at boot, so Pacemaker then restarts service {name}");
                    let hint = format!("run `systemctl disable {unit}` on {node}");
                    found.findings.warn(SpecPath::of(["services", name.as_str()]), "unit-at-boot", message, hint);
                    continue;
                }
                let (subject, summary) = (
                    Subject::on(SubjectKind::Unit, &unit, node),
                    Sentence::new(format!("disable {unit} at boot")).on(node),
                );
                let step =
                    Step::run(&subject, Verb::Disable, summary, Place::On(node.clone()), systemd::disable(&[&unit]));
                found.add_step(step.because(Difference::state("at boot", "enabled", "disabled")));
            }
        }
    }
}
