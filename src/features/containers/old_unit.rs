//! Takes over a `container` that an earlier release has deployed with a unit of its own.
//!
//! The new unit costs a restart. Until a run allows that, the resource keeps its old unit, whose files stay as they are.

use std::borrow::Cow;

use super::mappings;
use crate::desired::resources::Container;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec, conditions, subjects};
use crate::model::{Next, Risk, Step, Subject, SubjectKind, SubjectState, Verb};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::new_default::NewDefault;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::node::installation::UNITS;
use crate::tools::{node, systemd};

/// It has a folder with the secrets of each container.
pub(super) const FOLDER: &str = "/etc/bricklayer/containers";
const SCRIPT: &str = "/usr/local/lib/bricklayer/prepare-container-";

/// The old unit that reads the file at `path`.
pub(super) fn reader(path: &str) -> Option<String> {
    let of_secret = || Some(path.strip_prefix(FOLDER)?.strip_prefix('/')?.split_once('/')?.0);
    let own = || path.strip_prefix(UNITS)?.strip_prefix("bricklayer-container-")?.strip_suffix(".service");
    let name = path.strip_prefix(SCRIPT).or_else(of_secret).or_else(own).filter(|_| !path.contains("../"))?;
    Some(format!("bricklayer-container-{name}.service"))
}

fn is_configured(cx: &PlanContext<'_>, entry: &ServiceResource<'_>) -> bool {
    let Some(unit) = entry.resource.short_form().map(Container::old_unit) else { return false };
    PacemakerState::observed(cx)
        .known()
        .is_some_and(|it| it.cib.resource(&entry.id()).and_then(|it| it.get("type")) == Some(&*unit))
}

pub(crate) fn stage(cx: &PlanContext<'_>, spec: &mut Cow<'_, Spec>) {
    let is_frozen = |name: &str| PacemakerState::observed(cx).known().is_some_and(|it| it.cib.is_frozen(name));
    // An omitted service has lost the secrets that its new settings need.
    let must_wait = |it: &ServiceResource<'_>| {
        !cx.intent.takes_new_defaults() || it.service.is_omitted || is_frozen(it.service_name.as_str())
    };
    let waiting = mappings::with_containers(spec).filter(|it| is_configured(cx, it) && must_wait(it));
    for (name, index) in waiting.map(|it| (it.service_name.clone(), it.index)).collect::<Vec<_>>() {
        if let Some(Resource::Compose(it)) = spec.to_mut().services.get_mut(&name).map(|it| &mut it.resources[index]) {
            it.keeps_old_unit = true;
        }
    }
}

pub(super) fn is_kept(resource: &Resource) -> bool {
    matches!(resource, Resource::Compose(it) if it.keeps_old_unit)
}

pub(super) fn announce(cx: &PlanContext<'_>, found: &mut Assessment) {
    for entry in mappings::with_containers(cx.spec).filter(|it| !it.service.is_omitted && is_configured(cx, it)) {
        if is_kept(entry.resource) && cx.intent.takes_new_defaults() {
            continue;
        }
        NewDefault {
            subject: Subject::new(SubjectKind::Resource, entry.id()),
            key: "container",
            change: format!("run container {} as an application", entry.resource.settings().label()),
            impact: "it restarts once".to_owned(),
            keep: "leave out `--allow disruptive`; a change of its keys then waits too".to_owned(),
        }
        .announce(cx, found);
    }
}

/// The resource keeps its id, so Pacemaker does not show that its old unit is still stopping.
pub(crate) fn await_stop(cx: &PlanContext<'_>, found: &mut Assessment) {
    let all = mappings::with_containers(cx.spec).filter_map(|it| it.resource.short_form());
    for unit in all.map(|it| format!("{}.service", it.old_unit())) {
        for node in cx.spec.nodes.keys() {
            let is_removal = |step: &Step| {
                step.subject.node.as_ref() == Some(node) && reader(&step.subject.name).as_ref() == Some(&unit)
            };
            if !found.steps.iter().any(is_removal) {
                continue;
            }
            let state = cx.query(node, &systemd::units([unit.as_str()]));
            if !state
                .known()
                .is_some_and(|it| it.values().all(|it| ["inactive", "failed"].contains(&&*it.active_state)))
            {
                let subject = subjects::file(&format!("{UNITS}{unit}"), node);
                let stopped = subject.is(SubjectState::FreeOfResources);
                found.delay(&stopped, is_removal);
                let wait = Step::wait(&subject, Verb::Stop, format!("Pacemaker to stop {unit} on {node}"), POLL);
                found.add_step(wait.requires(conditions::pacemaker_configured(cx.spec)).provides(stopped));
            }
        }
    }
}

/// No `apply` writes the old unit again, for example to a new machine.
pub(super) fn check_takeover(&Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    let kept = mappings::with_containers(cx.spec).filter(|it| it.service_name == name && is_kept(it.resource));
    for unit in kept.filter_map(|it| it.unit()) {
        if gaps.need(&cx.query(to, &node::has_file(&format!("{UNITS}{unit}")))) == Some(&false) {
            let apply = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
            gaps.on_node.push(format!("{to} lacks {unit}: run {apply}"));
        }
    }
}
