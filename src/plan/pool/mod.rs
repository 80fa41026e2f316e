//! Plans the trusted pool: every node of a cluster with volumes is a peer of every other, under its storage name.

mod reachability;

use super::planner::{Assessment, POLL, Planner};
use crate::desired::{conditions, subjects};
use crate::model::{
    Cause, Difference, Lane, Next, NodeName, Observed, Phrase, Place, Sentence, SpecPath, Step, UnknownReason, Verb,
    canonical_host,
};
use crate::observed::PlanContext;
use crate::observed::pool::TrustedPool;
use crate::tools::gluster::{self, Peer, PeerState};
use reachability::PeeringObstacle;

pub(super) struct Peers;

impl Planner for Peers {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        if cx.spec.volumes.is_empty() {
            return;
        }
        let pool = TrustedPool::observed(cx);
        let Some(seed) = pool.seed.clone() else { return };
        for name in cx.spec.nodes.keys() {
            if *name == seed {
                seed_membership(&pool, name, found);
            } else {
                membership(cx, &pool, &seed, name, found);
            }
            storage_name(cx, &pool, name, found);
        }
    }
}

fn seed_membership(pool: &TrustedPool, seed: &NodeName, found: &mut Assessment) {
    match &pool.answers[seed] {
        Observed::Known(_) => found.met(conditions::in_pool(seed)),
        // Once its glusterd runs, it is a pool of one node.
        Observed::Pending(_) => {
            let wait = Step::wait(
                &subjects::peer(seed),
                Verb::Answer,
                format!("glusterd on {seed} to report its peers"),
                POLL,
            );
            found.add_step(
                wait.requires(conditions::daemon_running(seed, gluster::DAEMON))
                    .provides(conditions::in_pool(seed))
                    .provisional_if(true),
            );
        }
        Observed::Unknown(why) => found.unknown(conditions::in_pool(seed), why),
    }
}

fn membership(cx: &PlanContext<'_>, pool: &TrustedPool, seed: &NodeName, node: &NodeName, found: &mut Assessment) {
    if let Observed::Unknown(why) = &pool.answers[node] {
        found.unknown(conditions::in_pool(node), why);
        // There is nothing to do for an unreachable node. Whether it was ever a member is known from the others.
        return;
    }
    match pool.peer(seed, node) {
        Some(peer) => known_peer(cx, pool, seed, node, peer, found),
        None => unknown_peer(cx, pool, seed, node, found),
    }
}

/// Plans a node that is already in the peer list of the seed, the node that probes the others. It is a member, is
/// joining, or was rejected.
fn known_peer(
    cx: &PlanContext<'_>,
    pool: &TrustedPool,
    seed: &NodeName,
    node: &NodeName,
    peer: &Peer,
    found: &mut Assessment,
) {
    let back = pool.peer(node, seed);
    let what = match &peer.state {
        PeerState::Rejected => {
            let step = Step::blocked(
                &subjects::peer(node),
                Verb::Rejected,
                format!("add {node} to the pool again"),
                Cause::Refused,
                format!("the volume configuration on {node} differs from that on {seed} (Peer Rejected)"),
                format!(
                    "compare /var/lib/glusterd/vols on both nodes; if {seed} is right, stop glusterd on {node}, \
                     delete everything in /var/lib/glusterd there except glusterd.info, start glusterd, and run {}",
                    cx.suggest(Next::Apply)
                ),
            );
            return found.add_step(step.provides(conditions::in_pool(node)));
        }
        PeerState::InCluster if peer.connected && back.is_some_and(Peer::is_settled) => {
            match unconnected(cx, pool, node) {
                None => return found.met(conditions::in_pool(node)),
                Some(other) => format!("to connect to {other}"),
            }
        }
        PeerState::InCluster => "to connect in both directions".to_owned(),
        PeerState::Underway(state) => format!("to join the pool ({state})"),
    };
    if !peer.connected && matches!(pool.answers[node], Observed::Known(_)) {
        // Both run and do not see each other, so it may not help to wait.
        if let Some(PeeringObstacle { because, hint, .. }) = reachability::ports(cx, seed, node) {
            found.findings.warn(SpecPath::of(["nodes", node.as_str()]), "port-closed", because, hint);
        }
    }
    let wait = Step::wait(&subjects::peer(node), Verb::Connect, format!("peer {node} {what}"), POLL);
    found
        .add_step(wait.requires(conditions::daemon_running(node, gluster::DAEMON)).provides(conditions::in_pool(node)));
}

/// A member that is not connected with `node` both ways. Every member takes part when a volume is created.
fn unconnected<'a>(cx: &'a PlanContext<'_>, pool: &TrustedPool, node: &NodeName) -> Option<&'a NodeName> {
    let settled = |viewer: &NodeName, peer: &NodeName| {
        let seen = pool.peer(viewer, peer);
        seen.is_some_and(|peer| peer.connected && peer.state == PeerState::InCluster)
    };
    let is_member = |other: &NodeName| {
        let seed = pool.seed.as_ref().is_some_and(|seed| pool.peer(seed, other).is_some());
        seed && other != node && pool.pool(other).is_some()
    };
    cx.spec.nodes.keys().find(|other| is_member(other) && !(settled(other, node) && settled(node, other)))
}

/// Gives a new machine the UUID of the lost peer that it replaces. A probe would change nothing: it compares host names
/// only, and everything else in glusterd uses the UUID.
fn take_former_uuid(cx: &PlanContext<'_>, pool: &TrustedPool, node: &NodeName, uuid: &str, found: &mut Assessment) {
    let what = subjects::peer(node);
    let summary = Sentence::new("restore the peer UUID").on(node);
    if !cx.is_replaced(node) {
        let because = format!("the pool knows {node} under another UUID, so its disk was lost or replaced");
        let hint = format!("run {} if it is a new machine that replaces the lost one", cx.suggest(Next::Replace(node)));
        let step = Step::blocked(&what, Verb::Adopt, summary, Cause::Refused, because, hint);
        return found
            .add_step(step.provides(conditions::in_pool(node)).provides(conditions::known_by_storage_name(node)));
    }
    let others = pool.answers.iter().filter(|(other, _)| *other != node);
    let names =
        others.filter_map(|(other, seen)| Some((seen.known()?.own.clone(), cx.spec.storage_of(other).to_owned())));
    let own = pool.pool(node).map(|pool| pool.own.clone()).unwrap_or_default();
    let step = Step::run(&what, Verb::Adopt, summary, Place::On(node.clone()), gluster::adopt(uuid, &names.collect()))
        .because(Difference::changed("UUID", own, uuid))
        .in_lane(Lane::Gluster)
        .requires(conditions::names_known(node))
        .provides(conditions::in_pool(node))
        .provides(conditions::known_by_storage_name(node));
    found.add_step(step);
}

/// Plans a node that is not yet in the peer list of the seed, the node that probes the others.
fn unknown_peer(cx: &PlanContext<'_>, pool: &TrustedPool, seed: &NodeName, node: &NodeName, found: &mut Assessment) {
    let what = subjects::peer(node);
    let address = cx.spec.storage_of(node);
    let blocked = |PeeringObstacle { cause, because, hint }| {
        Step::blocked(&what, Verb::Join, format!("add {node} to the pool"), cause, because, hint)
            .provides(conditions::in_pool(node))
            .provides(conditions::known_by_storage_name(node))
    };
    if let Some(obstacle) = other_pool(cx, pool, seed, node) {
        return found.add_step(blocked(obstacle));
    }
    if let Some(uuid) = pool.former_uuid(cx.spec, seed, node) {
        return take_former_uuid(cx, pool, node, uuid, found);
    }
    if let Some(obstacle) = reachability::obstacle(cx, seed, node).or_else(|| possible_pool(cx, pool)) {
        return found.add_step(blocked(obstacle));
    }
    let provisional = pool.pool(node).is_none() || pool.pool(seed).is_none();
    let mut step = Step::run(
        &what,
        Verb::Join,
        Sentence::new("add").node(node).words("to the pool").with(Phrase::Address(address.to_owned())),
        Place::On(seed.clone()),
        gluster::probe(address),
    )
    .because(Difference::new("peer", address))
    .in_lane(Lane::Gluster)
    .requires(conditions::daemon_running(seed, gluster::DAEMON))
    .requires(conditions::daemon_running(node, gluster::DAEMON))
    .requires(conditions::names_known(seed))
    .requires(conditions::names_known(node))
    .provides(conditions::in_pool(node))
    .provides(conditions::known_by_storage_name(node))
    .provisional_if(provisional);
    // A glusterd that does not run yet may already be in a pool. Then the other nodes have to join that pool.
    for other in cx.spec.nodes.keys().filter(|other| *other != seed && *other != node) {
        if matches!(pool.answers[other], Observed::Pending(_)) && may_have_gluster(cx, other) {
            step = step.requires(conditions::daemon_running(other, gluster::DAEMON));
        }
    }
    found.add_step(step);
}

/// Why `node` cannot join the pool of `seed`, if it has or may have peers or volumes of its own.
fn other_pool(cx: &PlanContext<'_>, pool: &TrustedPool, seed: &NodeName, node: &NodeName) -> Option<PeeringObstacle> {
    if pool.pool(node).is_some_and(|pool| !pool.peers.is_empty()) {
        return Some(PeeringObstacle {
            cause: Cause::Refused,
            because: format!("{node} and {seed} are in different trusted pools"),
            hint: "detach it from its pool first (`gluster peer detach`), or remove it from the spec",
        });
    }
    match cx.query(node, &gluster::volumes()) {
        Observed::Known(volumes) => volumes.keys().next().map(|name| PeeringObstacle {
            cause: Cause::Refused,
            because: format!("{node} already has volume {name}, and only nodes without volumes can join a pool"),
            hint: "delete the volume there, or remove the node from the spec",
        }),
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => None,
        Observed::Unknown(why) => Some(PeeringObstacle {
            cause: Cause::Unknown,
            because: format!("it is not known whether {node} already has volumes: {why}"),
            hint: "run the same command on the node to see more",
        }),
    }
}

/// Why no new pool can be created, if another node may already have one.
fn possible_pool(cx: &PlanContext<'_>, pool: &TrustedPool) -> Option<PeeringObstacle> {
    let (node, Observed::Unknown(why)) = pool.possible_seed(cx)? else { return None };
    (why != UnknownReason::NotAsked).then(|| PeeringObstacle {
        cause: Cause::Unknown,
        because: format!("it is not known whether {node} already has a pool or volumes: {why}"),
        hint: "bring that node back, or remove it from the spec: glusterd cannot merge two pools",
    })
}

/// Makes every other node know `node` by its storage name, because the names of bricks have it on every node.
fn storage_name(cx: &PlanContext<'_>, pool: &TrustedPool, node: &NodeName, found: &mut Assessment) {
    if cx.spec.nodes.len() < 2 {
        return;
    }
    let address = cx.spec.storage_of(node);
    let others = || cx.spec.nodes.keys().filter(|other| *other != node);
    let known_to = |viewer: &NodeName| pool.peer(viewer, node).map(|peer| has_name(peer, address));
    let Some(viewer) = others().find(|viewer| known_to(viewer) == Some(false)) else {
        return not_misnamed(cx, pool, node, found);
    };
    let seen = pool.peer(viewer, node).map(|peer| peer.hostnames.join(", ")).unwrap_or_default();
    found.add_step(probe_from(node, viewer, address).because(Difference::changed("name", seen, address)));
}

/// Checks that Gluster peers know `node` by its storage host name, given that none uses another name. The node that
/// probes the others is not probed itself, so this plans a `peer probe` back to it.
fn not_misnamed(cx: &PlanContext<'_>, pool: &TrustedPool, node: &NodeName, found: &mut Assessment) {
    let viewer = pool.connected.iter().find(|viewer| *viewer != node);
    if viewer.is_some_and(|viewer| pool.peer(viewer, node).is_some()) {
        return found.met(conditions::known_by_storage_name(node));
    }
    if pool.seed.as_ref() != Some(node) {
        // The step that takes it into the pool also gives it the name. Only an unreachable node has no such step.
        if let Some(Observed::Unknown(why)) = pool.answers.get(node) {
            found.unknown(conditions::known_by_storage_name(node), why);
        }
        return;
    }
    // The seed does not get a probe when it takes in others, so one of them has to probe it back.
    let others = || pool.answers.iter().filter(|(other, _)| *other != node);
    match others().find(|(_, seen)| !matches!(seen, Observed::Unknown(_))) {
        Some((prober, _)) => {
            found.add_step(probe_from(node, prober, cx.spec.storage_of(node)).provisional_if(true));
        }
        None => {
            if let Some((_, Observed::Unknown(why))) = others().next() {
                found.unknown(conditions::known_by_storage_name(node), why);
            }
        }
    }
}

/// The step that probes `node` from `prober`, so that the pool learns its storage name `address`.
fn probe_from(node: &NodeName, prober: &NodeName, address: &str) -> Step {
    Step::run(
        &subjects::peer(node),
        Verb::Name,
        Sentence::new("register").node(node).words("in the pool").with(Phrase::Address(address.to_owned())),
        Place::On(prober.clone()),
        gluster::probe(address),
    )
    .in_lane(Lane::Gluster)
    .requires(conditions::in_pool(node))
    .requires(conditions::in_pool(prober))
    .requires(conditions::names_known(prober))
    .provides(conditions::known_by_storage_name(node))
}

fn has_name(peer: &Peer, address: &str) -> bool {
    peer.hostnames.iter().any(|name| name == address || canonical_host(name) == canonical_host(address))
}

fn may_have_gluster(cx: &PlanContext<'_>, node: &NodeName) -> bool {
    cx.node_facts(node).known().is_none_or(|facts| facts.packages.contains_key(gluster::PACKAGE))
}
