//! Plans `cluster stop`: services, mounts, the wait for the heal, Pacemaker, Corosync, and then the bricks.

use std::time::Duration;

use super::{PoweredNode, obstacles, started_volumes};
use crate::desired::{Spec, conditions, subjects};
use crate::model::{Blocked, Cause, Condition, Difference, Lane, Next, Observed, Risk, Sentence, Step};
use crate::model::{SubjectState, Verb, VolumeName};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::stopped::StoppedCluster;
use crate::observed::systemd_units::{COROSYNC, PACEMAKER, QDEVICE};
use crate::plan::planner::Assessment;
use crate::plan::requests::needs::{self, Need};
use crate::plan::requests::request::{RequestPlanner, unknown};
use crate::plan::sequence::Sequence;
use crate::tools::corosync::join_unit;
use crate::tools::{gluster, pacemaker, power, systemd};

/// The timeout for stopping Pacemaker or Corosync, which run no resources any more.
const STOP_DEADLINE: Duration = Duration::from_secs(180);

pub(crate) struct StopCluster {
    /// Whether to go on without nodes that do not answer, and without waiting for heals.
    pub(crate) degraded: bool,
}

impl RequestPlanner for StopCluster {
    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let Err(mut blocked) = self.assess(cx, found) else { return };
        if StoppedCluster::observed(cx).is_some() {
            let cancel = cx.suggest(Next::StartCluster);
            blocked.hint = blocked.hint.map(|hint| format!("{hint}; to cancel the stop, run {cancel}"));
        }
        found.add_step(blocked.step(&subjects::cluster(cx.spec), Verb::Begin, "stop the cluster"));
    }

    fn needs(&self, cx: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        let is_awaited =
            |name: &&VolumeName| own.iter().any(|step| step.requires.contains(&conditions::volume_healed(name)));
        cx.spec.volumes.keys().filter(is_awaited).flat_map(needs::heal).collect()
    }

    fn goal(&self, spec: &Spec) -> Condition {
        subjects::cluster(spec).is(SubjectState::Complete)
    }
}

impl StopCluster {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) -> Result<(), Blocked> {
        let nodes = PoweredNode::all(cx, self.degraded, Next::StopDegraded)?;
        if self.phases(cx, &nodes, found)?.finish(found) {
            found.met(self.goal(cx.spec));
        }
        Ok(())
    }

    /// The phases that are left until nothing runs on the `nodes`.
    pub(super) fn phases<'c>(
        &self,
        cx: &PlanContext<'c>,
        nodes: &[PoweredNode<'c>],
        found: &Assessment,
    ) -> Result<Sequence, Blocked> {
        let mut stop = Shutdown { cx, nodes, phases: Sequence::new(cx.spec) };
        stop.mark();
        // Stopped daemons no longer show that the replicas are in sync. The hold records it.
        if nodes.iter().any(|node| !node.is_held) {
            let of_replicas = || obstacles::of_replicas(cx, found).filter(|_| !self.degraded);
            obstacles::of_services(cx, nodes, self.degraded).or_else(of_replicas).map_or(Ok(()), Err)?;
            stop.stop_services()?;
            stop.unmount();
            for name in started_volumes(cx).into_iter().filter(|_| !self.degraded) {
                stop.phases.then_require(conditions::volume_healed(name));
            }
            stop.hold();
        }
        // With Corosync still running everywhere, no Pacemaker sees a node vanish or loses quorum.
        stop.stop_units(SubjectState::OutOfTheCluster, Verb::Leave, "stop Pacemaker", [join_unit::UNIT, PACEMAKER]);
        stop.stop_units(SubjectState::Off, Verb::End, "stop Corosync", [QDEVICE, COROSYNC]);
        stop.stop_bricks()?;
        Ok(stop.phases)
    }
}

struct Shutdown<'a, 'c> {
    cx: &'a PlanContext<'c>,
    nodes: &'a [PoweredNode<'c>],
    phases: Sequence,
}

impl Shutdown<'_, '_> {
    fn mark(&mut self) {
        let steps = self.nodes.iter().filter(|node| !node.is_marked).map(|node| {
            let step = self.phases.run(node.name, Verb::Mark, "mark the cluster as stopped", power::mark_stopped());
            step.because(Difference::new(power::STOPPED, "marker file"))
        });
        self.phases.then(SubjectState::Marked, steps.collect());
    }

    fn stop_services(&mut self) -> Result<(), Blocked> {
        let spec = self.cx.spec;
        let seen = spec.has_manager().then(|| PacemakerState::observed(self.cx));
        if let Some(pacemaker) = seen.as_ref().and_then(Observed::known) {
            let active = pacemaker.state.resources.iter().filter(|it| it.active || !it.on.is_empty()).count();
            if pacemaker.state.dc.is_none() {
                let wait = self.phases.wait(Verb::Answer, "the members to elect a DC");
                self.phases.then(SubjectState::Ready, vec![wait]);
            }
            if !pacemaker.cib.stops_all_resources() {
                self.phases.then(SubjectState::Standby, vec![self.stop_all_resources(pacemaker)]);
            }
            if active > 0 || !pacemaker.cib.stops_all_resources() {
                let wait = self.phases.wait(Verb::Stop, "all services to stop").polling(pacemaker.state_query());
                self.phases.then(SubjectState::FreeOfResources, vec![wait.remaining(active as u64, "resources")]);
                return Ok(());
            }
        }
        // A Pacemaker that has crashed leaves its services running.
        for (_, mount) in spec.mounts.iter().filter(|(name, _)| spec.is_managed(name)) {
            if let Some(node) = self.nodes.iter().find(|node| node.has_mounted(&mount.volume_path())) {
                let because = format!("{} is mounted on {}, but not by Pacemaker", mount.path, node.name);
                return Err(Blocked::new(Cause::Unknown, because, "stop the programs that use it, and unmount it"));
            }
        }
        Ok(())
    }

    fn stop_all_resources(&self, pacemaker: &PacemakerState) -> Step {
        let command = pacemaker::stop_all_resources(true);
        let step = self.phases.run(&pacemaker.node, Verb::Disable, "stop all services", command);
        let step = Step { summary: Sentence::new("stop all services"), ..step };
        let step = step.because(Difference::state(pacemaker::STOP_ALL, "false", "true")).in_lane(Lane::Cib);
        let running = self.cx.spec.services.keys().filter(|name| !pacemaker.state.is_group_stopped(name.as_str()));
        running.fold(step, |step, name| step.at_risk(Risk::Disruptive, Sentence::about(name).words("stops")))
    }

    fn unmount(&mut self) {
        let mut steps = Vec::new();
        for node in self.nodes {
            for path in node.systemd_mounts(self.cx).into_iter().filter(|path| node.has_mounted(path)) {
                let command = systemd::stop(&[&systemd::mount_unit_name(path)]);
                let step = self.phases.run(node.name, Verb::Unmount, format!("unmount {path}"), command).part(path);
                let step = step.because(Difference::ended(path.as_str(), "mounted"));
                steps.push(step.at_risk(Risk::Disruptive, format!("programs lose access to {path}")));
            }
        }
        self.phases.then(SubjectState::Unmounted, steps);
    }

    fn hold(&mut self) {
        let steps = self.nodes.iter().filter(|node| !node.is_held).map(|node| {
            let step = self.phases.run(node.name, Verb::Seal, "keep the daemons off at boot", power::hold(true));
            step.because(Difference::new(power::HELD, "marker file"))
        });
        self.phases.then(SubjectState::Written, steps.collect());
    }

    fn stop_units(&mut self, state: SubjectState, verb: Verb, summary: &str, units: [&str; 2]) {
        let steps = self.nodes.iter().filter_map(|node| {
            let units: Vec<&str> = units.into_iter().filter(|unit| runs(node, unit)).collect();
            let mut step = self.phases.run(node.name, verb, summary, systemd::stop(&units).within(STOP_DEADLINE));
            step.why = units.iter().map(|unit| Difference::state(*unit, "active", "inactive")).collect();
            (!units.is_empty()).then_some(step)
        });
        self.phases.then(state, steps.collect());
    }

    fn stop_bricks(&mut self) -> Result<(), Blocked> {
        let gluster = GlusterState::observed(self.cx);
        let mut steps = Vec::new();
        for node in self.nodes {
            let has_brick = match gluster.brick_dirs.get(node.name) {
                _ if runs(node, gluster::UNIT) => true,
                Some(Observed::Known(dirs)) => dirs.values().any(|dir| dir.process.is_some()),
                Some(Observed::Unknown(why)) => return Err(unknown(self.cx, why.to_string())),
                Some(Observed::Pending(_)) | None => false,
            };
            if has_brick {
                let step = self.phases.run(node.name, Verb::Stop, "stop glusterd and its bricks", gluster::stop_all());
                steps.push(step.because(Difference::state(gluster::UNIT, "active", "inactive")));
            }
        }
        self.phases.then(SubjectState::Stopped, steps);
        Ok(())
    }
}

/// A unit that is still stopping counts too. Stopping it again waits until it has ended.
fn runs(node: &PoweredNode<'_>, unit: &str) -> bool {
    ["active", "activating", "reloading", "deactivating"].contains(&node.unit(unit).active_state.as_str())
}
