//! Plans the split-brain guard: it checks the bricks of a node that was down before glusterd starts them.
//!
//! In a split-brain, each of two replicas has changes that the other lacks. A database that runs on one of them crashes
//! as soon as the other comes online. A script on each node keeps glusterd from starting such a brick, even while
//! bricklayer does not run. This planner installs the script, and explains why glusterd is not started.
//!
//! The script asks the process of the other brick. If that is stopped, this planner compares the replicas instead.

use std::collections::BTreeMap;

use super::files;
use super::planner::{Assessment, Planner};
use super::safety::Rule;
use crate::desired::roles::Lockstep;
use crate::desired::{Brick, Spec, Volume, conditions, heal_gates, lockstep, subjects};
use crate::model::{
    Blocked, Cause, Command, Difference, Next, NodeName, Observed, Place, Sentence, Step, Verb, VolumeName,
};
use crate::observed::gluster::GlusterState;
use crate::observed::roles::LockstepState;
use crate::observed::{PlanContext, systemd_units};
use crate::tools::disks::BrickDir;
use crate::tools::guard::{self, GuardedPair, SCRIPT_FILE, UNIT_FILE};
use crate::tools::{gluster, node, systemd};

pub(super) struct SplitBrainGuard;

impl Planner for SplitBrainGuard {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let guarded = guarded(cx.spec);
        if !cx.spec.has_manager() || cx.spec.volumes.is_empty() {
            return;
        }
        let gluster = GlusterState::observed(cx);
        if matches!(gluster.volumes, Observed::Unknown(_)) {
            // The names by which the bricks are reached are unknown.
            return;
        }
        let owner = format!("cluster {}", cx.spec.cluster);
        for name in cx.spec.nodes.keys() {
            let pairs = pairs(&gluster, &guarded, name);
            let unit = cx.query(name, &node::text_of(UNIT_FILE));
            // A lockstep volume has no pairs, but its bricks must also survive a crash of glusterd. A volume that has got
            // a third brick has none either, and the installed guard must forget its old ones.
            let is_installed = unit.known().is_some_and(Option::is_some);
            if pairs.is_empty() && lockstep::volumes_on(cx.spec, name).next().is_none() && !is_installed {
                continue;
            }
            let replicas: Vec<GuardedPair<'_>> = pairs.iter().map(|pair| pair.parameters(cx.spec, &gluster)).collect();
            let text = guard::unit(&owner, &replicas);
            guard::INSTALLATION.assess_files(cx, name, found);
            // Without the script, the unit would keep glusterd from starting.
            let unit = files::compare((UNIT_FILE, name), &unit, &text, node::write, found);
            let is_written = unit.is_some();
            let mut switching = lockstep::volumes_on(cx.spec, name);
            let keeps_pairs = switching.any(|volume| Lockstep.awaits_switch(cx, volume, &cx.spec.volumes[volume]));
            let switched = keeps_pairs.then(|| conditions::pacemaker_configured(cx.spec));
            let required = [conditions::file_written(SCRIPT_FILE, name)].into_iter().chain(switched);
            found.steps.extend(unit.map(|step| required.fold(step, Step::requires)));
            found.steps.extend(reload_systemd(cx, name, is_written));
        }
    }
}

/// A brick of a node, and another replica of its data.
struct BrickPair<'a> {
    name: &'a VolumeName,
    own: &'a Brick,
    other: &'a Brick,
}

impl BrickPair<'_> {
    /// The arguments of the split-brain guard script for this pair of bricks.
    fn parameters(&self, spec: &Spec, gluster: &GlusterState) -> GuardedPair<'_> {
        let Self { name, own, other } = self;
        let host = gluster.host(spec, name, other);
        GuardedPair { volume: name.as_str(), here: own.path.as_str(), host, there: other.path.as_str() }
    }
}

/// The volumes to check for split-brain before glusterd starts: those with a heal gate whose two replicas may diverge.
///
/// A brick's list does not show which replica lacks an entry. With three replicas, two that are up to date both list
/// entries while the third is away. The guard would take that for a split-brain, and self-heal needs all bricks.
fn guarded(spec: &Spec) -> BTreeMap<&VolumeName, &Volume> {
    let may_diverge = |(_, volume): &(&VolumeName, &Volume)| volume.may_diverge() && volume.set_size() == 2;
    if spec.has_manager() {
        heal_gates::volumes(spec).into_iter().filter(may_diverge).collect()
    } else {
        BTreeMap::new()
    }
}

/// The volumes that the installed guard checks. It keeps a lockstep volume until that is switched.
fn checked<'a>(cx: &'a PlanContext<'_>) -> BTreeMap<&'a VolumeName, &'a Volume> {
    let mut volumes = guarded(cx.spec);
    volumes.extend(lockstep::volumes(cx.spec).filter(|(name, volume)| Lockstep.awaits_switch(cx, name, volume)));
    volumes
}

/// The existing bricks of `node`, each with every other replica.
fn pairs<'a>(
    gluster: &'a GlusterState,
    guarded: &BTreeMap<&'a VolumeName, &'a Volume>,
    node: &NodeName,
) -> Vec<BrickPair<'a>> {
    let mut pairs = Vec::new();
    for (&name, &volume) in guarded {
        for set in gluster.bricks(name, volume).chunks(volume.set_size()) {
            let (own, others): (Vec<&Brick>, Vec<&Brick>) = set.iter().partition(|brick| brick.node == *node);
            for own in own {
                pairs.extend(others.iter().map(|other| BrickPair { name, own, other }));
            }
        }
    }
    pairs
}

/// Reloads systemd after glusterd's unit has changed, or if this plan changes it (`is_written`).
fn reload_systemd(cx: &PlanContext<'_>, name: &NodeName, is_written: bool) -> Option<Step> {
    let units = systemd_units::of_node(cx, name);
    let unit = systemd_units::glusterd(units.known()?);
    let step = || {
        let summary = Sentence::new("reload systemd unit files").on(name);
        let step = Step::run(&subjects::guard(name), Verb::Reload, summary, Place::On(name.clone()), systemd::reload());
        let step = step.because(Difference::file(gluster::UNIT, true));
        if is_written { step.requires(conditions::file_written(UNIT_FILE, name)).provisional_if(true) } else { step }
    };
    (unit.needs_reload || (is_written && unit.loaded)).then(step)
}

/// Whether the plan reloads systemd on a node. One reload is enough for all units.
pub(super) fn reloads_systemd(name: &NodeName, found: &Assessment) -> bool {
    let reload = subjects::guard(name).step_id(Verb::Reload);
    found.steps.iter().any(|step| step.id == reload)
}

/// The blocked step that keeps glusterd on node `name` stopped, if one of its bricks is or may be in split-brain.
pub(super) fn why_not_started(cx: &PlanContext<'_>, name: &NodeName) -> Option<Step> {
    let guarded = checked(cx);
    if guarded.is_empty() {
        return None;
    }
    let gluster = GlusterState::observed(cx);
    pairs(&gluster, &guarded, name).iter().find_map(|pair| why_not_served(cx, &gluster, pair))
}

/// The command that starts glusterd on node `name`, if its guard would wait for stopped bricks that list nothing to
/// heal. Starting these first would show clients only a stale replica, and their own glusterd may be waiting too.
pub(super) fn start_despite_stopped_bricks(cx: &PlanContext<'_>, name: &NodeName) -> Option<Command> {
    let guarded = checked(cx);
    if guarded.is_empty() {
        return None;
    }
    let gluster = GlusterState::observed(cx);
    let listed_by_stopped = |brick: &Brick| {
        gluster.brick_dir(&brick.node, brick.path.as_str()).filter(|dir| dir.process.is_none()).map(stale_elsewhere)
    };
    let waits =
        |pair: &&BrickPair<'_>| listed_by_stopped(pair.own) > Some(0) && listed_by_stopped(pair.other) == Some(0);
    let pairs = pairs(&gluster, &guarded, name);
    let awaited: Vec<_> = pairs.iter().filter(waits).map(|pair| pair.parameters(cx.spec, &gluster)).collect();
    (!awaited.is_empty()).then(|| guard::start_without(&awaited))
}

/// Whether the brick process of `own` is not running, and each brick has changes that the other lacks.
pub(super) fn have_diverged(gluster: &GlusterState, own: &Brick, other: &Brick) -> bool {
    let lists =
        |brick: &Brick| gluster.brick_dir(&brick.node, brick.path.as_str()).filter(|dir| stale_elsewhere(dir) > 0);
    lists(own).is_some_and(|own| own.process.is_none()) && lists(other).is_some()
}

/// How many entries a brick has that other replicas lack.
fn stale_elsewhere(dir: &BrickDir) -> u64 {
    dir.pending.unwrap_or(0)
}

/// A blocked "start glusterd" step, if the node's brick is offline and is or may be in split-brain with the other one.
fn why_not_served(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    BrickPair { name, own, other }: &BrickPair<'_>,
) -> Option<Step> {
    let dir = |brick: &Brick| gluster.brick_dir(&brick.node, brick.path.as_str());
    let here = dir(own).filter(|here| here.process.is_none() && stale_elsewhere(here) > 0)?;
    let (own_copy, other_copy) = (own.gluster_name(cx.spec), other.gluster_name(cx.spec));
    let blocked = match dir(other) {
        Some(there) if stale_elsewhere(there) == 0 => None,
        Some(there) => {
            let because = format!(
                "volume {name} is in split-brain: {own_copy} has {} entries that {other_copy} lacks, which has {} that \
                 {own_copy} lacks",
                stale_elsewhere(here),
                stale_elsewhere(there)
            );
            let hint =
                format!("choose the replica to keep, the other is lost: {}", cx.suggest(Next::Recover("NAME", "NODE")));
            Rule::DivergedBrick.block(because, hint)
        }
        None => {
            let because = format!(
                "volume {name} may be in split-brain: {own_copy} has {} entries that {other_copy} lacks, and \
                 {other_copy} cannot be checked",
                stale_elsewhere(here)
            );
            let hint = format!(
                "bring {lost} back; if it is off for good, run {confirm_off}",
                lost = other.node,
                confirm_off = cx.suggest(Next::ConfirmOff(&other.node))
            );
            Some(Blocked::new(Cause::Unknown, because, hint))
        }
    };
    Some(blocked?.step(&subjects::node(&own.node), Verb::Glusterd, format!("start glusterd on {}", own.node)))
}

/// The nodes whose glusterd stays stopped because a split-brain with the dead node `lost` cannot be ruled out.
pub(super) fn nodes_waiting_for<'a>(cx: &'a PlanContext<'_>, lost: &NodeName) -> Vec<&'a NodeName> {
    let guarded = checked(cx);
    if guarded.is_empty() {
        return Vec::new();
    }
    let gluster = GlusterState::observed(cx);
    let waits = |name: &&NodeName| {
        let off =
            systemd_units::of_node(cx, name).known().is_some_and(|units| !systemd_units::glusterd(units).active());
        let pairs = pairs(&gluster, &guarded, name);
        off && pairs.iter().any(|pair| pair.other.node == *lost && why_not_served(cx, &gluster, pair).is_some())
    };
    cx.spec.nodes.keys().filter(|name| *name != lost).filter(waits).collect()
}

/// Starts glusterd on a node although the replica on `lost` cannot be checked.
pub(super) fn serve_without(name: &NodeName, lost: &NodeName) -> Step {
    let summary = Sentence::new(format!("start glusterd without waiting for {lost}")).on(name);
    Step::run(&subjects::guard(name), Verb::ServeAlone, summary, Place::On(name.clone()), guard::start_without_peers())
}
