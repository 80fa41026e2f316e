//! Passes the decisions of the daemon on to Pacemaker.

use std::time::Duration;

use lockstep::{Current, Facts, Link, Mode, Phase, Report, Run};

use super::attributes;
use super::cib::View;
use crate::daemon::host::Linux;
use crate::daemon::node::Node;
use crate::error::Result;
use crate::notes::Note;
use crate::system::commands::{Run as _, command};
use crate::system::time::{millis, seconds, uptime};

/// An attribute takes a moment to reach the CIB.
const REPEAT_INTERVAL: Duration = millis(500);

#[derive(Default)]
pub struct Publisher {
    /// The last report and gate that were sent, and when.
    sent: [Option<(String, Duration)>; 2],
    /// For which run and client the permanent gate is right.
    permanent_for: Option<(Run, Phase)>,
}

impl Publisher {
    /// The report is for the peer and for `bricklayer status`, and the gate is for Pacemaker's scheduler.
    pub fn publish(&mut self, node: &Node<Linux>, view: &View, facts: &Facts, report: &Report, is_open: bool) {
        let (volume, now) = (&node.setup.volume, uptime());
        let wanted =
            [("lockstep", report.to_string(), &view.report), ("healgate", u8::from(is_open).to_string(), &view.gate)];
        for ((kind, value, published), sent) in wanted.into_iter().zip(&mut self.sent) {
            // The CIB can still show this value while another one is on its way.
            let is_due = match sent {
                Some((last, _)) if *last != value => true,
                Some((_, at)) if now < *at + REPEAT_INTERVAL => false,
                _ => published.as_ref() != Some(&value),
            };
            if is_due && attributes::set(&format!("{kind}-{volume}"), &value).is_ok() {
                *sent = Some((value, now));
            }
            node.host.pace.beat();
        }
        _ = forget_failed_start(node, view, facts, is_open);
        let wanted = Some((report.run.clone(), facts.client));
        if self.permanent_for != wanted && set_permanent_gate(node, facts.client) == Some(Ok(())) {
            self.permanent_for = wanted;
        }
    }
}

/// Pacemaker loses the gate for a moment if its attribute daemon crashes, and would stop the service. So the node with
/// the client also has a permanent attribute, which counts while the other one is missing.
fn set_permanent_gate(node: &Node<Linux>, client: Phase) -> Option<Result<()>> {
    let set = |name, value| {
        node.host.pace.beat();
        attributes::set_permanent(&format!("healgate-{}", node.setup.volume), name, value)
    };
    match client {
        Phase::None => Some(set(&node.setup.node, None)),
        Phase::Mounted => Some(set(&node.setup.peer, None).and_then(|()| set(&node.setup.node, Some("1")))),
        Phase::Waiting | Phase::Mounting => None,
    }
}

/// Pacemaker never tries a node again on which a start has failed. If the client has lacked a brick that it needed, that
/// may have been the cause. So the daemon clears such a failure once the mount has stopped and could work again. If no
/// other node can run the service, Pacemaker keeps the mount. The daemon then clears the failure once that mount works.
fn forget_failed_start(node: &Node<Linux>, view: &View, facts: &Facts, is_open: bool) -> Result<()> {
    let lacks_brick = match (facts.mode, facts.current) {
        (Mode::Alone, Current::Me) => facts.link != Link::Ok,
        (Mode::Alone, Current::Peer) => facts.peer_link != Link::Ok,
        _ => !facts.reaches_both(),
    };
    let failed_start = match facts.client {
        Phase::None if is_open => Note::Unmounted,
        Phase::None => return Ok(()),
        _ if !is_open || lacks_brick => return node.notes.set(Note::Disturbed),
        Phase::Mounted if view.has_failed_start => Note::Monitored,
        _ => return Ok(()),
    };
    let resource = if node.notes.has(Note::Disturbed) { node.notes.read(failed_start) } else { String::new() };
    if resource.is_empty() {
        return Ok(());
    }
    // The cleanup covers the whole group.
    let mut cleanup = command!("crm_resource", "--cleanup", "--resource", resource, "--operation", "start");
    cleanup.args(["--node", &node.setup.node]).run_within(seconds(10))?;
    node.notes.remove(&[Note::Disturbed])
}
