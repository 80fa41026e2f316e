//! Why the bricks of a volume cannot change now. The whole route is checked before its first operation.

use super::route::{name, names};
use super::space;
use super::volume::ChangingVolume;
use crate::desired::migration::{BrickOperation, Migration};
use crate::desired::{Brick, VolumeState, lockstep};
use crate::features::lockstep::state::has_options;
use crate::model::{Blocked, Cause, Next, NodeName};
use crate::plan::safety::Rule;
use crate::tools::disks::PathKind;

pub(super) fn of(
    changing: &ChangingVolume<'_>,
    migration: &Migration,
    next: &BrickOperation,
    later: &[BrickOperation],
) -> Option<Blocked> {
    if changing.volume.state == VolumeState::Stopped {
        let because = "it is stopped, and only a running volume heals and moves files";
        return Some(Blocked::new(Cause::Refused, because, "set `state: started` until the old bricks are gone"));
    }
    let route = || std::iter::once(next).chain(later);
    silent_node(changing, migration)
        .or_else(|| lost_bricks(changing, migration, next))
        .or_else(|| earlier_move(changing, migration))
        .or_else(|| retired_in_lockstep(changing, migration))
        .or_else(|| migration.incoming.iter().find_map(|brick| not_empty(changing, brick)))
        .or_else(|| space::shortage(changing, route()))
}

fn silent_node(changing: &ChangingVolume<'_>, migration: &Migration) -> Option<Blocked> {
    let is_silent = |brick: &&Brick| changing.cx.node_facts(&brick.node).is_absent() && !migration.lost.contains(brick);
    let node = &changing.volume.bricks.iter().find(is_silent)?.node;
    let hint = format!("bring {node} back; if it is gone for good, add `state: absent` to its entry below `nodes`");
    Some(Blocked::new(Cause::Unknown, format!("{node} has a brick, and is drained or does not answer"), hint))
}

/// While a brick is lost, no heal can be seen to end. So a brick that an earlier operation has added may still be empty.
fn earlier_move(changing: &ChangingVolume<'_>, migration: &Migration) -> Option<Blocked> {
    let ChangingVolume { cx, gluster, name: volume_name, volume, .. } = changing;
    let lost = &migration.lost;
    let is_other = |node: &&NodeName| !lost.is_empty() && !lost.iter().any(|brick| brick.node == **node);
    let removed = volume.absent_bricks.iter().filter(|brick| !gluster.has_brick(volume_name, brick));
    let earlier = removed.map(|brick| &brick.node).chain(&cx.spec.absent.nodes).find(is_other)?;
    let because = format!("{} is not available, and the replacement for {earlier} may be incomplete", names(lost));
    let hint = format!(
        "bring it back; or, if the other bricks of its set have all files, delete {earlier} from `absentBricks` and \
         from the absent nodes"
    );
    Rule::ReplaceBesideOfflineBrick.block(because, hint)
}

/// Nothing shows what a lost brick had. So it may only go if the others have each acknowledged write by design, or if
/// no service depends on that.
fn lost_bricks(changing: &ChangingVolume<'_>, migration: &Migration, next: &BrickOperation) -> Option<Blocked> {
    let ChangingVolume { cx, name: volume_name, volume, .. } = changing;
    let (lost, layout) = (&migration.lost, changing.layout());
    let node = &lost.first()?.node;
    let because = |problem: &str| format!("{} is not available, and {problem}", names(lost));
    let new_machine = format!("bring it back, or keep it in `bricks` and run {}", cx.suggest(Next::Replace(node)));
    if volume.set_size() == 1 {
        let hint = "bring it back, or create the volume again and restore its files from a backup";
        return Some(Blocked::new(Cause::Refused, because("no other brick has its files"), hint));
    }
    if !next.leaving().iter().any(|brick| lost.contains(brick)) || matches!(next, BrickOperation::Evacuate(_)) {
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
