//! The settings of an application, as its program on the nodes reads them.
//!
//! Each line has a container, a key and a value in JSON, with tabs between them. A map has a line for each entry, so that
//! a plan can name what has changed without showing a value. The lines of the container `#` concern no container.

use std::fmt::Write;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};

use super::FOLDER;
use crate::desired::resources::Compose;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::features::containers::images::wanted::WantedImage;
use crate::features::containers::mappings;
use crate::model::{Concealed, ServiceName, Stdin};

const FORMAT: u32 = 1;

pub(super) fn path(service: &ServiceName) -> String {
    format!("{FOLDER}/{service}")
}

/// The paths of the mounts that the application can use, beginning with the one for its volumes.
pub(super) fn mounts<'a>(spec: &'a Spec, entry: &ServiceResource<'a>) -> impl Iterator<Item = &'a str> {
    let earlier = entry.service.resources[..entry.index].iter();
    let listed = earlier.filter_map(|it| if let Resource::Mount(it) = it { Some(&it.name) } else { None });
    listed.chain(&entry.service.needs_mounts).filter_map(|name| Some(spec.mounts.get(name)?.path.as_str()))
}

pub(super) fn text(spec: &Spec, entry: &ServiceResource<'_>, compose: &Compose) -> Stdin {
    let application = &compose.application.0;
    let mut text = format!("#\tformat\t{FORMAT}\n#\tsecrets\t{}\n", json!(application.secrets));
    for (name, container) in &application.containers {
        let ports = container.ports.iter().filter_map(|(_, it)| mappings::ports(entry, it)).flatten();
        let files = container.files.iter().map(|(path, bytes)| (path.clone(), BASE64.encode(bytes).into()));
        let mut fields = json!(container);
        fields["image"] = WantedImage::of_application(entry.service_name, compose, &container.image).name.into();
        fields["ports"] = ports.map(|it| format!("--publish={}", it.argument())).collect();
        fields["files"] = Value::Object(files.collect());
        fields["storage"] = mounts(spec, entry).next().into();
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
    Stdin::Concealed { version: application.version.clone(), text: Concealed(text.into()) }
}
