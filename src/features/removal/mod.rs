//! Removes a whole cluster from its nodes: `state: absent` at the top of the spec.
//!
//! This replaces all other planners, which would set the cluster up again. The volumes stay in the pool, stopped, unless
//! they have `state: absent` too. So a later `apply` can deploy the cluster on its old data.

mod files;
mod manager;
mod obstacles;
mod state;
mod steps;
mod storage;
mod traces;

use crate::desired::subjects;
use crate::features::controls;
use crate::model::{Health, Next, NodeName, Risk, Status, Step, Subject, SubjectKind, UnknownReason, Verb};
use crate::observed::PlanContext;
use crate::observed::systemd_units::{COROSYNC, PACEMAKER, QDEVICE};
use crate::plan::planner::Assessment;
use crate::tools::corosync::join_unit;
use state::Remains;
use steps::Phases;

pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let remains = match Remains::observed(cx) {
        Ok(remains) => remains,
        Err((_, UnknownReason::NotAsked)) => return,
        Err((node, why)) => {
            // A state that is unknown for a moment is observed again, unlike a node that does not answer.
            let removal = Subject::on(SubjectKind::Removal, &cx.spec.cluster, node);
            let subject = if why.missing_node().is_some() { subjects::node(node) } else { removal };
            let blocked = obstacles::unknown(cx, node, &why);
            return found.add_step(blocked.step(&subject, Verb::Observe, format!("query {node}")));
        }
    };
    if let Some(blocked) = obstacles::of(&remains) {
        return found.add_step(blocked.step(&remains.subject(), Verb::Begin, "remove the cluster"));
    }
    remains.warn(&mut found.findings);
    let connect = remains.connect_pool();
    let is_started = |node: &NodeName| connect.iter().any(|step| step.subject == subjects::node(node));
    let stop_glusterd = remains.stop_glusterd(is_started);
    let mut phases = Phases::new(found);
    let of_controls = |step: fn(&PlanContext<'_>, &NodeName) -> Option<Step>| {
        let steps = cx.spec.nodes.keys().filter_map(move |node| step(cx, node));
        steps.map(|step| step.at_risk(Risk::Disruptive, "the node no longer has the spec, and corrects no drift"))
    };
    phases.add("stop watch", of_controls(controls::stop_watch));
    phases.add("connect the pool", connect);
    phases.add("disable services", remains.stop_services());
    phases.add("stop services", remains.await_services());
    phases.add("heal", remains.await_replicas());
    phases.add("stop backups and lockstep", remains.end_backups().into_iter().chain(remains.stop_lockstep()));
    phases.add("remove lockstep", remains.remove_lockstep());
    // Without quorum, a watchdog would reset a node on which Pacemaker still runs.
    phases.add("stop Pacemaker", remains.stop_daemon("Pacemaker", &[join_unit::UNIT, PACEMAKER]));
    phases.add("stop Corosync", remains.stop_daemon("Corosync", &[QDEVICE, COROSYNC]));
    phases.add("unmount volumes", remains.unmount_volumes());
    phases.add("stop volumes", remains.stop_volumes());
    phases.add("delete volumes", remains.delete_volumes());
    phases.add("detach peers", remains.detach_peers());
    phases.add("stop glusterd", stop_glusterd);
    phases.add("unmount bricks", remains.unmount_bricks());
    phases.add("remove the controls", of_controls(controls::removal));
    phases.add("delete files", remains.remove_files().into_iter().chain(remains.remove_host_names()));
    phases.add("delete keys", remains.remove_keys());
    if !found.steps.is_empty()
        && let Some(blocked) = obstacles::not_allowed(&remains)
    {
        found.steps = vec![blocked.step(&remains.subject(), Verb::Begin, "remove the cluster")];
    }
}

/// Sets the health of a cluster that the spec removes. It is never healthy, because it serves nothing.
pub(crate) fn add_status(cx: &PlanContext<'_>, status: &mut Status) {
    let mut found = Assessment::default();
    assess(cx, &mut found);
    let (health, because) = match Remains::observed(cx) {
        Err((_, why)) => (Health::Unknown, format!("it is not known whether the cluster is removed: {why}")),
        Ok(_) if found.steps.is_empty() => (Health::Degraded, "the cluster is removed, as the spec says".to_owned()),
        Ok(remains) => {
            let apply = cx.suggest(Next::ApplyAllowing(obstacles::risks(&remains)));
            (Health::Degraded, format!("the spec removes the cluster, which is still on its nodes: run {apply}"))
        }
    };
    (status.health, status.because) = (health, vec![because]);
}
