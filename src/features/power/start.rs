//! Plans `cluster start`: the bricks, Corosync, Pacemaker, mounts, and then the services.
//!
//! It starts what was stopped, and applies no change of the spec. Pacemaker starts only once Corosync has all nodes as
//! members, because it fences those that it has not seen.

use super::{PoweredNode, started_volumes};
use crate::desired::{Brick, Spec, conditions, subjects};
use crate::features::access::options::{self as access, ADDRESSES};
use crate::features::addresses::state::StoredAddresses;
use crate::model::{Blocked, Cause, Condition, Difference, Lane, Next, NodeName, Observed, Sentence, Step};
use crate::model::{SubjectKind, SubjectState, Verb, Work};
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::stopped::StoppedCluster;
use crate::observed::systemd_units::{COROSYNC, PACEMAKER, QDEVICE};
use crate::plan::pacemaker::wait_for_services;
use crate::plan::planner::{Assessment, POLL};
use crate::plan::requests::needs::{self, Need};
use crate::plan::requests::request::RequestPlanner;
use crate::plan::sequence::Sequence;
use crate::tools::corosync::join_unit;
use crate::tools::{gluster, pacemaker, power, systemd};

pub(crate) struct StartCluster {
    /// Whether to go on without nodes that do not answer, and without bricks that do not start.
    pub(crate) degraded: bool,
}

impl RequestPlanner for StartCluster {
    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let nodes = match PoweredNode::all(cx, self.degraded, Next::StartDegraded) {
            Ok(nodes) => nodes,
            Err(blocked) => return found.add_step(refusal(cx, blocked)),
        };
        if nodes.iter().all(|node| !node.is_marked && !node.is_held) {
            found.met(self.goal(cx.spec));
            return await_services(cx, found);
        }
        let moved = match nodes.iter().any(|node| node.is_moving).then(|| new_addresses(cx)).transpose() {
            Ok(moved) => moved,
            Err(blocked) => return found.add_step(refusal(cx, blocked)),
        };
        let mut start = Startup { cx, nodes: &nodes, phases: Sequence::new(cx.spec) };
        start.release(found);
        if !self.degraded {
            start.await_bricks();
            start.mount();
        }
        if cx.spec.has_manager() {
            let pacemaker = PacemakerState::observed(cx);
            start.start_corosync();
            start.start_pacemaker(&pacemaker);
            if let (Some(moved), Some(pacemaker)) = (&moved, pacemaker.known()) {
                start.change_addresses(moved, pacemaker);
            }
            start.start_services(&pacemaker);
        }
        if moved.is_some() {
            start.admit_addresses();
        }
        start.unmark();
        start.phases.finish(found);
    }

    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        if own.iter().any(|step| step.id == subjects::cluster(cx.spec).step_id(Verb::Begin)) {
            return Vec::new();
        }
        let (volumes, nodes) = (started_volumes(cx), cx.spec.nodes.keys());
        let mut needs: Vec<Need> = volumes.iter().copied().map(needs::bricks).collect();
        needs.extend(existing_bricks(cx).iter().map(|brick| Need::Subject(subjects::brick(brick))));
        if StoppedCluster::observed(cx).is_some() {
            needs.extend(nodes.map(|node| Need::Step(subjects::node(node), Verb::Glusterd)));
            // `apply` cannot renew them while the cluster is stopped.
            needs.push(Need::Kind(SubjectKind::Certificate));
            return needs;
        }
        needs.extend(needs::pacemaker(cx.spec));
        if self.degraded {
            needs.extend(nodes.cloned().map(Need::Mounts));
        } else {
            needs.extend(volumes.into_iter().flat_map(needs::heal));
        }
        needs
    }

    fn goal(&self, spec: &Spec) -> Condition {
        subjects::cluster(spec).is(SubjectState::Complete)
    }
}

fn refusal(cx: &PlanContext<'_>, blocked: Blocked) -> Step {
    blocked.step(&subjects::cluster(cx.spec), Verb::Begin, "start the cluster")
}

/// Nodes with different addresses in their files would reject each other.
fn new_addresses<'a>(cx: &'a PlanContext<'a>) -> Result<StoredAddresses<'a>, Blocked> {
    let stored = StoredAddresses::observed(cx)?;
    let Some(edit) = stored.edits()?.into_iter().next() else { return Ok(stored) };
    let because = format!("{} on {} does not have the addresses of the spec yet", edit.path, edit.node);
    Err(Blocked::new(Cause::Refused, because, format!("run {} to continue", cx.suggest(Next::Readdress))))
}

/// The bricks of the spec that a started volume has. Empty while no glusterd runs.
fn existing_bricks(cx: &PlanContext<'_>) -> Vec<Brick> {
    let gluster = GlusterState::observed(cx);
    let bricks = started_volumes(cx).into_iter().flat_map(|name| gluster.bricks(name, &cx.spec.volumes[name]));
    bricks.filter(|brick| gluster.is_brick(brick)).cloned().collect()
}

fn await_services(cx: &PlanContext<'_>, found: &mut Assessment) {
    let seen = cx.spec.has_manager().then(|| PacemakerState::observed(cx));
    let Some(pacemaker) = seen.as_ref().and_then(Observed::known) else { return };
    match cx.spec.nodes.keys().find(|node| !cx.answers(node)) {
        Some(lost) if pacemaker.state.dc.is_some() && !pacemaker.state.quorate => {
            let because = format!("the daemons run, but have no quorum without {lost}");
            let hint = format!("if you have checked that it is off, run {}", cx.suggest(Next::ConfirmOff(lost)));
            found.add_step(refusal(cx, Blocked::new(Cause::Unknown, because, hint)));
        }
        _ => {
            let mut services = Assessment::default();
            wait_for_services(cx, pacemaker, &mut services);
            found.steps.extend(services.steps.into_iter().map(|step| unless_gate_is_new(cx, step)));
        }
    }
}

/// All heal gates are closed until their agents have run once. So a closed gate blocks only if it stays closed.
fn unless_gate_is_new(cx: &PlanContext<'_>, step: Step) -> Step {
    let is_closed = matches!(&step.work, Work::Blocked(blocked) if blocked.cause != Cause::Failed);
    if !is_closed || cx.intent.stalled.contains(&step.id) {
        return step;
    }
    Step::wait(&step.subject, step.verb, format!("{} to start", step.subject), POLL).remaining(1, "service")
}

struct Startup<'a, 'c> {
    cx: &'a PlanContext<'c>,
    nodes: &'a [PoweredNode<'c>],
    phases: Sequence,
}

impl Startup<'_, '_> {
    /// The planner of nodes starts glusterd, because it knows when a split-brain forbids that.
    fn release(&mut self, found: &mut Assessment) {
        let steps = self.nodes.iter().filter(|node| node.is_held).map(|node| {
            let step = self.phases.run(node.name, Verb::Release, "let the daemons start again", power::hold(false));
            step.because(Difference::ended(power::HELD, "marker file"))
        });
        self.phases.then(SubjectState::Written, steps.collect());
        let mut starts: Vec<&mut Step> = found.steps.iter_mut().filter(|step| step.verb == Verb::Glusterd).collect();
        for step in &mut starts {
            self.phases.delay(step);
        }
        for step in starts.iter().filter(|step| !matches!(step.work, Work::Blocked(_))) {
            step.provides.iter().cloned().for_each(|running| self.phases.then_require(running));
        }
    }

    /// A lockstep daemon would give up a replica whose brick is later than Pacemaker.
    fn await_bricks(&mut self) {
        if GlusterState::observed(self.cx).volumes.known().is_none() && !started_volumes(self.cx).is_empty() {
            let wait = self.phases.wait(Verb::Serve, "the bricks to start").provisional_if(true);
            self.phases.then(SubjectState::Served, vec![wait]);
        }
        for brick in existing_bricks(self.cx) {
            self.phases.then_require(conditions::brick_served(&brick));
        }
    }

    /// The planner of mounts would replace a line of `/etc/fstab` that is not mounted with a unit of its own.
    fn mount(&mut self) {
        let mut steps = Vec::new();
        for node in self.nodes {
            for path in node.systemd_mounts(self.cx).into_iter().filter(|path| !node.has_mounted(path)) {
                let unit = systemd::mount_unit_name(path);
                if node.unit(&unit).loaded {
                    let step =
                        self.phases.run(node.name, Verb::Mount, format!("mount {path}"), systemd::start(&[&unit]));
                    steps.push(step.part(path).because(Difference::state(path.as_str(), "not mounted", "mounted")));
                }
            }
        }
        self.phases.then(SubjectState::Mounted, steps);
    }

    fn start_unit(&self, node: &PoweredNode<'_>, name: &str, unit: &str) -> Option<Step> {
        let step = self.phases.run(node.name, Verb::Start, format!("start {name}"), systemd::start(&[unit])).part(unit);
        (!node.unit(unit).active()).then(|| step.because(Difference::state(unit, "inactive", "active")))
    }

    fn start_corosync(&mut self) {
        let steps = self.nodes.iter().filter_map(|node| self.start_unit(node, "Corosync", COROSYNC));
        self.phases.then(SubjectState::Running, steps.collect());
        let with_device =
            self.nodes.iter().filter(|node| self.cx.spec.quorum_device.is_some() && node.unit(QDEVICE).loaded);
        let steps = with_device.filter_map(|node| self.start_unit(node, "corosync-qdevice", QDEVICE));
        self.phases.then(SubjectState::Answering, steps.collect());
        let Some(corosync) = CorosyncState::observed(self.cx) else { return };
        let sees = |one: &NodeName, other: &NodeName| {
            corosync.nodes[one].cmap.known().is_some_and(|cmap| cmap.members.contains(&corosync.nodes[other].id))
        };
        if !self.nodes.iter().all(|one| self.nodes.iter().all(|other| sees(one.name, other.name))) {
            let wait = self.phases.wait(Verb::Connect, "Corosync to connect all nodes");
            self.phases.then(SubjectState::Joined, vec![wait]);
        }
    }

    fn start_pacemaker(&mut self, seen: &Observed<PacemakerState>) {
        // A node that comes back later than the others has missed writes, so it follows `start: afterHeal`.
        let is_late = seen.known().is_some_and(|it| it.has_dc_with_quorum() && !it.cib.stops_all_resources());
        let steps = self.nodes.iter().filter(|node| !node.unit(PACEMAKER).active()).filter_map(|node| {
            let unit = if is_late && node.unit(join_unit::UNIT).enabled { join_unit::UNIT } else { PACEMAKER };
            self.start_unit(node, "Pacemaker", unit)
        });
        self.phases.then(SubjectState::Started, steps.collect());
        // Until then, a node may answer from a CIB that is older than the stop.
        let have_joined = |PacemakerState { state, .. }: &PacemakerState| {
            let has_joined = |name: &str| state.member(name).is_some_and(|member| member.online && !member.pending);
            state.dc.is_some() && self.nodes.iter().all(|node| has_joined(node.name.as_str()))
        };
        if !seen.known().is_some_and(have_joined) {
            let wait = self.phases.wait(Verb::Join, "Pacemaker to accept all nodes");
            self.phases.then(SubjectState::Ready, vec![wait]);
        }
    }

    fn change_addresses(&mut self, moved: &StoredAddresses<'_>, PacemakerState { node, cib, .. }: &PacemakerState) {
        let (configuration, why) = moved.in_cib(cib);
        if !why.is_empty() {
            let command = cib.push(&configuration);
            let step = self.phases.run(node, Verb::Configure, "change the addresses in Pacemaker", command);
            self.phases.then(SubjectState::Placed, vec![Step { why, ..step }.in_lane(Lane::Cib)]);
        }
    }

    fn start_services(&mut self, seen: &Observed<PacemakerState>) {
        let node = match seen.known() {
            Some(pacemaker) if !pacemaker.cib.stops_all_resources() => return,
            Some(pacemaker) => &pacemaker.node,
            None => self.nodes[0].name,
        };
        let step = self.phases.run(node, Verb::Enable, "start the services", pacemaker::stop_all_resources(false));
        let step = Step { summary: Sentence::new("start the services"), ..step };
        let step = step.because(Difference::state(pacemaker::STOP_ALL, "true", "false")).in_lane(Lane::Cib);
        self.phases.then(SubjectState::OutOfStandby, vec![step.provisional_if(seen.known().is_none())]);
    }

    /// The nodes need no entry to mount a volume, but other machines can get their old addresses.
    fn admit_addresses(&mut self) {
        let (spec, state) = (self.cx.spec, GlusterState::observed(self.cx));
        let steps = state.volumes.known().into_iter().flatten().filter_map(|(name, there)| {
            let list = access::new_addresses(spec, &there.options)?;
            let command = gluster::set(name, &[(ADDRESSES.to_owned(), list.clone())].into());
            let summary = format!("admit the new addresses to volume {name}");
            let mut step = self.phases.run(state.pool.connected.first()?, Verb::Admit, summary, command).part(name);
            step.requires.extend(state.pool.disconnected().map(conditions::in_pool));
            Some(step.because(Difference::new(ADDRESSES, list)).in_lane(Lane::Gluster))
        });
        self.phases.then(SubjectState::InForce, steps.collect());
    }

    fn unmark(&mut self) {
        let steps = self.nodes.iter().filter(|node| node.is_marked).map(|node| {
            let step = self.phases.run(node.name, Verb::Unmark, "remove the stop marker", power::unmark_stopped());
            step.because(Difference::ended(power::STOPPED, "marker file"))
        });
        self.phases.then(SubjectState::Unmarked, steps.collect());
    }
}
