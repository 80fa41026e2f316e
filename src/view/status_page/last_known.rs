//! The last known values of a cluster. While a value is unknown, the page shows it with its age.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};
use serde::{Deserialize, Serialize};

use crate::model::{BackupName, Overview, ServiceName, ServicePhase, Status, VolumeName, VolumeStatus};

/// The measured difference of two clocks varies by this many seconds. Each new value would send the page again.
const CLOCK_JITTER: u64 = 3;

/// `src/watch/last_known_file.rs` stores it, so a change of these fields needs a new format there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct LastKnown {
    #[serde(skip)]
    pub(super) overview: Overview,
    clock_lead: i64,
    pub(super) nodes: BTreeMap<ServiceName, Sighting<String>>,
    pub(super) space: BTreeMap<VolumeName, Sighting<VolumeSpace>>,
    /// By the clocks of the nodes, like `snapshots`.
    backups: BTreeMap<BackupName, Timestamp>,
    snapshots: BTreeMap<VolumeName, Timestamp>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sighting<T> {
    pub(super) value: T,
    pub(super) at: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct VolumeSpace {
    pub(super) free: u64,
    pub(super) size: u64,
}

impl VolumeSpace {
    /// That of the volume's image. Without an image, that of the fullest disk.
    pub(super) fn of(status: &Status, volume: &VolumeName) -> Option<Self> {
        let mut storage = status.overview.services.values().flat_map(|it| &it.storage);
        if storage.any(|it| it.volume == *volume && it.has_image) {
            let image = status.volumes.iter().find(|it| it.name == *volume)?.image.as_ref()?;
            return Some(Self { free: image.free?, size: image.size });
        }
        let bricks = status.bricks.iter().filter(|it| it.volume == *volume);
        bricks.filter_map(|it| Some(Self { free: it.free?, size: it.size? })).max_by_key(|it| it.used_percent())
    }

    pub(super) fn used_percent(self) -> u128 {
        u128::from(self.size.saturating_sub(self.free)) * 100 / u128::from(self.size.max(1))
    }
}

impl LastKnown {
    /// Takes the values that `status` has, and forgets those of objects that it does not list.
    pub fn add(&mut self, status: &Status, now: Timestamp) {
        self.overview = status.overview.clone();
        let lead = status.overview.clock_lead.filter(|it| it.abs_diff(self.clock_lead) > CLOCK_JITTER);
        self.clock_lead = lead.unwrap_or(self.clock_lead);
        let nodes = status.manager.iter().flat_map(|it| &it.services).map(|it| {
            let node = it.owner.clone().filter(|_| it.state == Some(ServicePhase::Started));
            (&it.name, node.map(|value| Sighting { value, at: now }))
        });
        renew(&mut self.nodes, nodes);
        let space = |it: &VolumeStatus| VolumeSpace::of(status, &it.name).map(|value| Sighting { value, at: now });
        renew(&mut self.space, status.volumes.iter().map(|it| (&it.name, space(it))));
        let snapshot = |it: &VolumeStatus| it.image.as_ref()?.snapshots.as_ref()?.last;
        renew(&mut self.snapshots, status.volumes.iter().map(|it| (&it.name, snapshot(it))));
        // The node that has made the last backup may be the one that is off.
        let is_partial = status.nodes.iter().any(|node| !node.reachable);
        let earlier = if is_partial { self.backups.clone() } else { BTreeMap::new() };
        let backups = status.backups.iter().map(|it| (&it.name, it.last_backup.max(earlier.get(&it.name).copied())));
        renew(&mut self.backups, backups);
    }

    /// Whether the last backups and snapshots are those of `other`.
    #[must_use]
    pub fn has_same_copies(&self, other: &Self) -> bool {
        (&self.backups, &self.snapshots) == (&other.backups, &other.snapshots)
    }

    pub(super) fn backup(&self, name: &BackupName) -> Option<Timestamp> {
        self.by_own_clock(*self.backups.get(name)?)
    }

    pub(super) fn snapshot(&self, volume: &VolumeName) -> Option<Timestamp> {
        self.by_own_clock(*self.snapshots.get(volume)?)
    }

    pub(super) fn by_own_clock(&self, at: Timestamp) -> Option<Timestamp> {
        at.checked_sub(SignedDuration::from_secs(self.clock_lead)).ok()
    }
}

/// Keeps only the keys of `current`. One without a value keeps its earlier value.
fn renew<'a, K: Ord + Clone + 'a, V>(known: &mut BTreeMap<K, V>, current: impl Iterator<Item = (&'a K, Option<V>)>) {
    let mut earlier = std::mem::take(known);
    known.extend(current.filter_map(|(key, value)| Some((key.clone(), value.or_else(|| earlier.remove(key))?))));
}
