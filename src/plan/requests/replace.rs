//! Plans `node replace`: a new machine takes the place of a node whose disks are lost, with its name and addresses.
//!
//! Most steps are those of every plan: `pool` gives the machine the UUID of the lost node, and `bricks` makes the empty
//! directories. This file fills them from the other replicas, one set after the other.
//!
//! A brick at its old path is reset. glusterd finds its directory only when it starts, so it is restarted first. A
//! brick at another path replaces the old one in the volume. Once all bricks are healed, the node joins the cluster as
//! with `node resume`.

use std::time::Duration;

use super::needs::{self, Need};
use super::request::{RequestPlanner, unknown};
use super::resume;
use crate::desired::roles::Lockstep;
use crate::desired::{Brick, Spec, Volume, conditions, lockstep, subjects};
use crate::model::{
    Blocked, Cause, Condition, Difference, Hazard, Lane, Next, NodeName, Observed, Place, Risk, Sentence, Step,
    Subject, SubjectKind, SubjectState, UnknownReason, Verb, VolumeName,
};
use crate::observed::PlanContext;
use crate::observed::brick_health::{awaits_heal_list, needs_filling};
use crate::observed::gluster::GlusterState;
use crate::observed::roles::LockstepState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::stages::Stage;
use crate::plan::pacemaker::{gate_rules, wait_for_services};
use crate::plan::planner::Assessment;
use crate::plan::safety::Rule;
use crate::plan::{gate_agent, rejoin, volumes};
use crate::tools::disks::{self, PathKind};
use crate::tools::pacemaker::with_monitors;
use crate::tools::{gluster, guard, systemd};

/// The polling interval while `node replace` waits for the volume configuration or a heal.
const POLL: Duration = Duration::from_secs(1);

pub(super) struct ReplaceNode<'a>(pub(super) &'a NodeName);

impl RequestPlanner for ReplaceNode<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        update_heal_gates(cluster, found);
        gate_rules::wait_for_opening(cluster, Some(self.0), found);
        let RunningCluster { cx, pacemaker } = *cluster;
        if cx.spec.services.keys().any(|name| cx.intent.ran.contains(&subjects::service(name).step_id(Verb::Resume))) {
            wait_for_services(cx, pacemaker, found);
        }
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        assess(cx, self.0, found);
    }

    fn needs(&self, cx: &PlanContext<'_>, _: &[&Step]) -> Vec<Need> {
        // The split-brain guards of all nodes have the paths of the bricks, which can differ after a replacement.
        let guards =
            cx.spec.nodes.keys().flat_map(|node| [subjects::guard(node), subjects::file(guard::UNIT_FILE, node)]);
        let shrunk = rejoin::volumes_without(cx, self.0).into_iter();
        let grow = shrunk.map(|volume| Need::Step(subjects::volume(volume), Verb::Grow));
        needs::whole_node(cx.spec, self.0).into_iter().chain(guards.map(Need::Subject)).chain(grow).collect()
    }

    fn goal(&self, _: &Spec) -> Condition {
        conditions::node_resumed(self.0)
    }
}

/// Updates the brick paths in the configuration of the heal gates after a brick was replaced.
fn update_heal_gates(cluster: &RunningCluster<'_>, found: &mut Assessment) {
    let configuration = &cluster.pacemaker.cib.configuration;
    let agents = gate_agent::agents(cluster.cx, &cluster.pacemaker.fence_times());
    let candidate = with_monitors(configuration, &agents);
    cluster.apply(&Stage::single(configuration, candidate), found);
}

fn subject(node: &NodeName) -> Subject {
    Subject::new(SubjectKind::Replace, node)
}

/// Queries whether bricks of dispersed volumes have files, in the same round trip as their pending heals. If the answer
/// came later, a heal that began in between would look finished.
fn prefetch_files(cx: &PlanContext<'_>) {
    let coded = cx.spec.volumes.values().filter(|volume| volume.disperse.is_some());
    for brick in coded.flat_map(|volume| &volume.bricks) {
        cx.prefetch(&brick.node, &disks::coded_version(&brick.path));
    }
}

/// A brick on a replacement node that self-heal has to fill from the other replicas.
struct EmptyBrick<'a> {
    name: &'a VolumeName,
    brick: &'a Brick,
    /// The existing brick to replace, if its path differs from the spec. `None` for a reset in place.
    old: Option<&'a Brick>,
}

impl<'a> EmptyBrick<'a> {
    /// Returns `Some` if `brick` needs a full heal, because its data is lost or its path has changed.
    fn new(cx: &PlanContext<'_>, gluster: &'a GlusterState, name: &'a VolumeName, brick: &'a Brick) -> Option<Self> {
        let old = gluster.relocated_brick(name, cx.spec.volumes.get(name)?, brick);
        let lost = || gluster.has_brick(name, brick) && needs_filling(cx, gluster, brick);
        (old.is_some() || lost()).then_some(Self { name, brick, old })
    }
}

/// Plans `node replace`: refills the bricks of the new machine `node`, then lets it rejoin the cluster.
fn assess(cx: &PlanContext<'_>, node: &NodeName, found: &mut Assessment) {
    prefetch_files(cx);
    let gluster = GlusterState::observed(cx);
    let all = resume::bricks(cx, node);
    let empty = all.filter_map(|(name, brick)| EmptyBrick::new(cx, &gluster, name, brick)).collect();
    let replace = Replace { cx, gluster: &gluster, node, empty };
    if let Some(step) = replace.blocked_fill() {
        // Then nothing is done for the node, not even the steps of every plan.
        found.steps.clear();
        return found.add_step(step);
    }
    if !replace.empty.is_empty() {
        replace.learn_volumes(found);
        replace.restart_glusterd(found);
        replace.fill(found);
    }
    resume::assess(cx, node, found);
}

struct Replace<'a> {
    cx: &'a PlanContext<'a>,
    gluster: &'a GlusterState,
    node: &'a NodeName,
    empty: Vec<EmptyBrick<'a>>,
}

impl Replace<'_> {
    fn is(&self, state: SubjectState) -> Condition {
        subject(self.node).is(state)
    }

    /// The blocked step, with its reason, if the empty bricks of the new machine cannot be filled from other replicas.
    fn blocked_fill(&self) -> Option<Step> {
        let summary = format!("fill the bricks on {}", self.node);
        let blocked = |blocked: Blocked| blocked.step(&subject(self.node), Verb::Fill, summary);
        let of_paths = || self.empty.iter().find_map(|empty| self.path_obstacle(empty));
        self.volume_obstacle().or_else(of_paths).or_else(|| self.lockstep_obstacle()).map(blocked)
    }

    /// The daemons never resync from an outdated replica, so a user has to accept the loss first.
    fn lockstep_obstacle(&self) -> Option<Blocked> {
        let (node, spec) = (self.node, self.cx.spec);
        let name =
            Lockstep.volume_depending_on(self.cx, node).filter(|name| self.empty.iter().any(|it| it.name == *name))?;
        let (service, from) =
            (lockstep::service(spec, name)?, lockstep::nodes(&spec.volumes[name]).find(|it| *it != node)?);
        let hint = format!(
            "if that replica is lost, switch {node} off, run {}, and then try again",
            self.cx.suggest(Next::Recover(service.as_str(), from.as_str()))
        );
        Rule::ReplaceOnlyReplica.block(format!("{node} had the only current replica of volume {name}"), hint)
    }

    fn volume_obstacle(&self) -> Option<Blocked> {
        let there = match &self.gluster.volumes {
            Observed::Known(there) => there,
            Observed::Unknown(UnknownReason::NotAsked) => return None,
            Observed::Pending(_) | Observed::Unknown(_) => {
                return Some(unknown(self.cx, "it is not known which volumes exist"));
            }
        };
        let existing =
            self.cx.spec.volumes.iter().filter_map(|(name, volume)| Some((name, volume, there.get(name.as_str())?)));
        let shapes = existing.clone();
        if let Some(obstacle) =
            shapes.into_iter().find_map(|(name, volume, there)| self.shape_obstacle(name, volume, there))
        {
            return Some(obstacle);
        }
        let mut sets = existing.flat_map(|(name, volume, _)| {
            self.gluster.bricks(name, volume).chunks(volume.set_size()).map(move |set| (name, volume, set))
        });
        sets.find_map(|(name, volume, set)| {
            let others: Vec<&Brick> =
                set.iter().filter(|brick| brick.node != *self.node && self.gluster.has_brick(name, brick)).collect();
            if others.len() == set.len() {
                return self.other_set_obstacle(name, &others);
            }
            if !volume.is_redundant() {
                let because = format!("volume {name} has no other replica of the data that was on {}", self.node);
                let hint = "delete the volume, create it again, and restore its files from a backup";
                return Some(Blocked::new(Cause::Refused, because, hint));
            }
            others.into_iter().find_map(|brick| self.surviving_replica_obstacle(name, brick))
        })
    }

    /// Blocks `node replace` if a volume on the node differs from the spec in more than that node's brick paths or
    /// bricks to add.
    fn shape_obstacle(&self, name: &VolumeName, volume: &Volume, there: &gluster::VolumeInfo) -> Option<Blocked> {
        let has = volume.has_brick_on(self.node)
            || there.bricks.iter().any(|brick| self.gluster.node_of(brick) == Some(self.node));
        let because = match volumes::change(volume, there, self.gluster).obstacle_to_replace(self.node) {
            Some(because) if has => because,
            _ => return None,
        };
        let hint = "set its existing bricks in the spec, in the same order; a new machine takes the name of the lost node, \
                    and only the paths of its bricks may differ";
        Some(Blocked::new(Cause::Refused, format!("volume {name} differs from the spec: {because}"), hint))
    }

    /// Why a brick cannot move to a new path: the old one has unhealed changes, the new one is not empty, or either is
    /// unknown.
    fn path_obstacle(&self, EmptyBrick { name, brick, old }: &EmptyBrick<'_>) -> Option<Blocked> {
        let old = (*old)?;
        let Brick { node, path, device, .. } = brick;
        let dir = |brick: &Brick| self.gluster.brick_dir(node, brick.path.as_str());
        match self.gluster.brick_dirs.get(node) {
            // A new machine that lacks the programs to answer.
            Some(Observed::Pending(_)) => return None,
            Some(Observed::Known(_)) => {}
            _ => return Some(unknown(self.cx, format!("it is not known what is at {path} on {node}"))),
        }
        let Some(left) = dir(old) else {
            return Some(unknown(self.cx, format!("it is not known what is at {} on {node}", old.path)));
        };
        if let Some(entries) = left.pending.filter(|entries| *entries > 0) {
            let because =
                format!("{} on {node} has {entries} entries that other replicas of volume {name} lack", old.path);
            let hint = format!(
                "run {}, then try again; or, if they may be lost, empty the directory",
                self.cx.suggest(Next::Heal(name.as_str()))
            );
            if let Some(blocked) = Rule::ReplaceNewerBrick.block(because, hint) {
                return Some(blocked);
            }
        }
        // A directory below a mount point whose device is not mounted says nothing about the brick.
        let new = dir(brick).filter(|dir| device.is_none() || path.parent().is_some_and(|at| at.as_str() == dir.mount));
        new.filter(|dir| dir.kind != PathKind::Absent && !dir.empty).map(|_| {
            let because = format!("{path} on {node} is not empty");
            Blocked::new(Cause::Refused, because, "only an empty directory can be filled: use another one, or empty it")
        })
    }

    /// Blocks `node replace` unless the surviving `brick` is online, because the new replica is healed from it.
    fn surviving_replica_obstacle(&self, name: &VolumeName, brick: &Brick) -> Option<Blocked> {
        let Brick { node, path, .. } = brick;
        match self.gluster.brick_dir(node, path.as_str()).map(|dir| dir.process) {
            Some(Some(_)) => None,
            Some(None) => {
                let because = format!("brick {node}:{path} of volume {name} is offline");
                let hint = format!(
                    "run {} to start it: a brick is filled only while all others of its set are online",
                    self.cx.suggest(Next::Apply)
                );
                Rule::ReplaceBesideOfflineBrick.block(because, hint)
            }
            None => Some(unknown(
                self.cx,
                format!("it is not known whether brick {node}:{path} of volume {name} is online"),
            )),
        }
    }

    /// Blocks the replacement while a replica set without bricks on the new node still has to heal.
    fn other_set_obstacle(&self, name: &VolumeName, set: &[&Brick]) -> Option<Blocked> {
        let lists = |brick: &&Brick| self.gluster.brick_dir(&brick.node, brick.path.as_str())?.pending;
        let left = set.iter().filter_map(lists).max().filter(|left| *left > 0)?;
        let because = format!("another set of volume {name} has {left} entries to heal");
        Rule::ReplaceDuringHeal
            .block(because, format!("run {}, then try again", self.cx.suggest(Next::Heal(name.as_str()))))
    }

    /// Waits until the node knows the volumes from the other peers.
    fn learn_volumes(&self, found: &mut Assessment) {
        let knows = match self.cx.query(self.node, &gluster::volumes()) {
            Observed::Known(volumes) => self.empty.iter().all(|empty| volumes.contains_key(empty.name.as_str())),
            Observed::Pending(_) | Observed::Unknown(_) => false,
        };
        if knows {
            return found.met(self.is(SubjectState::InformedOfTheVolumes));
        }
        let wait = Step::wait(
            &subject(self.node),
            Verb::SyncVolumes,
            format!("{} to receive the volume configuration", self.node),
            POLL,
        );
        found.add_step(
            wait.requires(conditions::in_pool(self.node)).provides(self.is(SubjectState::InformedOfTheVolumes)),
        );
    }

    /// Restarts glusterd before `reset-brick`, because glusterd detects recreated brick directories only at startup.
    fn restart_glusterd(&self, found: &mut Assessment) {
        let mut reset = self.empty.iter().filter(|empty| empty.old.is_none()).peekable();
        if reset.peek().is_none() {
            return;
        }
        let summary = Sentence::new("restart glusterd to detect new bricks").on(self.node);
        let place = Place::On(self.node.clone());
        let step = Step::run(&subject(self.node), Verb::Find, summary, place, systemd::restart(&[gluster::UNIT]));
        if self.cx.intent.ran.contains(&step.id) {
            return found.met(self.is(SubjectState::AwareOfItsBrickDirectories));
        }
        let ready = reset.map(|empty| conditions::brick_ready(empty.brick));
        let step = ready
            .fold(step.in_lane(Lane::Gluster).requires(self.is(SubjectState::InformedOfTheVolumes)), Step::requires);
        found.add_step(step.provides(self.is(SubjectState::AwareOfItsBrickDirectories)));
    }

    /// Adds steps that reset or replace each empty brick, and wait for its heal before the next one.
    fn fill(&self, found: &mut Assessment) {
        let mut previous: Option<Condition> = self.wait_for_current(found);
        for empty in &self.empty {
            let brick = empty.brick;
            let at = subjects::brick(brick);
            let filled = at.is(SubjectState::Filled);
            let step = self.fill_one(&at, empty);
            found.add_step(previous.replace(filled.clone()).into_iter().fold(step, Step::requires));
            let wait = Step::wait(&at, Verb::Filled, format!("brick {} on {} to heal", brick.path, self.node), POLL);
            found.add_step(wait.requires(conditions::brick_served(brick)).provides(filled).provisional_if(true));
        }
    }

    fn fill_one(&self, at: &Subject, EmptyBrick { name, brick, old }: &EmptyBrick<'_>) -> Step {
        let spec = self.cx.spec;
        let called = |brick: &Brick| format!("{}:{}", self.gluster.host(spec, name, brick), brick.path);
        let summary = Sentence::new(format!("fill brick {}", brick.path))
            .on(self.node)
            .words("from the other bricks")
            .of_volume(name);
        let (command, why, after) = match old {
            None => (
                gluster::reset_brick(name.as_str(), &called(brick)),
                Difference::changed("replica", "lost", "healed from the others"),
                self.is(SubjectState::AwareOfItsBrickDirectories),
            ),
            Some(old) => (
                gluster::replace_brick(name.as_str(), &called(old), &brick.gluster_name(spec)),
                Difference::changed("brick", called(old), brick.gluster_name(spec)),
                self.is(SubjectState::InformedOfTheVolumes),
            ),
        };
        let others = self.gluster.pool.connected.iter().filter(|other| *other != self.node);
        let mut step = Step::run(at, Verb::Fill, summary, Place::AnyOf(others.cloned().collect()), command);
        if old.is_some() {
            step = step.endangers(Hazard::OpenFiles((*name).clone()));
        }
        step.because(why)
            .in_lane(Lane::Gluster)
            .at_risk(Risk::Destructive, format!("the old data of this brick on {} is discarded", self.node))
            .requires(conditions::brick_ready(brick))
            .requires(conditions::in_pool(self.node))
            .requires(conditions::daemon_running(self.node, gluster::DAEMON))
            .requires(after)
            .provides(conditions::brick_served(brick))
    }

    /// Adds a wait step if self-heal is still refilling a brick of the new machine. Returns the condition it provides.
    fn wait_for_current(&self, found: &mut Assessment) -> Option<Condition> {
        let is_filled = |(name, brick): &(&VolumeName, &Brick)| {
            self.gluster.has_brick(name, brick) && !needs_filling(self.cx, self.gluster, brick)
        };
        let mut filled = resume::bricks(self.cx, self.node).filter(is_filled);
        let (path, left) = filled.find_map(|(name, brick)| Some((&brick.path, self.left(name, brick)?)))?;
        let at = Subject::on(SubjectKind::Brick, path, self.node);
        let wait = Step::wait(&at, Verb::Filled, format!("brick {path} on {} to heal", self.node), POLL);
        let wait = if left > 0 { wait.remaining(left, "entries") } else { wait };
        found.add_step(wait.provides(at.is(SubjectState::Filled)));
        Some(at.is(SubjectState::Filled))
    }

    /// How many entries remain to be healed to a replaced brick. `None` once it is up to date, and for a lockstep
    /// volume, whose resync begins only after all bricks are there.
    fn left(&self, name: &VolumeName, brick: &Brick) -> Option<u64> {
        let volume = self.cx.spec.volumes.get(name).filter(|volume| !volume.uses_lockstep())?;
        let set = volume.bricks.chunks(volume.set_size()).find(|set| set.contains(brick))?;
        let lists = |other: &Brick| self.gluster.brick_dir(&other.node, other.path.as_str())?.pending;
        let left = set.iter().filter(|other| other.node != *self.node).filter_map(lists).max().unwrap_or(0);
        (left > 0 || awaits_heal_list(self.cx, self.gluster, name, brick)).then_some(left)
    }
}
