//! Replaces the containers of a running application whose settings have changed.

use std::collections::BTreeMap;
use std::time::Duration;

use super::settings;
use crate::desired::resources::Compose;
use crate::desired::resources::container::PROGRAM;
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Resource, conditions};
use crate::features::containers::mappings::PODMAN_SETTINGS;
use crate::model::{
    Cause, Command, Difference, FieldKind, Next, NodeName, Observed, Output, Place, Program, Query, Risk, Script,
    Sentence, ServiceName, Step, Subject, SubjectKind, UnknownReason, Verb, Work, script,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::{node, rows, succeeded};

const QUERY: Script = script!("query-application", "query-application.sh");
/// The stop of the containers takes up to 80 s. A new volume can get many files from its image.
const LONGEST_UPDATE: Duration = Duration::from_secs(900);
/// How many changed keys a plan names for one container.
const MAX_KEYS: usize = 6;

/// The keys that differ, by their container.
type ChangedKeys = BTreeMap<String, Vec<String>>;

fn query(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, compose: &Compose, file: &str) -> Query<ChangedKeys> {
    let read = |output: &Output| {
        succeeded(output, "coreutils")?;
        let mut all = ChangedKeys::new();
        for [container, key] in rows(&output.stdout)? {
            // These two fields are not keys of Compose.
            let key = key.trim_start_matches("options ").trim_start_matches("limits ");
            all.entry(container.to_owned()).or_default().push(key.to_owned());
        }
        Ok(all)
    };
    let command = Command::reads(Program::Script(QUERY), [file]);
    Query { command: Command { stdin: settings::text(cx.spec, entry, compose), ..command }, read }
}

/// The keys in which the spec differs from the settings for the next start. `None` unless the node has such settings.
pub(crate) fn changes_of_file(
    cx: &PlanContext<'_>,
    entry: &ServiceResource<'_>,
    compose: &Compose,
    node: &NodeName,
) -> Option<ChangedKeys> {
    let path = settings::path(entry);
    let (exists, changed) = (cx.query(node, &node::has_file(&path)), cx.query(node, &query(cx, entry, compose, &path)));
    changed.known().filter(|_| exists.known() == Some(&true)).cloned()
}

/// Whether each node that answers has the settings of the spec for the next start.
pub(crate) fn is_on_nodes(cx: &PlanContext<'_>, service: &ServiceName) -> bool {
    all_resources(cx.spec).filter(|it| it.service_name == service).all(|entry| {
        let Resource::Compose(compose @ Compose { keeps_old_unit: false, .. }) = entry.resource else { return true };
        let mut nodes = cx.spec.eligible_nodes(entry.service).into_iter().filter(|it| cx.answers(it));
        nodes.all(|node| changes_of_file(cx, &entry, compose, node).is_some_and(|it| it.is_empty()))
    })
}

/// Whether a container is new or removed. Each has these two keys, and no edit changes both.
pub(crate) fn is_whole(keys: &[String]) -> bool {
    ["storage", "restart"].iter().all(|key| keys.iter().any(|it| it == key))
}

pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    for entry in all_resources(cx.spec).filter(|it| !it.service.is_omitted && cx.intent.request.is_none()) {
        let Resource::Compose(compose @ Compose { keeps_old_unit: false, .. }) = entry.resource else { continue };
        let Observed::Known(pacemaker) = PacemakerState::observed(cx) else { return };
        let (name, id) = (entry.service_name, entry.id());
        let Some(node) = pacemaker.node_running(cx.spec, &id).filter(|it| cx.answers(it)) else { continue };
        let (subject, summary) = (
            Subject::new(SubjectKind::Resource, &id),
            Sentence::new(format!("update the containers of {name}")).on(node),
        );
        let running = format!("/run/{}/settings", compose.unit_name(name));
        let step = match cx.query(node, &query(cx, &entry, compose, &running)) {
            Observed::Known(changed) if changed.is_empty() => continue,
            Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => continue,
            Observed::Unknown(why) => {
                Step::blocked(&subject, Verb::Replace, summary, Cause::Unknown, why.to_string(), "")
            }
            Observed::Known(_) if pacemaker.cib.is_frozen(name.as_str()) => {
                let hint = format!("run {} first", cx.suggest(Next::Unfreeze(name)));
                Step::blocked(
                    &subject,
                    Verb::Replace,
                    summary,
                    Cause::Refused,
                    format!("service {name} is frozen"),
                    hint,
                )
            }
            Observed::Known(changed) => {
                let command =
                    Command::changes(Program::Tool(PROGRAM), ["update", &compose.name(name)]).within(LONGEST_UPDATE);
                let step = Step::run(&subject, Verb::Replace, summary, Place::On(node.clone()), command);
                let step = explained(after_all_nodes(cx, &entry, step), (&entry, node), compose, &changed);
                let snapshot = settings::storage(cx.spec, &entry).filter(|it| it.has_snapshots());
                snapshot
                    .map(|it| Difference::new(it.path.as_str(), "gets a snapshot first").of_kind(FieldKind::KeySetting))
                    .into_iter()
                    .fold(step, Step::because)
            }
        };
        if matches!(&step.work, Work::Run(run) if run.risk > Risk::Safe) {
            hold_back_settings(cx, &entry, found);
        }
        // A change of its `files` restarts the whole unit, which then has the new settings too.
        match found.steps.iter_mut().find(|it| it.id == subject.step_id(Verb::Restart)) {
            Some(restart) => restart.why.extend(step.why),
            None => found.add_step(Step { service: Some(name.clone()), ..step }),
        }
    }
}

/// Otherwise, the next failover would make the update that nobody has allowed.
fn hold_back_settings(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, found: &mut Assessment) {
    let (path, nodes) = (settings::path(entry), cx.spec.eligible_nodes(entry.service));
    let written: Vec<_> = nodes.into_iter().map(|node| conditions::file_written(&path, node)).collect();
    for step in found.steps.iter_mut().filter(|step| step.provides.iter().any(|it| written.contains(it))) {
        let impact = Sentence::about(entry.service_name).words("has the new settings from its next start on");
        *step = step.clone().at_risk(Risk::Disruptive, impact);
    }
}

/// A failover must not bring back the old version, which may no longer understand the data. A node gets its settings only
/// after its images.
fn after_all_nodes(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, step: Step) -> Step {
    let nodes = cx.spec.eligible_nodes(entry.service).into_iter().filter(|it| cx.answers(it));
    // The checksum of a snapshot covers all applications of the service.
    let applications = ServiceResource::all(entry.service_name, entry.service)
        .filter(|it| matches!(it.resource, Resource::Compose(it) if !it.keeps_old_unit));
    let files = applications.flat_map(|it| it.files(cx.spec).into_keys());
    let paths: Vec<String> =
        files.map(|it| it.to_string()).chain([PROGRAM, PODMAN_SETTINGS].map(str::to_owned)).collect();
    let written = nodes.flat_map(|node| paths.iter().map(move |path| conditions::file_written(path, node)));
    written.fold(step.requires(conditions::pacemaker_configured(cx.spec)), Step::requires)
}

fn explained(
    mut step: Step,
    (entry, node): (&ServiceResource<'_>, &NodeName),
    compose: &Compose,
    changed: &ChangedKeys,
) -> Step {
    let (all, mut stopped) = (&compose.application.0.containers, Vec::new());
    for (name, keys) in changed {
        let change = match (all.contains_key(name), is_whole(keys)) {
            (false, _) => "removed".to_owned(),
            (true, true) => "new".to_owned(),
            (true, false) if keys.len() > MAX_KEYS => {
                format!("{} and {} more", keys[..MAX_KEYS].join(", "), keys.len() - MAX_KEYS)
            }
            (true, false) => keys.join(", "),
        };
        stopped.extend((change != "new").then_some(name.as_str()));
        step = step.because(Difference::new(name, change).of_kind(FieldKind::KeySetting));
    }
    while let Some((follower, _)) = all.iter().find(|(name, it)| {
        !stopped.contains(&name.as_str())
            && it.depends_on.iter().any(|(other, it)| it.restart && stopped.contains(&&**other))
    }) {
        stopped.push(follower);
    }
    if stopped.is_empty() {
        return step;
    }
    let impact = format!("is interrupted on {node}, in {}", stopped.join(", "));
    let step = step.at_risk(Risk::Disruptive, Sentence::about(entry.service_name).words(impact));
    let has_volume = |name: &&str| {
        all.contains_key(*name) && changed.get(*name).is_some_and(|it| it.iter().any(|key| key.starts_with("volumes ")))
    };
    if stopped.iter().any(has_volume) {
        return step
            .at_risk(Risk::Disruptive, "a volume with another source lacks the old data, which stays on the storage");
    }
    step
}
