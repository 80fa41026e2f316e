//! A node whose system disk is read-only or hangs cannot store a record, and its Pacemaker may no longer act. But Corosync
//! keeps answering, so nobody fences it. It makes way for a peer that is well.
//!
//! All that it does could also happen by accident, so it costs no data: the gate closes, a request to yield is held back,
//! or Corosync falls silent.

use crate::{Action, Brick, Decision, Facts, Phase, SystemDisk};

impl Facts {
    /// Whether the peer could go on without this node. An unclean replica has every acknowledged write too.
    #[must_use]
    pub fn has_successor(&self) -> bool {
        self.are_both_current() && self.agree() && self.peer_brick == Brick::Up && !self.peer_ill
    }
}

impl Decision {
    /// If the peer yielded, the only current replica would be on a node that cannot record that. So this does not ask for it.
    pub(crate) fn of_ill_node(self, facts: &Facts) -> Self {
        let is_in_use = facts.client != Phase::None || !facts.peer_detached;
        let leaves =
            (facts.system_disk == SystemDisk::Hung && is_in_use) || self.asks || self.action == Some(Action::Yield);
        if !facts.has_successor() {
            return Self { leaves, ..self };
        }
        let action = self.action.filter(|it| ![Action::Yield, Action::Fence].contains(it));
        Self { action, asks: false, gate: false, leaves, ..self }
    }
}
