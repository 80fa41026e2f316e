//! The databases of a spec: the PostgreSQL servers that its services run, and where their files are.

use std::collections::BTreeSet;

use crate::desired::resources::postgresql::Postgresql;
use crate::desired::{Resource, Service, Spec};
use crate::model::{NodeName, ServiceName};

pub(crate) use crate::desired::resources::postgresql::{access_file, settings_file};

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
