//! Why the bricks of a volume cannot change now. The whole route is checked before its first operation.

use super::planner::ChangingVolume;
use super::route::{Migration, Operation, name, names};
use super::space;
use crate::desired::{Brick, VolumeState, lockstep};
use crate::model::{Blocked, Cause, Next};
use crate::observed::lockstep::has_options;
use crate::plan::safety::Rule;
use crate::tools::disks::PathKind;

pub(super) fn of(
    changing: &ChangingVolume<'_>,
    migration: &Migration,
    next: &Operation,
    later: &[Operation],
) -> Option<Blocked> {
    if changing.volume.state == VolumeState::Stopped {
        let because = "it is stopped, and only a running volume heals and moves files";
        return Some(Blocked::new(Cause::Refused, because, "set `state: started` until the old bricks are gone"));
    }
    let route = || std::iter::once(next).chain(later);
    lost_bricks(changing, migration, next)
        .or_else(|| retired_in_lockstep(changing, migration))
        .or_else(|| migration.incoming.iter().find_map(|brick| not_empty(changing, brick)))
        .or_else(|| space::shortage(changing, route()))
}

/// Nothing shows what a lost brick had. So it may only go if the others have each acknowledged write by design, or if
/// no service depends on that.
fn lost_bricks(changing: &ChangingVolume<'_>, migration: &Migration, next: &Operation) -> Option<Blocked> {
    let ChangingVolume { cx, name: volume_name, volume, .. } = changing;
    let (lost, layout) = (&migration.lost, changing.layout());
    let node = &lost.first()?.node;
    let because = |problem: &str| format!("{} is not available, and {problem}", names(lost));
    let new_machine = format!("bring it back, or keep it in `bricks` and run {}", cx.suggest(Next::Replace(node)));
    if volume.set_size() == 1 {
        let hint = "bring it back, or create the volume again and restore its files from a backup";
        return Some(Blocked::new(Cause::Refused, because("no other brick has its files"), hint));
    }
    if !next.leaving().iter().any(|brick| lost.contains(brick)) || matches!(next, Operation::Evacuate(_)) {
        return Some(Blocked::new(Cause::Refused, because("this change needs all bricks"), new_machine));
    }
    let is_gated = lockstep::service(cx.spec, volume_name).is_some() && volume.client_quorum().is_none();
    if is_gated || has_options(changing.gluster, volume_name.as_str()) {
        return Some(Blocked::new(Cause::Refused, because("the other replica may lack writes"), new_machine));
    }
    // While a brick is away, the others always list entries to heal. So no heal of another brick could be awaited.
    let is_only_loss = |brick: &Brick| layout.set_of(brick).iter().filter(|it| lost.contains(it)).eq([brick]);
    let in_danger = next.leaving().iter().find(|brick| !is_only_loss(brick))?;
    let because = because(&format!("{} may have changes that the remaining bricks lack", name(in_danger)));
    Rule::ReplaceBesideOfflineBrick.block(because, new_machine)
}

/// Leaving lockstep changes the CIB, which waits for the retirement.
fn retired_in_lockstep(changing: &ChangingVolume<'_>, migration: &Migration) -> Option<Blocked> {
    let node = migration.retired.first().filter(|_| has_options(changing.gluster, changing.name.as_str()))?;
    let hint =
        format!("remove `state: absent` from {node}, list its bricks in `absentBricks`, and retire it afterwards");
    Some(Blocked::new(Cause::Refused, format!("it runs in lockstep on {node}, which the spec retires"), hint))
}

/// `replace-brick` would accept a directory with files, and mix them into the volume.
fn not_empty(changing: &ChangingVolume<'_>, brick: &Brick) -> Option<Blocked> {
    space::directory(changing, brick).filter(|dir| dir.kind == PathKind::Dir && !dir.empty)?;
    let hint = "only an empty directory can become a brick: use another one, or delete it";
    Some(Blocked::new(Cause::Refused, format!("{} is not empty", name(brick)), hint))
}
