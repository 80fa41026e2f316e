//! The commands with which a user reads the logs of a service, or runs a program in one of its containers.

use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::model::{Command, Program, ServiceName, SpecPath};
use crate::observed::programs;

/// One container of a service.
pub(crate) struct ContainerAccess<'a> {
    /// Its name in the spec or in the Compose file.
    pub(crate) name: &'a str,
    pub(super) in_podman: String,
    pub(super) at: SpecPath,
    /// The arguments of `journalctl` that select its lines.
    matches: Vec<String>,
}

pub(super) fn of_resource<'a>(entry: &ServiceResource<'a>) -> Vec<ContainerAccess<'a>> {
    let unit = || format!("--unit={}", entry.unit().unwrap_or_default());
    match entry.resource {
        Resource::Compose(compose) => {
            let is_alone = compose.short_form.is_some();
            let containers = compose.application.0.containers.iter().map(|(name, it)| ContainerAccess {
                name,
                in_podman: if is_alone {
                    format!("bricklayer-{name}")
                } else {
                    format!("bricklayer-{}_{name}", entry.service_name)
                },
                at: if is_alone { it.at.at("name") } else { it.at.clone() },
                matches: [unit()].into_iter().chain((!is_alone).then(|| format!("--identifier={name}"))).collect(),
            });
            containers.collect()
        }
        _ => Vec::new(),
    }
}

pub(crate) fn containers<'a>(spec: &'a Spec, service: &ServiceName) -> Vec<ContainerAccess<'a>> {
    programs::of_service(spec, service).flat_map(|entry| of_resource(&entry)).collect()
}

impl ContainerAccess<'_> {
    pub(crate) fn exec(&self, options: &[String], words: &[String]) -> Command {
        let start = ["exec", "--interactive"].map(str::to_owned);
        Command::changes(
            Program::Tool("podman"),
            [&start, options, std::slice::from_ref(&self.in_podman), words].concat(),
        )
    }
}

/// Prints the journal of one container, or of all programs of a service. Pacemaker logs for those without a unit.
pub(crate) fn logs(
    spec: &Spec,
    service: &ServiceName,
    container: Option<&ContainerAccess<'_>>,
    options: &[String],
) -> Command {
    let mut units: Vec<String> = programs::of_service(spec, service).filter_map(|it| programs::unit(&it)).collect();
    units.extend(units.is_empty().then(|| "pacemaker.service".to_owned()));
    let mut matches: Vec<String> = units.iter().map(|it| format!("--unit={it}")).collect();
    if let Some(container) = container {
        matches.clone_from(&container.matches);
    } else if programs::of_service(spec, service)
        .all(|it| matches!(it.resource, Resource::Compose(it) if it.short_form.is_none()))
    {
        // Podman's helpers log a line for each health check.
        let names = containers(spec, service).into_iter().map(|it| it.name).chain(["bricklayer", "systemd"]);
        matches.extend(names.filter(|_| units != ["pacemaker.service"]).map(|it| format!("--identifier={it}")));
    }
    let start = ["--no-pager", "--quiet", "--no-hostname", "--output=short-iso"].map(str::to_owned);
    Command::reads(Program::Tool("journalctl"), [&start, options, &matches].concat())
}
