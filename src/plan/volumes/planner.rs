//! Chooses the steps for one volume, from its observed state and the spec.

use std::collections::BTreeMap;
use std::time::Duration;

use super::reshape::{self, BrickSetChange};
use super::steps::{VolumePlanner, exists, heal_now, started};
use super::{fix_layout, options, quota, separate};
use crate::desired::roles::Lockstep;
use crate::desired::roles::VolumeAccess;
use crate::desired::{Brick, VolumeState, conditions, volume_shape};
use crate::model::{
    Cause, Difference, Hazard, Next, NodeName, Observed, Request, Risk, Sentence, Step, SubjectState, UnknownReason,
    Verb,
};
use crate::observed::gluster::{heal_queries, is_new_to_bricklayer};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{brick_health, systemd_units};
use crate::plan::planner::{Assessment, POLL};
use crate::plan::roles::AccessOptions;
use crate::plan::roles::LockstepSteps;
use crate::tools::disks::{BrickDir, PathKind};
use crate::tools::gluster;
use crate::tools::gluster_options::special;

/// How long glusterd has to start its bricks by itself, in seconds. It may start a brick, learn that the volume was
/// changed meanwhile, and start it again (measured: 6 s, once 12 s).
const BRICKS_START: f64 = 15.0;

/// The polling interval while waiting for a volume's self-heal to finish.
const HEAL_POLL: Duration = Duration::from_secs(2);

/// The free space below which self-heal cannot write to a full brick. Until then it uses the reserved space.
const HEALABLE_KIB: u64 = 1024;

impl VolumePlanner<'_> {
    pub(super) fn unknown(&self, why: &UnknownReason, found: &mut Assessment) {
        let conditions = [
            exists(self.name),
            started(self.name),
            conditions::volume_usable(self.name),
            conditions::volume_healed(self.name),
        ];
        for condition in conditions {
            found.unknown(condition, why);
        }
        if let UnknownReason::Unreadable(..) = why {
            let summary = format!("query volume {}", self.name);
            let hint = "run the same command on the node to see more";
            found.add_step(Step::blocked(
                &self.subject(),
                Verb::Observe,
                summary,
                Cause::Unknown,
                why.to_string(),
                hint,
            ));
        }
    }

    /// Plans a volume that does not exist yet.
    pub(super) fn plan_new_volume(&self, provisional: bool, found: &mut Assessment) {
        if self.volume.state == VolumeState::Absent {
            return;
        }
        found.add_step(self.create().provisional_if(provisional));
        let initial = options::changes(self.volume, &self.desired_options(None), &BTreeMap::new());
        if !initial.set.is_empty() {
            found.add_step(self.set(&initial).requires(exists(self.name)).provisional_if(provisional));
        }
        if self.volume.state == VolumeState::Started {
            found.add_step(self.start().requires(exists(self.name)).provisional_if(provisional));
        }
        separate::plan(self, &initial.separate, None, found);
        quota::plan(self, None, found);
    }

    /// Plans the changes of an existing volume.
    pub(super) fn plan_existing_volume(&self, there: &gluster::VolumeInfo, found: &mut Assessment) {
        found.met(exists(self.name));
        if there.started {
            found.met(started(self.name));
        }
        if self.volume.state == VolumeState::Absent {
            return self.remove(there, found);
        }
        if self.shape(there, found) {
            self.options(there, found);
        }
        match (self.volume.state, there.started) {
            (VolumeState::Started, false) => {
                found.add_step(self.start());
                quota::plan(self, Some(there), found);
                let why = UnknownReason::Unavailable(format!("volume {} is stopped", self.name));
                found.unknown(conditions::volume_healed(self.name), &why);
            }
            (VolumeState::Started, true) => {
                self.serve(there, found);
                self.heal(there, found);
                quota::plan(self, Some(there), found);
            }
            // Bricks can be added to a running volume only.
            (VolumeState::Stopped, true) => {
                found.add_step(self.stop().requires(self.subject().is(SubjectState::Grown)));
            }
            (VolumeState::Stopped | VolumeState::Absent, _) => {
                let why = UnknownReason::Unavailable(format!(
                    "volume {} is stopped, and only started volumes heal",
                    self.name
                ));
                found.unknown(conditions::volume_healed(self.name), &why);
            }
        }
    }

    fn remove(&self, there: &gluster::VolumeInfo, found: &mut Assessment) {
        if there.started {
            found.add_step(self.stop());
        } else {
            found.met(self.subject().is(SubjectState::Stopped));
        }
        let step = self
            .step(Verb::Delete, format!("delete volume {}", self.name), gluster::delete(self.name.as_str()))
            .because(Difference::removed(
                "volume",
                volume_shape::describe(volume_shape::of_existing(there), there.bricks.len()),
            ))
            .at_risk(Risk::Destructive, "the volume is deleted; the files in its bricks are kept")
            .endangers(Hazard::Access(self.name.clone()))
            .requires(self.subject().is(SubjectState::Stopped));
        // glusterd does not delete a volume while a peer is down: the peer would bring it back.
        found.add_step(self.cx.spec.nodes.keys().map(conditions::in_pool).fold(step, Step::requires));
    }

    /// Plans changes to the volume's bricks and replica count. Returns `false` if the volume cannot be converted to the
    /// spec's layout; options derived from that layout would then be wrong.
    fn shape(&self, there: &gluster::VolumeInfo, found: &mut Assessment) -> bool {
        match reshape::change(self.volume, there, self.gluster) {
            BrickSetChange::None => {
                found.met(self.subject().is(SubjectState::Grown));
                fix_layout::rebalance(self, there, found);
            }
            BrickSetChange::Add { .. } if self.volume.state == VolumeState::Stopped && !there.started => {
                let summary = format!("add bricks to volume {}", self.name);
                let because = "it is stopped, and glusterd adds bricks to running volumes only";
                let hint = "set `state: started` until the volume has its new bricks";
                found.add_step(Step::blocked(&self.subject(), Verb::Grow, summary, Cause::Refused, because, hint));
            }
            BrickSetChange::Add { bricks, raise } => {
                let mut step = self.grow(there, &bricks, raise).provides(self.subject().is(SubjectState::Grown));
                if !raise {
                    step = step.requires(fix_layout::mark(self, there, found));
                }
                found.add_step(step);
            }
            BrickSetChange::Move(node) => {
                found.met(self.subject().is(SubjectState::Grown));
                found.add_step(self.blocked_relocation(there, node));
            }
            BrickSetChange::Impossible(because) => {
                found.met(self.subject().is(SubjectState::Grown));
                let (summary, limit) = if self.volume.shape() == volume_shape::of_existing(there) {
                    let limit = "a brick is removed only if `absentBricks` lists it";
                    (format!("change the bricks of volume {}", self.name), limit)
                } else {
                    let desired = volume_shape::describe(self.volume.shape(), self.volume.bricks.len());
                    let limit =
                        "a replica is removed only if `absentBricks` lists it, and the type of a volume cannot change";
                    (format!("change volume {} to {desired}", self.name), limit)
                };
                let hint = format!("{limit}: list the old bricks there, or set the existing ones in the spec");
                let step = Step::blocked(&self.subject(), Verb::Shape, summary, Cause::Refused, because, hint);
                found.add_step(step.provides(conditions::volume_shaped(self.name)));
                return false;
            }
        }
        true
    }

    /// The options that the spec asks for, for the volume as it is `there`.
    fn desired_options(&self, there: Option<&gluster::VolumeInfo>) -> BTreeMap<String, String> {
        let spec = self.cx.spec;
        let pacemaker = spec.has_manager().then(|| PacemakerState::observed(self.cx));
        let times = pacemaker.as_ref().and_then(Observed::known).map(PacemakerState::fence_times);
        let mut all =
            options::desired(spec, self.volume, times.as_ref(), there.map_or(&BTreeMap::new(), |it| &it.options));
        all.extend(VolumeAccess.desired(self.cx, self.name, there));
        all
    }

    fn options(&self, there: &gluster::VolumeInfo, found: &mut Assessment) {
        let mut changes = options::changes(self.volume, &self.desired_options(Some(there)), &there.options);
        let has_two_replicas = self.volume.replica == Some(2);
        if has_two_replicas && !changes.set.is_empty() && is_new_to_bricklayer(self.gluster, self.name, self.volume) {
            changes.set.insert(gluster::ADOPTED.to_owned(), "yes".to_owned());
        }
        if there.started {
            found.steps.extend(changes.take(special::LINUX_AIO).map(|change| separate::needs_stop(self, &change)));
        }
        separate::plan(self, &changes.separate, Some(there), found);
        let mut resets_done = true;
        for (name, now) in &changes.reset {
            let summary = Sentence::new(format!("reset option {name}")).of_volume(self.name).words("to its default");
            let command = gluster::reset(self.name.as_str(), name);
            let step = self.step(Verb::Reset, summary, command).part(name).because(Difference::removed(name, now));
            let step = self.with_graph_switch(step, there, [(name.as_str(), None)]);
            if let Some(impact) = options::impact_of_reset(name, self.volume) {
                found.add_step(step.at_risk(Risk::Disruptive, impact));
            } else {
                found.add_step(step.provides(self.subject().is(SubjectState::WithoutOutdatedOptions)));
                resets_done = false;
            }
        }
        if resets_done {
            found.met(self.subject().is(SubjectState::WithoutOutdatedOptions));
        }
        for option in &changes.sharding {
            found.steps.extend(options::sharding(self.name, &self.subject(), option, &mut found.findings));
        }
        if !changes.set.is_empty() {
            // Options that are no longer managed are reset before the list of managed options is updated.
            let mut step = self.set(&changes).requires(self.subject().is(SubjectState::WithoutOutdatedOptions));
            let new = changes.set.iter().map(|(name, value)| (name.as_str(), Some(value.as_str())));
            step = self.with_graph_switch(step, there, new);
            if there.started && options::switches_tls(&changes.set, &there.options) {
                step = step.at_risk(Risk::Disruptive, options::TLS_IMPACT);
            }
            let lockout = VolumeAccess.lockout(&changes.set, &there.options);
            if let Some(impact) = lockout.filter(|_| there.started) {
                step = step.at_risk(Risk::Disruptive, impact);
            }
            // Pacemaker has to know first that clients wait less time for a lost node.
            let lowers = self.cx.spec.has_manager() && options::lowers_ping_timeout(&changes.set, &there.options);
            found.add_step(if lowers { step.requires(conditions::pacemaker_configured(self.cx.spec)) } else { step });
        }
    }

    /// A volume is closed before it starts. Quota and bitrot detection must be admitted before they connect.
    pub(super) fn set_access_first(&self, found: &mut Assessment) {
        let configured = self.subject().is(SubjectState::Configured);
        if found.is_planned(&configured) {
            let later = [started(self.name), self.has_feature(special::QUOTA), self.has_feature(special::BITROT)];
            found.delay(&configured, |step| later.iter().any(|condition| step.provides.contains(condition)));
        }
    }

    /// Marks a step that adds or removes a translator of the clients. A value of `None` is the default.
    fn with_graph_switch<'o>(
        &self,
        step: Step,
        there: &gluster::VolumeInfo,
        new: impl IntoIterator<Item = (&'o str, Option<&'o str>)>,
    ) -> Step {
        let switches = |(name, new)| special::switches_graph(name, there.options.get(name).map(String::as_str), new);
        if there.started && new.into_iter().any(switches) {
            return step.endangers(Hazard::OpenFiles(self.name.clone()));
        }
        step
    }

    /// The bricks of the spec that the volume has, at any path on their nodes.
    fn existing_bricks(&self) -> impl Iterator<Item = &Brick> {
        let planned = self.gluster.planned_bricks(self.cx, self.name, self.volume);
        planned.filter(|brick| self.gluster.has_brick(self.name, brick))
    }

    /// Starts missing brick processes.
    fn serve(&self, there: &gluster::VolumeInfo, found: &mut Assessment) {
        let dead: Vec<&Brick> = self
            .existing_bricks()
            .filter(|b| self.gluster.brick_dir(&b.node, b.path.as_str()).is_some_and(|dir| dir.process.is_none()))
            .filter(|b| !brick_health::needs_filling(self.cx, self.gluster, b))
            .collect();
        let dead = self.without_lost_bricks(dead, found);
        let missing = self.missing_brick_count(there);
        if missing == 0 {
            found.met(conditions::volume_usable(self.name));
        } else if dead.len() < missing {
            let why = UnknownReason::Unavailable(format!("too few bricks of volume {} are online", self.name));
            found.unknown(conditions::volume_usable(self.name), &why);
        }
        if dead.is_empty() {
            return;
        }
        let give = |step: Step| {
            let step = dead.iter().fold(step, |step, brick| step.provides(conditions::brick_served(brick)));
            if dead.len() < missing { step } else { step.provides(conditions::volume_usable(self.name)) }
        };
        if dead.iter().any(|brick| self.just_started(&brick.node)) {
            let summary = format!("the bricks of volume {} to start", self.name);
            return found.add_step(give(Step::wait(&self.subject(), Verb::Serve, summary, POLL)));
        }
        let summary = Sentence::new("start the stopped bricks").of_volume(self.name);
        let mut step = give(self.step(Verb::Serve, summary, gluster::start(self.name.as_str(), true)));
        for brick in &dead {
            let field = format!("process of {}:{}", brick.node, brick.path);
            step = step
                .because(Difference::changed(field, "none", "running"))
                .requires(conditions::brick_ready(brick))
                .requires(conditions::daemon_running(&brick.node, gluster::DAEMON));
        }
        found.add_step(step);
    }

    /// Leaves out the `dead` bricks whose directories are lost, if others can start. `volume start force` skips a
    /// missing directory. But it would give the volume's ID to one that exists, so any other unusable brick blocks the
    /// start.
    fn without_lost_bricks<'b>(&self, dead: Vec<&'b Brick>, found: &mut Assessment) -> Vec<&'b Brick> {
        let is_lost = |brick: &&Brick| {
            let dir = self.gluster.brick_dir(&brick.node, brick.path.as_str());
            dir.is_some_and(|dir| dir.kind == PathKind::Absent) && found.is_blocked(&conditions::brick_ready(brick))
        };
        let (lost, others): (Vec<&Brick>, Vec<&Brick>) = dead.into_iter().partition(is_lost);
        if others.is_empty() {
            return lost;
        }
        for brick in lost {
            let why = UnknownReason::Unavailable(format!("{} does not exist on {}", brick.path, brick.node));
            found.unknown(conditions::brick_served(brick), &why);
        }
        others
    }

    /// What is at the path of an existing brick, and on which node. None if its node is not in the spec or not known.
    fn brick_dir(&self, brick: &gluster::BrickInfo) -> Option<(&NodeName, &BrickDir)> {
        let node = self.gluster.node_of(brick)?;
        Some((node, self.gluster.brick_dir(node, &brick.path)?))
    }

    /// How many more brick processes must run before clients can use the volume.
    fn missing_brick_count(&self, there: &gluster::VolumeInfo) -> usize {
        let served = |brick: &&gluster::BrickInfo| self.brick_dir(brick).is_some_and(|(_, dir)| dir.process.is_some());
        let shape = volume_shape::of_existing(there);
        let sets = there.bricks.chunks(volume_shape::set_size(shape));
        let short = |set: &[gluster::BrickInfo]| {
            volume_shape::bricks_needed(shape, set.len()).saturating_sub(set.iter().filter(served).count())
        };
        sets.map(short).sum()
    }

    /// Whether glusterd on `node` started so recently that it may still start its bricks.
    fn just_started(&self, node: &NodeName) -> bool {
        let units = systemd_units::of_node(self.cx, node);
        let facts = self.cx.node_facts(node);
        let (Some(unit), Some(facts)) = (units.known().map(systemd_units::glusterd), facts.known()) else {
            return false;
        };
        unit.active() && unit.active_for(facts.uptime) < BRICKS_START
    }

    /// Records the volume as healed, or adds a step that waits for self-heal or explains why it cannot finish.
    fn heal(&self, there: &gluster::VolumeInfo, found: &mut Assessment) {
        let is_requested = self.cx.intent.request == Some(Request::Heal(self.name.clone()));
        if is_requested {
            found.steps.extend(heal_now(self.cx, self.gluster, self.name.as_str()));
        }
        let bricks: Vec<&Brick> = self.existing_bricks().collect();
        let dirs: Vec<_> = bricks.iter().map(|b| self.gluster.brick_dir(&b.node, b.path.as_str())).collect();
        let counts: Vec<Option<u64>> = there.bricks.iter().map(|brick| self.brick_dir(brick)?.1.pending).collect();
        let pending = volume_shape::entries_to_heal(volume_shape::of_existing(there), &counts);
        let all_served = dirs.iter().all(|dir| dir.is_some_and(|dir| dir.process.is_some()));
        let resync = Lockstep.await_resync(self.cx, self.name, self.volume);
        let whole = resync.is_none() && pending == 0 && all_served && bricks.len() == there.bricks.len();
        if whole && !bricks.iter().any(|brick| brick_health::awaits_heal_list(self.cx, self.gluster, self.name, brick))
        {
            return found.met(conditions::volume_healed(self.name));
        }
        let summary = format!("volume {} to heal", self.name);
        // A lockstep resync drops the marks of the outdated replica, which can look like a split-brain until then.
        let split_brain = (all_served && resync.is_none())
            .then(|| brick_health::split_brain_entries(self.cx, self.gluster, self.name, pending))
            .flatten();
        if let Some(because) = brick_health::split_brain_message(self.name, split_brain) {
            let hint = format!("resolve them first: `gluster volume heal {} info split-brain` lists them", self.name);
            let step = Step::blocked(&self.subject(), Verb::Heal, summary, Cause::Refused, because, hint);
            return found.add_step(step.provides(conditions::volume_healed(self.name)));
        }
        if let Some((cause, because, hint)) = self.obstacle(there, resync.is_some()) {
            let step = Step::blocked(&self.subject(), Verb::Heal, summary, cause, because, hint);
            return found.add_step(step.provides(conditions::volume_healed(self.name)));
        }
        // Other bricks are not observed, so a wait would never end. Only `node replace` turns them into those of the
        // spec.
        if bricks.len() < there.bricks.len() && !matches!(self.cx.intent.request, Some(Request::Replace(_))) {
            let why = UnknownReason::Unavailable(format!("volume {} has bricks that are not in the spec", self.name));
            return found.unknown(conditions::volume_healed(self.name), &why);
        }
        let mut step = resync.unwrap_or_else(|| {
            let wait = Step::wait(&self.subject(), Verb::Heal, summary, HEAL_POLL);
            wait.provides(conditions::volume_healed(self.name)).provisional_if(pending == 0)
        });
        if pending > 0 {
            step = heal_queries(self.cx).into_iter().fold(step.remaining(pending, "entries"), Step::polling);
        }
        // A heal skips entries that are written to at that moment. Without a push, the next one starts after ten
        // minutes (`cluster.heal-timeout`).
        if !is_requested && all_served && self.cx.intent.stalled.contains(&step.id) {
            let now = heal_now(self.cx, self.gluster, self.name.as_str());
            found.steps.extend(now.map(|now| Step { part_of: Some(step.id.clone()), ..now }));
        }
        for brick in bricks {
            step = step.requires(conditions::brick_served(brick));
        }
        found.add_step(step);
    }

    /// Why entries cannot be healed, and what to do about it: a brick that lacks them is full or does not answer. The
    /// other bricks of its set list the entries, and it lists none itself. A resync needs all bricks, also if none lists
    /// anything, and lockstep does not use a brick that refuses writes.
    fn obstacle(&self, there: &gluster::VolumeInfo, is_resync: bool) -> Option<(Cause, String, String)> {
        let lists = |brick: &&gluster::BrickInfo| self.brick_dir(brick).is_some_and(|(_, dir)| dir.pending > Some(0));
        let set_size = volume_shape::set_size(volume_shape::of_existing(there));
        let sets = there.bricks.chunks(set_size).filter(|set| is_resync || set.iter().any(|brick| lists(&brick)));
        sets.flatten().filter(|brick| !lists(brick)).find_map(|brick| {
            let (node, dir) = self.brick_dir(brick)?;
            let path = brick.path.as_str();
            if let Some(because) =
                brick_health::full_message(node, path, dir).filter(|_| is_resync || dir.free_kib < HEALABLE_KIB)
            {
                let hint = "free space on its file system, or grow it; the heal then continues automatically";
                return Some((Cause::Refused, because, hint.to_owned()));
            }
            let process = dir.process.filter(|_| brick_health::is_unresponsive(self.cx, node, dir))?;
            let hint = format!(
                "run `kill -9 {process}` on {node}, then {} to start the brick again",
                self.cx.suggest(Next::Apply)
            );
            // A busy brick may only be slow to accept a connection, so this is checked again.
            Some((Cause::Unknown, format!("brick {node}:{path} does not answer"), hint))
        })
    }
}
