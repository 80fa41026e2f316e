//! The unit, the variables and the secrets of a container on each node.

use std::collections::BTreeMap;

use super::images::wanted::WantedImage;
use super::{mappings, mariadb};
use crate::desired::resources::Container;
use crate::desired::resources::container::PROGRAM;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, conditions};
use crate::model::{Concealed, Stdin, hash};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::node::installation::UNITS;

/// It has a folder for each container. No name of a variable begins with `+`, so that marks the other files.
pub(super) const FOLDER: &str = "/etc/bricklayer/containers";
/// Podman reads no longer line from a file with variables.
const LONGEST_LINE: usize = 60_000;

pub(super) fn path(container: &Container) -> String {
    format!("{UNITS}{}.service", container.unit_name())
}

/// A file belongs to one resource, so each container has a copy.
fn script(container: &Container) -> String {
    format!("/usr/local/lib/bricklayer/prepare-container-{}", container.name)
}

/// How the unit passes `environment` to Podman.
#[derive(Default)]
struct PassedVariables {
    files: Vec<(String, ProgramFile)>,
    /// Further lines of the unit.
    lines: String,
    before_options: Vec<String>,
    after_options: Vec<String>,
}

impl PassedVariables {
    /// Any value can be a password, and every user can read a unit.
    fn of(container: &Container) -> Self {
        let (mut passed, for_mariadb) = (Self::default(), mariadb::variables(container));
        let path = |name: &str| format!("{FOLDER}/{}/+{name}", container.name);
        if !for_mariadb.is_empty() {
            passed.after_options.push(format!("--volume={}:{}:ro", path("mariadb"), mariadb::FILE));
            passed.files.push((path("mariadb"), ProgramFile::of_text(mariadb::TEXT, OnChange::Nothing)));
        }
        let own = container.environment.iter().map(|(name, value)| (name.to_string(), value.clone()));
        let all: BTreeMap<String, String> = own.chain(for_mariadb).collect();
        let version = hash(&all.keys().map(String::as_str).collect::<Vec<_>>().join(" "))[..6].to_owned();
        let file = |text: String| ProgramFile {
            is_loaded_if_new: true,
            ..ProgramFile::of_concealed(
                Stdin::Concealed { version: version.clone(), text: Concealed(text.into()) },
                OnChange::Restart,
            )
        };
        let (long, short): (Vec<_>, Vec<_>) =
            all.iter().partition(|(_, it)| it.len() > LONGEST_LINE || it.contains(['\r', '\n']));
        if !short.is_empty() {
            passed.after_options.push(format!("--env-file={}", path("variables")));
            passed
                .files
                .push((path("variables"), file(short.iter().flat_map(|(name, it)| [name, "=", it, "\n"]).collect())));
        }
        // Podman takes these from its own environment. That is no way for all, because it also obeys `PATH` and others.
        if !long.is_empty() {
            let escaped = |it: &str| {
                ["\\", "\"", "$", "`"].iter().fold(it.to_owned(), |text, c| text.replace(c, &format!("\\{c}")))
            };
            let lines: Vec<String> = long.iter().map(|(name, it)| format!("{name}=\"{}\"\n", escaped(it))).collect();
            passed.lines = format!("EnvironmentFile={}\n", path("texts"));
            passed.before_options.extend(long.iter().map(|(name, _)| format!("--env={name}")));
            passed.files.push((path("texts"), file(lines.concat())));
        }
        passed
    }

    /// Earlier releases had the values in the unit. The running container has the same ones, so it needs no restart.
    fn as_released(container: &Container) -> Self {
        let values = container.environment.iter().map(|(name, value)| format!("--env={name}={value}"));
        Self { before_options: values.collect(), ..Self::default() }
    }
}

pub(super) fn files(entry: &ServiceResource<'_>, container: &Container) -> ProgramFiles {
    let passed = PassedVariables::of(container);
    let released = text(entry, container, &PassedVariables::as_released(container));
    let released_texts =
        if mariadb::variables(container).is_empty() { vec![as_released(&released), released] } else { Vec::new() };
    let unit =
        ProgramFile { released_texts, ..ProgramFile::of_text(text(entry, container, &passed), OnChange::Restart) };
    let secrets = container.secrets.iter().map(|(variable, secret)| {
        (format!("{FOLDER}/{}/{variable}", container.name), ProgramFile::of_secret(secret, OnChange::Restart))
    });
    let programs = [(path(container), unit), (script(container), ProgramFile::of_script(include_str!("prepare.sh")))];
    generated(secrets.chain(passed.files).chain(programs))
}

/// A unit is written after the files that it reads. A plan does not show the values in the unit that it replaces.
pub(super) fn adjust_steps(cx: &PlanContext<'_>, entry: &ServiceResource<'_>, found: &mut Assessment) {
    let Resource::Container(container) = entry.resource else { return };
    let files = entry.files(cx.spec);
    for node in cx.spec.eligible_nodes(entry.service) {
        let written = conditions::file_written(&path(container), node);
        let own = files.keys().filter(|it| it.as_str().starts_with(FOLDER));
        let first: Vec<_> =
            own.map(|it| conditions::file_written(it.as_str(), node)).filter(|it| found.is_planned(it)).collect();
        for step in found.steps.iter_mut().filter(|step| step.provides.contains(&written)) {
            let has_value = |line: &str| line.strip_prefix("  \"--env=").is_some_and(|it| it.contains('='));
            step.replaces =
                step.replaces.take().map(|text| text.split_inclusive('\n').filter(|it| !has_value(it)).collect());
            step.requires.extend(first.iter().cloned());
        }
    }
}

/// Whether the text of a unit has all `volumes` of the container.
pub(super) fn has_volumes(unit: &str, container: &Container) -> bool {
    container.volumes.iter().all(|it| unit.contains(&quoted(&format!("--volume={it}"))))
}

fn text(entry: &ServiceResource<'_>, container: &Container, passed: &PassedVariables) -> String {
    let (name, network, script) = (&container.name, mappings::private_network(entry), script(container));
    let variables: String = container.secrets.keys().flat_map(|it| [" ", it.as_str()]).collect();
    let volumes = container.volumes.iter().filter_map(|it| mappings::volume(it)).filter(|it| it.is_writable);
    // The path can be a file.
    let mut prepare: Vec<String> = volumes.map(|it| format!("ExecStartPre=-mkdir -p {}\n", it.outside)).collect();
    prepare.push(format!("ExecStartPre={script} {name}{variables}\n"));
    if !mappings::has_host_network(entry.resource) {
        prepare.push(format!(
            "ExecStartPre={PROGRAM} prepare{}\n",
            network.iter().flat_map(|it| [" ", it]).collect::<String>()
        ));
    }
    let ports = mappings::all_ports(entry).into_iter().filter(|(it, _)| it.mapping.is_udp);
    let ports: String = ports.flat_map(|(it, _)| [" ".to_owned(), it.argument()]).collect();
    let network = network.map(|it| format!("--network={it}:alias={name}"));
    let arguments = network.into_iter().chain(arguments(entry, container, passed));
    format!(
        include_str!("container.service"),
        name = name,
        prepare = passed.lines.clone() + &prepare.concat(),
        arguments = arguments.flat_map(|it| [" \\\n  ".to_owned(), quoted(&it)]).collect::<String>(),
        finish =
            if ports.is_empty() { String::new() } else { format!("ExecStartPost=-{PROGRAM} forget-flows{ports}\n") },
    )
}

/// A unit without the lines that release 0.2.0 lacks. They can wait for the next start.
pub(crate) fn as_released(unit: &str) -> String {
    let is_later = |line: &&str| {
        let runs_program = line.starts_with("ExecStart") && line.contains(&format!("{PROGRAM} "));
        runs_program || (line.starts_with("  \"--network=bricklayer-") && line.contains(":alias="))
    };
    unit.split_inclusive('\n').filter(|line| !is_later(line)).collect()
}

fn arguments(entry: &ServiceResource<'_>, container: &Container, passed: &PassedVariables) -> Vec<String> {
    mappings::all_ports(entry)
        .into_iter()
        .map(|(it, _)| format!("--publish={}", it.argument()))
        .chain(container.volumes.iter().map(|it| format!("--volume={it}")))
        .chain(passed.before_options.iter().chain(&container.options).chain(&passed.after_options).cloned())
        .chain([WantedImage::of_container(container).name])
        .chain(container.command.iter().cloned())
        .collect()
}

/// One word of a command, in which systemd expands nothing (systemd.service(5)).
fn quoted(word: &str) -> String {
    let escaped = word.chars().map(|c| match c {
        '"' | '\\' => format!("\\{c}"),
        '%' | '$' => format!("{c}{c}"),
        _ if c.is_ascii_control() => format!("\\x{:02x}", u32::from(c)),
        _ => c.to_string(),
    });
    format!("\"{}\"", escaped.collect::<String>())
}
