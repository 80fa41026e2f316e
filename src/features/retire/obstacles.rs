//! Why a node cannot be retired now. All of this is checked before the node leaves the cluster.

use super::state::{RetiredNode, other_peers};
use crate::model::{Blocked, Cause, Next, Observed, UnknownReason};
use crate::observed::gluster::GlusterState;
use crate::plan::pacemaker::why_only_on;
use crate::plan::safety::Rule;
use crate::tools::corosync;
use crate::tools::node::{self, PortState};

const GLUSTERD_PORT: u16 = 24007;

/// `all` are all nodes that the spec retires.
pub(super) fn of(node: &RetiredNode<'_>, all: &[RetiredNode<'_>]) -> Option<Blocked> {
    if node.id.is_none() && node.peer.is_none() && node.member().is_none() {
        return None;
    }
    bricks(node)
        .or_else(|| unknown_state(node))
        .or_else(|| foreign_file(node))
        .or_else(|| out_of_reach(node))
        .or_else(|| failed_fencing(node))
        .or_else(|| quorum(node, all))
        .or_else(|| stuck_service(node))
}

fn keep(node: &RetiredNode<'_>) -> String {
    format!("remove `state: absent` from {}", node.name)
}

fn bricks(node: &RetiredNode<'_>) -> Option<Blocked> {
    let (name, others) = (node.name, other_peers(node.cx));
    if others.is_empty() {
        return None;
    }
    // If none of the peers is known to be this node, any of them can be.
    let is_its = |uuid: &String| match &node.peer {
        Some(peer) => peer.uuid == *uuid,
        None => node.id.is_some() && others.iter().any(|(_, other, _)| other == uuid),
    };
    let gluster = GlusterState::observed(node.cx);
    let (volume, brick) = match &gluster.volumes {
        Observed::Known(volumes) => {
            let mut bricks = volumes.iter().flat_map(|(name, it)| it.bricks.iter().map(move |brick| (name, brick)));
            bricks.find(|(_, brick)| is_its(&brick.host_id))?
        }
        Observed::Pending(_) => return None,
        Observed::Unknown(why) => return Some(unknown(format!("it is not known whether {name} has bricks: {why}"))),
    };
    let because =
        format!("volume {volume} has the brick {}:{}, which the spec does not remove", brick.host, brick.path);
    let hint = format!("describe volume {volume} in the spec without that brick, and keep the `addresses` of {name}");
    Rule::RetireBricks.block(because, hint)
}

fn unknown(because: String) -> Blocked {
    Blocked::new(Cause::Unknown, because, "")
}

/// A remaining node that misses the change would come back with the old list of nodes.
fn unknown_state(node: &RetiredNode<'_>) -> Option<Blocked> {
    let cx = node.cx;
    if let Some(other) = cx.spec.nodes.keys().find(|other| cx.node_facts(other).is_absent()) {
        let because = format!("{other} is drained or does not answer, and would keep {} as a member", node.name);
        return Some(Blocked::new(Cause::Unknown, because, format!("bring {other} back first, or {}", keep(node))));
    }
    let why = node.unknown.as_ref().filter(|why| **why != UnknownReason::NotAsked)?;
    Some(unknown(format!("the state of {} is unknown: {why}", node.name)))
}

fn foreign_file(node: &RetiredNode<'_>) -> Option<Blocked> {
    let (other, _) = node.corosync.as_ref()?.nodes.iter().find(|(_, it)| it.is_foreign() && node.id.is_some())?;
    let because = format!("bricklayer did not write {} on {other}, so it does not change it", corosync::CONF);
    let hint = format!(
        "run `systemctl disable --now pacemaker corosync` on {}, delete it from that file on the other nodes, and run \
         `corosync-cfgtool -R` on one of them",
        node.name
    );
    Some(Blocked::new(Cause::Refused, because, hint))
}

/// A node that still runs, but that bricklayer cannot stop.
fn out_of_reach(node: &RetiredNode<'_>) -> Option<Blocked> {
    let name = node.name;
    let hint = format!(
        "keep the `addresses` of {name} next to `state: absent`, or switch it off; if it has just failed, try again"
    );
    let has_key = node.machine.as_ref().is_some_and(|machine| machine.has_key);
    if node.is_corosync_member && !has_key {
        let because = format!("{name} is a member of the cluster, but bricklayer does not reach it");
        return Rule::RunningMember.block(because, hint);
    }
    let peer = node.peer.as_ref().filter(|_| node.is_unnoticed_peer())?;
    let ports = node.cx.query(&peer.viewer, &node::ports([format!("{}:{GLUSTERD_PORT}", peer.address)]));
    let because = format!("glusterd runs on {name}, but bricklayer does not reach that node");
    ports.known()?.values().any(|port| *port == PortState::Open).then(|| Blocked::new(Cause::Unknown, because, hint))
}

/// Otherwise, the run would wait for the fencing until its time limit.
fn failed_fencing(node: &RetiredNode<'_>) -> Option<Blocked> {
    let name = node.name;
    node.member().filter(|member| member.unclean)?;
    let mut events = node.pacemaker.as_ref()?.state.fenced.iter();
    events
        .find(|event| event.target == name.as_str() && event.status != "pending")
        .filter(|it| it.status == "failed")?;
    let hint = format!("check that it has no power, then run {}", node.cx.suggest(Next::ConfirmOff(name)));
    Some(Blocked::new(Cause::Refused, format!("{name} could not be fenced, so it may still run services"), hint))
}

/// The remaining members need the old quorum until they have reloaded `corosync.conf`.
fn quorum(node: &RetiredNode<'_>, all: &[RetiredNode<'_>]) -> Option<Blocked> {
    let state = node.corosync.as_ref().filter(|_| node.is_corosync_member)?;
    if state.loses_device() || state.quorum_rises().is_some() {
        let because = format!("the other changes of the votes need {} as a member", node.name);
        let hint = format!("{}, apply the other changes, and retire it afterwards", keep(node));
        return Some(Blocked::new(Cause::Refused, because, hint));
    }
    let leaving: Vec<u32> = all.iter().filter_map(|node| node.id).collect();
    let because = format!("without {}, the other members would have no quorum", node.name);
    let hint = format!("{} until all other nodes are members, and retire one node at a time", keep(node));
    Rule::RetireLastVote.block_if(!state.stays_quorate_without(&leaving), because, hint)
}

fn stuck_service(node: &RetiredNode<'_>) -> Option<Blocked> {
    let pacemaker = node.pacemaker.as_ref().filter(|_| node.is_corosync_member)?;
    let stuck = |name| Some((name, why_only_on(node.cx, pacemaker, name, node.name)?));
    let (name, because) = node.services().into_iter().find_map(stuck)?;
    let hint = format!("fix that first, or stop the service with {}", node.cx.suggest(Next::Disable(name)));
    Rule::RetireOnlyHost.block(format!("service {name} cannot run on another node: {because}"), hint)
}
