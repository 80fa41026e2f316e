//! Gives the mount of an existing service to the lockstep agent. That is the last step of the switch, and the only
//! change of the CIB that is no transaction: in one, Pacemaker would restart the service.

use super::daemon;
use crate::desired::resources::mount::LOCKSTEP_AGENT;
use crate::desired::{MountResource, Resource, Spec, Volume, conditions, lockstep as desired, pacemaker_ids, subjects};
use crate::features::lockstep::program::{self, switch};
use crate::features::lockstep::state::{MountAgent, ReplicaRecord, remount_notice};
use crate::model::{
    Condition, Difference, Hazard, Lane, Place, Sentence, ServiceName, SpecPath, Step, SubjectState, Verb, VolumeName,
    Work,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::pacemaker;

/// Whether a transaction must leave this mount with the `Filesystem` agent, because it has not been handed over yet.
/// The daemon cannot take over the client of an image, so a transaction restarts that one.
pub(crate) fn keeps_plain_agent(cx: &PlanContext<'_>, mount: &MountResource) -> bool {
    let volume = cx.spec.mounts.get(&mount.name).filter(|it| !it.uses_image()).map(|mount| &mount.volume);
    let mut volumes = desired::volumes(cx.spec).filter(|(name, _)| Some(*name) == volume);
    volumes.any(|(name, _)| MountAgent::observed(cx, name) == MountAgent::Plain)
}

pub(super) fn assess(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume, found: &mut Assessment) {
    let seen = PacemakerState::observed(cx);
    let (Some(pacemaker), Some(service)) = (seen.known(), desired::service(cx.spec, name)) else { return };
    let Some((id, mount)) = mount_resource(cx.spec, service, name) else { return };
    let group = pacemaker.cib.top_level(service.as_str());
    let is_interrupted = group.is_some_and(|group| switch::interrupted_hand_overs(group).any(|it| it == id));
    if !is_interrupted && MountAgent::in_cib(&pacemaker.cib, name) != MountAgent::Plain {
        if let Some((message, hint)) = remount_notice(cx, pacemaker, name, volume) {
            found.findings.warn(SpecPath::of(["services"]).at(service), "old-ping-timeout", message, hint);
        }
        return;
    }
    let recorded = await_record(pacemaker, name, volume, found);
    // The transaction removes the agent of the heal gate. The daemons must have taken its place.
    let configured = conditions::pacemaker_configured(cx.spec);
    for step in found.steps.iter_mut().filter(|step| step.provides.contains(&configured)) {
        step.requires.push(recorded.clone());
    }
    if !keeps_plain_agent(cx, mount) && !is_interrupted {
        return;
    }
    let Some(step) = step(cx, pacemaker, (service, name), &id, mount) else { return };
    let agents = cx.spec.nodes.keys().map(|node| conditions::file_written(program::AGENT_FILE, node));
    let required = [recorded, conditions::has_dc(cx.spec), configured].into_iter().chain(agents);
    let step = required.fold(step, Step::requires);
    found.add_step(match super::switch::frozen(cx, &pacemaker.cib, service) {
        Some(blocked) => Step { work: Work::Blocked(blocked), ..step },
        None => step,
    });
}

/// The condition that both daemons have a record. A daemon reports only once it controls the client on its node.
fn await_record(pacemaker: &PacemakerState, name: &VolumeName, volume: &Volume, found: &mut Assessment) -> Condition {
    let subject = subjects::volume(name);
    let recorded = subject.is(SubjectState::Begun);
    if ReplicaRecord::of(pacemaker, name, volume).has_begun() {
        found.met(recorded.clone());
    } else {
        let summary = format!("the lockstep daemons to take over volume {name}");
        let wait = Step::wait(&subject, Verb::Begin, summary, POLL).polling(pacemaker.cib_query());
        let running = desired::nodes(volume).map(|node| daemon::running(name, node));
        found.add_step(running.fold(wait.provides(recorded.clone()), Step::requires));
    }
    recorded
}

/// The resource of `service` that mounts the volume, with its id in Pacemaker.
fn mount_resource<'a>(spec: &'a Spec, service: &ServiceName, name: &VolumeName) -> Option<(String, &'a MountResource)> {
    let settings = &spec.services[service];
    let mut members = pacemaker_ids::members(service, settings).into_iter().zip(&settings.resources);
    members.find_map(|(id, resource)| match resource {
        Resource::Mount(mount) if spec.mounts.get(&mount.name)?.volume == *name => Some((id, mount)),
        _ => None,
    })
}

fn step(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    (service, name): (&ServiceName, &VolumeName),
    id: &str,
    mount: &MountResource,
) -> Option<Step> {
    let (cib, agent) = (&pacemaker.cib, mount.agent_for(cx.spec.storage(), true));
    let resource = pacemaker::with_other_agent(cib.resource(id)?, cib.is_adopted(service.as_str()), agent);
    let summary = Sentence::new("hand the mount").of_service(service).words("over to lockstep");
    let command = switch::hand_over(service.as_str(), &resource);
    let step = Step::run(&subjects::volume(name), Verb::Mount, summary, Place::On(pacemaker.node.clone()), command);
    let difference = Difference::changed(format!("{id} type"), "Filesystem", LOCKSTEP_AGENT.1);
    Some(step.because(difference).in_lane(Lane::Cib).endangers(Hazard::Cluster))
}
