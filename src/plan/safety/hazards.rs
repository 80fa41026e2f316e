//! The safety rules that apply to any step with a hazard.
//!
//! Planners only declare the hazards of a step. Here each hazard becomes a required condition, or the reason why the
//! step is blocked.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Rule;
use crate::desired::conditions;
use crate::model::{
    Blocked, Cause, Condition, Hazard, NodeName, Observed, Step, Subject, SubjectKind, SubjectState, UnknownReason,
    Verb, VolumeName, Work,
};
use crate::observed::PlanContext;
use crate::observed::brick_health::has_large_backlog;
use crate::observed::corosync::missing_member;
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::pool::unreachable_but_connected;
use crate::plan::planner::Assessment;
use crate::tools::{gluster, mount};

/// The polling interval while waiting for glusterd to detect a lost peer, or for fencing to finish.
const NOTICE_POLL: Duration = Duration::from_secs(3);

pub(super) struct HazardRule {
    pub(super) rule: Rule,
    applies_to: fn(&Step) -> bool,
    /// Adds required conditions to the affected steps, or blocks them.
    apply: fn(&PlanContext<'_>, &mut Assessment),
}

/// The rules, in the order in which they are applied to a plan.
pub(super) static RULES: &[HazardRule] = &[
    HazardRule { rule: Rule::UnnoticedPeer, applies_to: Step::changes_pool, apply: unreachable_peers },
    HazardRule { rule: Rule::PendingFencing, applies_to: changes_cluster, apply: fencing },
    HazardRule { rule: Rule::UnhealedReplicas, applies_to: changes_replicas, apply: healed },
    HazardRule { rule: Rule::SplitBrain, applies_to: changes_replicas, apply: no_split_brain },
    HazardRule { rule: Rule::Mounted, applies_to: removes_access, apply: not_mounted },
    HazardRule { rule: Rule::PossiblyMounted, applies_to: removes_access, apply: known_not_mounted },
    HazardRule { rule: Rule::MaintenanceMode, applies_to: changes_pacemaker, apply: maintenance },
    HazardRule { rule: Rule::MissingMember, applies_to: changes_quorum, apply: quorum },
];

pub(in crate::plan) fn guard(cx: &PlanContext<'_>, found: &mut Assessment) {
    #[cfg(test)]
    super::mutations::remove_dependency(cx, found);
    for HazardRule { rule, applies_to, apply } in RULES {
        if found.steps.iter().any(applies_to) && rule.is_in_force() {
            apply(cx, found);
            #[cfg(test)]
            super::mutations::record(*rule, cx);
        }
    }
}

fn changes_cluster(step: &Step) -> bool {
    step.hazards.contains(&Hazard::Cluster)
}

fn changes_pacemaker(step: &Step) -> bool {
    changes_cluster(step) || step.hazards.contains(&Hazard::Fencing)
}

fn changes_quorum(step: &Step) -> bool {
    step.hazards.contains(&Hazard::Quorum)
}

fn changes_replicas(step: &Step) -> bool {
    step.hazards.iter().any(|hazard| replicas(hazard).is_some())
}

fn removes_access(step: &Step) -> bool {
    step.hazards.iter().any(|hazard| access(hazard).is_some())
}

/// The planned steps that match a safety rule's `applies_to` filter and are not blocked yet.
fn runnable(found: &mut Assessment, applies_to: fn(&Step) -> bool) -> impl Iterator<Item = &mut Step> {
    found.steps.iter_mut().filter(move |step| matches!(step.work, Work::Run(_)) && applies_to(step))
}

/// Delays changes of the pool until glusterd has noticed that a peer is unreachable. glusterd notices an unreachable
/// peer after about 25 s if no command disturbs it. A command before that blocks for 120 s, keeps the volume locked
/// afterwards, and delays the notice to a quarter of an hour (measured with glusterfs 10.3).
fn unreachable_peers(cx: &PlanContext<'_>, found: &mut Assessment) {
    for node in unreachable_but_connected(cx) {
        let subject = Subject::new(SubjectKind::Peer, &node);
        let noticed = subject.is(SubjectState::KnownToBeDisconnected);
        for step in runnable(found, Step::changes_pool) {
            step.requires.push(noticed.clone());
        }
        let summary = format!("glusterd to notice that {node} is disconnected");
        found.add_step(Step::wait(&subject, Verb::Disconnect, summary, NOTICE_POLL).provides(noticed));
    }
}

fn block(step: &mut Step, because: String, hint: &str) {
    step.work = Work::Blocked(Blocked::new(Cause::Unsafe, because, hint));
}

/// The unblocked steps that endanger a volume, each with that volume. `volume` selects the hazards that count.
fn dangerous_steps(
    found: &mut Assessment,
    volume: fn(&Hazard) -> Option<&VolumeName>,
) -> impl Iterator<Item = (VolumeName, &mut Step)> {
    let runs = found.steps.iter_mut().filter(|step| matches!(step.work, Work::Run(_)));
    runs.filter_map(move |step| Some((step.hazards.iter().find_map(volume)?.clone(), step)))
}

fn replicas(hazard: &Hazard) -> Option<&VolumeName> {
    match hazard {
        Hazard::Replicas(volume) | Hazard::Once(volume) => Some(volume),
        _ => None,
    }
}

fn access(hazard: &Hazard) -> Option<&VolumeName> {
    match hazard {
        Hazard::Access(volume) => Some(volume),
        _ => None,
    }
}

/// Makes changes of replicas wait until the volume is healed. glusterd itself does not prevent a change of replicas
/// that are stale (gluster/glusterfs#895).
fn healed(_: &PlanContext<'_>, found: &mut Assessment) {
    for (volume, step) in dangerous_steps(found, replicas) {
        step.requires.push(conditions::volume_healed(&volume));
    }
}

/// Blocks changes of replicas during a split-brain. In a split-brain, it is unknown which replica is right, and a new
/// brick would copy an arbitrary one. If no node reports the heal state, the volume may be in split-brain.
fn no_split_brain(cx: &PlanContext<'_>, found: &mut Assessment) {
    for (volume, step) in dangerous_steps(found, replicas) {
        // The step waits for the heal, so this check still comes before it.
        if has_large_backlog(&GlusterState::observed(cx), &volume) {
            continue;
        }
        let query = gluster::heal(volume.as_str());
        let answers: Vec<_> = cx.spec.nodes.keys().map(|node| cx.query(node, &query)).collect();
        match answers.iter().filter_map(Observed::known).map(|heal| heal.split_brain).max() {
            Some(0) => {}
            Some(entries) => block(
                step,
                format!("{entries} entries of volume {volume} are in split-brain"),
                &format!("resolve them first: `gluster volume heal {volume} info split-brain` lists them"),
            ),
            None => block(
                step,
                format!("it is not known whether volume {volume} has entries in split-brain"),
                &format!("run `gluster volume heal {volume} info split-brain` on a node to see more"),
            ),
        }
    }
}

/// Blocks changes of the cluster during maintenance mode, in which Pacemaker starts and stops nothing.
fn maintenance(cx: &PlanContext<'_>, found: &mut Assessment) {
    if !PacemakerState::observed(cx).known().is_some_and(|pacemaker| pacemaker.state.maintenance) {
        return;
    }
    for step in runnable(found, changes_pacemaker) {
        let because = "Pacemaker is in maintenance mode".to_owned();
        block(step, because, "run `crm_attribute --name maintenance-mode --delete` on a node to end it");
    }
}

/// Delays changes of Pacemaker until a pending fencing has ended. Until then, Pacemaker would act on, and simulate, a
/// wrong state. Only fence devices can change: a wrong one may be the reason why the node is not fenced.
fn fencing(cx: &PlanContext<'_>, found: &mut Assessment) {
    let Observed::Known(pacemaker) = PacemakerState::observed(cx) else { return };
    for member in pacemaker.state.members.iter().filter(|member| member.unclean && pacemaker.has_dc_with_quorum()) {
        let subject = Subject::new(SubjectKind::Fencing, &member.name);
        let over = subject.is(SubjectState::Finished);
        for step in found.steps.iter_mut().filter(|step| changes_cluster(step)) {
            step.requires.push(over.clone());
        }
        found.add_step(
            Step::wait(&subject, Verb::End, format!("{} to be fenced", member.name), NOTICE_POLL).provides(over),
        );
    }
}

/// Makes steps that stop or delete a volume wait until it is unmounted, or blocks them if no step unmounts it.
fn not_mounted(cx: &PlanContext<'_>, found: &mut Assessment) {
    let planned: BTreeSet<Condition> = found.steps.iter().flat_map(|step| &step.provides).cloned().collect();
    for (volume, step) in dangerous_steps(found, access) {
        for (node, paths) in mounts_of(cx, &volume) {
            for path in paths.unwrap_or_default() {
                let unmounted = conditions::unmounted(&path, node);
                if planned.contains(&unmounted) {
                    step.requires.push(unmounted);
                } else if matches!(step.work, Work::Run(_)) {
                    let because = format!("volume {volume} is mounted at {path} on {node}");
                    block(step, because, "set `state: absent` for its mount in the spec, or unmount it there");
                }
            }
        }
    }
}

/// Blocks steps that stop or delete a volume while it is unknown whether a node has it mounted.
fn known_not_mounted(cx: &PlanContext<'_>, found: &mut Assessment) {
    for (volume, step) in dangerous_steps(found, access) {
        let silent = mounts_of(cx, &volume).find_map(|(node, mount)| Some((node, mount.err()?)));
        if let Some((node, why)) = silent {
            let because = format!("it is not known whether {node} has volume {volume} mounted: {why}");
            block(step, because, "bring the node back, or remove it from the spec");
        }
    }
}

/// The paths at which each node has the volume mounted, or the reason why that is unknown.
fn mounts_of<'a>(
    cx: &'a PlanContext<'_>,
    volume: &'a VolumeName,
) -> impl Iterator<Item = (&'a NodeName, Result<Vec<String>, UnknownReason>)> {
    let source = |source: &String| source.rsplit_once([':', '/']).is_some_and(|(_, name)| name == volume.as_str());
    cx.spec.nodes.keys().map(move |node| {
        let mounted = match cx.query(node, &mount::gluster_mounts()) {
            Observed::Known(mounted) => {
                Ok(mounted.iter().filter(|(_, from)| source(from)).map(|(path, _)| path.clone()).collect())
            }
            // A node without the packages for mounting it cannot have it mounted.
            Observed::Pending(_) => Ok(Vec::new()),
            Observed::Unknown(why) => Err(why),
        };
        (node, mounted)
    })
}

/// Blocks steps that endanger quorum while a member is missing. The cluster may lose quorum if it gets one vote less or
/// needs one more.
fn quorum(cx: &PlanContext<'_>, found: &mut Assessment) {
    for step in runnable(found, changes_quorum) {
        if let Some(because) = missing_member(cx) {
            block(step, because, "bring it back first; no other step depends on this one");
        }
    }
}
