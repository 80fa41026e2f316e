//! Converts the resources of rgmanager, each to the resource agent that does the same in Pacemaker.

use std::collections::BTreeMap;

use roxmltree::Node as Xml;
use sha2::{Digest, Sha256};

use super::applications;
use super::attributes::{flag, text};
use crate::desired::{Cidr, Ip, Lsb, Ocf, Resource, Timeouts};
use crate::import::element_log::ElementLog;
use crate::import::password_files::may_have_secret;
use crate::model::{AgentName, SpecPath};

/// The XML elements that describe one resource of an rgmanager service.
pub(super) struct ResourceElement<'a> {
    /// The resource's element inside the service. It may be only a `ref`.
    pub element: Xml<'a, 'a>,
    /// The element with the resource's attributes: the target of its `ref`, or else `element` itself.
    pub definition: Xml<'a, 'a>,
    /// The definition of the nearest file system resource in which this resource is nested.
    pub mount: Option<Xml<'a, 'a>>,
}

/// The parameters of a resource agent.
pub(super) type Parameters = BTreeMap<String, String>;

/// Converts an rgmanager resource for the spec. Returns `None`, with the reason in `log`, if Pacemaker cannot run it.
pub(super) fn convert(member: &ResourceElement<'_>, path: &SpecPath, log: &mut ElementLog<'_>) -> Option<Resource> {
    let resource = match member.definition.tag_name().name() {
        "ip" => ip(member, path, log),
        "script" => script(member, path, log),
        "fs" | "clusterfs" | "netfs" | "bind-mount" => filesystem(member, path, log),
        "nfsclient" => nfs_client(member, path, log),
        kind => applications::convert(kind, member, path, log),
    };
    match &resource {
        Some(_) if member.element != member.definition => check_reference(member.element, path, log),
        None if member.element != member.definition => log.dropped(member.element, "its definition was dropped"),
        _ => {}
    }
    resource
}

fn check_reference(element: Xml<'_, '_>, path: &SpecPath, log: &mut ElementLog<'_>) {
    let names: Vec<&str> = element.attributes().map(|attribute| attribute.name()).collect();
    log.check_attributes(element, path, &names);
    for name in names.into_iter().filter(|name| *name != "ref") {
        log.left_out(element, path, name, "only the attributes of the definition count");
    }
}

/// Records in the import log which attributes of an rgmanager resource are not in `known`, and so are not imported.
pub(super) fn check_attributes(
    member: &ResourceElement<'_>,
    path: &SpecPath,
    known: &[&str],
    log: &mut ElementLog<'_>,
) {
    log.left_out(member.definition, path, "self_fence", "Pacemaker fences the node after every failed stop");
    log.check_attributes(member.definition, path, &[known, &["name", "self_fence"]].concat());
}

/// Builds an `ocf` resource. Omits parameters that may be secret, because everyone in the cluster could read them.
pub(super) fn ocf(
    agent: &str,
    parameters: Parameters,
    member: &ResourceElement<'_>,
    path: &SpecPath,
    log: &mut ElementLog<'_>,
) -> Option<Resource> {
    let (secret, parameters): (Parameters, Parameters) =
        parameters.into_iter().partition(|(name, value)| may_have_secret(name, value));
    for name in secret.keys() {
        log.changed(member.definition, path, format!("`{name}` was left out, because it may contain a password"));
    }
    let agent = AgentName::new(format!("heartbeat:{agent}")).ok()?;
    Some(Resource::Ocf(Ocf {
        agent,
        parameters,
        secrets: BTreeMap::new(),
        id: None,
        packages: Vec::new(),
        files: BTreeMap::new(),
        check: None,
        database: None,
        timeouts: Timeouts::default(),
    }))
}

fn ip(member: &ResourceElement<'_>, path: &SpecPath, log: &mut ElementLog<'_>) -> Option<Resource> {
    let definition = member.definition;
    let Ok(address) = Cidr::try_from(text(definition, "address").unwrap_or_default().to_owned()) else {
        log.dropped(definition, "its `address` is not an IP address");
        return None;
    };
    let interface = text(definition, "prefer_interface").and_then(|name| AgentName::new(name).ok());
    if interface.is_none() {
        log.left_out(definition, path, "prefer_interface", "it is not the name of an interface");
    }
    // `family` follows from the address.
    check_attributes(member, path, &["address", "monitor_link", "prefer_interface", "family"], log);
    // rgmanager monitors the link by default (metadata of `ip.sh`).
    let monitor_link = flag(definition, "monitor_link").unwrap_or(true);
    Some(Resource::Ip(Ip { address, interface, monitor_link, id: None, timeouts: Timeouts::default() }))
}

fn script(member: &ResourceElement<'_>, path: &SpecPath, log: &mut ElementLog<'_>) -> Option<Resource> {
    let file = text(member.definition, "file").unwrap_or_default();
    let (folder, name) = file.rsplit_once('/').unwrap_or(("", file));
    let Ok(script) = AgentName::new(name) else {
        log.dropped(member.definition, "its `file` is not the path of an init script");
        return None;
    };
    if !["/etc/init.d", "/etc/rc.d/init.d"].contains(&folder) {
        let reason = format!("Pacemaker runs only init scripts in /etc/init.d; copy {file} there on every node");
        log.changed(member.definition, path, reason);
    }
    check_attributes(member, path, &["file"], log);
    Some(Resource::Lsb(Lsb {
        script,
        id: None,
        packages: Vec::new(),
        files: BTreeMap::new(),
        check: None,
        database: None,
        timeouts: Timeouts::default(),
    }))
}

fn filesystem(member: &ResourceElement<'_>, path: &SpecPath, log: &mut ElementLog<'_>) -> Option<Resource> {
    let definition = member.definition;
    let (Some(device), Some(directory)) = (device(definition), text(definition, "mountpoint")) else {
        log.dropped(definition, "its device or its `mountpoint` is missing");
        return None;
    };
    let mut parameters =
        Parameters::from([("device".to_owned(), device), ("directory".to_owned(), directory.to_owned())]);
    let kind = match definition.tag_name().name() {
        "bind-mount" => Some("none"),
        "netfs" => Some(text(definition, "fstype").unwrap_or("nfs")),
        "clusterfs" => Some(text(definition, "fstype").unwrap_or("gfs2")),
        _ => text(definition, "fstype"),
    };
    parameters.extend(kind.map(|kind| ("fstype".to_owned(), kind.to_owned())));
    let options = if definition.has_tag_name("bind-mount") { Some("bind") } else { text(definition, "options") };
    parameters.extend(options.map(|options| ("options".to_owned(), options.to_owned())));
    if flag(definition, "force_fsck").unwrap_or_default() {
        parameters.insert("run_fsck".to_owned(), "force".to_owned());
    }
    if !flag(definition, "force_unmount").unwrap_or_default() {
        let reason =
            format!("a stop now ends processes that still use {directory}, because a failed stop would fence the node");
        log.changed(definition, path, reason);
    }
    if kind == Some("glusterfs") {
        log.suggest(definition, "replace this file system with a volume and a mount, so that bricklayer manages both");
    }
    let own: &[&str] = match definition.tag_name().name() {
        "bind-mount" => &["source"],
        "netfs" => &["host", "export", "fstype", "options"],
        _ => &["device", "fstype", "options"],
    };
    if !member.element.descendants().any(|nested| nested.has_tag_name("nfsclient")) {
        log.left_out(definition, path, "fsid", "the service does not export this file system");
    }
    check_attributes(member, path, &[own, &["mountpoint", "force_fsck", "force_unmount", "fsid"]].concat(), log);
    ocf("Filesystem", parameters, member, path, log)
}

/// The device of a file system, in the form that the agent `Filesystem` expects.
fn device(element: Xml<'_, '_>) -> Option<String> {
    if element.has_tag_name("bind-mount") {
        return text(element, "source").map(str::to_owned);
    }
    if !element.has_tag_name("netfs") {
        let device = text(element, "device")?;
        let by_label = device.strip_prefix("LABEL=").map(|label| format!("-L {label}"));
        return Some(
            by_label
                .or_else(|| device.strip_prefix("UUID=").map(|uuid| format!("-U {uuid}")))
                .unwrap_or(device.to_owned()),
        );
    }
    let (host, export) = (text(element, "host")?, text(element, "export")?);
    Some(match text(element, "fstype") {
        Some("cifs" | "smbfs") => format!("//{host}/{}", export.trim_start_matches('/')),
        _ => format!("{host}:{export}"),
    })
}

/// Converts an rgmanager `nfsclient` to an `exportfs` resource. Without a `path`, it exports the enclosing file system.
fn nfs_client(member: &ResourceElement<'_>, path: &SpecPath, log: &mut ElementLog<'_>) -> Option<Resource> {
    let definition = member.definition;
    let directory = text(definition, "path").or_else(|| text(member.mount?, "mountpoint"));
    let (Some(client), Some(directory)) = (text(definition, "target"), directory) else {
        log.dropped(definition, "its `target` or its directory is missing");
        return None;
    };
    let own = text(definition, "fsid").or_else(|| text(member.mount?, "fsid"));
    let fsid = own.map_or_else(|| fsid_of(directory), str::to_owned);
    if own.is_none() {
        log.changed(definition, path, format!("the export of {directory} needs an `fsid`, which is now {fsid}"));
    }
    let mut parameters = Parameters::from([
        ("clientspec".to_owned(), client.to_owned()),
        ("directory".to_owned(), directory.to_owned()),
        ("fsid".to_owned(), fsid),
    ]);
    parameters.extend(text(definition, "options").map(|options| ("options".to_owned(), options.to_owned())));
    check_attributes(member, path, &["target", "path", "options", "fsid"], log);
    ocf("exportfs", parameters, member, path, log)
}

/// A number for the export of a directory. It stays the same if the file is edited and imported again, because clients
/// must mount an export again when its number changes. 0 would make it the root of all exports.
fn fsid_of(directory: &str) -> String {
    let hash = Sha256::digest(directory);
    (u32::from_be_bytes([0, hash[0], hash[1], hash[2]]) + 1).to_string()
}
