//! The unit and the secrets of a container on each node.

use super::images::wanted::WantedImage;
use super::mappings;
use crate::desired::resources::Container;
use crate::desired::resources::container::PROGRAM;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::rules::services::ServiceResource;
use crate::tools::node::installation::UNITS;

pub(super) fn files(entry: &ServiceResource<'_>, container: &Container) -> ProgramFiles {
    let (name, network) = (&container.name, mappings::private_network(entry));
    // A file belongs to one resource, so each container has a copy.
    let script = format!("/usr/local/lib/bricklayer/prepare-container-{name}");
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
    let arguments = network.into_iter().chain(arguments(entry, container));
    let text = format!(
        include_str!("container.service"),
        name = name,
        prepare = prepare.concat(),
        arguments = arguments.flat_map(|it| [" \\\n  ".to_owned(), quoted(&it)]).collect::<String>(),
        finish =
            if ports.is_empty() { String::new() } else { format!("ExecStartPost=-{PROGRAM} forget-flows{ports}\n") },
    );
    let secrets = container.secrets.iter().map(|(variable, secret)| {
        (format!("/etc/bricklayer/containers/{name}/{variable}"), ProgramFile::of_secret(secret, OnChange::Restart))
    });
    let unit = ProgramFile { released_text: Some(as_released(&text)), ..ProgramFile::of_text(text, OnChange::Restart) };
    generated(secrets.chain([
        (format!("{UNITS}{}.service", container.unit_name()), unit),
        (script, ProgramFile::of_script(include_str!("prepare.sh"))),
    ]))
}

/// A unit without the lines that release 0.2.0 lacks. They can wait for the next start.
pub(crate) fn as_released(unit: &str) -> String {
    let is_later = |line: &&str| {
        let runs_program = line.starts_with("ExecStart") && line.contains(&format!("{PROGRAM} "));
        runs_program || (line.starts_with("  \"--network=bricklayer-") && line.contains(":alias="))
    };
    unit.split_inclusive('\n').filter(|line| !is_later(line)).collect()
}

fn arguments(entry: &ServiceResource<'_>, container: &Container) -> impl Iterator<Item = String> {
    mappings::all_ports(entry)
        .into_iter()
        .map(|(it, _)| format!("--publish={}", it.argument()))
        .chain(container.volumes.iter().map(|it| format!("--volume={it}")))
        .chain(container.environment.iter().map(|(name, value)| format!("--env={name}={value}")))
        .chain(container.options.iter().cloned())
        .chain([WantedImage::of_container(container).name])
        .chain(container.command.iter().cloned())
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
