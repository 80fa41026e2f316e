//! The names by which a node can mount the disk of a brick.

use super::PlanContext;
use crate::desired::brick_mounts::{self, BrickMount};
use crate::model::{Observed, UnknownReason};
use crate::tools::{MARK, disks, systemd};

pub(crate) struct BrickSources {
    /// The name by UUID of the `device` in the spec. It is `device` itself while that is blank, and without udev.
    pub(crate) of_device: String,
    /// Whether the `device` in the spec is mounted below the brick.
    pub(crate) is_mounted: bool,
    /// The name in bricklayer's mount unit.
    pub(crate) in_unit: Option<String>,
    /// Whether `in_unit` is the UUID of a disk that the node has.
    pub(crate) unit_has_disk: bool,
}

impl BrickSources {
    pub(crate) fn observed(cx: &PlanContext<'_>, mount: &BrickMount) -> Result<Self, UnknownReason> {
        let node = &mount.brick.node;
        let all = cx.of_spec(brick_mounts::by_node);
        let mut devices = all.get(node).map(brick_mounts::devices).unwrap_or_default();
        devices.insert(&mount.device);
        let uuids = cx.query(node, &disks::uuids(devices.iter().copied()));
        let contents = cx.query(node, &disks::devices(devices));
        let unit = cx.query(node, &systemd::mount_unit(&mount.path));
        let (uuids, unit) = match (uuids, unit) {
            (Observed::Known(uuids), Observed::Known(unit)) => (uuids, unit),
            (Observed::Unknown(why), _) | (_, Observed::Unknown(why)) => return Err(why),
            _ => return Err(UnknownReason::Unavailable(format!("{node} cannot list its disks"))),
        };
        let device = mount.device.as_str();
        let by_uuid = uuids.iter().find(|(_, it)| it.as_deref() == Some(device)).map(|(name, _)| name.as_str());
        let own_unit = Option::as_ref(&unit).filter(|text| text.starts_with(MARK));
        let in_unit = own_unit.and_then(|text| text.lines().find_map(|line| line.strip_prefix("What=")));
        let mounted_at = contents.known().and_then(|all| all.get(device)?.mount.as_deref());
        Ok(Self {
            of_device: by_uuid.unwrap_or(device).to_owned(),
            is_mounted: mounted_at == Some(mount.path.as_str()),
            unit_has_disk: in_unit.is_some_and(|name| uuids.contains_key(name)),
            in_unit: in_unit.map(str::to_owned),
        })
    }
}
