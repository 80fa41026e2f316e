//! The names derived from a fence device: the ids of its Pacemaker resources, and the paths of its secret files.

use super::{FenceDevice, pacemaker_ids};
use crate::model::FenceDeviceName;

/// The ids of a fence device's Pacemaker resources: one, or one for each node.
pub(crate) fn resource_ids(name: &FenceDeviceName, device: &FenceDevice) -> Vec<String> {
    if device.per_node.is_empty() {
        return vec![name.to_string()];
    }
    device.per_node.keys().map(|node| pacemaker_ids::fencer(name, node)).collect()
}

/// The path on every node of the file that stores the secret `option` of a fence device.
pub(crate) fn secret_path(device: &FenceDeviceName, option: &str) -> String {
    format!("/etc/bricklayer/secrets/{device}.{option}")
}

/// The parameter that points a fence agent to a secret, with its value.
///
/// Fence agents print plain passwords with their parameters. So an agent that supports it gets a command that prints
/// the password (`password_script`). A secret that is a file is given by its path.
pub(crate) fn secret_option(device: &FenceDeviceName, option: &str) -> (String, String) {
    let path = secret_path(device, option);
    match option {
        "password" | "passwd" => ("password_script".to_owned(), format!("cat {path}")),
        "snmp_priv_passwd" => ("snmp_priv_passwd_script".to_owned(), format!("cat {path}")),
        option => (option.to_owned(), path),
    }
}
