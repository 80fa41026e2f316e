//! Decides whether a peer that Pacemaker shows as down is really off.
//!
//! Pacemaker shows a node as down after it has fenced it, or has seen it shut down. But a DC also does so, without fencing,
//! for a lost node that has never joined under it (`join_make_offer` in Pacemaker's controller). That happens to each part
//! of a cluster that a partition has cut off from the old DC.

use std::time::Duration;

use super::Started;
use super::cib::{Membership, View};
use super::fencing::last_fenced;
use crate::daemon::host::Linux;
use crate::daemon::node::Node;
use crate::daemon::state::{State, Witness};
use crate::error::Result;
use crate::system::commands::{Run, command};
use crate::system::processes::Process;
use crate::system::time::{millis, seconds, unix_time, uptime};

#[derive(Default)]
pub struct Witnesses {
    controller: Option<Started>,
    was_member: bool,
    /// The last fencing that was known when the peer joined. It stays old, even if the clock is set back.
    old_fencing: Option<u64>,
}

impl Witnesses {
    pub fn is_peer_off(&mut self, node: &mut Node<Linux>, view: &View) -> Result<bool> {
        let (state, setup) = (&mut node.state, &node.setup);
        let before = state.witness.clone();
        self.read_controller(state);
        let is_member = matches!(view.peer, Membership::Member | Membership::Leaving);
        if is_member {
            state.seen_at = uptime();
            state.witness = match &view.dc {
                Some(dc) if *dc == setup.peer => Witness::Everybody,
                dc => dc.clone().map_or(Witness::Nobody, Witness::Node),
            };
            if !self.was_member {
                self.old_fencing = last_fenced(&setup.peer);
            }
        }
        self.was_member = is_member;
        let was_fenced =
            || self.is_recent(last_fenced(&setup.peer), unix_time(), uptime().saturating_sub(state.seen_at));
        let is_off = view.peer == Membership::Down
            && can_confirm(view)
            && (is_witnessed(&state.witness, &setup.node) || was_fenced());
        if is_off {
            state.witness = Witness::Everybody;
        }
        if state.witness != before {
            node.save_state()?;
        }
        Ok(is_off)
    }

    /// Pacemaker restarts a controller that has crashed, and the new one has forgotten all members.
    fn read_controller(&mut self, state: &mut State) {
        self.controller = self
            .controller
            .filter(|it| it.runs())
            .or_else(|| Process::daemon_named("pacemaker-controld").filter_map(Started::of).min_by_key(|it| it.1));
        let started = self.controller.map(|it| it.1);
        if started != state.controller_started {
            (state.controller_started, state.witness, state.seen_at) =
                (started, Witness::Nobody, millis(started.unwrap_or(0) * 10));
        }
    }

    /// The history also has fencings from before the peer's last boot. A boot takes longer than the seconds that rounding
    /// and a late CIB can hide.
    fn is_recent(&self, fenced_at: Option<u64>, now: u64, absence: Duration) -> bool {
        fenced_at != self.old_fencing && fenced_at.is_some_and(|at| now.saturating_sub(at) <= absence.as_secs() + 2)
    }
}

/// The end of the wait for a watchdog proves a reset only while the peer has no quorum. A node that has lost quorum
/// meanwhile may have lost it to the peer, as when a quorum device changes sides. Its own watchdog is about to reset it.
fn can_confirm(view: &View) -> bool {
    view.has_quorum || !view.relies_on_watchdogs
}

/// A node that has joined a running cluster relies on its DC. The CIB can still name the previous one.
fn is_witnessed(witness: &Witness, own: &str) -> bool {
    let dc = || {
        let text = command!("crmadmin", "--dc_lookup").run_within(seconds(5)).ok()?;
        text.lines()
            .find_map(|it| it.strip_prefix("Designated Controller is: ").filter(|it| !it.contains(' ')))
            .map(str::to_owned)
    };
    match witness {
        Witness::Everybody => true,
        Witness::Node(node) => dc().as_ref() == Some(node),
        Witness::Nobody => dc().is_some_and(|it| it != own),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_for_a_watchdog_counts_only_with_quorum() {
        let setup = crate::daemon::setup::Setup::default();
        let confirms = |quorum: u8, wait: &str| {
            let property = format!(r#"<nvpair name="stonith-watchdog-timeout" value="{wait}"/>"#);
            let text = format!(r#"<cib have-quorum="{quorum}"><crm_config>{property}</crm_config><status/></cib>"#);
            can_confirm(&View::parse(&text, &setup).unwrap())
        };
        assert_eq!(
            [confirms(1, "70s"), confirms(0, "70s"), confirms(0, "-1"), confirms(0, "0")],
            [true, false, false, true]
        );
    }

    #[test]
    fn a_fencing_counts_only_after_the_peer_was_last_seen_and_stays_old_if_the_clock_is_set_back() {
        let witnesses = Witnesses { old_fencing: Some(5000), ..Witnesses::default() };
        let counts = [None, Some(900), Some(970), Some(5000)].map(|at| witnesses.is_recent(at, 1000, seconds(30)));
        assert_eq!(counts, [false, false, true, false]);
    }
}
