//! Plans `volume rebalance`, as two requests. The first starts a rebalance unless one is running, and the second waits
//! for it. So the result of an earlier rebalance is never taken for the result of this one.

use std::collections::BTreeSet;
use std::time::Duration;

use super::needs::{self, Need};
use super::request::{RequestPlanner, unknown};
use crate::desired::{Spec, VolumeState, subjects};
use crate::model::{
    Blocked, Cause, Condition, Difference, Lane, Next, NodeName, Observed, Place, Step, SubjectState, UnknownReason,
    Verb, VolumeName, Work,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::pool::unreachable_but_connected;
use crate::plan::planner::Assessment;
use crate::plan::volumes::needs_all_bricks;
use crate::tools::gluster::transfer::{self, Transfer, TransferPhase};

const POLL: Duration = Duration::from_secs(2);

pub(super) struct RebalanceVolume<'a> {
    pub(super) name: &'a VolumeName,
    pub(super) has_begun: bool,
}

impl RequestPlanner for RebalanceVolume<'_> {
    fn refusal(&self, spec: &Spec) -> Option<Step> {
        let volume = spec.volumes.get(self.name)?;
        let (because, hint) = if volume.state != VolumeState::Started {
            ("it is not started", "set `state: started`, and apply the spec")
        } else if volume.bricks.len() == volume.set_size() {
            ("it has only one set of bricks, which has all files", "a rebalance is needed only after adding a set")
        } else {
            return None;
        };
        Some(self.blocked(Blocked::new(Cause::Refused, because, hint)))
    }

    fn on_nodes(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        match self.status(cx).and_then(|(node, status)| self.next_step(cx, node, status)) {
            Ok(Some(step)) if matches!(step.work, Work::Run(_)) => {
                found.add_step(needs_all_bricks(step, (self.name, &cx.spec.volumes[self.name]), found));
            }
            Ok(Some(wait)) => found.add_step(wait),
            Ok(None) => found.met(self.goal(cx.spec)),
            Err(blocked) => found.add_step(self.blocked(blocked)),
        }
    }

    fn needs(&self, _: &PlanContext<'_>, own: &[&Step]) -> Vec<Need> {
        let awaits_heal = own.iter().any(|step| matches!(step.work, Work::Run(_)));
        needs::heal(self.name).into_iter().chain([needs::bricks(self.name)]).filter(|_| awaits_heal).collect()
    }

    fn goal(&self, _: &Spec) -> Condition {
        subjects::volume(self.name).is(SubjectState::Finished)
    }
}

impl RebalanceVolume<'_> {
    fn blocked(&self, blocked: Blocked) -> Step {
        blocked.step(&subjects::volume(self.name), Verb::Rebalance, format!("rebalance volume {}", self.name))
    }

    fn status(&self, cx: &PlanContext<'_>) -> Result<(NodeName, Transfer), Blocked> {
        let (gluster, volume) = (GlusterState::observed(cx), &cx.spec.volumes[self.name]);
        let node = gluster.pool.connected.first().filter(|_| unreachable_but_connected(cx).is_empty());
        let Some(node) = node.filter(|_| gluster.volumes.known().is_some()) else {
            return Err(unknown(cx, "the state of the pool is unknown"));
        };
        if volume.migration.is_some() || !volume.bricks.iter().all(|brick| gluster.has_brick(self.name, brick)) {
            let hint = format!("run {} first", cx.suggest(Next::Apply));
            return Err(Blocked::new(Cause::Refused, "its bricks are not those of the spec yet", hint));
        }
        match cx.query(node, &transfer::rebalance_status(self.name.as_str())) {
            Observed::Known(status) => Ok((node.clone(), *status)),
            Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => {
                Err(unknown(cx, "the progress is unknown"))
            }
            Observed::Unknown(why) => Err(unknown(cx, format!("the progress is unknown: {why}"))),
        }
    }

    fn next_step(&self, cx: &PlanContext<'_>, node: NodeName, status: Transfer) -> Result<Option<Step>, Blocked> {
        let (name, subject) = (self.name, subjects::volume(self.name));
        let wait = |summary| Ok(Some(Step::wait(&subject, Verb::End, summary, POLL)));
        let is_underway = status.phase == TransferPhase::Underway;
        if is_underway && status.is_layout_only {
            return wait(format!("the layout rebalance of volume {name} to end"));
        }
        if self.has_begun {
            let summary = format!("the rebalance of volume {name} ({} files moved)", status.moved);
            return if is_underway { wait(summary) } else { self.failure(cx, status).map_or(Ok(None), Err) };
        }
        let command = transfer::rebalance(name.as_str());
        let start =
            Step::run(&subject, Verb::Rebalance, format!("begin to rebalance volume {name}"), Place::On(node), command);
        if is_underway || cx.intent.ran.contains(&start.id) {
            return Ok(None);
        }
        let start = start.because(Difference::state("files", "where they were created", "spread over all sets"));
        self.running_database(cx).map_or(Ok(Some(start.in_lane(Lane::Gluster))), Err)
    }

    fn running_database(&self, cx: &PlanContext<'_>) -> Option<Blocked> {
        let is_stopped = |name: &str| {
            let seen = PacemakerState::observed(cx);
            seen.known().is_some_and(|it| it.cib.is_disabled(name) && it.state.is_group_stopped(name))
        };
        let (name, _) = cx.spec.present_services().find(|(name, service)| {
            service.has_database()
                && service.volumes(cx.spec).any(|(used, _)| used == self.name)
                && !is_stopped(name.as_str())
        })?;
        let hint =
            format!("run {} first, and {} afterwards", cx.suggest(Next::Disable(name)), cx.suggest(Next::Enable(name)));
        Some(Blocked::new(Cause::Refused, format!("the files of database {name} must not move while it runs"), hint))
    }

    fn failure(&self, cx: &PlanContext<'_>, status: Transfer) -> Option<Blocked> {
        let nodes: BTreeSet<&NodeName> = cx.spec.volumes[self.name].bricks.iter().map(|brick| &brick.node).collect();
        let because = if status.phase != TransferPhase::Complete || status.is_layout_only {
            "the rebalance was aborted".to_owned()
        } else if status.nodes < nodes.len() {
            format!("only {} of {} nodes have completed the rebalance", status.nodes, nodes.len())
        } else if status.failed > 0 {
            format!("{} files could not be moved", status.failed)
        } else {
            return None;
        };
        let hint = format!(
            "no file is lost; /var/log/glusterfs/{}-rebalance.log on the nodes has the reason. Run the same command again",
            self.name
        );
        Some(Blocked::new(Cause::Failed, because, hint))
    }
}
