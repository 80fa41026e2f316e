//! What the containers of a Compose application need from each other.

use std::collections::{BTreeMap, BTreeSet};

use super::networks::is_name;
use super::value::Value;
use crate::desired::resources::application::{AppContainer, AppDependency, StartCondition};
use crate::model::did_you_mean;

type AllContainers = BTreeMap<String, AppContainer>;

const STARTED: AppDependency = AppDependency { condition: StartCondition::Started, required: true, restart: false };

/// `disabled` has the services that a profile or `scale` leaves out.
pub(super) fn resolve(all: &mut AllContainers, services: &[(&str, Value<'_>)], disabled: &BTreeSet<&str>) {
    for (name, service) in services.iter().filter(|(name, _)| !disabled.contains(name)) {
        let keys = service.keys();
        let mut needs = Vec::new();
        for value in keys.items("volumes_from") {
            let Some((other, mode)) = value.text().map(|it| it.split_once(':').unwrap_or((it, "rw"))) else { continue };
            if let Some(from) = all.get(other).cloned() {
                copies(all, service).for_each(|it| share_volumes((other, &from), it, mode == "ro"));
            }
            needs.push((other, STARTED, value));
        }
        for value in keys.items("links") {
            let Some((other, alias)) = value.text().map(|it| it.split_once(':').unwrap_or((it, it))) else { continue };
            for network in all.get_mut(other).into_iter().flat_map(|it| it.networks.values_mut()) {
                network.aliases.extend(is_name(alias).then(|| alias.to_owned()));
            }
            needs.push((other, AppDependency { restart: true, ..STARTED }, value));
        }
        needs.extend(keys.entries("depends_on").into_iter().map(|(other, value)| (other, dependency(&value), value)));
        let mode = keys.get("network_mode").and_then(|it| Some((it.node.text()?.strip_prefix("service:")?, it)));
        if let Some((other, value)) = mode {
            let written = needs.iter().rfind(|(it, ..)| *it == other).map_or(STARTED, |(_, it, _)| it.clone());
            needs.push((other, AppDependency { required: true, restart: true, ..written }, value));
        }
        for (other, dependency, value) in needs {
            if let Some(needed) = all.get_mut(other) {
                check_condition((other, needed), &dependency, &value);
                copies(all, service).for_each(|it| _ = it.depends_on.insert(other.to_owned(), dependency.clone()));
            } else if !disabled.contains(other) {
                let hint = did_you_mean(other, services.iter().map(|(it, _)| *it), "add it to `services`");
                value.invalid(format!("there is no service `{other}`"), hint);
            } else if dependency.required {
                value.invalid(
                    format!("{name} needs {other}, which does not run"),
                    "add its profile to `profiles` in the spec, or write `required: false`",
                );
            }
        }
    }
    if let Some((name, service)) = in_cycle(all).and_then(|name| services.iter().find(|(it, _)| *it == name)) {
        service.invalid(format!("{name} depends on itself"), "remove one `depends_on` of that cycle");
    }
}

fn copies<'a>(all: &'a mut AllContainers, service: &'a Value<'_>) -> impl Iterator<Item = &'a mut AppContainer> {
    all.values_mut().filter(|it| it.at == service.path)
}

fn share_volumes((name, from): (&str, &AppContainer), to: &mut AppContainer, read_only: bool) {
    for (target, volume) in &from.volumes {
        to.volumes.entry(target.clone()).or_insert_with(|| volume.clone()).read_only |= read_only;
    }
    to.files.extend(from.files.clone());
    to.executables.extend(from.executables.clone());
    to.volumes_from.insert(name.to_owned(), read_only);
}

fn dependency(value: &Value<'_>) -> AppDependency {
    let keys = value.keys();
    let parse = |text: &str| match text {
        "service_started" => Some(StartCondition::Started),
        "service_healthy" => Some(StartCondition::Healthy),
        "service_completed_successfully" => Some(StartCondition::Completed),
        _ => None,
    };
    let form = "`service_started`, `service_healthy` or `service_completed_successfully`";
    let condition = keys.get("condition").and_then(|it| it.parsed(form, parse)).unwrap_or(StartCondition::Started);
    let (required, restart) = (keys.get("required").is_none_or(|it| it.flag()), keys.flag("restart"));
    keys.finish();
    AppDependency { condition, required, restart }
}

fn check_condition((name, needed): (&str, &mut AppContainer), dependency: &AppDependency, value: &Value<'_>) {
    let is_unchecked = needed.healthcheck.test.as_ref().is_some_and(|it| it[0] == "NONE");
    match dependency.condition {
        StartCondition::Completed => needed.is_job = true,
        StartCondition::Healthy if is_unchecked => {
            value.invalid(format!("the `healthcheck` of {name} is disabled"), "write `condition: service_started`");
        }
        _ => {}
    }
}

/// A container that can never start, because it waits for itself.
fn in_cycle(all: &AllContainers) -> Option<&str> {
    let mut waiting: BTreeSet<&str> = all.keys().map(String::as_str).collect();
    let awaited =
        |name: &str, waiting: &BTreeSet<&str>| all[name].depends_on.keys().find(|it| waiting.contains(it.as_str()));
    while let Some(ready) = waiting.iter().copied().find(|name| awaited(name, &waiting).is_none()) {
        waiting.remove(ready);
    }
    // The first one may only wait for a cycle.
    (0..waiting.len()).try_fold(*waiting.first()?, |name, _| Some(awaited(name, &waiting)?.as_str()))
}
