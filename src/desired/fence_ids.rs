//! The ids of the Pacemaker resources of a fence device.

use super::{FenceDevice, pacemaker_ids};
use crate::model::FenceDeviceName;

/// The ids of a fence device's Pacemaker resources: one, or one for each node.
pub(crate) fn resource_ids(name: &FenceDeviceName, device: &FenceDevice) -> Vec<String> {
    if device.per_node.is_empty() {
        return vec![name.to_string()];
    }
    device.per_node.keys().map(|node| pacemaker_ids::fencer(name, node)).collect()
}
