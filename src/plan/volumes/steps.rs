//! The steps that change a volume.

use std::collections::BTreeSet;

use super::options::OptionChanges;
use crate::desired::roles::Lockstep;
use crate::desired::roles::VolumeAccess;
use crate::desired::{Brick, Volume, conditions, subjects, volume_shape};
use crate::model::{
    Cause, Command, Condition, Difference, Hazard, Lane, Next, NodeName, Place, Risk, Sentence, Step, Subject,
    SubjectKind, SubjectState, Verb, VolumeName,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::roles::LockstepState;
use crate::plan::planner::Assessment;
use crate::plan::roles::AccessOptions;
use crate::tools::gluster;
use crate::tools::gluster_options::special::TRASH;

/// Plans one volume. This file builds the individual steps; `planner.rs` decides which are needed.
pub(super) struct VolumePlanner<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) gluster: &'a GlusterState,
    /// The nodes of the trusted pool that are connected. A `gluster` command can run on any of them.
    pub(super) gluster_nodes: &'a Place,
    pub(super) name: &'a VolumeName,
    pub(super) volume: &'a Volume,
}

impl VolumePlanner<'_> {
    pub(super) fn subject(&self) -> Subject {
        subjects::volume(self.name)
    }

    /// Creates a step that runs a `gluster` command. It waits until all peers are connected, because two peers that
    /// change a volume while disconnected reject each other.
    pub(super) fn step(&self, verb: Verb, summary: impl Into<Sentence>, command: Command) -> Step {
        let step =
            Step::run(&self.subject(), verb, summary, self.gluster_nodes.clone(), command).in_lane(Lane::Gluster);
        self.gluster.pool.disconnected().map(conditions::in_pool).fold(step, Step::requires)
    }

    pub(super) fn create(&self) -> Step {
        let shape = self.volume.shape();
        let mut step = self.step(
            Verb::Create,
            format!("create volume {} ({})", self.name, volume_shape::describe(shape, self.volume.bricks.len())),
            gluster::create(self.name.as_str(), shape, &self.brick_names(&self.volume.bricks), self.force()),
        );
        for (index, brick) in self.volume.bricks.iter().enumerate() {
            let called = brick.gluster_name(self.cx.spec);
            step = step
                .because(Difference::new(format!("brick {}", index + 1), called))
                .requires(conditions::brick_ready(brick));
        }
        self.node_requirements(&self.volume.bricks).fold(step, Step::requires).provides(exists(self.name))
    }

    fn brick_names<'b>(&self, bricks: impl IntoIterator<Item = &'b Brick>) -> Vec<String> {
        bricks.into_iter().map(|brick| brick.gluster_name(self.cx.spec)).collect()
    }

    /// What the nodes of `bricks` need before they can hold bricks.
    fn node_requirements<'b>(&self, bricks: impl IntoIterator<Item = &'b Brick>) -> impl Iterator<Item = Condition> {
        let holders: BTreeSet<&NodeName> = bricks.into_iter().map(|brick| &brick.node).collect();
        holders.into_iter().flat_map(|node| conditions::can_hold_bricks(self.cx.spec, node))
    }

    /// Whether to run `gluster` with `force`: only if the spec allows bricks on the root file system, or has two bricks of
    /// a set on one node, which needs an exception.
    fn force(&self) -> bool {
        let shares_a_node =
            |set: &[Brick]| set.iter().map(|brick| &brick.node).collect::<BTreeSet<_>>().len() < set.len();
        let mut sets = self.volume.bricks.chunks(self.volume.set_size());
        self.volume.allow_root_partition || sets.any(shares_a_node)
    }

    pub(super) fn start(&self) -> Step {
        let mut step = self
            .step(Verb::Start, format!("start volume {}", self.name), gluster::start(self.name.as_str(), false))
            .because(Difference::state("state", "stopped", "started"))
            .provides(started(self.name))
            .provides(conditions::volume_usable(self.name));
        for brick in self.gluster.planned_bricks(self.cx, self.name, self.volume) {
            step = step.requires(conditions::brick_ready(brick)).provides(conditions::brick_served(brick));
        }
        step
    }

    pub(super) fn set(&self, changes: &OptionChanges) -> Step {
        if changes.why.is_empty() {
            let command = gluster::set(self.name.as_str(), &changes.set);
            let step = self.step(Verb::Set, format!("adopt volume {}", self.name), command);
            return Step { adopts: vec![self.subject().to_string()], ..step };
        }
        let number = changes.set.len();
        let plural = if number == 1 { "" } else { "s" };
        let summary = Sentence::new(format!("set {number} option{plural}")).of_volume(self.name);
        let mut step = self.step(Verb::Set, summary, gluster::set(self.name.as_str(), &changes.set));
        step.why.clone_from(&changes.why);
        if changes.set.keys().any(|option| VolumeAccess.comes_first(option)) {
            step = step.provides(self.subject().is(SubjectState::Configured));
        }
        if changes.set.contains_key(TRASH) { step.provides(self.has_feature(TRASH)) } else { step }
    }

    /// The condition that the option `feature` of the volume is on.
    pub(super) fn has_feature(&self, feature: &str) -> Condition {
        Subject::new(SubjectKind::Option, format!("{feature} of volume {}", self.name)).is(SubjectState::InForce)
    }

    pub(super) fn stop(&self) -> Step {
        self.step(Verb::Stop, format!("stop volume {}", self.name), gluster::stop(self.name.as_str()))
            .because(Difference::state("state", "started", "stopped"))
            .at_risk(Risk::Disruptive, format!("clients lose access to volume {}", self.name))
            .endangers(Hazard::Access(self.name.clone()))
            .provides(self.subject().is(SubjectState::Stopped))
    }

    /// The blocked step for bricks of `node` that have other paths in the spec. Moving them discards the old bricks, so
    /// a user has to request it.
    pub(super) fn blocked_relocation(&self, there: &gluster::VolumeInfo, node: &NodeName) -> Step {
        let pairs = self.volume.bricks.iter().zip(&there.bricks);
        let moved = pairs.filter(|(desired, existing)| desired.path.as_str() != existing.path);
        let moved: Vec<String> =
            moved.map(|(desired, existing)| format!("{}, not {}", existing.path, desired.path)).collect();
        let because = format!("its bricks on {node} are at other paths: {}", moved.join("; "));
        let hint = format!(
            "to keep them, correct the paths in the spec; to move them, list the old ones in `absentBricks`; if they are \
             lost, run {}",
            self.cx.suggest(Next::Replace(node))
        );
        let summary = format!("move the bricks of volume {} on {node}", self.name);
        Step::blocked(&self.subject(), Verb::Move, summary, Cause::Refused, because, hint)
    }

    pub(super) fn grow(&self, there: &gluster::VolumeInfo, new: &[&Brick], raise: bool) -> Step {
        let shape = self.volume.shape();
        let now = volume_shape::describe(volume_shape::of_existing(there), there.bricks.len());
        let then = volume_shape::describe(shape, self.volume.bricks.len());
        let names = self.brick_names(new.iter().copied());
        // glusterd takes new bricks of different sets for one set, and wants them on different nodes. That the bricks
        // of each set are on different nodes was checked in the spec.
        let nodes: BTreeSet<&NodeName> = new.iter().map(|brick| &brick.node).collect();
        let force = self.force() || (raise && nodes.len() < new.len());
        let command = gluster::add_bricks(self.name.as_str(), raise.then_some(shape), &names, force);
        let mut step = self
            .step(Verb::Grow, format!("grow volume {} to {then}", self.name), command)
            .because(Difference::changed("shape", now, then))
            .endangers(Hazard::OpenFiles(self.name.clone()))
            .requires(started(self.name));
        if volume_shape::set_size(volume_shape::of_existing(there)) > 1 {
            step = step.endangers(Hazard::Replicas(self.name.clone()));
        }
        for (brick, name) in new.iter().zip(names) {
            step = step.because(Difference::new("brick", name)).requires(conditions::brick_ready(brick));
        }
        step = self.node_requirements(new.iter().copied()).fold(step, Step::requires);
        let impact = if raise {
            "self-heal copies all files to the new bricks while clients continue to read and write".to_owned()
        } else if self.volume.migration.is_some() {
            "new files are spread over all bricks".to_owned()
        } else {
            let rebalance = self.cx.suggest(Next::Rebalance(self.name.as_str()));
            format!(
                "new files are spread over all bricks; existing files stay where they are until you run {rebalance}"
            )
        };
        step.at_risk(Risk::Safe, impact)
    }
}

/// The condition that the volume exists.
pub(super) fn exists(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::Created)
}

pub(super) fn started(volume: &VolumeName) -> Condition {
    subjects::volume(volume).is(SubjectState::Started)
}

/// The step that triggers self-heal of a volume. `None` if it has already run during this reconcile run, or if
/// the volume is set up for lockstep: the command fails without the self-heal daemon.
pub(crate) fn heal_now(cx: &PlanContext<'_>, gluster: &GlusterState, name: &str) -> Option<Step> {
    // Only a node with heal marks can remove those of a symbolic link.
    let has_marks = |node: &NodeName| {
        let bricks = cx.spec.volumes.get(name).into_iter().flat_map(|it| &it.bricks).filter(|it| it.node == *node);
        bricks.filter_map(|it| gluster.brick_dir(node, it.path.as_str())).any(|dir| dir.pending > Some(0))
    };
    let mut nodes = gluster.pool.connected.clone();
    nodes.sort_by_key(|node| !has_marks(node));
    let (place, summary) = (Place::AnyOf(nodes), format!("heal volume {name} now"));
    let now =
        Step::run(&Subject::new(SubjectKind::Volume, name), Verb::HealNow, summary, place, gluster::resume_heal(name));
    (!cx.intent.ran.contains(&now.id) && !Lockstep.has_options(gluster, name)).then(|| now.in_lane(Lane::Gluster))
}

/// Makes a step wait until all bricks of the volume run and are healed.
///
/// The hazard makes each plan look for a split-brain, which takes minutes during a large heal. A service may be waiting
/// for that plan to start it again. So the step gets the hazard only once it waits for nothing else.
pub(crate) fn needs_all_bricks(step: Step, (name, volume): (&VolumeName, &Volume), found: &Assessment) -> Step {
    let step = step.requires(conditions::volume_healed(name));
    if volume.is_redundant() && step.requires.iter().all(|condition| found.met.contains(condition)) {
        return step.endangers(Hazard::Replicas(name.clone()));
    }
    step
}
