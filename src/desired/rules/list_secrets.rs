//! The secrets that a spec refers to. Only `cli` can check them, because a rule reads no files.

use super::services::all_resources;
use crate::desired::{Resource, Spec, agent_secrets};
use crate::model::{SecretRef, SpecPath};
use crate::tools::secret_files::CIB_SECRET;

/// A reference to a secret, and its position in the spec.
pub(crate) struct LocatedSecret<'a> {
    pub(crate) path: SpecPath,
    pub(crate) reference: &'a SecretRef,
    /// Whether the secret is the password of a database role, which has to be a single line.
    pub(crate) is_password: bool,
    /// Whether Pacemaker reads the secret, and passes it to an agent as a value.
    pub(crate) is_by_value: bool,
}

/// The secrets of all fence devices and resource agents, and the passwords of all database roles.
pub(crate) fn secrets(spec: &Spec) -> Vec<LocatedSecret<'_>> {
    let of_devices = spec.fence_devices.iter().flat_map(|(name, device)| {
        let path = SpecPath::of(["fenceDevices"]).at(name).at("secrets");
        device.secrets.iter().map(move |(option, reference)| LocatedSecret {
            path: path.at(option),
            reference,
            is_password: false,
            is_by_value: agent_secrets::fence_option(name, option).1 == CIB_SECRET,
        })
    });
    let of_roles = all_resources(spec).filter_map(|entry| match entry.resource {
        Resource::Postgresql(server) => Some((entry.path.at("roles"), &server.roles)),
        _ => None,
    });
    let of_roles = of_roles.flat_map(|(path, roles)| {
        roles.iter().map(move |(name, role)| LocatedSecret {
            path: path.at(name).at("password"),
            reference: &role.password,
            is_password: true,
            is_by_value: false,
        })
    });
    let of_agents = all_resources(spec).filter_map(|entry| match entry.resource {
        Resource::Ocf(ocf) => Some((entry.path.at("secrets"), &ocf.secrets)),
        _ => None,
    });
    let of_agents = of_agents.flat_map(|(path, secrets)| {
        secrets.iter().map(move |(name, reference)| LocatedSecret {
            path: path.at(name),
            reference,
            is_password: false,
            is_by_value: true,
        })
    });
    of_devices.chain(of_agents).chain(of_roles).collect()
}
