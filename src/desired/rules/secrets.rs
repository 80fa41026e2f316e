//! The secrets that a spec refers to. Only `cli` can check them, because a rule reads no files.

use super::services::all_resources;
use crate::desired::{Spec, agent_secrets};
use crate::features::{self, LocatedSecret};
use crate::model::SpecPath;
use crate::tools::secrets::CIB_SECRET;

/// The secrets of all fence devices, resources and features.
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
    let of_resources = all_resources(spec).flat_map(|entry| entry.resource.settings().secrets(&entry.path));
    of_devices.chain(of_resources).chain(features::all().flat_map(|feature| feature.secrets(spec))).collect()
}
