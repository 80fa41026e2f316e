//! The databases of a spec: the PostgreSQL servers that its services run, and where their files are.

use std::collections::BTreeSet;

pub(crate) use super::spec::{access_file, settings_file};
use crate::desired::{Mount, Resource, Service, Spec};
use crate::features::postgresql::spec::Postgresql;
use crate::model::{NodeName, ServiceName};

/// The services that run a database, except those that are to be removed.
pub(crate) fn all(spec: &Spec) -> impl Iterator<Item = (&ServiceName, &Service, &Postgresql)> {
    spec.present_services().filter_map(|(name, service)| Some((name, service, of_service(service)?)))
}

pub(crate) fn of_service(service: &Service) -> Option<&Postgresql> {
    service.resources.iter().find_map(|resource| match resource {
        Resource::Postgresql(database) => Some(database),
        _ => None,
    })
}

/// The nodes that may run a database.
pub(crate) fn nodes(spec: &Spec) -> BTreeSet<&NodeName> {
    all(spec).flat_map(|(_, service, _)| spec.eligible_nodes(service)).collect()
}

/// The mount that holds the data directory, and the rest of the path below it.
pub(crate) fn data_mount<'a>(spec: &'a Spec, database: &'a Postgresql) -> Option<(&'a Mount, &'a str)> {
    let data = database.data_dir.as_str();
    spec.mounts.values().find_map(|mount| {
        let below = data.strip_prefix(mount.path.as_str())?.strip_prefix('/')?;
        Some((mount, below))
    })
}
