//! Checks that the files fit on the bricks that will have them.

use std::collections::BTreeMap;

use super::route::name;
use super::volume::ChangingVolume;
use crate::desired::Brick;
use crate::desired::migration::{BrickOperation, BrickSetLayout};
use crate::model::{Blocked, Cause, Observed, UnknownReason, human_size};
use crate::tools::disks::BrickDir;
use crate::tools::gluster::transfer;

/// A rebalance moves no file to a brick with less than 1/`KEPT_FREE` of its space left (`cluster.min-free-disk`).
const KEPT_FREE: u64 = 10;
/// A brick refuses writes below 1/`RESERVE` (`storage.reserve`).
const RESERVE: u64 = 100;

/// The directory of a brick. `None` until its device is mounted, because the path is on another file system before.
pub(super) fn directory<'a>(changing: &'a ChangingVolume<'_>, brick: &Brick) -> Option<&'a BrickDir> {
    let is_mounted = |dir: &&BrickDir| brick.path.parent().is_some_and(|above| above.as_str() == dir.mount);
    changing.gluster.brick_dir(&brick.node, brick.path.as_str()).filter(|dir| brick.device.is_none() || is_mounted(dir))
}

pub(super) fn shortage<'a>(
    changing: &ChangingVolume<'_>,
    route: impl Iterator<Item = &'a BrickOperation>,
) -> Option<Blocked> {
    let mut before = changing.layout();
    for operation in route {
        let after = before.after(operation);
        let blocked = match operation {
            BrickOperation::Evacuate(bricks) => for_sets(changing, &before, &after, bricks),
            BrickOperation::Lower { .. } => None,
            BrickOperation::Grow(_) | BrickOperation::Replace { .. } => {
                let mut new = after.bricks.iter().filter(|it| !before.bricks.contains(it) && !after.is_arbiter(it));
                new.find_map(|brick| for_replica(changing, &after, brick))
            }
        };
        if blocked.is_some() {
            return blocked;
        }
        before = after;
    }
    None
}

/// A brick of `set` that has the files now.
fn source<'a>(changing: &ChangingVolume<'_>, layout: &BrickSetLayout, set: &'a [Brick]) -> Option<&'a Brick> {
    let is_served = |brick: &&Brick| directory(changing, brick).is_some_and(|dir| dir.process.is_some());
    set.iter().filter(|brick| !layout.is_arbiter(brick)).find(is_served)
}

fn for_replica(changing: &ChangingVolume<'_>, layout: &BrickSetLayout, new: &Brick) -> Option<Blocked> {
    let dir = directory(changing, new)?;
    let room = dir.free_kib.saturating_sub(dir.size_kib / RESERVE);
    compare(changing, &[source(changing, layout, layout.set_of(new))?], room, &name(new))
}

fn for_sets(
    changing: &ChangingVolume<'_>,
    before: &BrickSetLayout,
    after: &BrickSetLayout,
    leaving: &[Brick],
) -> Option<Blocked> {
    // Sets on the same file systems share their room.
    let mut rooms = BTreeMap::new();
    for set in after.sets() {
        let with_data = set.iter().filter(|brick| !after.is_arbiter(brick));
        let dirs: Vec<_> = with_data.map(|it| Some((&it.node, directory(changing, it)?))).collect::<Option<_>>()?;
        let room = dirs.iter().map(|(_, dir)| dir.free_kib.saturating_sub(dir.size_kib / KEPT_FREE)).min();
        rooms.insert(dirs.into_iter().map(|(node, dir)| (node, &dir.mount)).collect::<Vec<_>>(), room?);
    }
    // A file that stays on its file system needs no more space.
    let stays = |brick: &Brick| {
        let dir = directory(changing, brick);
        dir.is_some_and(|dir| rooms.keys().flatten().any(|place| *place == (&brick.node, &dir.mount)))
    };
    let sets = before.sets().filter(|set| leaving.contains(&set[0]) && !set.iter().all(stays));
    let sources: Vec<&Brick> = sets.filter_map(|set| source(changing, before, set)).collect();
    compare(changing, &sources, rooms.values().sum(), "the remaining bricks")
}

/// The used space of a file system is an upper limit that costs nothing. Only if that is too much are the files counted.
fn compare(changing: &ChangingVolume<'_>, sources: &[&Brick], room: u64, target: &str) -> Option<Blocked> {
    let dirs = sources.iter().filter_map(|brick| directory(changing, brick));
    if dirs.map(|dir| dir.size_kib.saturating_sub(dir.free_kib)).sum::<u64>() <= room {
        return None;
    }
    let mut needed = 0_u64;
    for brick in sources {
        match changing.cx.query(&brick.node, &transfer::contents(&brick.path)) {
            Observed::Known(contents) => needed = needed.saturating_add(contents.kib),
            Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => {}
            Observed::Unknown(why) => {
                return Some(Blocked::new(
                    Cause::Unknown,
                    format!("the size of {} is unknown: {why}", name(brick)),
                    "",
                ));
            }
        }
    }
    let [needs, has] = [needed, room].map(|kib| human_size(kib.saturating_mul(1024)));
    let because = format!("its files need {needs}, but there is room for only {has} on {target}");
    (needed > room).then(|| Blocked::new(Cause::Refused, because, "delete files, or use larger disks"))
}
