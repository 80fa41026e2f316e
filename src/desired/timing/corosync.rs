//! How long Corosync takes to detect the loss of a node. This depends on the token timeout and the number of nodes.

use std::ops::RangeInclusive;
use std::time::Duration;

use crate::desired::Spec;
use crate::model::Interval;

/// Corosync's default token timeout (corosync.conf(5)).
const DEFAULT_TOKEN: Interval = Interval::seconds(3);
/// How much Corosync adds to the token for each node beyond two (corosync.conf(5), `token_coefficient`).
const TOKEN_COEFFICIENT: Duration = Duration::from_millis(650);
/// The shortest and longest consensus timeout with two nodes; in between, it is a fifth of the token, as in cman (Red
/// Hat Cluster Administration, "Changing Consensus Timeout"). A consensus timeout below the token is safe only with two
/// nodes, because the remaining node needs no other node to agree (corosync.conf(5), `consensus`).
const TWO_NODE_CONSENSUS: RangeInclusive<Duration> = Duration::from_millis(200)..=Duration::from_secs(2);

impl Spec {
    /// The token timeout in `corosync.conf`.
    #[must_use]
    pub fn token(&self) -> Interval {
        self.corosync.as_ref().and_then(|corosync| corosync.token).unwrap_or(DEFAULT_TOKEN)
    }

    /// The token timeout that Corosync uses. With more than two nodes, it is longer than the one in `corosync.conf`.
    #[must_use]
    pub fn effective_token(&self) -> Duration {
        let extra_nodes = u32::try_from(self.nodes.len().saturating_sub(2)).unwrap_or(u32::MAX);
        self.token().duration().saturating_add(TOKEN_COEFFICIENT.saturating_mul(extra_nodes))
    }

    /// How long the remaining nodes need to detect the loss of a node: the token timeout and the consensus timeout.
    #[must_use]
    pub fn loss_detection_time(&self) -> Duration {
        let token = self.effective_token();
        token.saturating_add(self.consensus().unwrap_or(token.saturating_mul(6) / 5))
    }

    /// The consensus timeout in `corosync.conf`. `None` unless there are two nodes; Corosync then calculates it (1.2
    /// times the token).
    pub(crate) fn consensus(&self) -> Option<Duration> {
        let (shortest, longest) = TWO_NODE_CONSENSUS.into_inner();
        (self.nodes.len() == 2).then(|| (self.effective_token() / 5).clamp(shortest, longest))
    }
}
