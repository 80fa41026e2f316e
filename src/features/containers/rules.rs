//! Finds mistakes in the resource `container`, and in the names and ports of all containers.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use super::mappings::{self, PublishedPort};
use super::{access, compose, mariadb, sources};
use crate::desired::resources::Container;
use crate::desired::resources::container::is_reference;
use crate::desired::resources::files::FilePresence;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec, single_container};
use crate::model::secret_masking::is_secret;
use crate::model::{Address, Findings, SpecPath};
use crate::spec::passwords;
use crate::tools::node::programs::Socket;

/// The options of `podman run` that the unit relies on, or that have a key with its own checks.
const OWN_OPTIONS: &str =
    "cgroups detach image-volume mount name publish publish-all pull replace restart rm sdnotify volume";
/// systemd ends a stop after 90 s.
const LONGEST_STOP_SECONDS: u32 = 80;

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    let (mut names, mut ports) = (BTreeSet::new(), BTreeSet::new());
    for entry in mappings::with_containers(spec) {
        for access::ContainerAccess { name, in_podman, at, .. } in access::of_resource(&entry) {
            if !names.insert(in_podman) {
                findings.error(
                    at,
                    "duplicate-unit",
                    format!("another container has the name {name}"),
                    "choose another name",
                );
            }
        }
        check_ports(&entry, &mut ports, findings);
        mariadb::check(&entry, findings);
        if let Some(container) = entry.resource.short_form() {
            sources::check(spec, &entry, findings);
            check_image(container, entry.path.at("image"), findings);
            check_url(&entry, container, findings);
            check_network(&entry, container, findings);
            check_volumes(&entry, container, findings);
            check_words(container, &entry.path, findings);
            check_variables(container, &entry.path, findings);
            check_drop_ins(&entry, container, findings);
        } else if let Resource::Compose(resource) = entry.resource {
            compose::rules::check(spec, &entry, resource, findings);
        }
    }
}

/// systemd would ignore the limits in such a file.
fn check_drop_ins(entry: &ServiceResource<'_>, container: &Container, findings: &mut Findings) {
    let old = format!("/{}.service.d/", container.old_unit());
    for (path, _) in
        container.files.iter().filter(|(path, it)| path.as_str().contains(&old) && it.state == FilePresence::Present)
    {
        let new = path.as_str().replace(&old, &format!("/{}.d/", entry.unit().unwrap_or_default()));
        let message = "this is a drop-in of a unit that the container had in earlier releases";
        findings.warn(entry.path.at("files").at(path), "container-option", message, format!("write {new}"));
    }
}

fn check_image(container: &Container, at: SpecPath, findings: &mut Findings) {
    let image = &container.image;
    let (message, hint) = match image.split_once('/') {
        _ if !is_reference(image) => ("this is not the name of an image", "write `REGISTRY/NAME:TAG`".to_owned()),
        Some((registry, _)) if registry.contains(['.', ':']) => return,
        Some(_) => ("the image has no registry", format!("for Docker Hub, write `docker.io/{image}`")),
        None => ("the image has no registry", format!("for Docker Hub, write `docker.io/library/{image}`")),
    };
    findings.error(at, "container-image", message, hint);
}

fn check_ports(entry: &ServiceResource<'_>, taken: &mut BTreeSet<Socket>, findings: &mut Findings) {
    for (at, text) in mappings::port_lines(entry) {
        let Some(ports) = mappings::ports(entry, text) else {
            let hint = "write `\"8080:80\"`, `\"53:53/udp\"` or `\"127.0.0.1:8080:80\"`";
            findings.error(at, "container-port", "this is not a pair of ports", hint);
            continue;
        };
        check_probe(entry, &ports, findings);
        let has_address = text.matches(':').count() > 1 || entry.earlier_addresses().next().is_some();
        if !has_address && entry.service.resources.iter().any(|it| matches!(it, Resource::Ip(_))) {
            let message = "the service has no address yet when the container starts";
            findings.error(at, "container-port", message, format!("list `ip` before `{}`", entry.resource.key()));
        } else if let Some((address, port)) = first_taken(&ports, taken) {
            let message = format!("{} is published twice", SocketAddr::new(address, port));
            findings.error(at, "container-port", message, "choose another port");
        } else if let Some(port) = ports.iter().find(|it| it.address.is_ipv6()) {
            let message = format!("the default network of Podman cannot publish {}", port.first());
            let hint = match entry.resource.short_form() {
                None => "write an IPv4 address before the ports, or list the IPv6 `ip` after `compose`",
                Some(_) => {
                    "write an IPv4 address before the ports, or replace `ports` with `options: [--network=host]`"
                }
            };
            findings.error(at, "container-port", message, hint);
        }
    }
}

fn first_taken(ports: &[PublishedPort], taken: &mut BTreeSet<Socket>) -> Option<(IpAddr, u16)> {
    ports.iter().find_map(|port| Some((port.address, port.sockets().find(|it| !taken.insert(*it))?.port)))
}

fn check_probe(entry: &ServiceResource<'_>, ports: &[PublishedPort], findings: &mut Findings) {
    let Some(Container { check: Some(check), .. }) = entry.resource.short_form() else { return };
    let Some((host, first)) = check.host.as_ref().map(Address::as_str).zip(ports.first()) else { return };
    let host = if host == "localhost" { "127.0.0.1" } else { host };
    let is_open = ports.iter().map(|it| it.address).any(|ip| ip.is_unspecified() || ip.to_string() == host);
    if check.tcp == Some(first.mapping.outside) && !is_open {
        let hint = format!("write `host: {}`", first.address);
        findings.error(entry.path.at("check"), "bad-check", format!("this port is not published on {host}"), hint);
    }
}

/// Such a check restarts the container again and again, or gets its answer from another program.
fn check_url(entry: &ServiceResource<'_>, container: &Container, findings: &mut Findings) {
    let Some((url, port)) = container.check.as_ref().and_then(|it| it.http.as_ref().zip(it.port())) else { return };
    let is_host = |host: &&str| url.parse::<hyper::Uri>().is_ok_and(|it| it.host() == Some(*host));
    if let (Some(host), Some(address)) =
        (["localhost", "127.0.0.1"].into_iter().find(is_host), mappings::remote_address(entry, port))
    {
        let hint = format!("write `{}`", url.replacen(host, &address.to_string(), 1));
        let message = format!("port {port} is not published on {host}");
        findings.warn(entry.path.at("check").at("http"), "bad-check", message, hint);
    }
}

fn check_network(entry: &ServiceResource<'_>, container: &Container, findings: &mut Findings) {
    let at = &entry.path;
    let has_others = entry.service.resources.iter().filter_map(Resource::short_form).count() > 1;
    let has_file = |start: &str| container.files.keys().any(|path| path.as_str().starts_with(start));
    let mut warn = |key, message: String, hint| findings.warn(at.at(key), "container-option", message, hint);
    let Resource::Compose(compose) = entry.resource else { return };
    match compose.application.0.containers.values().find_map(|it| it.network_mode.as_deref()) {
        Some(name @ ("host" | "none" | "container")) if !container.ports.is_empty() => {
            let message = format!("Podman publishes no port with `--network={name}`");
            findings.error_if_new(at.at("ports"), "container-option", message, "remove one of them");
        }
        Some("host") if has_others => warn(
            "options",
            format!("all ports of {} are open on all addresses of the node", container.name),
            "remove `--network=host`; the containers of a service reach each other by name",
        ),
        None | Some("host" | "none" | "container" | "ns" | "pasta" | "slirp4netns") => {}
        Some(name) if !has_file("/etc/containers/networks/") => warn(
            "options",
            format!("the network {name} exists only on nodes on which you create it"),
            "remove the option, or put the file of the network into `files`, below /etc/containers/networks",
        ),
        Some(_) => {}
    }
    for path in
        container.options.iter().filter_map(|it| it.strip_prefix("--env-file=")).filter(|it| !it.starts_with('/'))
    {
        let hint = "use `environment` and `secrets`, or write the absolute path of a file in `files`";
        findings.error_if_new(at.at("options"), "container-option", format!("{path} is not copied to the nodes"), hint);
    }
}

fn check_volumes(entry: &ServiceResource<'_>, container: &Container, findings: &mut Findings) {
    if container.database == Some(true) && container.volumes.is_empty() {
        let hint = "add its directory to `volumes`";
        findings.error(entry.path.at("database"), "container-volume", "each stop would delete the database", hint);
    }
    let mut targets = BTreeSet::new();
    for (index, text) in container.volumes.iter().enumerate() {
        let at = entry.path.at("volumes").at(index);
        let (message, hint) = match single_container::volume(text, at.clone()).map(|(target, _)| targets.insert(target))
        {
            None => ("this is not a pair of paths", "write `/PATH:/CONTAINER_PATH`, and `:ro` to forbid writes"),
            Some(false) => ("another volume has the same path in the container", "remove one of them"),
            Some(true) => continue,
        };
        findings.error(at, "container-volume", message, hint);
    }
}

fn check_words(container: &Container, at: &SpecPath, findings: &mut Findings) {
    for index in passwords::in_arguments(container.command.iter().map(String::as_str)) {
        let message = "plans would show this password, and every user of a node could read it";
        let hint = "pass it as a variable in `secrets`, or in one of the `files`";
        findings.error_if_new(at.at("command").at(index), "container-option", message, hint);
    }
    for (index, option) in container.options.iter().enumerate() {
        if let Some((name, _)) =
            option.strip_prefix("--env=").and_then(|it| it.split_once('=')).filter(|it| is_secret(it.0))
        {
            let message = format!("every user of a node could read {name}");
            findings.error_if_new(at.at("options").at(index), "container-option", message, "move it to `secrets`");
        }
        let name = option.strip_prefix("--").and_then(|it| it.split('=').next());
        let number = option.split_once('=').and_then(|(_, value)| value.parse::<u32>().ok());
        let (message, hint) = match name.filter(|it| !it.is_empty() && !it.contains(' ')) {
            None => ("this is not a long option", "write `--NAME` or `--NAME=VALUE`"),
            Some(name) if OWN_OPTIONS.split(' ').any(|own| own == name) => {
                ("bricklayer sets this option itself", "remove it, or use `ports` and `volumes`")
            }
            Some(name) if ["cpu", "memory", "pids"].iter().any(|it| name.starts_with(it)) => (
                "limits belong to the unit of the container",
                "set `MemoryMax=` or `CPUQuota=` in a drop-in, with `files`",
            ),
            Some("stop-timeout") if number.is_none_or(|it| it > LONGEST_STOP_SECONDS) => {
                ("systemd would end such a stop early", "write at most `--stop-timeout=80`")
            }
            Some(_) => continue,
        };
        findings.error(at.at("options").at(index), "container-option", message, hint);
    }
    for name in container.environment.keys().filter(|name| container.secrets.contains_key(*name)) {
        findings.error(
            at.at("environment").at(name),
            "bad-value",
            format!("{name} is also in `secrets`"),
            "remove one of them",
        );
    }
    if container.environment.values().chain(&container.command).chain(&container.options).any(|it| it.contains('\0')) {
        findings.error(at.clone(), "bad-value", "a variable or an argument contains NUL", "remove that character");
    }
}

/// Such values come from Compose files.
fn check_variables(container: &Container, at: &SpecPath, findings: &mut Findings) {
    for (name, _) in container.environment.iter().filter(|(_, value)| value.contains("${") || value.contains("$$")) {
        let message = format!("the container gets the value of {name} as it is written, with each `$`");
        let hint = "write the final value, use `secrets`, or keep the Compose file with the resource `compose`";
        findings.warn(at.at("environment").at(name), "container-variable", message, hint);
    }
}
