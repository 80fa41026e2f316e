//! Plans `node confirm-off`: the user has checked that a node is off for good. It cannot be fenced, and no node should
//! wait for it.
//!
//! The other nodes wait to protect the data. After a power loss of all nodes, the missing node may have newer data. As
//! long as it was not fenced, it may still write. Only somebody who has checked that it has no power can rule that out.

use super::request::RequestPlanner;
use crate::desired::roles::Lockstep;
use crate::desired::{conditions, lockstep};
use crate::model::{
    Condition, Difference, NodeName, Place, Risk, Sentence, Step, Subject, SubjectKind, SubjectState, Verb,
};
use crate::observed::corosync::waiting_for_all;
use crate::observed::roles::LockstepState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::Assessment;
use crate::plan::safety::Rule;
use crate::plan::split_brain;
use crate::tools::corosync::stop_waiting;
use crate::tools::{self, pacemaker};

pub(super) struct ConfirmOff<'a>(pub(super) &'a NodeName);

impl RequestPlanner for ConfirmOff<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        assess(cluster, self.0, found);
    }
}

fn subject(node: &NodeName) -> Subject {
    Subject::new(SubjectKind::Fencing, node)
}

/// The condition that `node` is confirmed to be off, so that the cluster continues without it.
pub(crate) fn off(node: &NodeName) -> Condition {
    subject(node).is(SubjectState::Off)
}

/// The lockstep daemons repeat the declaration after a reboot of their node, until `node` returns.
fn remember(&RunningCluster { cx, .. }: &RunningCluster<'_>, node: &NodeName, found: &mut Assessment) {
    let shares_volume = |it: &&NodeName| {
        lockstep::volumes_on(cx.spec, node).any(|volume| cx.spec.volumes[volume].has_brick_on(it)) && cx.answers(it)
    };
    let path = format!("{}/{node}", lockstep::DECLARED_OFF);
    for survivor in cx.spec.nodes.keys().filter(shares_volume) {
        if cx.query(survivor, &tools::node::text_of(&path)).known() == Some(&None) {
            let summary = Sentence::new("remember that").node(node).words("is off,").on(survivor);
            let (place, command) = (Place::On(survivor.clone()), tools::node::write(&path, ""));
            let step = Step::run(&subject(node), Verb::Write, summary, place, command).part(survivor);
            found.add_step(
                step.because(Difference::changed("after a reboot", "waits", "goes on")).at_risk(
                    Risk::Destructive,
                    format!("{survivor} no longer fences {node} before it starts services"),
                ),
            );
        }
    }
}

pub(super) fn assess(cluster: &RunningCluster<'_>, node: &NodeName, found: &mut Assessment) {
    let summary = Sentence::new("confirm that").node(node).words("is off");
    let member = cluster.pacemaker.state.member(node.as_str());
    let hint = "confirm this only for a node without power: switch it off first, or bring it back";
    let is_member = member.is_some_and(|member| member.online || member.pending);
    let blocked = Rule::OffButAnswers
        .block_if(cluster.cx.answers(node), format!("{node} answers, so it is not off"), hint)
        .or_else(|| {
            Rule::OffButMember.block_if(is_member, format!("{node} is a member of the cluster, so it is not off"), hint)
        });
    if let Some(blocked) = blocked {
        return found.add_step(blocked.step(&subject(node), Verb::Confirm, summary).provides(off(node)));
    }
    remember(cluster, node, found);
    let waiting: Vec<&NodeName> = waiting_for_all(cluster.cx).collect();
    for waiter in &waiting {
        let summary = Sentence::new("stop waiting for").node(node).on(waiter);
        let place = Place::On((*waiter).clone());
        let step = Step::run(&subject(node), Verb::Unblock, summary, place, stop_waiting()).part(waiter);
        found.add_step(
            step.because(Difference::changed("wait_for_all", "waiting", "cancelled"))
                .at_risk(Risk::Destructive, format!("if {node} is still running, both nodes write to the same data"))
                .provides(conditions::member_joined(cluster.cx.spec, waiter)),
        );
    }
    let alone = split_brain::nodes_waiting_for(cluster.cx, node);
    for waiter in &alone {
        let step = split_brain::serve_without(waiter, node);
        found.add_step(
            step.at_risk(Risk::Destructive, format!("changes that only {node} has are missing")).provides(off(node)),
        );
    }
    let is_unfenced = Lockstep.unfenced_node(cluster.cx.spec, cluster.pacemaker) == Some(node);
    if waiting.is_empty() && !is_unfenced && member.is_none_or(|member| !member.unclean) {
        if alone.is_empty() {
            found.met(off(node));
        }
        return;
    }
    let step =
        Step::run(&subject(node), Verb::Confirm, summary, cluster.place(), pacemaker::confirm_off(node.as_str()));
    found.add_step(
        step.because(Difference::state("state", "to be fenced", "off"))
            .at_risk(
                Risk::Destructive,
                format!("if {node} is still running, it and the node that takes over write to the same data"),
            )
            .requires(conditions::has_dc(cluster.cx.spec))
            .provides(off(node)),
    );
}
