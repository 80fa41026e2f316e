//! The element of `cluster.conf` for each type of resource.

use std::collections::BTreeMap;

use crate::desired::resources::Postgresql;
use crate::desired::{Ip, Lsb, MountResource, Ocf, Resource, Spec, Systemd};
use crate::features::postgresql::USER;
use crate::tools::rgmanager::mappings::counterpart_of_agent;
use crate::tools::xml::Element;

/// The element with the name `id`. `None` if rgmanager has no agent for the resource. Adds a warning for everything that
/// rgmanager does not support.
pub(super) fn of(spec: &Spec, resource: &Resource, id: &str, warnings: &mut Vec<String>) -> Option<Element> {
    if let Resource::Systemd(Systemd { files, check, .. })
    | Resource::Lsb(Lsb { files, check, .. })
    | Resource::Ocf(Ocf { files, check, .. }) = resource
    {
        let keys = [("files", !files.is_empty()), ("check", check.is_some())];
        warnings
            .extend(keys.iter().filter(|(_, is_used)| *is_used).map(|(key, _)| format!("cluster.conf has no `{key}`")));
    }
    match resource {
        Resource::Ip(ip) => Some(of_ip(ip)),
        Resource::Mount(mount) => of_mount(spec, mount, id),
        Resource::Postgresql(server) => Some(of_postgresql(server, id, warnings)),
        Resource::Systemd(systemd) => {
            warnings.push(format!("rgmanager needs an init script: /etc/init.d/{}", systemd.short_name()));
            Some(init_script(systemd.short_name()))
        }
        Resource::Lsb(lsb) => Some(init_script(lsb.script.as_str())),
        Resource::Ocf(ocf) => of_ocf(ocf, id, warnings),
        other => {
            warnings.push(format!("rgmanager has no agent for `{}`, so the resource is missing", other.key()));
            None
        }
    }
}

fn of_ip(ip: &Ip) -> Element {
    let element = Element::new("ip")
        .with("address", String::from(ip.address))
        .with("monitor_link", if ip.monitor_link { "1" } else { "0" });
    match &ip.interface {
        Some(interface) => element.with("prefer_interface", interface.as_str()),
        None => element,
    }
}

fn of_mount(spec: &Spec, resource: &MountResource, id: &str) -> Option<Element> {
    let mount = spec.mounts.get(&resource.name)?;
    let element = Element::new("netfs")
        .with("name", id)
        .with("host", "localhost")
        .with("export", format!("/{}", mount.volume))
        .with("fstype", "glusterfs")
        .with("mountpoint", mount.path.as_str())
        .with("force_unmount", "1");
    Some(if mount.options.is_empty() { element } else { element.with("options", mount.options.join(",")) })
}

fn of_postgresql(server: &Postgresql, id: &str, warnings: &mut Vec<String>) -> Element {
    warnings.push("rgmanager only starts the server; configure it in its data directory".to_owned());
    Element::new("postgres-8")
        .with("name", id)
        .with("config_file", format!("{}/postgresql.conf", server.data_dir))
        .with("postmaster_user", USER)
        .with("postmaster_options", format!("-p {}", server.port))
}

/// The rgmanager `script` element for the init script `name`. Both `lsb` and `systemd` resources are exported this way.
fn init_script(name: &str) -> Element {
    Element::new("script").with("name", name).with("file", format!("/etc/init.d/{name}"))
}

fn of_ocf(ocf: &Ocf, id: &str, warnings: &mut Vec<String>) -> Option<Element> {
    let counterpart = ocf.agent.as_str().strip_prefix("heartbeat:").and_then(counterpart_of_agent);
    let mut required = counterpart.into_iter().flat_map(|counterpart| counterpart.required);
    if let Some(name) = required.find(|name| !ocf.parameters.contains_key(**name)) {
        warnings.push(format!("rgmanager requires the parameter `{name}`, so the resource is missing"));
        return None;
    }
    let mut parameters = ocf.parameters.clone();
    let element = agent_element(ocf.agent.as_str(), id, &mut parameters);
    if element.is_some() {
        let missing =
            parameters.keys().chain(ocf.secrets.keys()).map(|name| format!("`{name}` has no equivalent in rgmanager"));
        warnings.extend(missing);
    } else {
        warnings.push(format!("rgmanager has no agent for `{}`, so the resource is missing", ocf.agent));
    }
    element
}

/// The `cluster.conf` element for an OCF `agent`. Leaves only the `parameters` that rgmanager cannot express.
fn agent_element(agent: &str, id: &str, parameters: &mut BTreeMap<String, String>) -> Option<Element> {
    let agent = agent.strip_prefix("heartbeat:")?;
    if agent == "Filesystem" {
        return filesystem_element(id, parameters);
    }
    let counterpart = counterpart_of_agent(agent)?;
    remove_derived(agent, parameters);
    let mut element = Element::new(counterpart.element);
    // The agents for SAP identify a resource by its instance, and reject a name.
    if !agent.starts_with("SAP") {
        element = element.with("name", id);
    }
    for (attribute, parameter) in counterpart.parameters {
        if let Some(value) = parameters.remove(*parameter) {
            element = element.with(attribute, value);
        }
    }
    Some(element)
}

/// Removes the parameters for which rgmanager has no attribute, if it uses the same value anyway.
fn remove_derived(agent: &str, parameters: &mut BTreeMap<String, String>) {
    parameters.retain(|name, value| name != "vg_access_mode" || value != "tagging");
    if let Some(data) = parameters.get("pgdata").filter(|_| agent == "pgsql").cloned() {
        let config = parameters.entry("config".to_owned()).or_insert_with(|| format!("{data}/postgresql.conf"));
        if config.rsplit_once('/').is_some_and(|(folder, _)| folder == data) {
            parameters.remove("pgdata");
        }
    }
}

fn filesystem_element(id: &str, parameters: &mut BTreeMap<String, String>) -> Option<Element> {
    let (device, directory) = (parameters.remove("device")?, parameters.remove("directory")?);
    let kind = parameters.remove("fstype");
    let element = match kind.as_deref() {
        Some("nfs" | "nfs4" | "glusterfs") => {
            let (host, export) = device.split_once(':')?;
            Element::new("netfs").with("host", host).with("export", export)
        }
        Some("cifs") => {
            let (host, export) = device.strip_prefix("//")?.split_once('/')?;
            Element::new("netfs").with("host", host).with("export", export)
        }
        _ => {
            let by_label = device.strip_prefix("-L ").map(|label| format!("LABEL={label}"));
            let by_uuid = device.strip_prefix("-U ").map(|uuid| format!("UUID={uuid}"));
            let is_shared = matches!(kind.as_deref(), Some("gfs" | "gfs2"));
            Element::new(if is_shared { "clusterfs" } else { "fs" })
                .with("device", by_label.or(by_uuid).unwrap_or(device.clone()))
        }
    };
    let mut element = element.with("name", id).with("mountpoint", directory).with("force_unmount", "1");
    if let Some(kind) = kind {
        element = element.with("fstype", kind);
    }
    if let Some(options) = parameters.remove("options") {
        element = element.with("options", options);
    }
    if element.name == "fs" && parameters.get("run_fsck").is_some_and(|mode| mode == "force") {
        parameters.remove("run_fsck");
        element = element.with("force_fsck", "1");
    }
    Some(element)
}
