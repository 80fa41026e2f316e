//! The files with which a node records that its cluster was stopped on purpose.

use super::corosync::join_unit;
use super::{MARK, gluster, node};
use crate::model::{Command, Program, Query, Script, script};

const HOLD_DAEMONS: Script = script!("hold-daemons", "../node/put.sh", "hold-daemons.sh");

/// This file exists from the first step of `cluster stop` to the last step of `cluster start`.
pub const STOPPED: &str = "/var/lib/bricklayer/stopped";
/// No daemon of the cluster starts while this file exists.
pub const HELD: &str = "/var/lib/bricklayer/held";

/// systemd still starts a unit whose requirement was skipped, so each unit needs its own condition.
const UNITS: [&str; 6] = [
    gluster::UNIT,
    join_unit::UNIT,
    "corosync.service",
    "corosync-qdevice.service",
    "sbd.service",
    "pacemaker.service",
];

#[must_use]
pub fn stopped() -> Query<bool> {
    node::exists(STOPPED)
}

#[must_use]
pub fn mark_stopped() -> Command {
    node::write(STOPPED, &format!("{MARK} the cluster is stopped; `bricklayer cluster start` starts it\n"))
}

const MOVING: &str = "the addresses are changing; `bricklayer cluster readdress` continues";

/// Like [`mark_stopped`], while the nodes get other addresses. `nodes` has their UUIDs in GlusterFS and their names.
pub fn mark_moving<'a>(nodes: impl Iterator<Item = (&'a str, &'a str)>) -> Command {
    let lines: String = nodes.flat_map(|(uuid, name)| [uuid, " ", name, "\n"]).collect();
    node::write(STOPPED, &format!("{MARK} {MOVING}\n{lines}"))
}

/// The nodes in the text of a marker, if [`mark_moving`] has written it.
#[must_use]
pub fn moving_nodes(marker: &str) -> Option<Vec<(String, String)>> {
    let pairs = marker.split_once(MOVING)?.1.lines().filter_map(|line| line.split_once(' '));
    Some(pairs.map(|(uuid, name)| (uuid.to_owned(), name.to_owned())).collect())
}

#[must_use]
pub fn unmark_stopped() -> Command {
    node::remove(STOPPED)
}

#[must_use]
pub fn held() -> Query<bool> {
    node::exists(HELD)
}

/// Keeps the daemons of the cluster from starting, or lets them start again. Running daemons are not affected.
#[must_use]
pub fn hold(on: bool) -> Command {
    Command::changes(Program::Script(HOLD_DAEMONS), [if on { "on" } else { "off" }, HELD].into_iter().chain(UNITS))
        .with_input(include_str!("hold.conf"))
}
