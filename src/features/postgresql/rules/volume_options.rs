//! Checks the volumes with a data directory.

use std::collections::BTreeSet;

use crate::desired::rules::database_volume;
use crate::desired::{Resource, Service, Spec};
use crate::model::{Findings, VolumeName};

/// Checks the volumes of `service` that contain a PostgreSQL data directory.
pub(crate) fn check(spec: &Spec, service: &Service, findings: &mut Findings) {
    let dirs: Vec<_> = service
        .resources
        .iter()
        .filter_map(|resource| match resource {
            Resource::Postgresql(server) => Some(&server.data_dir),
            _ => None,
        })
        .collect();
    let mounts = service.resources.iter().filter_map(|resource| match resource {
        Resource::Mount(mount) => spec.mounts.get(&mount.name),
        _ => None,
    });
    let with_database = mounts.filter(|mount| dirs.iter().any(|dir| mount.path.contains(dir)));
    let names: BTreeSet<&VolumeName> = with_database.map(|mount| &mount.volume).collect();
    for name in names {
        let stale_sizes = "PostgreSQL reads old file sizes and fails with \"unexpected data beyond EOF\"";
        database_volume::check(spec, name, "postgresql", stale_sizes, findings);
    }
}
