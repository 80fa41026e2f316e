//! How the secrets of fence agents and resource agents reach the agent. Each is in a file on every node, and never in
//! the CIB, which all members of the cluster can read.

use super::{FenceDevice, Resource, Spec, fence_ids, pacemaker_ids};
use crate::model::secret_masking::is_secret;
use crate::model::{FenceDeviceName, SecretRef};
use crate::tools::secrets::{CIB_SECRET, CIB_SECRETS};

/// Options of fence agents that take a secret itself, although their names do not say so.
const OTHER_SECRET_OPTIONS: [&str; 3] = ["access_key", "community", "hexadecimal_kg"];

/// A secret that a resource in Pacemaker needs on every node.
pub(crate) struct AgentSecret<'a> {
    pub(crate) resource: String,
    /// The name of the secret in the spec.
    pub(crate) option: &'a str,
    pub(crate) reference: &'a SecretRef,
    pub(crate) path: String,
    /// The value of the parameter that refers to the file.
    pub(crate) pointer: String,
}

/// The secrets of all fence devices and services.
pub(crate) fn all(spec: &Spec) -> Vec<AgentSecret<'_>> {
    let mut all: Vec<AgentSecret<'_>> =
        spec.fence_devices.iter().flat_map(|(name, device)| of_device(name, device)).collect();
    for (name, service) in spec.present_services() {
        for (id, resource) in pacemaker_ids::members(name, service).into_iter().zip(&service.resources) {
            let Resource::Ocf(ocf) = resource else { continue };
            all.extend(ocf.secrets.iter().map(|(option, reference)| AgentSecret {
                resource: id.clone(),
                option,
                reference,
                path: cib_secret_path(&id, option),
                pointer: CIB_SECRET.to_owned(),
            }));
        }
    }
    all
}

pub(crate) fn of_device<'a>(name: &FenceDeviceName, device: &'a FenceDevice) -> Vec<AgentSecret<'a>> {
    let of_resource = |resource: String| {
        device.secrets.iter().map(move |(option, reference)| {
            let (_, pointer) = fence_option(name, option);
            let path = fence_path(name, &resource, option);
            AgentSecret { resource: resource.clone(), option, reference, path, pointer }
        })
    };
    fence_ids::resource_ids(name, device).into_iter().flat_map(of_resource).collect()
}

/// The parameter that points a fence agent to a secret, with its value.
///
/// Fence agents print plain passwords with their parameters. So an agent that supports it gets a command that prints
/// the password (`password_script`). Pacemaker inserts other secrets itself. A key file is given by its path.
pub(crate) fn fence_option(device: &FenceDeviceName, option: &str) -> (String, String) {
    let path = own_path(device, option);
    match option {
        "password" | "passwd" => ("password_script".to_owned(), format!("cat {path}")),
        "snmp_priv_passwd" => ("snmp_priv_passwd_script".to_owned(), format!("cat {path}")),
        _ if is_secret(option) || OTHER_SECRET_OPTIONS.contains(&option) => (option.to_owned(), CIB_SECRET.to_owned()),
        _ => (option.to_owned(), path),
    }
}

fn fence_path(device: &FenceDeviceName, resource: &str, option: &str) -> String {
    let (_, pointer) = fence_option(device, option);
    if pointer == CIB_SECRET { cib_secret_path(resource, option) } else { own_path(device, option) }
}

fn own_path(device: &FenceDeviceName, option: &str) -> String {
    format!("/etc/bricklayer/secrets/{device}.{option}")
}

pub(crate) fn cib_secret_path(resource: &str, parameter: &str) -> String {
    format!("{CIB_SECRETS}/{resource}/{parameter}")
}
