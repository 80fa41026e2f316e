//! Decides whether an error of the spec with [`Severity::ErrorIfNew`] is about something that is deployed already.
//!
//! A plan refuses to set up anything with such an error. A cluster that has it already is degraded, and can be operated.

use super::PlanContext;
use super::gluster::{GlusterState, looks_unused};
use super::pacemaker::{PacemakerState, is_new_cluster};
use super::roles::LockstepState;
use crate::desired::roles::Lockstep;
use crate::desired::saved_spec::SavedSpec;
use crate::desired::{MountState, Spec, check_all, pacemaker_ids};
use crate::model::{Finding, Observed, Severity, VolumeName};
use crate::tools::pacemaker::Cib;

/// The errors about something that the cluster does not have yet.
pub(crate) fn of_new<'a>(cx: &PlanContext<'a>) -> Vec<&'a Finding> {
    current(cx).filter(|error| is_deployed(cx, error) == Some(false)).collect()
}

/// Why the cluster is degraded: one sentence for each error about something that it has.
pub(crate) fn problems(cx: &PlanContext<'_>) -> Vec<String> {
    let describe = |Finding { message, hint, .. }: &Finding| match hint {
        Some(hint) => format!("{message}; {hint}"),
        None => message.clone(),
    };
    current(cx).filter(|error| is_deployed(cx, error) == Some(true)).map(describe).collect()
}

/// A service that the spec omits is planned from the CIB, which can end an error about its volumes and mounts.
fn current<'a>(cx: &PlanContext<'a>) -> impl Iterator<Item = &'a Finding> {
    let is_of_storage = |error: &Finding| matches!(keys(error)[..], ["volumes" | "mounts", ..]);
    let still_holds = move |error: &Finding| cx.of_spec(errors).iter().any(|it| is_same(it, error));
    cx.spec.errors_if_new.iter().filter(move |error| !is_of_storage(error) || still_holds(error))
}

/// `None` while that is unknown.
fn is_deployed(cx: &PlanContext<'_>, error: &Finding) -> Option<bool> {
    let seen = cx.spec.has_manager().then(|| PacemakerState::observed(cx));
    let cib = seen.as_ref().and_then(Observed::known).map(|pacemaker| &*pacemaker.cib);
    if let ["volumes", name, ..] = keys(error)[..] {
        let (name, _) = cx.spec.volumes.get_key_value(name)?;
        let is_edited = |cib| leaves_lockstep(cx.spec, cib, name) || is_caused_by_edit(cx.spec, cib, error);
        return Some(volume_exists(cx, name)? && !cib.is_some_and(is_edited));
    }
    match cib {
        Some(cib) => Some(is_configured(cx.spec, cib, error)? && !is_caused_by_edit(cx.spec, cib, error)),
        None if cx.spec.has_manager() => is_new_cluster(cx).then_some(false),
        // Such a cluster has nothing but storage.
        None => {
            let exist: Option<Vec<bool>> = cx.spec.present_volumes().map(|(name, _)| volume_exists(cx, name)).collect();
            Some(exist?.contains(&true))
        }
    }
}

fn volume_exists(cx: &PlanContext<'_>, name: &VolumeName) -> Option<bool> {
    let gluster = GlusterState::observed(cx);
    if gluster.volumes.known().is_some() {
        return Some(gluster.volume(name).is_some());
    }
    (looks_unused(&gluster, &cx.spec.volumes[name]) && is_new_cluster(cx)).then_some(false)
}

/// Whether a volume that runs in lockstep would be mounted without it.
fn leaves_lockstep(spec: &Spec, cib: &Cib, name: &VolumeName) -> bool {
    let is_mounted = spec.mounts.values().any(|it| it.volume == *name && it.state == MountState::Mounted);
    is_mounted && Lockstep.has_agent(cib, name) && !spec.volumes[name].uses_lockstep()
}

/// Whether Pacemaker has the object of the error. For any other section, it is enough that the cluster is set up.
fn is_configured(spec: &Spec, cib: &Cib, error: &Finding) -> Option<bool> {
    Some(match keys(error)[..] {
        ["services", name, "resources", index, ..] => {
            let (name, service) = spec.services.get_key_value(name)?;
            cib.resource(pacemaker_ids::members(name, service).get(index.parse::<usize>().ok()?)?).is_some()
        }
        ["services", name, ..] => cib.resource(name).is_some(),
        ["mounts", name, ..] => !cib.mounts_of(spec.mounts.get(name)?.volume.as_str()).is_empty(),
        _ => cib.saved_services().is_some() || !cib.configuration.child("resources")?.children.is_empty(),
    })
}

/// Whether the spec that the last apply has saved did not have the error. That copy lacks secrets and Compose files, so
/// it shows only the errors that a copy of the present spec has too.
fn is_caused_by_edit(spec: &Spec, cib: &Cib, error: &Finding) -> bool {
    let has_error = |saved: SavedSpec| errors(&saved.in_place_of(spec)).iter().any(|it| is_same(it, error));
    let saved = cib.saved_services().and_then(SavedSpec::read);
    // The first apply of an imported spec finds a service that it has not saved yet.
    let has_object = |saved: &SavedSpec| match keys(error)[..] {
        ["services", name, ..] => saved.services.contains_key(name),
        ["mounts", name, ..] => saved.mounts.contains_key(name),
        ["volumes", name, ..] => saved.volumes.contains_key(name),
        _ => true,
    };
    saved.filter(has_object).is_some_and(|saved| !has_error(saved))
        && SavedSpec::read(&SavedSpec::new(spec).text()).is_some_and(has_error)
}

fn errors(spec: &Spec) -> Vec<Finding> {
    check_all(spec).0.into_iter().filter(|finding| finding.severity == Severity::ErrorIfNew).collect()
}

/// Ignores the position of a resource in its service.
fn is_same(one: &Finding, other: &Finding) -> bool {
    one.code == other.code && one.path.0.iter().take(2).eq(other.path.0.iter().take(2))
}

fn keys(error: &Finding) -> Vec<&str> {
    error.path.0.iter().map(String::as_str).collect()
}
