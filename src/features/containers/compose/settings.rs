//! The settings of an application, as its program on the nodes reads them.
//!
//! Each line has a container, a key and a value in JSON, with tabs between them. A map has a line for each entry, so that
//! a plan can name what has changed without showing a value. The lines of the container `#` are no part of any container's
//! definition, so the program of an earlier release ignores those that it does not know.

use std::collections::BTreeMap;
use std::fmt::Write;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::FOLDER;
use crate::desired::resources::Compose;
use crate::desired::resources::application::{AppVolume, VolumeKind, normalized};
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Mount, Resource, Spec};
use crate::features::containers::images::wanted::WantedImage;
use crate::features::containers::{mappings, mariadb, sources};
use crate::model::{Concealed, ServiceName, Stdin};

const FORMAT: u32 = 1;
/// No planner knows the values in the lines behind this one, so they are no part of a checksum.
const SECRETS_FOLLOW: &str = "#\tsecret_variables\ttrue\n";

/// The name of the application on the nodes.
pub(super) fn name(entry: &ServiceResource<'_>) -> String {
    if let Resource::Compose(it) = entry.resource {
        it.name(entry.service_name)
    } else {
        entry.service_name.to_string()
    }
}

pub(crate) fn path(entry: &ServiceResource<'_>) -> String {
    format!("{FOLDER}/{}", name(entry))
}

/// The mount that has the volumes of the application.
pub(super) fn storage<'a>(spec: &'a Spec, entry: &ServiceResource<'_>) -> Option<&'a Mount> {
    let earlier = entry.service.resources[..entry.index].iter();
    let listed = earlier.filter_map(|it| if let Resource::Mount(it) = it { Some(&it.name) } else { None });
    listed.chain(&entry.service.needs_mounts).find_map(|name| spec.mounts.get(name))
}

pub(super) fn text(spec: &Spec, entry: &ServiceResource<'_>, compose: &Compose) -> Stdin {
    let (application, mut text) = (&compose.application.0, lines(spec, entry, compose));
    let variables = application.containers.iter().flat_map(|(name, it)| {
        it.secret_variables.iter().map(move |(key, secret)| (format!("{name}\tenvironment {key}\t"), secret.clone()))
    });
    let secrets: Vec<_> = variables.collect();
    if !secrets.is_empty() {
        text += SECRETS_FOLLOW;
    }
    Stdin::Concealed { version: application.version.clone(), text: Concealed(text.into()), secrets }
}

/// Each snapshot has the checksum of the settings of its time. `None` if the service has no application.
pub(crate) fn checksum(spec: &Spec, service: &ServiceName) -> Option<String> {
    let all = all_resources(spec).filter(|it| it.service_name == service).filter_map(|entry| {
        let Resource::Compose(compose) = entry.resource else { return None };
        Some((name(&entry), lines(spec, &entry, compose)))
    });
    let text: String = all.collect::<BTreeMap<_, _>>().into_values().collect();
    (!text.is_empty()).then(|| BASE64.encode(Sha256::digest(text)))
}

/// What the node needs to mount a volume that is on a NAS.
pub(super) fn on_nas(spec: &Spec, volume: &AppVolume) -> Option<Value> {
    let path = normalized(&volume.source);
    let is_path = volume.kind == VolumeKind::Host && !volume.read_only && sources::is_for_nas(spec, &path);
    volume.nas.as_ref().map(|it| json!(it)).or_else(|| is_path.then(|| json!({"device": path})))
}

fn lines(spec: &Spec, entry: &ServiceResource<'_>, compose: &Compose) -> String {
    let application = &compose.application.0;
    let mut text = format!("#\tformat\t{FORMAT}\n#\tsecrets\t{}\n", json!(application.secrets));
    for (name, container) in &application.containers {
        let container = mariadb::with_setting(compose, container);
        if !container.files.is_empty() {
            _ = writeln!(text, "#\texecutable {name}\t{}", json!(container.executables));
        }
        if container.volumes.values().any(|it| it.source.starts_with("project/")) {
            _ = writeln!(text, "#\tfolders {name}\t{}", json!(container.folders));
        }
        let ports = container.ports.iter().filter_map(|(_, it)| mappings::ports(entry, it)).flatten();
        let files = container.files.iter().map(|(path, bytes)| (path.clone(), BASE64.encode(bytes).into()));
        let mut fields = json!(container);
        fields["image"] = WantedImage::of_application(entry.service_name, compose, &container.image).name.into();
        fields["ports"] = ports.map(|it| format!("--publish={}", it.argument())).collect();
        fields["files"] = Value::Object(files.collect());
        fields["storage"] = storage(spec, entry).map_or("", |it| it.path.as_str()).into();
        // With any other address, no answer would come back.
        let sources = container.networks.iter().filter_map(|(name, it)| Some((name, it.source.as_ref()?.0)));
        let sources = sources.filter(|(_, it)| mappings::moving_addresses(spec, entry).contains(&(*it).into()));
        fields["outgoing"] = sources.map(|(name, it)| (name.clone(), json!(it))).collect();
        for (target, nas) in container.volumes.iter().filter_map(|(target, it)| Some((target, on_nas(spec, it)?))) {
            fields["volumes"][target]["kind"] = json!(VolumeKind::Nas);
            fields["nas"][target] = nas;
        }
        for (field, value) in fields.as_object().into_iter().flatten() {
            match value {
                Value::Null => {}
                Value::Object(map) => {
                    for (key, value) in map.iter().filter(|(_, value)| !value.is_null()) {
                        _ = writeln!(text, "{name}\t{field} {key}\t{value}");
                    }
                }
                value => _ = writeln!(text, "{name}\t{field}\t{value}"),
            }
        }
    }
    text
}
