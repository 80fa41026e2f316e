//! The unit and the secrets of a container on each node.

use super::commands::local_name;
use super::mappings;
use crate::desired::resources::Container;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::rules::services::ServiceResource;

pub(super) fn files(entry: &ServiceResource<'_>, container: &Container) -> ProgramFiles {
    let name = &container.name;
    // A file belongs to one resource, so each container has a copy.
    let script = format!("/usr/local/lib/bricklayer/prepare-container-{name}");
    let variables: String = container.secrets.keys().flat_map(|it| [" ", it.as_str()]).collect();
    let volumes = container.volumes.iter().filter_map(|it| mappings::volume(it)).filter(|it| it.is_writable);
    // The path can be a file.
    let prepare = volumes.map(|it| format!("ExecStartPre=-mkdir -p {}\n", it.outside));
    let text = format!(
        include_str!("container.service"),
        name = name,
        prepare = prepare.chain([format!("ExecStartPre={script} {name}{variables}\n")]).collect::<String>(),
        arguments = arguments(entry, container).flat_map(|it| [" \\\n  ".to_owned(), quoted(&it)]).collect::<String>(),
    );
    let secrets = container.secrets.iter().map(|(variable, secret)| {
        (format!("/etc/bricklayer/containers/{name}/{variable}"), ProgramFile::of_secret(secret, OnChange::Restart))
    });
    generated(secrets.chain([
        (
            format!("/etc/systemd/system/{}.service", container.unit_name()),
            ProgramFile::of_text(text, OnChange::Restart),
        ),
        (script, ProgramFile::of_script(include_str!("prepare.sh"))),
    ]))
}

fn arguments(entry: &ServiceResource<'_>, container: &Container) -> impl Iterator<Item = String> {
    let ports = container.ports.iter().filter_map(|it| mappings::ports(entry, it)).flatten();
    ports
        .map(|it| format!("--publish={}:{}/{}", it.outside, it.inside, it.protocol))
        .chain(container.volumes.iter().map(|it| format!("--volume={it}")))
        .chain(container.environment.iter().map(|(name, value)| format!("--env={name}={value}")))
        .chain(container.options.iter().cloned())
        .chain([local_name(container)])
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
