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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Current, Peer};

    #[test]
    fn a_read_only_node_gives_its_service_away_and_leaves_only_if_a_record_is_needed() {
        let pair = Facts {
            current: Current::Both,
            peer_current: Current::Both,
            peer: Peer::Member,
            peer_brick: Brick::Up,
            greeted: true,
            heard: true,
            trusted: true,
            ..Facts::default()
        };
        let [read_only, hung] = [SystemDisk::ReadOnly, SystemDisk::Hung].map(|it| Facts { system_disk: it, ..pair });
        let calm = Decision { gate: true, asks: false, ..Decision::new(&pair, None) };
        let closed = Decision { gate: false, ..calm };
        assert_eq!(calm.of_ill_node(&read_only), closed);
        assert_eq!(calm.of_ill_node(&hung), Decision { leaves: true, ..closed });
        for decision in [Decision { asks: true, ..calm }, Decision { action: Some(Action::Yield), ..calm }] {
            assert_eq!(decision.of_ill_node(&read_only), Decision { leaves: true, ..closed });
            let without_successor = decision.of_ill_node(&Facts { peer_ill: true, ..read_only });
            assert_eq!(without_successor, Decision { leaves: true, ..decision });
        }
        let well = Decision::new(&pair, Some(Action::Yield));
        assert_eq!((well.action, well.leaves), (Some(Action::Yield), false));
    }
}
