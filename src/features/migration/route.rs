//! Finds the operations of GlusterFS that take the old bricks out of a volume, from its bricks and those of the spec.
//!
//! The route is found anew for each plan, and only its first operation is run. So nothing has to be stored.

use crate::desired::Brick;
use crate::desired::migration::{BrickOperation, BrickSetLayout, NoRoute};
use crate::desired::volume_shape::{describe, set_size};
use crate::tools::gluster::VolumeShape;

const IN_TWO_RUNS: &str = "make one change at a time: remove or move bricks, apply the spec, and then add the others";
const COPY: &str = "create a second volume, and copy the data";

pub(super) fn is_same(one: &Brick, other: &Brick) -> bool {
    one.node == other.node && one.path == other.path
}

pub(super) fn name(brick: &Brick) -> String {
    format!("{}:{}", brick.node, brick.path)
}

pub(super) fn names(bricks: &[Brick]) -> String {
    bricks.iter().map(name).collect::<Vec<_>>().join(", ")
}

impl BrickOperation {
    /// The old bricks that the operation takes out of the volume.
    pub(super) fn leaving(&self) -> &[Brick] {
        match self {
            Self::Grow(_) => &[],
            Self::Evacuate(bricks) | Self::Lower { bricks, .. } => bricks,
            Self::Replace { old, .. } => std::slice::from_ref(old),
        }
    }

    pub(super) fn summary(&self) -> String {
        match self {
            Self::Grow(BrickSetLayout { shape, bricks }) => format!("grow to {}", describe(*shape, bricks.len())),
            Self::Evacuate(bricks) | Self::Lower { bricks, .. } => format!("remove {}", names(bricks)),
            Self::Replace { old, new } => format!("replace {} with {}", name(old), name(new)),
        }
    }
}

impl BrickSetLayout {
    pub(super) fn sets(&self) -> std::slice::Chunks<'_, Brick> {
        self.bricks.chunks(set_size(self.shape))
    }

    pub(super) fn set_of(&self, brick: &Brick) -> &[Brick] {
        self.sets().find(|set| set.contains(brick)).unwrap_or_default()
    }

    pub(super) fn is_arbiter(&self, brick: &Brick) -> bool {
        self.shape.arbiter > 0 && self.set_of(brick).last() == Some(brick)
    }

    /// Bricks with the same role can replace each other. Each brick of a disperse set has another part of the data.
    fn role(&self, brick: &Brick) -> Option<usize> {
        let has_fixed_place = self.shape.disperse > 0 || self.is_arbiter(brick);
        self.set_of(brick).iter().position(|other| other == brick).filter(|_| has_fixed_place)
    }

    /// The sets that have one of `bricks`.
    fn sets_with<'a>(&'a self, bricks: &'a [Brick]) -> impl Iterator<Item = &'a [Brick]> {
        self.sets().filter(|set| set.iter().any(|brick| bricks.contains(brick)))
    }

    /// The bricks of the sets that share none with `other`.
    fn sets_outside(&self, other: &Self) -> Vec<Brick> {
        self.sets().filter(|set| other.sets_with(set).next().is_none()).flatten().cloned().collect()
    }

    pub(super) fn after(&self, operation: &BrickOperation) -> Self {
        let kept = || self.bricks.iter().filter(|brick| !operation.leaving().contains(brick)).cloned().collect();
        match operation {
            BrickOperation::Grow(grown) => grown.clone(),
            BrickOperation::Evacuate(_) => Self { shape: self.shape, bricks: kept() },
            BrickOperation::Lower { replica, .. } => {
                Self { shape: VolumeShape { replica: *replica, arbiter: 0, ..self.shape }, bricks: kept() }
            }
            BrickOperation::Replace { old, new } => {
                let bricks = self.bricks.iter().map(|brick| if brick == old { new } else { brick });
                Self { shape: self.shape, bricks: bricks.cloned().collect() }
            }
        }
    }
}

/// The operations after which `now` has only bricks of `goal`. Those that it still lacks then are ordinary growth.
pub(super) fn find(
    now: &BrickSetLayout,
    goal: &BrickSetLayout,
    lost: &[Brick],
) -> Result<Vec<BrickOperation>, NoRoute> {
    check_kept_bricks(now, goal)?;
    let (mut now, mut route) = (now.clone(), Vec::new());
    while !now.bricks.iter().all(|brick| goal.bricks.contains(brick)) {
        let operation = next(&now, goal, lost)?;
        now = now.after(&operation);
        route.push(operation);
    }
    let is_in_order = now.sets().zip(goal.sets()).all(|(set, wanted)| wanted.contains(&set[0]));
    let adds_sets = goal.sets().len() > now.sets().len();
    if now.bricks.len() < goal.bricks.len() && (!is_in_order || (adds_sets && now.shape != goal.shape)) {
        let because = "the spec also changes the replica count, and has new sets or another order of sets";
        return Err(NoRoute { because: because.to_owned(), hint: IN_TWO_RUNS });
    }
    Ok(route)
}

fn check_kept_bricks(now: &BrickSetLayout, goal: &BrickSetLayout) -> Result<(), NoRoute> {
    let refuse = |because, hint| Err(NoRoute { because, hint });
    if (now.shape.disperse, now.shape.redundancy) != (goal.shape.disperse, goal.shape.redundancy) {
        return refuse(format!("it is {}, and its type cannot change", describe(now.shape, now.bricks.len())), COPY);
    }
    let is_split = |of: &BrickSetLayout, by: &BrickSetLayout| of.sets().any(|set| by.sets_with(set).count() > 1);
    if is_split(now, goal) || is_split(goal, now) {
        let hint = "bricks form sets in the order of the list: keep the remaining bricks of each set together";
        return refuse("the spec puts bricks into other sets than they are in".to_owned(), hint);
    }
    match now.bricks.iter().find(|brick| goal.bricks.contains(brick) && now.role(brick) != goal.role(brick)) {
        Some(brick) if now.shape.disperse > 0 => {
            let hint = "write each new brick in the place of the one that it replaces";
            refuse(format!("{} has another place in its disperse set", name(brick)), hint)
        }
        Some(brick) => {
            let hint = "give it another directory, and add the old one to `absentBricks`";
            refuse(format!("{} cannot change between an arbiter and a full replica", name(brick)), hint)
        }
        None => Ok(()),
    }
}

fn next(now: &BrickSetLayout, goal: &BrickSetLayout, lost: &[Brick]) -> Result<BrickOperation, NoRoute> {
    let (old_sets, new_sets) = (now.sets_outside(goal), goal.sets_outside(now));
    if !old_sets.is_empty() {
        // New sets come first, so that the files move only once.
        return if !new_sets.is_empty() && now.shape == goal.shape {
            Ok(BrickOperation::Grow(BrickSetLayout { shape: now.shape, bricks: [&*now.bricks, &new_sets].concat() }))
        } else if old_sets.len() < now.bricks.len() {
            Ok(BrickOperation::Evacuate(old_sets))
        } else {
            Err(NoRoute { because: "the spec changes the replica count and all bricks".to_owned(), hint: IN_TWO_RUNS })
        };
    }
    let moves: Vec<Option<(&Brick, &Brick)>> = now.sets().map(|set| next_move(now, goal, set, lost)).collect();
    if let Some(grown) = with_third_replicas(now, &moves, lost) {
        return Ok(BrickOperation::Grow(grown));
    }
    match moves.into_iter().flatten().min_by_key(|(old, _)| !lost.contains(old)) {
        Some((old, new)) => Ok(BrickOperation::Replace { old: old.clone(), new: new.clone() }),
        None => lower(now, goal),
    }
}

/// An old brick of `set` and the new one that takes its place. No node ever gets two bricks of a set.
fn next_move<'a>(
    now: &BrickSetLayout,
    goal: &'a BrickSetLayout,
    set: &'a [Brick],
    lost: &[Brick],
) -> Option<(&'a Brick, &'a Brick)> {
    let new = goal.sets_with(set).flatten().filter(|brick| !set.contains(brick));
    let pairs = new.flat_map(|new| set.iter().filter(|old| !goal.bricks.contains(old)).map(move |old| (old, new)));
    let fits = |(old, new): &(&Brick, &Brick)| {
        now.role(old) == goal.role(new) && set.iter().all(|other| other == *old || other.node != new.node)
    };
    pairs.filter(fits).min_by_key(|(old, _)| !lost.contains(old))
}

/// Replacing one of two replicas would leave a single copy until the heal ends. So the new brick becomes a third
/// replica first, which GlusterFS allows only for all sets at once.
fn with_third_replicas(
    now: &BrickSetLayout,
    moves: &[Option<(&Brick, &Brick)>],
    lost: &[Brick],
) -> Option<BrickSetLayout> {
    let grown = |(set, next): (&[Brick], &Option<(&Brick, &Brick)>)| {
        let (_, new) = next.filter(|(old, new)| old.node != new.node)?;
        Some([set, std::slice::from_ref(new)].concat())
    };
    let sets: Vec<Vec<Brick>> = now.sets().zip(moves).map(grown).collect::<Option<_>>()?;
    let shape = VolumeShape { replica: 3, ..now.shape };
    (now.shape.replica == 2 && lost.is_empty()).then(|| BrickSetLayout { shape, bricks: sets.concat() })
}

/// Removes one replica from each set. Of a set with an arbiter, glusterd removes only the arbiter.
fn lower(now: &BrickSetLayout, goal: &BrickSetLayout) -> Result<BrickOperation, NoRoute> {
    let can_go = |brick: &&Brick| !goal.bricks.contains(brick) && (now.shape.arbiter == 0 || now.is_arbiter(brick));
    let bricks: Option<Vec<Brick>> = now.sets().map(|set| set.iter().find(can_go).cloned()).collect();
    match bricks.filter(|_| now.shape.disperse == 0) {
        Some(bricks) => Ok(BrickOperation::Lower { bricks, replica: now.shape.replica - 1 }),
        None => Err(NoRoute {
            because: "GlusterFS cannot make these changes in any order".to_owned(),
            hint: "move one brick of each set at a time, to a node that has no other brick of that set",
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::desired::Volume;

    /// `3a: a b c` is `replica: 3` with an arbiter, `3d` is `disperse: 3`. `a2` is a second brick of node `a`.
    fn layout(text: &str) -> BrickSetLayout {
        let (shape, bricks) = text.split_once(": ").unwrap();
        let bricks: Vec<String> = bricks.split(' ').map(|brick| format!("{}:/{brick}", &brick[..1])).collect();
        let count: u32 = shape[..1].parse().unwrap();
        let volume = match &shape[1..] {
            "d" => serde_json::json!({ "disperse": count, "bricks": bricks }),
            "a" => serde_json::json!({ "replica": count, "arbiter": 1, "bricks": bricks }),
            _ => serde_json::json!({ "replica": count, "bricks": bricks }),
        };
        let volume: Volume = serde_json::from_value(volume).unwrap();
        BrickSetLayout { shape: volume.shape(), bricks: volume.bricks }
    }

    fn route(now: &str, goal: &str, lost: &[Brick]) -> String {
        let text = match find(&layout(now), &layout(goal), lost) {
            Ok(route) => route.iter().map(BrickOperation::summary).collect::<Vec<_>>().join("; "),
            Err(refusal) => refusal.because,
        };
        ["a:/", "b:/", "c:/", "d:/", "e:/"].iter().fold(text, |text, prefix| text.replace(prefix, ""))
    }

    #[test]
    fn each_change_has_the_route_that_keeps_the_most_copies() {
        for (now, goal, expected) in [
            ("3: a b c", "2: a b", "remove c"),
            ("3a: a b c", "2: b a", "remove c"),
            ("3: a b c", "3a: a b c2", "remove c"),
            ("3a: a b c", "3: a b c2", "remove c"),
            ("3: a b c", "1: b", "remove a; remove c"),
            ("3: a b c", "3: d b c", "replace a with d"),
            ("3: a b c", "2: a d", "replace b with d; remove c"),
            ("3a: a b c", "3a: a c2 b2", "remove c; grow to replica 3; remove b"),
            ("2: a b", "2: a c", "grow to replica 3; remove b"),
            ("2: a b", "2: a b2", "replace b with b2"),
            ("2: a b c d", "2: a e c d", "replace b with e"),
            ("2: a b a2 b2", "2: a2 b2", "remove a, b"),
            ("1: a b", "1: a c", "grow to distributed over 3; remove b"),
            ("3: a b c a2 b2 c2", "2: a b", "remove a2, b2, c2; remove c"),
            ("3d: a b c", "3d: d b e", "replace a with d; replace c with e"),
        ] {
            assert_eq!(route(now, goal, &[]), expected, "{now} → {goal}");
        }
    }

    #[test]
    fn a_lost_brick_is_replaced_first_and_never_waited_for() {
        let lost = layout("1: c").bricks;
        assert_eq!(route("3: a b c", "3: a d e", &lost), "replace c with d; replace b with e");
        assert_eq!(route("2: a c", "2: a d", &lost), "replace c with d");
    }

    #[test]
    fn an_impossible_change_is_refused_as_a_whole() {
        for (now, goal, expected) in [
            ("3d: a b c", "2: a b", "its type cannot change"),
            ("3d: a b c", "3d: b a d", "a has another place"),
            ("3a: a b c", "2: a c", "c cannot change between an arbiter and a full replica"),
            ("2: a b c d", "2: a c", "other sets"),
            ("2: a b", "3: c d e", "the replica count and all bricks"),
            ("2: a b a2 b2", "3: a b c a3 b3 c3", "has new sets"),
        ] {
            assert!(route(now, goal, &[]).contains(expected), "{now} → {goal}: {}", route(now, goal, &[]));
        }
    }
}
