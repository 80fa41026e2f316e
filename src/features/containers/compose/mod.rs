//! The resource `compose`. Pacemaker starts one unit, whose program runs all containers of the application.
//!
//! A resource for each container would start them one after the other, and restart all that follow a changed one.

pub(super) mod outline;
pub(crate) mod restart;
pub(super) mod rules;
pub(crate) mod settings;
pub(crate) mod update;

use crate::desired::resources::Compose;
use crate::desired::resources::application::NasMount;
use crate::desired::resources::container::PROGRAM;
use crate::desired::resources::files::{OnChange, ProgramFile, ProgramFiles, generated};
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Resource, Spec};
use crate::tools::node::installation::UNITS;

/// It has a file with the settings of each application.
pub(super) const FOLDER: &str = "/etc/bricklayer/compose";

pub(super) fn nas_mounts(resource: &Resource) -> impl Iterator<Item = &NasMount> {
    let application = if let Resource::Compose(it) = resource { Some(&it.application.0) } else { None };
    let containers = application.into_iter().flat_map(|it| it.containers.values());
    containers.flat_map(|it| it.volumes.values()).filter_map(|it| it.nas.as_ref())
}

pub(super) fn files(spec: &Spec, entry: &ServiceResource<'_>, compose: &Compose) -> ProgramFiles {
    let service = entry.service_name;
    let unit = format!(include_str!("compose.service"), program = PROGRAM, service = compose.name(service));
    generated([
        (format!("{UNITS}{}.service", compose.unit_name(service)), ProgramFile::of_text(unit, OnChange::Nothing)),
        // `update` compares them with those of the running containers.
        (settings::path(entry), ProgramFile::of_concealed(settings::text(spec, entry, compose), OnChange::Nothing)),
    ])
}
