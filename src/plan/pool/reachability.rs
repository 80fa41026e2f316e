//! Whether two nodes can become peers: whether they resolve each other's names, and reach each other's ports.
//!
//! This is checked before any change, because glusterd reports every failure as "Transport endpoint is not connected".

use crate::desired::Hosts;
use crate::model::{Cause, NodeName, Observed};
use crate::observed::PlanContext;
use crate::plan::roles::PlanRoles;
use crate::tools::gluster;
use crate::tools::node::host::Ports;
use crate::tools::node::{self, PortState};

/// Why two nodes cannot be peers, and what to do about it.
pub(super) struct PeeringObstacle {
    pub(super) cause: Cause,
    pub(super) because: String,
    pub(super) hint: &'static str,
}

/// Why `a` and `b` cannot be peers, checked from both sides.
pub(super) fn obstacle(cx: &PlanContext<'_>, a: &NodeName, b: &NodeName) -> Option<PeeringObstacle> {
    // All four queries before the first answer is read, so that they go out in one wave.
    let obstacles = [names(cx, a), names(cx, b), ports(cx, a, b), ports(cx, b, a)];
    obstacles.into_iter().flatten().next()
}

/// Why `viewer` cannot peer, if it cannot resolve some node's host name on the storage network.
fn names(cx: &PlanContext<'_>, viewer: &NodeName) -> Option<PeeringObstacle> {
    if cx.spec.hosts == Hosts::Managed {
        return None;
    }
    let all = cx.spec.nodes.keys().map(|name| cx.spec.storage_of(name));
    let seen = cx.query(viewer, &node::names(all));
    let (unknown, _) = seen.known()?.iter().find(|(_, addresses)| addresses.is_empty())?;
    Some(PeeringObstacle {
        cause: Cause::Refused,
        because: format!("{viewer} cannot resolve the name {unknown}"),
        hint: "add it to DNS or to /etc/hosts on every node, or set `hosts: managed` and the `ip` of each node",
    })
}

/// Why the nodes cannot peer, if `viewer` cannot reach the glusterd port or the first brick port of `node`.
pub(super) fn ports(cx: &PlanContext<'_>, viewer: &NodeName, node: &NodeName) -> Option<PeeringObstacle> {
    let [glusterd, brick] = [Ports::GLUSTERD, Ports::BRICKS].map(|ports| ports.on(cx.spec.storage_of(node)));
    let seen = cx.query(viewer, &node::ports([glusterd.clone(), brick.clone()]));
    // A port that refuses may have no program behind it yet. One that does not answer has a firewall in front of it.
    let listening = matches!(cx.query(node, &gluster::pool()), Observed::Known(_))
        && !(PlanRoles::get().glusterd_awaits_restart)(cx, node);
    let how = |port: &String| match seen.known()?.get(port)? {
        PortState::Silent => Some("does not answer"),
        PortState::Refused if listening && *port == glusterd => Some("is refused"),
        PortState::Open | PortState::Refused | PortState::Unresolved => None,
    };
    let (port, how) = [&glusterd, &brick].into_iter().find_map(|port| Some((port, how(port)?)))?;
    Some(PeeringObstacle {
        // A glusterd that has just started may not have listened yet, so this is checked again.
        cause: Cause::Unknown,
        because: format!("{viewer} cannot reach {node} on its storage network: {port} {how}"),
        hint: "check the network, and open TCP ports 24007 and 49152 to 60999 between the nodes",
    })
}
